/** What a cluster does before and when its store fills, with both values of `--when-full`. */

import t from 'tap';
import { AlarmAction, AlarmKind, DowngradeAction } from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType, WIRE_VERSION_MIN } from '../../../../include/rpc.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(240_000);

const QUOTA_BYTES = 4_000_000;
const VALUE = Buffer.alloc(40_000, 'v');
const PER_QUOTA = QUOTA_BYTES / VALUE.length;

async function start(t, whenFull, quotaBytes = QUOTA_BYTES) {
  const lines = [];
  const record = (event, fields) => lines.push({ event, ...fields });
  const log = { debug: () => {}, info: record, warn: record, error: record };
  const cluster = await GrowingCluster.start(t, { log, maintenance: { whenFull, quotaBytes } });
  const client = cluster.client();
  const endpoints = `--endpoints=127.0.0.1:${cluster.ports.get(0)}`;
  const member = (id = 0) => cluster.nodes.get(id).member;
  return {
    cluster,
    client,
    member,
    logged: (event) => lines.filter((line) => line.event === event),
    run: (...args) => runCommand([endpoints, ...args]),
    /** Writes a share of the quota, and waits until the first member has measured it. */
    write: async (share, keyOf = () => 'one') => {
      for (let slot = 0; slot < share * PER_QUOTA; slot += 1) await client.put(keyOf(slot), VALUE);
      const { store, background } = member();
      await store.flush();
      await until(() => background.maintenance.room.usedBytes === store.size().dbSizeInUseBytes);
    },
  };
}

t.test('by default a store warns, rejects writes, and resumes after one command', async (t) => {
  const { client, member, logged, run, write } = await start(t, 'reject');
  // The keys outnumber the changes of the large one, so a count of records would mislead.
  await Promise.all(Array.from({ length: 1_000 }, (_, slot) => client.put(`small/${slot}`, '')));
  await write(0.6);
  t.notMatch((await run('status')).err, 'Warning');
  await write(0.15);
  await until(() => logged('store nearly full').length === 1);
  const warning = new RegExp(
    'of the 4.0 MB that its quota allows, and about 9\\d% of it is history; ' +
      'at this rate it is full in about \\d+ \\w+: run `kvorum compaction --older-than',
  );
  const [{ reason, remedy }] = logged('store nearly full');
  t.match(`${reason}: ${remedy}`, warning);
  t.match((await run('status')).err, warning);

  await write(0.3).catch(() => {});
  await until(() => member().store.alarms().length === 1);
  await t.rejects(client.put('a', ''), {
    code: ErrorCode.NoSpace,
    message: /^etcdserver: mvcc: database space exceeded: .*% of it is history: run `kvorum comp/,
  });
  await until(() => logged('writes rejected for lack of space').length > 0);
  t.equal(member().store.compactRevision(), -1);

  t.match(await run('compaction', '--older-than=1h'), { exitCode: 0, out: /^nothing compacted/ });
  t.match(await run('compaction', '--older-than=1h', '5'), { exitCode: 128 });
  t.equal(member().store.compactRevision(), -1);
  t.match(await run('compaction', '--older-than=0s'), { exitCode: 0, out: /^compacted revision/ });
  await until(() => member().store.alarms().length === 0);
  await t.resolves(client.put('a', ''));
  t.notMatch((await run('status')).err, 'Warning');
});

t.test('deleted keys count as history, and current values do not', async (t) => {
  const { client, member, write } = await start(t, 'reject');
  const { room } = member().background.maintenance;
  await write(0.8, (slot) => `${slot % 2}/${slot}`);
  await until(() => room.warning !== undefined);
  t.equal(room.warning.historyBytes, 0);
  t.match(room.reject(), 'raise --quota-bytes, or delete keys');
  await client.delete('0/', { prefix: true });
  await until(() => room.warning.historyBytes > 0.45 * room.usedBytes);
  t.ok(room.warning.historyBytes < 0.55 * room.usedBytes);
});

t.test('values that shrink count with their former size', async (t) => {
  const { client, member, write } = await start(t, 'reject');
  const { room } = member().background.maintenance;
  await write(0.8, (slot) => `job/${slot}`);
  for (let slot = 0; slot < 0.8 * PER_QUOTA; slot += 1) await client.put(`job/${slot}`, 'done');
  await t.resolves(until(() => room.warning?.historyBytes > 0.9 * room.usedBytes));
});

t.test('a disk that other files have filled costs no history', async (t) => {
  const { member, logged, write } = await start(t, 'compact');
  await write(0.5);
  Object.defineProperty(member().options.space, 'storeBytesMax', { get: () => 0, set: () => {} });
  await until(() => logged('store nearly full').length > 0);
  await write(0.1);
  t.match(logged('store nearly full')[0], {
    reason: /its disk has no room for more, and about 9\d% of it is history$/,
    remedy: /^free or add disk space/,
  });
  t.strictSame(logged('discarding history'), []);
});

t.test("history leaves room for a backup's snapshot, if the current values allow it", async (t) => {
  const { member, write } = await start(t, 'compact', 10 * QUOTA_BYTES);
  const { store, options, background } = member();
  const { room } = background.maintenance;
  room.keepsRoomForCopy = true;
  Object.defineProperty(options.space, 'copiedStoreBytesMax', { get: () => QUOTA_BYTES, set() {} });
  await write(0.85);
  await until(() => store.compactRevision() > 0);
  t.equal(room.limitBytes, QUOTA_BYTES);
  await write(0.9, (slot) => `key/${slot}`);
  await until(() => room.limitBytes > 1.2 * QUOTA_BYTES && room.share < 0.8);
});

t.test('a compacting store takes five times its quota, and a watch misses nothing', async (t) => {
  const { client, member, logged, write } = await start(t, 'compact');
  const watcher = client.watch('one');
  await watcher.created;
  const seen = [];
  const watching = (async () => {
    for await (const { events } of watcher) seen.push(...events.map(({ kv }) => kv.version));
  })();
  await write(0.7);
  t.equal(member().store.compactRevision(), -1, 'nothing is discarded while there is room');
  for (let round = 0; round < 10; round += 1) await write(0.43);
  const { room } = member().background.maintenance;
  await until(() => room.share < 0.8);
  t.ok(room.share > 0.35, 'the newer history is kept');
  t.strictSame(logged('alarm raised'), []);
  const steps = logged('discarding history');
  t.equal(steps[0].fromRevision, 1);
  t.equal(steps.at(-1).toRevision, member().store.compactRevision() - 1);
  await until(() => seen.length === member().store.revision() - 1);
  t.ok(seen.every((version, slot) => version === slot + 1));
  await watcher.close();
  await watching;
});

t.test(
  'a store that is full of current values raises the alarm, and keeps its history',
  async (t) => {
    const { client, member, write } = await start(t, 'compact');
    await write(1.1, (slot) => `key/${slot}`).catch(() => {});
    await until(() => member().store.alarms().length === 1);
    t.equal(member().store.compactRevision(), -1);
    await client.delete('key/', { prefix: true });
    await until(() => member().store.alarms().length === 0);
    await t.resolves(client.put('a', ''), 'a deletion alone makes room');
  },
);

t.test("a follower's quota that is below the current values costs no history", async (t) => {
  const { cluster, client, member, logged, write } = await start(t, 'compact', 10 * QUOTA_BYTES);
  const id = await cluster.add(client, true);
  await write(0.5);
  await write(0.3, (slot) => `key/${slot}`);
  await until(() => member(id).store.revision() === member().store.revision());
  await cluster.stopNode(id);
  const maintenance = { whenFull: 'compact', quotaBytes: 0.1 * QUOTA_BYTES };
  await cluster.startNode(id, { maintenance });
  await until(() => member(id).store.alarms().length === 1);
  t.strictSame(logged('discarding history'), []);

  await client.delete('key/', { prefix: true });
  await until(() => member().store.alarms().length === 0);
  t.equal(logged('discarding history')[0]?.member, id, 'until a compaction can help');
});

t.test('history that the backup lacks stays until writes would fail', async (t) => {
  const { member, logged, write } = await start(t, 'compact');
  const { store, background } = member();
  background.maintenance.roomCompactor.savedRevision = 3;
  await write(0.84);
  await until(() => store.compactRevision() === 3);
  t.strictSame(logged('discarding history ahead of the backup'), []);
  await write(0.1);
  await until(() => store.compactRevision() > 3);
  t.equal(logged('discarding history ahead of the backup').length, 1);
});

t.test('a follower that fills gets a compaction only if the leader has the setting', async (t) => {
  for (const whenFull of ['compact', 'reject']) {
    const { cluster, client, member, logged, write } = await start(t, whenFull, 10 * QUOTA_BYTES);
    const id = await cluster.add(client, true);
    await cluster.stopNode(id);
    await cluster.startNode(id, { maintenance: { whenFull: 'compact', quotaBytes: QUOTA_BYTES } });
    await write(0.92);
    if (whenFull === 'compact') await until(() => member(id).store.compactRevision() > 0);
    else await until(() => logged('store nearly full').length > 0);
    await client.put('last', '');
    t.equal(logged('discarding history')[0]?.member, whenFull === 'compact' ? id : undefined);
  }
});

t.test('the alarm of a member that is down ends when the leader has room', async (t) => {
  const { cluster, client, member } = await start(t, 'reject');
  const id = await cluster.add(client, true);
  await cluster.stopNode(id);
  await cluster.startNode(id, { maintenance: { quotaBytes: 1 } });
  await until(() => member().store.alarms().length === 1);
  await cluster.stopNode(id);
  await until(() => member().store.alarms().length === 0);
  await t.resolves(client.put('a', ''));
});

const noSpace = (action, more = {}) => ({
  type: FrameType.AlarmSet,
  body: { nodeId: 0, kind: AlarmKind.NoSpace, action, ...more },
});

t.test("an operator's alarm stays, also if the quota raised it first", async (t) => {
  const lone = await LoneMember.start(t, { maintenance: { quotaBytes: 1 } });
  const { store } = lone.member;
  await until(() => store.alarms()[0]?.isAutomatic);
  await lone.write(noSpace(AlarmAction.Raise));
  for (const action of [AlarmAction.Raise, AlarmAction.Disarm]) {
    await lone.write(noSpace(action, { isAutomatic: true }));
    t.strictSame(store.alarms(), [{ nodeId: 0, kind: AlarmKind.NoSpace }]);
  }
});

t.test('the previous release sees only plain alarms', async (t) => {
  const lone = await LoneMember.start(t, { maintenance: { quotaBytes: 1 } });
  const { store } = lone.member;
  const plain = [{ nodeId: 0, kind: AlarmKind.NoSpace }];
  await until(() => store.alarms()[0]?.isAutomatic);
  const body = { action: DowngradeAction.Enable, version: WIRE_VERSION_MIN };
  await lone.write({ type: FrameType.Downgrade, body });
  t.strictSame(store.alarms(), plain);
  await t.rejects(lone.write(noSpace(AlarmAction.Raise, { isAutomatic: true })), {
    code: ErrorCode.ClusterTooOld,
  });
  await lone.write(noSpace(AlarmAction.Disarm));
  await until(() => store.alarms().length === 1);
  t.strictSame(store.alarms(), plain);
  await t.rejects(lone.write({ type: FrameType.Put, body: putOf('a', '') }));
  t.match(lone.member.background.maintenance.room.reject(), 'only with `kvorum alarm disarm`');
});
