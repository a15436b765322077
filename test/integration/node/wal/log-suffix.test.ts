/** Start-up reads only a tail of the WAL when the store has applied the earlier entries. */

import t from 'tap';
import {
  type Entry,
  EntryType,
  FaultKind,
  type SnapshotMeta,
  WAL_BLOCK_BYTES,
  WAL_EXTEND_BYTES,
} from '../../../../include/node.ts';
import type { Disk } from '../../../../src/node/disk/disk.ts';
import { createSegmentSync } from '../../../../src/node/wal/create-segment.ts';
import { GROUP_HEADER_BYTES } from '../../../../src/node/wal/group-header.ts';
import { decodeRecords } from '../../../../src/node/wal/records.ts';
import type { WalOptions } from '../../../../src/node/wal/wal.ts';
import type { FaultDisk } from '../../../../src/sim/disk/fault-disk.ts';
import { examine, OWNER } from '../../../support/node/wal/built-log.ts';
import {
  createDisk,
  DIRECTORY,
  entries,
  faultOf,
  hardState,
  type OpenLog,
  openLog,
  reopen,
  show,
} from '../../../support/node/wal/log-fixture.ts';

const SMALL = { segmentBytes: 32 * 1024 };
const LAST = 40;
/** Larger than the whole log. */
const LOG_BYTES = 64 * 1024 * 1024;

function meta(index: number, term = 1): SnapshotMeta {
  return { index, term, configuration: { voters: [0, 2, 5], outgoing: [], learners: [7] } };
}

/** Entries 1 to LAST of 2,000 bytes in several segments, synced and closed. */
function grown(list: readonly Entry[] = entries(1, LAST, 1, 2000)): FaultDisk {
  const disk = createDisk();
  const { wal } = openLog(disk, SMALL);
  for (let from = 0; from < list.length; from += 4) {
    wal.append(hardState(1, from), list.slice(from, from + 4), true);
    disk.finishAll();
  }
  wal.close(() => {});
  disk.finishAll();
  return disk;
}

/** Opens a log and counts the segments that were read. */
function openWatched(disk: FaultDisk, options: Partial<WalOptions>) {
  const read = new Set<number>();
  const readNow: Disk['readNow'] = (...place) => {
    read.add(place[0]);
    return disk.disk.readNow(...place);
  };
  const log: OpenLog = openLog(disk, { ...SMALL, disk: { ...disk.disk, readNow }, ...options });
  return { ...log, readCount: read.size };
}

t.test('start-up reads only the tail segments and deletes the older ones', async (t) => {
  const disk = grown();
  const paths = [...disk.paths()];
  t.ok(paths.length >= 4);
  const { recovered, wal, readCount } = openWatched(disk, {
    applied: meta(38),
    readBytesMin: 4_000,
  });
  t.ok(readCount <= 2, `${readCount} read`);
  const { index } = recovered.snapshot;
  t.ok(index > 12);
  t.ok(index <= 38);
  t.strictSame(recovered.snapshot, { ...meta(38), index });
  t.strictSame(show(recovered.entries), show(entries(index + 1, LAST - index, 1, 2000)));
  t.strictSame(recovered.hardState, hardState(1, 36));
  t.equal(wal.lastIndex, LAST);

  const left = () => paths.filter((path) => disk.paths().includes(path));
  t.strictSame(left(), paths, 'no segment is removed before the truncation is durable');
  disk.finishAll();
  t.ok(left().length <= readCount, 'the skipped segments are removed');
  t.equal(left().at(-1), paths.at(-1));
  wal.close(() => {});
  disk.finishAll();
  const again = openLog(disk, SMALL);
  t.strictSame(again.recovered.snapshot, recovered.snapshot);
  t.strictSame(show(again.recovered.entries), show(recovered.entries));
});

t.test('a crash before the compaction marker is synced keeps the whole log', async (t) => {
  const disk = grown();
  openLog(disk, { ...SMALL, applied: meta(38), readBytesMin: 4_000 });
  disk.crashPower();
  const { recovered } = openLog(disk, SMALL);
  t.strictSame(show(recovered.entries), show(entries(1, LAST, 1, 2000)));
});

t.test('appends continue across segments after only a tail was read', async (t) => {
  const disk = grown();
  const { wal } = openLog(disk, { ...SMALL, applied: meta(LAST), readBytesMin: 1 });
  for (let index = LAST + 1; index <= 2 * LAST; index += 4) {
    wal.append(hardState(1, index - 1), entries(index, 4, 1, 2000), true);
    disk.finishAll();
  }
  wal.close(() => {});
  disk.finishAll();
  const { recovered } = openLog(disk, SMALL);
  t.equal(recovered.snapshot.index + recovered.entries.length, 2 * LAST);
});

t.test('recovery reaches the last entry for any applied index and tail size', async (t) => {
  const all = entries(1, LAST, 1, 2000);
  for (let applied = 0; applied <= LAST; applied += 1) {
    for (const readBytesMin of [0, 40_000, LOG_BYTES]) {
      const { recovered } = openLog(grown(), { ...SMALL, applied: meta(applied), readBytesMin });
      const { index } = recovered.snapshot;
      t.ok(index <= applied, `${applied} applied, log starts after ${index}`);
      if (readBytesMin === LOG_BYTES) t.equal(index, 0);
      t.strictSame(show(recovered.entries), show(all.slice(index)));
    }
  }
});

t.test('start-up reads only the tail of a long segment', async (t) => {
  const segmentBytes = LOG_BYTES;
  const disk = createDisk();
  const { wal } = openLog(disk, { segmentBytes });
  const all = entries(1, 2_000, 1, 1_000);
  for (let from = 0; from < all.length; from += 10) {
    wal.append(hardState(1, from), all.slice(from, from + 10), true);
    disk.finishAll();
  }
  wal.close(() => {});
  disk.finishAll();

  const options = { segmentBytes, applied: meta(1_990), readBytesMin: 1_000_000 };
  const log = openLog(disk, options);
  const { index } = log.recovered.snapshot;
  t.ok(index > 1_000, `kept from ${index} on`);
  t.ok(index < 1_900, `kept from ${index} on`);
  t.strictSame(show(log.recovered.entries), show(all.slice(index)));
  const again = reopen(disk, log, { segmentBytes });
  t.strictSame(again.recovered.snapshot, log.recovered.snapshot, 'a marker records the start');
  t.strictSame(show(again.recovered.entries), show(log.recovered.entries));

  again.wal.close(() => {});
  disk.finishAll();
  const [path = ''] = disk.paths();
  const bytes = disk.contentOf(path);
  bytes[bytes.lastIndexOf(all.at(-20)!.data)]! ^= 1;
  disk.replace(path, bytes);
  t.equal(faultOf(() => openLog(disk, options))?.kind, FaultKind.LogCorrupt, 'corruption');
});

t.test('recovery reaches the last entry wherever the tail starts', async (t) => {
  const disk = createDisk();
  const grown = openLog(disk);
  grown.wal.append(hardState(1), entries(1, LAST, 1, 2000), true);
  disk.finishAll();
  disk.crashProcess();
  // Groups without entries follow: a marker for each start, and a vote.
  for (let blocks = 1; blocks < WAL_EXTEND_BYTES / WAL_BLOCK_BYTES; blocks += 1) {
    const part = { applied: meta(38), readBytesMin: blocks * WAL_BLOCK_BYTES };
    const { wal, recovered } = openLog(disk, part);
    t.equal(recovered.snapshot.index + recovered.entries.length, LAST, `${blocks} blocks`);
    if (blocks % 16 === 0) wal.append(hardState(blocks, 38), [], true);
    disk.finishAll();
    disk.crashProcess();
  }
});

const list = entries(1, LAST, 1, 2000);
const whole: readonly (readonly [string, readonly Entry[], SnapshotMeta])[] = [
  ['the store is ahead of the log', list, meta(LAST + 1)],
  ['the store has an entry of another term', list, meta(38, 2)],
];
for (const [name, written, applied] of whole) {
  t.test(`the whole log is read when ${name}`, async (t) => {
    const { recovered } = openLog(grown(written), { ...SMALL, applied, readBytesMin: 1 });
    t.equal(recovered.snapshot.index, 0);
    t.strictSame(show(recovered.entries), show(written));
  });
}

t.test('the tail starts at a change of the members within it', async (t) => {
  const type = EntryType.Configuration;
  const written = list.map((entry) => (entry.index === 37 ? { ...entry, type } : entry));
  const { recovered } = openLog(grown(written), { ...SMALL, applied: meta(38), readBytesMin: 1 });
  t.strictSame(recovered.snapshot, meta(37));
  t.strictSame(show(recovered.entries), show(written.slice(37)));
});

/** A log of one segment, whose only marker precedes any short tail. */
function withEarlyMarker(): FaultDisk {
  const disk = createDisk();
  const { wal } = openLog(disk);
  for (const entry of entries(1, LAST)) {
    wal.append(hardState(1), [entry], true);
    if (entry.index === 5) wal.markCompacted(meta(5));
    disk.finishAll();
  }
  disk.crashProcess();
  return disk;
}

t.test('a segment that begins after a tail without a marker repeats the true one', async (t) => {
  const disk = withEarlyMarker();
  const tail = openLog(disk, { ...SMALL, applied: meta(38), readBytesMin: 400 * 1024 });
  tail.wal.append(hardState(1), entries(LAST + 1, 1), true);
  disk.finishAll();
  disk.crashProcess();
  const { bytes, groups } = examine(disk, disk.paths()[1]!);
  const markers: number[] = [];
  decodeRecords(bytes.subarray(groups[0]!.offset + GROUP_HEADER_BYTES, groups[0]!.end), {
    entry: () => undefined,
    marker: (_kind, { index }) => void markers.push(index),
  });
  t.ok(tail.recovered.snapshot.index > 5, 'the tail starts after the first marker');
  t.strictSame(markers, [tail.recovered.snapshot.index]);
  t.strictSame(openLog(disk).recovered.snapshot, tail.recovered.snapshot);
});

t.test('the opening marker of index 0 that release 0.5 may write is not corrupt', async (t) => {
  const disk = withEarlyMarker();
  const { nextGroup: firstGroup } = examine(disk, disk.paths()[0]!);
  const head = { ...OWNER, salt: 1, sequence: 2, firstIndex: LAST + 1, firstGroup };
  const state = { hardState: hardState(1), base: meta(0, 0), lastIndex: LAST };
  createSegmentSync(disk.disk, DIRECTORY, head, state);
  disk.crashProcess();
  t.strictSame(show(openLog(disk).recovered.entries), show(entries(1, LAST).slice(5)));
});
