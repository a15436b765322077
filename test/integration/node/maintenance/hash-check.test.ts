/** Members compare hashes of their stores. A diverged member is detected and stops serving. */

import t from 'tap';
import { AlarmKind } from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { dropAcknowledgements, relayedTo } from '../../../support/node/admit/relayed-client.ts';
import { garble, PRECIOUS } from '../../../support/node/garble.ts';
import { alarmsOf, GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(280_000);

/** A long election timeout, so that a busy machine causes no elections. */
const PATIENT = {
  maintenance: { corruptCheckMs: 300 },
  heartbeatMs: 100,
  electionMs: 1_000,
};

async function startThree(t: Parameters<typeof GrowingCluster.start>[0]): Promise<GrowingCluster> {
  const cluster = await GrowingCluster.start(t, PATIENT);
  const client = await cluster.growToThree();
  await client.put('precious', PRECIOUS);
  const numbers = Array.from({ length: 100 }, (_, number) => number);
  await Promise.all(numbers.map((number) => client.put(`k${number}`, String(number))));
  await cluster.flushAt(102);
  return cluster;
}

/** Stops a node, changes what its disk holds, and starts it again. No repair reaches it. */
async function corrupt(cluster: GrowingCluster, id: number): Promise<void> {
  await cluster.stopNode(id);
  for (const { member } of cluster.nodes.values()) {
    const { transport } = member.options;
    const { sendSnapshot } = transport;
    transport.sendSnapshot = (to, onDone) => to !== id && sendSnapshot(to, onDone);
  }
  await garble(cluster.directoryOf(id));
  await cluster.startNode(id);
}

t.test('a member with a corrupted value is detected and stops serving', async (t) => {
  const cluster = await startThree(t);
  const leader = await cluster.leader();
  const odd = [0, 1, 2].find((id) => id !== leader)!;
  await corrupt(cluster, odd);
  const others = [0, 1, 2].filter((id) => id !== odd);
  t.strictSame(await alarmsOf(cluster, others), [{ nodeId: odd, kind: AlarmKind.Corrupt }]);
  const { member } = cluster.nodes.get(odd)!;
  await until(() => member.isCorrupt);

  const own = cluster.client([odd]);
  const refusal = { code: ErrorCode.CorruptCluster, message: 'etcdserver: corrupt cluster' };
  await t.rejects(own.get('precious'), refusal);
  await t.rejects(own.get('precious', { serializable: true }), refusal);
  await t.rejects(own.put('a', '1'), refusal);
  await t.rejects(own.leases(), refusal);
  t.strictSame((await own.alarms()).alarms, [{ nodeId: odd, kind: AlarmKind.Corrupt }]);

  await t.test('clients of the cluster are served by the others', async (t) => {
    const client = cluster.client();
    await client.put('a', '1');
    for (let times = 0; times < 5; times += 1) {
      t.equal((await cluster.client().get('precious'))?.value.toString(), PRECIOUS);
    }
  });

  await t.test('it can be replaced by a healthy member', async (t) => {
    const client = cluster.client(others);
    await client.removeMember(odd);
    await cluster.fault(odd);
    cluster.nodes.delete(odd);
    await cluster.addVoter(client);
    await client.disarmAlarm({ nodeId: odd, kind: AlarmKind.Corrupt });
    const hashes = await Promise.all(
      [...cluster.nodes.keys()].map((id) => cluster.client([id]).hashKv({ revision: 100 })),
    );
    t.equal(new Set(hashes.map(({ hash }) => hash)).size, 1);
    t.strictSame((await client.alarms()).alarms, []);
  });
});

t.test('a diverged leader transfers leadership', async (t) => {
  const cluster = await startThree(t);
  const odd = await cluster.leader();
  const others = [0, 1, 2].filter((id) => id !== odd);
  await corrupt(cluster, odd);
  const client = cluster.client(others);
  await client.moveLeader(odd).catch(() => {});
  t.strictSame(await alarmsOf(cluster, others), [{ nodeId: odd, kind: AlarmKind.Corrupt }]);
  await client.put('a', '1');
  t.not(await cluster.leader(), odd);
});

t.test('if the only two members differ, neither serves', async (t) => {
  const cluster = await GrowingCluster.start(t, PATIENT);
  const client = cluster.client();
  await cluster.addVoter(client);
  await client.put('precious', PRECIOUS);
  await cluster.flushAt(2);
  await corrupt(cluster, 1);
  const both = [0, 1].map((nodeId) => ({ nodeId, kind: AlarmKind.Corrupt }));
  await until(async () => (await cluster.client().alarms()).alarms.length === 2);
  t.strictSame((await cluster.client().alarms()).alarms, both);
  for (const id of [0, 1]) {
    await t.rejects(cluster.client([id]).get('precious'), { code: ErrorCode.CorruptCluster });
  }
});

t.test('healthy members raise no alarm across compactions, joins and restarts', async (t) => {
  const cluster = await GrowingCluster.start(t, {
    ...PATIENT,
    maintenance: { corruptCheckMs: 100 },
    logKept: { entriesMax: 5, bytesMax: 1_000 },
  });
  const client = cluster.client();
  await cluster.addVoter(client);
  let checked = 0;
  for (let round = 0; round < 3; round += 1) {
    const numbers = Array.from({ length: 60 }, (_, number) => number);
    await Promise.all(
      numbers.map((number) => client.put(`k${(number * 7) % 40}`, `${round}-${number}`)),
    );
    const { revision } = await client.delete('k1', { prefix: true });
    await client.compact(revision - 20);
    if (round === 1) await cluster.addVoter(client);
    if (round === 2) {
      await cluster.stopNode(1);
      await cluster.startNode(1);
    }
  }
  const { revision } = await client.put('last', '1');
  for (const id of cluster.nodes.keys()) {
    const { member } = cluster.nodes.get(id)!;
    await until(() => member.store.revision() >= revision);
    checked += 1;
  }
  t.equal(checked, 3);
  const hashes = await Promise.all(
    [...cluster.nodes.keys()].map((id) => cluster.client([id]).hashKv({ revision })),
  );
  for (const reply of hashes) t.match(reply, { hash: hashes[0]!.hash, hashRevision: revision });
  t.strictSame((await client.alarms()).alarms, []);
});

for (const [what, at] of [
  ['confirms', 0],
  ['forwards', 1],
] as const) {
  t.test(`a follower throttles its hash while it ${what} keep-alives`, async (t) => {
    const cluster = await GrowingCluster.start(t, { electionMs: 5_000 });
    await cluster.addVoter(cluster.client([0]));
    const client = relayedTo(t, cluster, at);
    const { id } = await client.grantLease(200);
    const { background, options } = cluster.nodes.get(1)!.member;
    const { after } = options.clock;
    const step = (): void => {};
    let pauseCount = 0;
    options.clock.after = (ms, next) => {
      if (next === step) pauseCount += 1;
      return after(ms, next);
    };
    for (let round = 0; round < 10; round += 1) {
      await new Promise((resolve) => after(20, resolve));
      await client.keepAliveLease(id);
      background.throttle.after(1, step);
    }
    t.equal(pauseCount, 10);
  });
}

t.test('a compaction that only a follower has committed raises no alarm', async (t) => {
  const cluster = await GrowingCluster.start(t, { electionMs: 5_000 });
  const client = await cluster.growToThree();
  const { revision } = await client.put('a', '');
  const { member: leader } = cluster.nodes.get(0)!;
  const reports = new Map();
  const handleReport = leader.handleReport.bind(leader);
  leader.handleReport = (from, report) =>
    report.type === FrameType.HashReport ? reports.set(from, report) : handleReport(from, report);
  const raised: unknown[] = [];
  const { log } = leader.options;
  t.capture(log, 'error', (event) => raised.push(event));
  leader.background.maintenance.requestCheck();
  await until(() => reports.size === 2);

  const restore = dropAcknowledgements(leader);
  const relayed = relayedTo(t, cluster, 1, { sessions: false });
  const compacted = relayed.compact(revision);
  await relayed.put('a', '');
  const compactRevision = cluster.nodes.get(1)!.member.store.compactRevision();
  t.equal(compactRevision, revision);
  // As if that compaction had overtaken the follower's hash.
  const overtaken = reports.get(1);
  handleReport(2, reports.get(2));
  handleReport(1, { ...overtaken, body: { ...overtaken.body, compactRevision } });
  restore();
  await compacted;
  t.strictSame(raised, []);
});
