/**
 * Recovery classifies the bytes after the last valid group: it discards a torn write and rejects
 * corruption.
 */

import { crc32 } from 'node:zlib';
import t from 'tap';
import {
  type Entry,
  FaultKind,
  WAL_BLOCK_BYTES,
  WAL_EXTEND_BYTES,
  WAL_SECTOR_BYTES,
} from '../../../../include/node.ts';
import { createRandom, type Random } from '../../../../src/base/random.ts';
import { addEntry, createGroup, type Group } from '../../../../src/node/wal/group.ts';
import { groupBytes } from '../../../../src/node/wal/group-header.ts';
import type { FaultDisk } from '../../../../src/sim/disk/fault-disk.ts';
import {
  addGroup,
  attempt,
  build,
  diskOf,
  examine,
  type File,
  recoverFrom,
  shortened,
} from '../../../support/node/wal/built-log.ts';
import {
  createDisk,
  entries,
  faultOf,
  hardState,
  openLog,
  reopen,
  show,
} from '../../../support/node/wal/log-fixture.ts';

t.test('a flipped bit after the log is rejected or discarded without data loss', async () => {
  const { files, all } = build();
  const { path, end, bytes } = files.at(-1)!;
  const contents = shortened(files);
  const content = contents.get(path)!;
  for (let offset = end; offset < bytes.length; offset += offset < end + 8_192 ? 1 : 511) {
    content[offset]! ^= 1 << (offset % 8);
    const result = recoverFrom(contents);
    content[offset] = 0;
    // In the first sector, the bit may be the remains of a corrupt header.
    const isRefused = offset < end + WAL_SECTOR_BYTES;
    const isRight =
      typeof result === 'string'
        ? isRefused && result === FaultKind.LogCorrupt
        : !isRefused &&
          result.torn?.droppedBytes === offset + 1 - end &&
          JSON.stringify(show(result.entries)) === JSON.stringify(show(all));
    if (!isRight) throw new Error(`offset ${offset}`);
  }
});

/** Generates a random group. */
function drawGroup(random: Random): Group {
  const group = createGroup();
  for (let index = 17; index < 17 + 1 + random.below(4); index += 1) {
    const entry = entries(index, 1, 1, random.below(3_000))[0]!;
    // Values may be zeros over whole sectors.
    if (random.below(2) === 0) entry.data.fill(0, random.below(entry.data.length + 1));
    addEntry(group, entry);
  }
  return group;
}

t.test('torn and corrupt groups are distinguished even with zeroed values', async (t) => {
  const { files, all } = build();
  const last = files.at(-1)!;
  const contents = shortened(files);
  const counts = { torn: 0, whole: 0, spoilt: 0 };
  for (let seed = 0; seed < 500; seed += 1) {
    const random = createRandom(seed);
    const disk = diskOf(files);
    const group = drawGroup(random);
    const usedBytes = 64 + group.payloadBytes;
    addGroup(disk, last, group);
    const written = disk.contentOf(last.path);
    const found = (content: Buffer) => recoverFrom(contents.set(last.path, content));

    const torn = Buffer.from(written);
    const keepIn8 = 1 + random.below(8);
    for (let at = last.end; at < last.end + usedBytes; at += WAL_SECTOR_BYTES) {
      if (random.below(8) >= keepIn8) torn.fill(0, at, at + WAL_SECTOR_BYTES);
    }
    const left = found(torn);
    const isWhole = torn.equals(written);
    counts[isWhole ? 'whole' : 'torn'] += 1;
    if (typeof left === 'string') throw new Error(`seed ${seed}: torn, and refused`);
    t.equal(left.entries.length > all.length, isWhole);
    t.strictSame(show(left.entries.slice(0, all.length)), show(all));

    const offset = last.end + random.below(usedBytes);
    written[offset]! ^= 1 << random.below(8);
    const sector = offset - ((offset - last.end) % WAL_SECTOR_BYTES);
    // A sector whose only set bit was flipped looks unwritten.
    if (written.subarray(sector, sector + WAL_SECTOR_BYTES).every((byte) => byte === 0)) continue;
    counts.spoilt += 1;
    t.equal(found(written), FaultKind.LogCorrupt, `seed ${seed} offset ${offset}`);
  }
  t.ok(counts.torn > 200);
  t.ok(counts.whole > 20);
  t.ok(counts.spoilt > 450);
});

t.test('a flipped bit in a group that holds only a vote is corruption', async (t) => {
  const disk = createDisk();
  const log = openLog(disk);
  log.wal.append(hardState(7, 0, 2), [], true);
  disk.finishAll();
  disk.crashPower();
  const [path = ''] = disk.paths();
  const spoilt = disk.contentOf(path);
  const offset = examine(disk, path).groups.at(-1)!.offset;
  spoilt[offset + 51]! ^= 1;
  disk.replace(path, spoilt);
  const fault = faultOf(() => openLog(disk));
  t.match(fault, { kind: FaultKind.LogCorrupt, path, offset, message: /header of group 2/ });
  t.match(fault?.message, /If a majority .* move its data directory away/);
});

t.test('torn and corrupt groups of an older release are distinguished', async (t) => {
  const { files, all } = build();
  const last = files.at(-1)!;
  for (const isBlank of [false, true]) {
    const disk = diskOf(files);
    const group = createGroup();
    addEntry(group, entries(17, 1, 1, 5_000)[0]!);
    addGroup(disk, last, group);
    const content = disk.contentOf(last.path);
    content.fill(0, last.end + 52, last.end + 56);
    content.writeUInt32BE(
      crc32(content.subarray(last.end + 8, last.end + 64), last.salt),
      last.end + 4,
    );
    content[last.end + 4_000]! ^= 1;
    if (isBlank) content.fill(0, last.end + 1_024, last.end + 1_536);
    disk.replace(last.path, content);
    const result = attempt(disk);
    if (!isBlank) t.equal(result, FaultKind.LogCorrupt, 'spoilt');
    else if (typeof result !== 'string') t.strictSame(show(result.entries), show(all), 'torn');
    else t.fail(result);
  }
});

/** Two large groups; the second one made the file longer. */
function buildLong(): { file: File; all: Entry[]; disk: FaultDisk } {
  const disk = createDisk();
  const log = openLog(disk);
  const all = entries(1, 2, 1, 300_000);
  for (const entry of all) {
    log.wal.append(hardState(1), [entry], true);
    disk.finishAll();
  }
  disk.crashProcess();
  return { file: examine(disk, disk.paths()[0]!), all, disk };
}

t.test(
  'a torn write that extended the file is recovered, but a shrunken file is corruption',
  async (t) => {
    const { file, all } = buildLong();
    const second = file.groups.at(-1)!;
    t.equal(file.bytes.length, 2 * WAL_EXTEND_BYTES);
    for (let length = 0; length < file.bytes.length; length += WAL_SECTOR_BYTES) {
      const result = recoverFrom(new Map([[file.path, file.bytes.subarray(0, length)]]));
      if (length < WAL_EXTEND_BYTES) {
        t.equal(result, FaultKind.LogCorrupt, `${length}`);
      } else if (typeof result === 'string') {
        t.fail(`${result} at ${length}`);
      } else {
        t.strictSame(show(result.entries), show(all.slice(0, length < second.end ? 1 : 2)));
        const droppedBytes = length < second.end ? length - second.offset : 0;
        const isCut = length < file.bytes.length;
        t.strictSame(
          result.torn,
          isCut
            ? {
                path: file.path,
                offset: droppedBytes === 0 ? file.end : second.offset,
                droppedBytes,
              }
            : undefined,
        );
      }
    }
  },
);

t.test('appends continue after a torn tail is discarded', async (t) => {
  const { file } = buildLong();
  const second = file.groups.at(-1)!;
  for (const length of [WAL_EXTEND_BYTES, WAL_EXTEND_BYTES + 512, second.end, file.end]) {
    const disk = createDisk();
    disk.replace(file.path, file.bytes.subarray(0, length));
    const log = openLog(disk);
    const count = log.recovered.entries.length;
    t.match(log.recovered.torn, { path: file.path });
    log.wal.append(undefined, entries(count + 1, 1), true);
    const again = reopen(disk, log).recovered;
    t.equal(again.entries.length, count + 1);
    t.equal(again.torn, undefined);
  }
});

t.test('a torn group is discarded whichever of its blocks were written', async (t) => {
  const { files, all } = build();
  const last = files.at(-1)!;
  const next = entries(17, 3, 1, 5000);
  const blocks = groupBytes(3 * 5021) / WAL_BLOCK_BYTES;
  for (let kept = 1; kept < 2 ** blocks - 1; kept += 1) {
    const disk = diskOf(files);
    disk.replace(last.path, last.bytes);
    const group = createGroup();
    for (const entry of next) addEntry(group, entry);
    addGroup(disk, last, group);
    const content = disk.contentOf(last.path);
    for (let block = 0; block < blocks; block += 1) {
      const at = last.end + block * WAL_BLOCK_BYTES;
      if ((kept & (1 << block)) === 0) content.fill(0, at, at + WAL_BLOCK_BYTES);
    }
    disk.replace(last.path, content);
    const log = openLog(disk);
    t.strictSame(show(log.recovered.entries), show(all), `blocks ${kept.toString(2)}`);
    t.match(log.recovered.torn, { path: last.path, offset: last.end });
    log.wal.append(undefined, entries(17, 1), true);
    disk.finishAll();
    disk.crashPower();
    const again = openLog(disk).recovered;
    t.equal(again.torn, undefined, 'the rest of it is wiped');
    t.equal(again.entries.length, 17);
  }
});
