/** The plans and the arguments of `kvorum member scale`. test/helm/ runs it against a cluster. */

import t from 'tap';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { parseReplicaName } from '../../../src/base/replica-names.ts';
import { ExitCode } from '../../../src/commands/line/errors.ts';
import { checkVoters, planScale } from '../../../src/commands/operations/scale.ts';
import { runCommand } from '../fake-terminal.ts';

const name = parseReplicaName('kv-0.peers')!;

function plan(count: number, ...addresses: string[]) {
  const members = addresses.map((address, slot) => ({ id: 10 + slot, address }));
  return planScale(members, { name, port: 7001, count });
}

t.test('missing replicas are added before surplus ones are removed', async (t) => {
  t.strictSame(plan(2, 'kv-1.peers', 'kv-2.peers'), [
    { add: { address: 'kv-0.peers', port: 7001 } },
  ]);
  t.strictSame(plan(1, 'kv-2.peers', 'kv-0.peers', 'KV-1.peers'), [{ remove: 10 }, { remove: 12 }]);
  t.strictSame(plan(2, 'kv-0.peers', 'kv-1.peers'), []);
});

t.test('members outside the set are left alone', async (t) => {
  t.strictSame(plan(1, 'kv-0.peers', 'kv-1.other', 'db-1.peers', 'kv-01.peers', '10.0.0.1'), []);
  t.throws(() => plan(1, 'db-0.peers'), /no member has a host name like kv-0.peers/);
});

t.test('each voter that stays must respond', async (t) => {
  const members = [0, 1, 2, 3].map((ordinal) => {
    return { id: ordinal, address: `kv-${ordinal}.peers`, port: 7001, isLearner: ordinal === 1 };
  });
  const check = (down: number, nodeIds = [0, 1, 2, 3]): Promise<void> => {
    const status = async ({ endpoint }: { endpoint: string }) => {
      if (endpoint === `kv-${down}.peers:7001`) throw new KvorumError(ErrorCode.BadEndpoint);
      return { nodeId: nodeIds[Number(endpoint['kv-'.length])]! };
    };
    return checkVoters({ status }, members, { name, port: 7001, count: 3 });
  };
  await t.rejects(check(0), /voter at kv-0.peers:7001 does not respond .*--no-hooks/);
  await t.rejects(check(3, [0, 1, 0, 3]), /kv-2.peers:7001 does not .*member 0 responds instead/);
  await t.resolves(check(1), 'a learner may be down');
  await t.resolves(check(3), 'so may a voter that is to be removed');
});

t.test('bad arguments are rejected before any request', async (t) => {
  for (const [line, message] of [
    ['0 --peer-urls kv-0:1', 'from 1 to 9'],
    ['10 --peer-urls kv-0:1', 'from 1 to 9'],
    ['three --peer-urls kv-0:1', 'from 1 to 9'],
    ['3', 'peer urls not provided'],
    ['3 --peer-urls kv:1', 'expected NAME-ORDINAL.DOMAIN'],
  ] as const) {
    const outcome = await runCommand(['member', 'scale', ...line.split(' ')]);
    t.match(outcome, { exitCode: ExitCode.BadArguments, err: message }, line);
  }
});
