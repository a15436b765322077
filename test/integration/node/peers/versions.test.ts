/** Mixed-version clusters: new features wait until all members support them. */

import t from 'tap';
import { DowngradeAction } from '../../../../include/kvstore.ts';
import type { LogFields } from '../../../../include/log.ts';
import { ErrorCode, PROTOCOL_VERSION, WIRE_VERSION_MIN } from '../../../../include/rpc.ts';
import { startLoad } from '../../../support/cluster/load.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { createTestLog, type LogLine } from '../../../support/rpc/test-server.ts';
import { until } from '../../../support/wait.ts';

const OLDER = WIRE_VERSION_MIN;

t.setTimeout(240_000);

/** Waits until every running node has applied a cluster version. */
async function untilVersion(cluster: GrowingCluster, version: number): Promise<void> {
  for (const { member } of cluster.nodes.values()) {
    await until(() => member.store.clusterVersion() === version);
  }
}

t.test('the cluster version waits for the last member to upgrade', async (t) => {
  const cluster = await GrowingCluster.start(t, { protocolVersion: OLDER });
  const client = cluster.client();
  const second = await cluster.addVoter(client);
  const third = await cluster.addVoter(client);
  const load = startLoad([cluster.client([0, second, third])], 4);

  // A rolling upgrade, the leader last.
  for (const id of [third, second]) {
    await cluster.stopNode(id);
    await cluster.startNode(id, { protocolVersion: PROTOCOL_VERSION });
    await load.nextAcknowledgement();
  }
  const leader = await cluster.leader();
  await load.nextAcknowledgement();
  t.equal(cluster.nodes.get(leader)?.member.store.clusterVersion(), OLDER);
  const status = await client.status({ endpoint: `127.0.0.1:${cluster.ports.get(second)}` });
  t.match(status, { protocolVersion: PROTOCOL_VERSION, clusterVersion: OLDER });

  await cluster.stopNode(0);
  await cluster.startNode(0, { protocolVersion: PROTOCOL_VERSION });
  await untilVersion(cluster, PROTOCOL_VERSION);
  await load.stop();
  const { kvs } = await client.range('load/', { prefix: true });
  const found = new Map(kvs.map(({ key, value }) => [String(key), String(value)]));
  for (const [key, value] of load.acknowledged) t.equal(found.get(key), value);
});

function isTooOld(fields: LogFields | undefined): boolean {
  return /uses protocol version/.test(String(fields?.reason));
}

t.test('a member older than its cluster is refused, and does not start', async (t) => {
  const leaderLines: LogLine[] = [];
  const log = createTestLog(leaderLines);
  const cluster = await GrowingCluster.start(t, { log });
  const client = cluster.client();
  await untilVersion(cluster, PROTOCOL_VERSION);
  const port = await cluster.choosePort();
  const { added } = await client.addMember({ address: '127.0.0.1', port, isLearner: true });
  const [id = -1] = added;
  cluster.ports.set(id, port);
  const older = await cluster.startNode(id, { protocolVersion: OLDER });
  // The leader dials the older member, and logs why it does not connect.
  await until(() => leaderLines.some(({ fields }) => isTooOld(fields)));
  await client.put('a', '1');
  t.equal(older.member.raft.log.entries.length, 0, 'it receives no entries');
  t.equal(older.member.store.applied().index, 0);
  await cluster.stopNode(id);
  const upgraded = await cluster.startNode(id);
  await until(() => upgraded.member.store.clusterVersion() === PROTOCOL_VERSION);

  await cluster.stopNode(id);
  await t.rejects(cluster.startNode(id, { protocolVersion: OLDER }), {
    kind: 'directory-newer',
    message: new RegExp(
      `cluster uses protocol version ${PROTOCOL_VERSION}, ` +
        `but this node supports up to version ${OLDER}; run the release`,
    ),
  });
});

t.test(
  'a downgrade goes only to the previous release, and holds until it is cancelled',
  async (t) => {
    const cluster = await GrowingCluster.start(t);
    const client = cluster.client();
    await untilVersion(cluster, PROTOCOL_VERSION);
    const version = OLDER;
    await t.rejects(client.downgrade({ action: DowngradeAction.Enable, version: version - 1 }), {
      code: ErrorCode.DowngradeTargetInvalid,
    });
    const reply = await client.downgrade({ action: DowngradeAction.Enable, version });
    t.equal(reply.clusterVersion, PROTOCOL_VERSION);

    // All earlier entries are trimmed from the log, so that older members can join.
    const { member } = cluster.nodes.get(0)!;
    t.equal(member.background.logTrim.versionMin, PROTOCOL_VERSION);
    await until(() => member.background.logTrim.versionMin === version);
    t.ok(member.raft.log.startIndex > 0);
    t.equal(member.store.clusterVersion(), version, 'the version is not raised automatically');

    await client.downgrade({ action: DowngradeAction.Cancel, version: 0 });
    t.equal(member.background.logTrim.versionMin, PROTOCOL_VERSION);
  },
);

t.test('a member that missed the start of a downgrade does not end it as leader', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  await cluster.addVoter(client);
  const late = await cluster.addVoter(client);
  await untilVersion(cluster, PROTOCOL_VERSION);
  await cluster.stopNode(late);
  const version = OLDER;
  const enable = { action: DowngradeAction.Enable, version };
  await client.downgrade(enable);
  // Once the others have trimmed their logs, the stopped member can only get a snapshot.
  await untilVersion(cluster, version);
  for (const { member } of cluster.nodes.values()) {
    await until(() => member.background.logTrim.versionMin === version);
  }
  const { member } = await cluster.startNode(late);
  await untilVersion(cluster, version);

  await client.moveLeader(late);
  await client.put('a', '1');
  await t.rejects(client.downgrade(enable), { code: ErrorCode.DowngradeUnderWay });
  t.equal(member.store.clusterVersion(), version);
});

t.test('cancelling a downgrade succeeds when it has ended already', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  await untilVersion(cluster, PROTOCOL_VERSION);
  await client.downgrade({ action: DowngradeAction.Enable, version: OLDER });
  for (const attempt of ['first', 'repeated']) {
    const reply = await client.downgrade({ action: DowngradeAction.Cancel, version: 0 });
    t.equal(reply.clusterVersion, PROTOCOL_VERSION, attempt);
  }
});
