/** Mixed-version clusters: new features wait until all members support them. */

import t from 'tap';
import {
  AlarmAction,
  AlarmKind,
  AuthAction,
  CLUSTER,
  DowngradeAction,
  OLD_KEY_BYTES_MAX,
  PermissionType,
  type TxnOp,
} from '../../../../include/kvstore.ts';
import type { LogFields } from '../../../../include/log.ts';
import { protocolVersionOf } from '../../../../include/release.ts';
import {
  type Command,
  ErrorCode,
  FrameType,
  PROTOCOL_VERSION,
  sinceVersion,
} from '../../../../include/rpc.ts';
import { versionOfCommand } from '../../../../src/node/peers/versions.ts';
import { startLoad } from '../../../support/cluster/load.ts';
import {
  deleteOf,
  delOp,
  putOf,
  putOp,
  rangeOp,
  txnOf,
  txnOp,
} from '../../../support/kvstore/store-requests.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { createTestLog, type LogLine } from '../../../support/rpc/test-server.ts';
import { until } from '../../../support/wait.ts';

/** The last version without v2 keys and long keys. */
const OLDER = sinceVersion(FrameType.V2Write) - 1;

t.setTimeout(240_000);

/** Waits until every running node has applied a cluster version. */
async function untilVersion(cluster: GrowingCluster, version: number): Promise<void> {
  for (const { member } of cluster.nodes.values()) {
    await until(() => member.store.clusterVersion() === version);
  }
}

t.test('the cluster version and its features wait for the last member to upgrade', async (t) => {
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
  await t.rejects(client.v2.put('/a', '1'), {
    code: ErrorCode.ClusterTooOld,
    message: /upgrade all of them/,
  });
  const longKey = 'k'.repeat(OLD_KEY_BYTES_MAX + 1);
  await t.rejects(client.put(longKey, '1'), { code: ErrorCode.ClusterTooOld });
  const status = await client.status({ endpoint: `127.0.0.1:${cluster.ports.get(second)}` });
  t.match(status, { protocolVersion: PROTOCOL_VERSION, clusterVersion: OLDER });

  await cluster.stopNode(0);
  await cluster.startNode(0, { protocolVersion: PROTOCOL_VERSION });
  await untilVersion(cluster, PROTOCOL_VERSION);
  t.match(await client.v2.put('/a', '1'), { index: 1 });
  await client.put(longKey, '1');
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

t.test('a newer command is rejected after a downgrade entry, applied or not', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  await untilVersion(cluster, PROTOCOL_VERSION);
  // After this, the client has a session and sends its writes immediately.
  await client.v2.put('/a', '1');
  await client.v2.delete('/a');
  const version = protocolVersionOf('0.1');
  const [back, late] = await Promise.allSettled([
    client.downgrade({ action: DowngradeAction.Enable, version }),
    client.v2.put('/a', '1'),
  ]);
  t.match(back, { status: 'fulfilled', value: { clusterVersion: PROTOCOL_VERSION } });
  t.match(late, { status: 'rejected', reason: { code: ErrorCode.ClusterTooOld } });

  // All earlier entries are trimmed from the log, so that older members can join.
  const { member } = cluster.nodes.get(0)!;
  t.equal(member.background.logTrim.versionMin, PROTOCOL_VERSION);
  await until(() => member.background.logTrim.versionMin === version);
  t.ok(member.raft.log.startIndex > 0);
  t.equal(member.store.clusterVersion(), version, 'the version is not raised automatically');

  await client.downgrade({ action: DowngradeAction.Cancel, version: 0 });
  t.match(await client.v2.put('/a', '1'), { index: 1 });
  t.equal(member.background.logTrim.versionMin, PROTOCOL_VERSION);
});

t.test('a member that missed the start of a downgrade does not end it as leader', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  await cluster.addVoter(client);
  const late = await cluster.addVoter(client);
  await untilVersion(cluster, PROTOCOL_VERSION);
  await cluster.stopNode(late);
  const version = protocolVersionOf('0.2');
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
  await client.downgrade({ action: DowngradeAction.Enable, version: protocolVersionOf('0.2') });
  for (const attempt of ['first', 'repeated']) {
    const reply = await client.downgrade({ action: DowngradeAction.Cancel, version: 0 });
    t.equal(reply.clusterVersion, PROTOCOL_VERSION, attempt);
  }
});

t.test('a command needs the version of its type, also within a session', async (t) => {
  const body = { nodeId: 0, kind: AlarmKind.NoSpace, action: AlarmAction.Raise } as const;
  t.equal(versionOfCommand({ type: FrameType.AlarmSet, body }), 2);
  const command = { type: FrameType.LeaseRevoke, body: { id: 1n } } as const;
  const sessionHeader = { session: 1, sequence: 1, acknowledged: 0 };
  const once = { type: FrameType.Once, sessionHeader, command } as const;
  t.equal(versionOfCommand(once), 1);
  t.equal(versionOfCommand({ type: FrameType.As, principal: CLUSTER, command: once }), 4);
  for (const type of Object.values(FrameType)) {
    t.ok(sinceVersion(type) <= PROTOCOL_VERSION, `${type}`);
  }
});

t.test('a write with keys too long for older members needs the version of long keys', async (t) => {
  const longest = 'k'.repeat(OLD_KEY_BYTES_MAX);
  const versions = (...commands: Command[]): number[] => commands.map(versionOfCommand);
  const inTxn = (...ops: TxnOp[]): Command => ({
    type: FrameType.Txn,
    body: txnOf([], [], [txnOp([], ops)]),
  });
  const old = versions(
    { type: FrameType.Put, body: putOf(longest, 'v') },
    { type: FrameType.DeleteRange, body: deleteOf('a', `${longest}\0`) },
    inTxn(putOp(longest, 'v'), delOp(`${longest}\0`)),
  );
  t.strictSame(old, [1, 1, 1]);
  const permission = { type: PermissionType.Read, isDenial: false };
  const key = Buffer.from(`${longest}kk`);
  const grant = { ...permission, key, rangeEnd: Buffer.alloc(0) };
  const body = { action: AuthAction.RoleGrantPermission, role: 'r', permission: grant };
  const newer = versions(
    { type: FrameType.Put, body: putOf(`${longest}k`, 'v') },
    { type: FrameType.DeleteRange, body: deleteOf('a', `${longest}kk`) },
    inTxn(putOp('a', 'v'), putOp(`${longest}k`, 'v')),
    inTxn(rangeOp('a', `${longest}kk`)),
    { type: FrameType.Auth, body },
  );
  t.ok(newer.every((version) => version === sinceVersion('long-keys')));
});
