/** etcd's checks of a membership change, while a listed voter does not vote yet. */

import t from 'tap';
import type { Member, MemberChange } from '../../../../include/client.ts';
import { MemberGoal } from '../../../../include/node.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { checkReconfiguration } from '../../../../src/client/operations/strict-reconfiguration.ts';
import { encode } from '../../../../src/etcd/protobuf/encode.ts';
import { MemberAddRequest } from '../../../../src/etcd/schema/cluster.ts';
import { envelope, GrpcClient } from '../../../support/conformance/grpc-client.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { v2At } from '../../../support/gateway/v2/ask.ts';

const { NotEnoughStarted, UnhealthyCluster, MemberNotLearner, LearnerNotReady } = ErrorCode;
const VOTER = { add: { address: 'new', port: 1 } };
const LEARNER = { add: { ...VOTER.add, isLearner: true } };

/**
 * Judges a change on member 0. Each letter is a member: a Voter, a Future voter or a Learner, in
 * upper case if it is connected.
 */
function judge(letters: string, change: MemberChange): ErrorCode | undefined {
  const members = [...letters.toLowerCase()].map(
    (kind, id): Member => ({
      id,
      name: '',
      address: `host-${id}`,
      port: 1,
      clientPort: undefined,
      isLearner: kind !== 'v',
      goal: kind === 'l' ? MemberGoal.Learner : MemberGoal.Voter,
    }),
  );
  const peers = [...letters].map((letter, id) => ({ id, isOnline: letter < 'a' })).slice(1);
  return checkReconfiguration(change, members, { nodeId: 0, peers });
}

t.test('a future voter counts as a voter', async (t) => {
  const cases: readonly [string, MemberChange, ErrorCode | undefined][] = [
    ['VVv', VOTER, undefined],
    ['VVVF', VOTER, undefined],
    ['VVVf', VOTER, undefined],
    ['VVVf', LEARNER, undefined],
    ['VVvf', VOTER, UnhealthyCluster],
    ['VVVff', LEARNER, UnhealthyCluster],
    ['VVf', VOTER, NotEnoughStarted],
    ['VVf', { add: { address: 'host-2', port: 1 } }, undefined],
    ['VVVf', { remove: 1 }, undefined],
    ['VVf', { remove: 1 }, NotEnoughStarted],
    ['VVf', { remove: 2 }, undefined],
    ['VVvf', { remove: 1 }, UnhealthyCluster],
    ['VVvf', { remove: 2 }, undefined],
    ['Vffl', { remove: 3 }, undefined],
    ['VVVf', { promote: 1 }, MemberNotLearner],
    ['VVVf', { promote: 3 }, LearnerNotReady],
    ['VVfL', { promote: 3 }, undefined],
    ['VffL', { promote: 3 }, NotEnoughStarted],
  ];
  for (const [letters, change, expected] of cases) {
    t.equal(judge(letters, change), expected, `${letters} ${JSON.stringify(change)}`);
  }
});

for (const isStrict of [true, false]) {
  t.test(`etcd's API ${isStrict ? 'applies' : 'can skip'} the checks`, async (t) => {
    const options = { hasV2: true, checksReconfiguration: isStrict };
    const { port, client } = await startInProcess(t, options);
    const grpc = new GrpcClient(`127.0.0.1:${port}`);
    t.teardown(() => grpc.close());
    await client.addMember({ address: '127.0.0.1', port: 9 });
    const body = { ...MemberAddRequest.create(), peerURLs: ['http://127.0.0.1:10'] };
    const request = envelope(encode(MemberAddRequest, body));
    t.match(
      await grpc.ask('/etcdserverpb.Cluster/MemberAdd', request),
      isStrict ? { message: /not enough started members/ } : { code: '0' },
    );
    const urls = '{"peerURLs":["http://127.0.0.1:11"]}';
    t.match(
      await v2At(t, port).ask('POST', '/v2/members', urls, { 'content-type': 'application/json' }),
      isStrict ? { text: /not enough started members/ } : { status: 201 },
    );
    await t.resolves(client.addMember({ address: '127.0.0.1', port: 12 }), 'native clients do not');
  });
}
