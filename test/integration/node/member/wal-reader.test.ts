/** A follower catches up from the leader's WAL, or from a snapshot if that cannot be read. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { LOG_RETENTION } from '../../../../include/node.ts';
import { memoryBudget } from '../../../../src/base/memory.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

const VALUE = 'a value that the follower misses'.repeat(500);

/** Writes 3 MB while node 2 is down, and waits until they have left the leader's memory. */
async function leaveBehind(t, retention = {}) {
  const events = [];
  const record = (event) => void events.push(event);
  const cluster = await GrowingCluster.start(t, {
    logKept: { ...LOG_RETENTION, tailEntriesMax: 5, ...retention },
    log: { ...NO_LOG, info: record, warn: record },
    electionMs: 3_000,
  });
  const client = await cluster.growToThree();
  await cluster.flushAt((await client.put('first', '')).revision);
  await cluster.stopNode(2);
  for (let count = 0; count < 200; count += 1) await client.put(`k${count}`, VALUE);
  const { revision } = await client.put('last', '');
  await cluster.flushAt(revision);
  const { member } = cluster.nodes.get(await cluster.leader());
  await until(() => member.raft.log.startIndex >= member.raft.log.commitIndex - 5);
  events.length = 0;
  const catchUp = async () => {
    const { store } = (await cluster.startNode(2)).member;
    await cluster.flushAt(revision);
    t.equal(store.keyCount(), 202);
  };
  return { cluster, client, member, events, catchUp };
}

t.test('a follower gets the entries that only the WAL holds', async (t) => {
  const { cluster, client, member, events, catchUp } = await leaveBehind(t);
  await catchUp();
  t.notOk(events.includes('sending a snapshot'));
  t.ok(member.metrics.entriesReadFromWal >= 195);

  await cluster.addVoter(client);
  t.ok(events.includes('sending a snapshot'), 'an empty member gets a snapshot instead');
});

t.test('an I/O error and a lack of descriptors that pass do not cost the entries', async (t) => {
  const { member, events, catchUp } = await leaveBehind(t);
  const { wal } = member.options;
  const codes = ['EIO', 'EMFILE'];
  wal.read = (_from, done) => {
    const code = codes.shift();
    if (codes.length === 0) delete wal.read;
    setImmediate(done, Object.assign(new Error(code), { code }));
  };
  await catchUp();
  t.strictSame(codes, [], 'both reads have failed');
  t.notOk(events.includes('sending a snapshot'));
});

t.test('a corrupt WAL is given up, and the follower gets a snapshot', async (t) => {
  const { cluster, member, events, catchUp } = await leaveBehind(t);
  const directory = join(cluster.directoryOf(member.raft.id), 'wal');
  const path = join(directory, readdirSync(directory)[0]);
  const bytes = readFileSync(path);
  bytes[bytes.indexOf(VALUE, 2_000_000)] ^= 1;
  writeFileSync(path, bytes, { flag: 'r+' });
  await catchUp();
  t.equal(events.filter((event) => event === 'old WAL entries unreadable').length, 1);
  t.ok(events.includes('sending a snapshot'));
  await until(() => member.options.wal.baseIndex > 195);
});

for (const retention of [{ entriesMax: 50 }, { walBytesMax: 2_000_000 }]) {
  t.test(
    `a follower that lags by more than ${JSON.stringify(retention)} gets a snapshot`,
    async (t) => {
      const { member, events, catchUp } = await leaveBehind(t, retention);
      t.ok(member.options.wal.baseIndex > 50);
      await catchUp();
      t.ok(events.includes('sending a snapshot'));
      t.equal(member.metrics.entriesReadFromWal, 0);
    },
  );
}

t.test('the WAL outgrows its limit for the writes that arrive during a snapshot', async (t) => {
  const { cluster, client, member, events } = await leaveBehind(t, {
    walBytesMax: 500_000,
    bytesMax: 100_000,
  });
  const { snapshots } = member.background;
  const opened = Promise.withResolvers();
  const resumed = Promise.withResolvers();
  const open = snapshots.open.bind(snapshots);
  snapshots.open = async (limits) => {
    const view = await open(limits);
    opened.resolve(view.applied.index);
    await resumed.promise;
    return view;
  };
  const { store } = (await cluster.startNode(2)).member;
  const index = await opened.promise;
  // More than the leader keeps in memory for a member that catches up, and less than its store.
  const value = 'v'.repeat(1_000_000);
  const count = Math.ceil(memoryBudget(member.options.limits).logKeptBytesMax / value.length) + 3;
  for (let slot = 0; slot < count; slot += 1) {
    await client.put(`large${slot}`, value);
    await member.store.flush();
  }
  await until(() => member.raft.log.startIndex > index + 1);
  resumed.resolve();
  await until(() => store.keyCount() === 202 + count);
  t.equal(events.filter((event) => event === 'sending a snapshot').length, 1);
  await until(() => member.options.wal.baseIndex > index + count - 3);
});
