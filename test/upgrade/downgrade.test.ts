/** Downgrades a cluster to an earlier release, node by node, and then upgrades it again. */

import t, { type Test } from 'tap';
import type { Client } from '../../include/client.ts';
import { DowngradeAction, REQUEST_BYTES_MAX } from '../../include/kvstore.ts';
import { ErrorCode, PROTOCOL_VERSION } from '../../include/rpc.ts';
import { findLost, startLoad } from '../support/cluster/load.ts';
import { createCluster } from '../support/cluster/processes.ts';
import { RELEASES } from '../support/released/releases.ts';
import { needsHistory, unpackRelease } from '../support/upgrade/releases.ts';
import { until } from '../support/wait.ts';

/** The protocol version of release 0.1. */
const OLDER = 2;

/** One key that is stored whole, and one that is stored in pieces. */
const LONG_KEYS = [1_901, 2_000].map((length) => 'k'.repeat(length));

/** Requests above the limits of 0.1, and the flags that allow them. */
const LARGE = Buffer.alloc(REQUEST_BYTES_MAX);
const MANY = { then: Array.from({ length: 200 }, (_, n) => ({ put: `many/${n}`, value: '1' })) };
const FLAGS = ['--max-request-bytes=2000000', '--max-txn-ops=200'];

const enable = { action: DowngradeAction.Enable, version: OLDER };

/** The request timeout. It only bounds a hang and is not a speed target. */
const REQUEST_MS = 120_000;

t.setTimeout(900_000);

async function untilVoters(client: Client, wanted: readonly number[]): Promise<void> {
  await until(async () => {
    const reply = await client.members().catch(() => undefined);
    const voters = reply?.members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
    return String(voters) === String(wanted);
  });
}

/** Writes data that 0.1 does not support and removes it again, so that it stays in the log. */
async function makeWay(t: Test, client: Client): Promise<void> {
  const refusedFor = (code: ErrorCode) => t.rejects(client.downgrade(enable), { code });
  await client.v2.put('/a', '1');
  await client.addUser('u', { password: 'p' });
  await refusedFor(ErrorCode.DowngradeHasUsers);
  await client.deleteUser('u');
  await refusedFor(ErrorCode.DowngradeHasV2);
  await client.v2.delete('/a');
  await client.txn(MANY);
  for (const key of LONG_KEYS) await client.put(key, '1');
  await client.put('large', LARGE);
  for (const key of LONG_KEYS) await client.delete(key);
  await refusedFor(ErrorCode.DowngradeHasOutsized);
  await client.put('large', 'no more');
  await refusedFor(ErrorCode.DowngradeHasOutsized);
  const { revision } = await client.put('later', '1');
  await client.compact(revision);
}

async function goBack(t: Test, program: string): Promise<void> {
  const cluster = await createCluster(t);
  await Promise.all([0, 1, 2].map((id) => cluster.start(id, FLAGS)));
  const client = cluster.client(undefined, REQUEST_MS);
  await cluster.untilVersion([0, 1, 2], PROTOCOL_VERSION);

  await makeWay(t, client);
  await t.rejects(client.downgrade({ ...enable, version: OLDER - 1 }), {
    code: ErrorCode.DowngradeTargetInvalid,
  });

  const load = startLoad([client], 4);
  await load.nextAcknowledgement();
  t.match(await client.downgrade(enable), { clusterVersion: PROTOCOL_VERSION });
  await t.rejects(client.downgrade(enable), { code: ErrorCode.DowngradeUnderWay });
  await t.rejects(client.v2.put('/a', '1'), { code: ErrorCode.ClusterTooOld });
  await t.rejects(client.put(LONG_KEYS[0]!, '1'), { code: ErrorCode.ClusterTooOld });
  await t.rejects(client.put('large', LARGE), { code: ErrorCode.RequestTooLarge });
  await t.rejects(client.txn(MANY), { code: ErrorCode.TooManyOperations });

  const members = [0, 1, 2];
  for (const id of [0, 1, 2]) {
    const older = await cluster.join(program);
    members.push(older.id);
    await untilVoters(client, members);
    await client.removeMember(id);
    members.shift();
    t.match(await cluster.node(id).ended, { code: 7 });
    await load.nextAcknowledgement();
  }
  const statuses = members.map((id) => client.status({ endpoint: cluster.endpoints[id]! }));
  for (const status of await Promise.all(statuses)) {
    t.match(status, { protocolVersion: OLDER, clusterVersion: OLDER });
  }

  for (const id of members) {
    await cluster.stop(id);
    await cluster.start(id);
    await load.nextAcknowledgement();
  }
  await cluster.untilVersion(members, PROTOCOL_VERSION);
  await load.stop();
  t.strictSame(load.failures, [], 'the client retried automatically');
  for (const id of members) t.strictSame(await findLost(cluster.client([id]), load), []);
}

t.test('a downgrade to 0.1 under load loses no write', needsHistory(), async (t) =>
  goBack(t, (await unpackRelease('0.1')).program),
);

t.test(
  'members roll back to 0.2 in their own directories, with all data',
  needsHistory(),
  async (t) => {
    const { program } = await unpackRelease('0.2');
    const { protocolVersion } = RELEASES['0.2'];
    const ids = [0, 1, 2];
    const cluster = await createCluster(t);
    await Promise.all(ids.map((id) => cluster.start(id)));
    await cluster.untilVersion(ids, PROTOCOL_VERSION);
    const client = cluster.client(undefined, REQUEST_MS);
    await client.addUser('u', { password: 'p' });
    await client.v2.put('/a', '1');
    await client.put(LONG_KEYS[1]!, '1');
    const load = startLoad([client], 4);

    await cluster.stop(0);
    await t.rejects(cluster.start(0, [], {}, program), /format 3, this kvorum knows 2/);
    await cluster.start(0);
    await client.downgrade({ action: DowngradeAction.Enable, version: protocolVersion });
    await cluster.untilVersion(ids, protocolVersion);
    for (const id of ids) {
      await cluster.stop(id);
      await cluster.start(id, [], {}, program);
      await load.nextAcknowledgement();
    }
    await load.stop();
    t.strictSame(load.failures, []);
    for (const id of ids) t.strictSame(await findLost(cluster.client([id], REQUEST_MS), load), []);
    t.strictSame((await client.users()).names, ['u']);
    t.match(await client.v2.get('/a'), { refusal: undefined });
    t.ok(await client.get(LONG_KEYS[1]!));

    for (const id of ids) {
      await cluster.stop(id);
      await cluster.start(id);
    }
    await client.downgrade({ action: DowngradeAction.Cancel, version: 0 });
    await cluster.untilVersion(ids, PROTOCOL_VERSION);
  },
);
