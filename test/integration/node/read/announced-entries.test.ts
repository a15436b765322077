/** Which requests wait for an entry that the leader has announced, but cannot commit. */

import t, { type Test } from 'tap';
import { AlarmAction, AlarmKind } from '../../../../include/kvstore.ts';
import { FrameType, WIRE_VERSION_MIN } from '../../../../include/rpc.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { downloadSnapshot } from '../../../../src/client/operations/snapshot-download.ts';
import { parseEndpoint } from '../../../../src/client/routing/endpoint.ts';
import { writeRequest } from '../../../../src/rpc/codecs/request.ts';
import { openTcp } from '../../../../src/rpc/connections/dial.ts';
import { addUser, enableAuth, PASSWORD } from '../../../support/node/admit/auth-fixture.ts';
import { dropAcknowledgements, relayedTo } from '../../../support/node/admit/relayed-client.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { CLIENT_HELLO, RawClient } from '../../../support/rpc/raw-client.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(280_000);

/** Starts three voters with leases 1 and 2. Node 0 leads, and commits nothing until `restore`. */
async function start(t: Test) {
  const cluster = await GrowingCluster.start(t, { electionMs: 5_000 });
  const atLeader = await cluster.growToThree();
  const atFollower = relayedTo(t, cluster, 1);
  for (const id of [1n, 2n]) await atFollower.grantLease(60, { id });
  await atLeader.put('a', 'old');
  const { member: leader } = cluster.nodes.get(0)!;
  return { cluster, leader, atLeader, atFollower, restore: dropAcknowledgements(leader) };
}

t.test('a keep-alive waits only for the entries that change its lease', async (t) => {
  const { atLeader, atFollower, restore } = await start(t);
  await atFollower.put('a', 'new', { lease: 1n });
  await atFollower.revokeLease(2n);
  await atFollower.grantLease(30, { id: 3n });
  const waiting = [];
  for (const client of [atLeader, atFollower]) {
    const ttlOf = async (id: bigint) => (await client.keepAliveLease(id)).ttlSeconds;
    waiting.push(ttlOf(2n), ttlOf(3n));
    t.equal(await ttlOf(1n), 60);
    t.equal(await ttlOf(4n), 0, 'a lease that does not exist');
  }
  restore();
  t.strictSame(await Promise.all(waiting), [0, 30, 0, 30]);
});

t.test('the leader and a follower whose disk hangs list the alarms', async (t) => {
  const { cluster, leader, atLeader, atFollower, restore } = await start(t);
  const { member: follower } = cluster.nodes.get(1)!;
  const { synced } = follower;
  const tickets: number[] = [];
  follower.synced = (ticket) => void tickets.push(ticket);
  const put = atFollower.put('a', 'new');
  await until(() => leader.raft.announcedIndex > leader.raft.log.commitIndex);
  for (const client of [atLeader, atFollower]) t.strictSame((await client.alarms()).alarms, []);
  follower.synced = synced;
  for (const ticket of tickets) follower.synced(ticket);
  restore();
  await put;
});

t.test('an operator logs in with a password beside such an entry', async (t) => {
  const cluster = await GrowingCluster.start(t, { electionMs: 5_000 });
  await cluster.growToThree();
  const root = await enableAuth(t, [`127.0.0.1:${cluster.ports.get(0)}`]);
  await addUser(root, 'ann', 'a');
  const atFollower = relayedTo(t, cluster, 1, { user: 'root', password: PASSWORD });
  await atFollower.put('a', 'old');
  const { member: leader } = cluster.nodes.get(0)!;
  const restore = dropAcknowledgements(leader);
  await atFollower.put('a', 'new');
  t.ok(leader.raft.announcedIndex > leader.raft.log.commitIndex);
  const ann = cluster.client([0], { user: 'ann', password: PASSWORD });
  t.strictSame((await ann.alarms()).alarms, []);
  restore();
});

t.test('a list of alarms waits for an alarm that a follower has applied', async (t) => {
  const { leader, atLeader, atFollower, restore } = await start(t);
  const alarm = { nodeId: 2, kind: AlarmKind.NoSpace };
  leader.handleReport(2, {
    type: FrameType.AlarmSet,
    body: { ...alarm, action: AlarmAction.Raise },
  });
  await atFollower.delete('a');
  t.strictSame((await atFollower.alarms()).alarms, [alarm]);
  const listed = atLeader.alarms();
  await atLeader.keepAliveLease(1n);
  restore();
  t.strictSame((await listed).alarms, [alarm]);
});

t.test('a snapshot waits for a write that only a follower has committed', async (t) => {
  const { cluster, leader, atLeader, atFollower, restore } = await start(t);
  const { revision } = await atFollower.put('a', 'new');
  const endpoint = parseEndpoint(`127.0.0.1:${cluster.ports.get(0)}`);
  const options = {
    endpoint,
    dialTimeoutMs: 30_000,
    clock: createSystemClock(),
    openStream: openTcp,
  };
  const chunks: Buffer[] = [];
  const saved = downloadSnapshot(options, (chunk) => void chunks.push(chunk), {});
  // A read that outlasts a keep-alive waits for the store, and not only for its round.
  await until(async () => {
    const wasWaiting = leader.reads.count > 0;
    await atLeader.keepAliveLease(1n);
    return chunks.length > 0 || (wasWaiting && leader.reads.count > 0);
  });
  restore();
  t.equal((await saved).revision, revision);
});

t.test("so does the list of alarms with which the previous release's begins", async (t) => {
  const { cluster, leader, atLeader, atFollower, restore } = await start(t);
  await atFollower.put('a', 'new');
  const hello = { ...CLIENT_HELLO, version: WIRE_VERSION_MIN };
  const older = await RawClient.greet(cluster.ports.get(0)!, hello);
  t.teardown(() => older.close());
  older.write((writer) => writeRequest(writer, 1, { type: FrameType.AlarmList }));
  await until(() => leader.reads.count > 0 || older.frames.length > 1);
  await atLeader.alarms();
  t.equal(leader.reads.count, 1);
  restore();
  await older.heard(2);
  t.equal(older.lastError, undefined);
});
