/** WAL appends are recovered after a reopen, and group commit batches them into one sync. */

import t from 'tap';
import { ENTRY_DATA_BYTES_MAX, FaultKind, WAL_GROUP_BYTES_MAX } from '../../../../include/node.ts';
import {
  createDisk,
  DIRECTORY,
  entries,
  faultOf,
  hardState,
  INITIAL,
  openLog,
  reopen,
  show,
} from '../../../support/node/wal/log-fixture.ts';

t.test('a new log is empty and starts from the initial marker', async (t) => {
  const disk = createDisk();
  const first = openLog(disk);
  t.equal(first.recovered.isNew, true);
  t.strictSame(first.recovered.snapshot, INITIAL);
  t.strictSame(first.recovered.entries, []);

  const second = reopen(disk, first);
  t.equal(second.recovered.isNew, false);
  t.strictSame(second.recovered.snapshot, INITIAL);
  t.strictSame(second.recovered.hardState, hardState(0));
  t.equal(second.recovered.torn, undefined);
});

t.test('an empty WAL directory is refused if the member has run before', async (t) => {
  const fault = faultOf(() => openLog(createDisk(), { mayCreate: false }));
  t.match(fault, { kind: FaultKind.LogMissing, path: DIRECTORY });
});

t.test('appended entries and hard state are recovered after every reopen', async (t) => {
  const disk = createDisk();
  let log = openLog(disk);
  for (let term = 1; term <= 5; term += 1) {
    log.wal.append(hardState(term, term, 1), entries(term * 2 - 1, 2, term), true);
    disk.finishAll();
    log = reopen(disk, log);
    t.equal(log.recovered.entries.length, term * 2);
    t.strictSame(log.recovered.hardState, hardState(term, term, 1));
    t.equal(log.wal.lastIndex, term * 2);
  }
  t.strictSame(show(log.recovered.entries).slice(2, 4), show(entries(3, 2, 2)));
});

t.test('empty entries and entries of every type are recovered', async (t) => {
  const disk = createDisk();
  const log = openLog(disk);
  const list = [0, 1, 2].map((type) => ({
    index: type + 1,
    term: 3,
    type: type as 0 | 1 | 2,
    data: Buffer.alloc(type),
  }));
  log.wal.append(hardState(3), list, true);
  t.strictSame(reopen(disk, log).recovered.entries, list);
});

t.test('a suffix that is overwritten stays overwritten', async (t) => {
  const disk = createDisk();
  let log = openLog(disk);
  log.wal.append(hardState(1), entries(1, 10, 1), true);
  log.wal.append(hardState(2), entries(4, 2, 2), true);
  t.equal(log.wal.lastIndex, 5);
  const expected = show([...entries(1, 3, 1), ...entries(4, 2, 2)]);
  log = reopen(disk, log);
  t.strictSame(show(log.recovered.entries), expected);

  log.wal.append(hardState(3), entries(1, 1, 3), true);
  log = reopen(disk, log);
  t.strictSame(show(log.recovered.entries), show(entries(1, 1, 3)));
});

t.test('appends during a sync are batched into the next write', async (t) => {
  const disk = createDisk();
  const log = openLog(disk);
  const before = disk.writeCount();
  log.wal.append(hardState(1), entries(1, 1), true);
  t.equal(disk.writeCount(), before + 1, 'the first does not wait');
  for (let index = 2; index <= 50; index += 1) log.wal.append(undefined, entries(index, 1), true);
  t.equal(disk.writeCount(), before + 1, 'the others are batched');
  t.strictSame(log.synced, []);

  disk.finishOne();
  t.strictSame(log.synced, [1]);
  t.equal(disk.writeCount(), before + 2);
  disk.finishOne();
  t.strictSame(log.synced, [1, 50]);
  t.equal(disk.writeCount(), before + 2);
  t.equal(log.wal.pendingBytes, 0);
});

t.test('onSynced is not called before the write completes', async (t) => {
  const disk = createDisk();
  const log = openLog(disk);
  const ticket = log.wal.append(hardState(1), entries(1, 3), true);
  t.ok(log.wal.pendingBytes > 60);
  t.strictSame(log.synced, []);
  disk.finishOne();
  t.strictSame(log.synced, [ticket]);
});

t.test('a commit index alone causes no sync and is written with the next', async (t) => {
  const disk = createDisk();
  let log = openLog(disk);
  log.wal.append(hardState(1), entries(1, 5), true);
  disk.finishAll();
  const before = disk.writeCount();
  const ticket = log.wal.append(hardState(1, 4), [], false);
  disk.finishAll();
  t.equal(disk.writeCount(), before);
  t.strictSame(log.synced, [ticket - 1]);

  log.wal.append(undefined, entries(6, 1), true);
  disk.finishAll();
  t.equal(disk.writeCount(), before + 1);
  t.strictSame(log.synced, [ticket - 1, ticket + 1]);
  disk.crashPower();
  log = openLog(disk);
  t.equal(log.recovered.hardState.commit, 4);
});

t.test('a clean shutdown persists an unsynced commit index', async (t) => {
  const disk = createDisk();
  const log = openLog(disk);
  log.wal.append(hardState(1), entries(1, 5), true);
  log.wal.append(hardState(1, 5), [], false);
  t.equal(reopen(disk, log).recovered.hardState.commit, 5);
});

t.test('recovery clamps the commit index to the last entry', async (t) => {
  const disk = createDisk();
  const log = openLog(disk);
  log.wal.append(hardState(1, 9), entries(1, 3), true);
  t.equal(reopen(disk, log).recovered.hardState.commit, 3);
});

for (const [delay, options, sizeBytes] of [
  ['a new segment', { segmentBytes: 16_384 }, 20],
  ['a backlog', {}, WAL_GROUP_BYTES_MAX / 2],
] as const) {
  t.test(`a group delayed by ${delay} commits no entry that a later one replaces`, async (t) => {
    for (let steps = 0, isSynced = false; !isSynced; steps += 1) {
      const disk = createDisk();
      const { wal, synced } = openLog(disk, options);
      wal.append(hardState(1), entries(1, 1), true);
      if (delay === 'a new segment') disk.finishAll();
      wal.append(hardState(1, 1), entries(2, 2, 1, sizeBytes), true);
      const ticket = wal.append(hardState(2, 1), entries(2, 2, 2), true);
      wal.append(hardState(2, 3), [], false);
      for (let left = steps; left > 0; left -= 1) disk.finishOne();
      isSynced = synced.some((each) => each >= ticket);
      disk.crashPower();
      const { recovered } = openLog(disk, options);
      const terms = recovered.entries.slice(0, recovered.hardState.commit).map(({ term }) => term);
      const expected = [1, 2, 2].slice(0, isSynced ? 3 : terms.length);
      t.strictSame(terms, expected, `after ${steps} disk operations`);
    }
  });
}

t.test('a delayed group commits no entry that a later snapshot discards', async (t) => {
  for (let steps = 0, isSynced = false; !isSynced; steps += 1) {
    const disk = createDisk();
    const options = { segmentBytes: 16_384 };
    const { wal, synced } = openLog(disk, options);
    wal.append(hardState(1), entries(1, 1), true);
    disk.finishAll();
    wal.append(hardState(1, 1), entries(2, 4, 1, 20), true);
    wal.saveSnapshot({ ...INITIAL, index: 3, term: 2 });
    const ticket = wal.append(hardState(2, 3), entries(4, 1, 2), true);
    wal.append(hardState(2, 4), [], false);
    for (let left = steps; left > 0; left -= 1) disk.finishOne();
    isSynced = synced.some((each) => each >= ticket);
    disk.crashPower();
    const { recovered } = openLog(disk, options);
    const committed = recovered.entries.filter(({ index }) => index <= recovered.hardState.commit);
    const stale = committed.filter(({ index, term }) => index > 1 && term === 1);
    t.equal(stale.length, 0, `after ${steps} disk operations`);
  }
});

t.test('large entries, which are written by reference, are recovered', async (t) => {
  const disk = createDisk();
  const log = openLog(disk);
  const list = [
    ...entries(1, 1, 1, 10),
    ...entries(2, 1, 1, 32 * 1024),
    ...entries(3, 1, 1, ENTRY_DATA_BYTES_MAX),
    ...entries(4, 2, 1, 0),
    ...entries(6, 1, 1, 32 * 1024 - 1),
    ...entries(7, 1, 1, 1024 * 1024 - 1),
  ];
  log.wal.append(hardState(1), list, true);
  t.strictSame(reopen(disk, log).recovered.entries, list);
});

t.test('an oversized entry fails an assertion', async (t) => {
  const log = openLog(createDisk());
  const list = entries(1, 1, 1, ENTRY_DATA_BYTES_MAX + 1);
  t.throws(() => log.wal.append(undefined, list, true), /an entry is within its size limit/);
});

t.test('a batch larger than a group is split, and is confirmed after its last group', async (t) => {
  const disk = createDisk();
  const log = openLog(disk);
  const before = disk.writeCount();
  const count = Math.ceil((WAL_GROUP_BYTES_MAX / 20_000) * 2.5);
  const list = entries(1, count, 1, 20_000);
  const ticket = log.wal.append(hardState(1), list, true);
  t.ok(log.wal.pendingBytes > count * 20_000);
  disk.finishOne();
  disk.finishOne();
  t.strictSame(log.synced, []);
  disk.finishAll();
  t.equal(disk.writeCount(), before + 3);
  t.strictSame(log.synced, [ticket]);
  t.equal(log.wal.pendingBytes, 0);
  t.strictSame(show(reopen(disk, log).recovered.entries), show(list));
});

t.test('a gap, an index below the marker or a lower term fails an assertion', async (t) => {
  const disk = createDisk();
  const log = openLog(disk);
  log.wal.append(hardState(2), entries(1, 3), true);
  t.throws(() => log.wal.append(undefined, entries(5, 1), true), /no gap/);
  const [one, , three] = entries(4, 3);
  t.throws(() => log.wal.append(undefined, [one!, three!], true), /no gap/);
  t.throws(() => log.wal.append(hardState(1), [], true), /terms never decrease/);
  t.throws(() => log.wal.append(undefined, entries(0, 1), true), /a marker is never overwritten/);
});

t.test('using a closed log fails an assertion', async (t) => {
  const disk = createDisk();
  const log = openLog(disk);
  let closed = 0;
  log.wal.close(() => {
    closed += 1;
  });
  t.throws(() => log.wal.append(undefined, entries(1, 1), true), /closed WAL/);
  t.throws(() => log.wal.saveSnapshot(INITIAL), /closed WAL/);
  t.throws(() => log.wal.markCompacted(INITIAL), /closed WAL/);
  t.throws(() => log.wal.close(() => {}), /closed only once/);
  disk.finishAll();
  t.equal(closed, 1);
});

t.test('closing syncs pending appends', async (t) => {
  const disk = createDisk();
  const log = openLog(disk);
  log.wal.append(hardState(1), entries(1, 1), true);
  const ticket = log.wal.append(undefined, entries(2, 1), true);
  log.wal.close(() => {});
  disk.finishAll();
  t.equal(log.synced.at(-1), ticket);
  disk.crashPower();
  t.equal(openLog(disk).recovered.entries.length, 2);
});

t.test('two logs in different directories of one disk are independent', async (t) => {
  const disk = createDisk();
  const one = openLog(disk);
  const two = openLog(disk, { directory: '/data/other' });
  one.wal.append(hardState(1), entries(1, 1), true);
  two.wal.append(hardState(1), entries(1, 2), true);
  t.equal(reopen(disk, one).recovered.entries.length, 1);
  t.equal(disk.paths().filter((path) => path.startsWith(DIRECTORY)).length, 1);
});
