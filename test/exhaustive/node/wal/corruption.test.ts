/**
 * Recovery rejects corruption that a crash cannot explain: truncation, flipped bits, holes, and
 * missing, foreign or swapped segments.
 */

import { join } from 'node:path';
import t from 'tap';
import { FaultKind, WAL_BLOCK_BYTES } from '../../../../include/node.ts';
import { addEntry, addMarker, createGroup, type Group } from '../../../../src/node/wal/group.ts';
import { GROUP_HEADER_BYTES } from '../../../../src/node/wal/group-header.ts';
import { MarkerKind } from '../../../../src/node/wal/records.ts';
import { segmentName } from '../../../../src/node/wal/segment-header.ts';
import {
  addGroup,
  attempt,
  build,
  diskOf,
  recoverFrom,
  shortened,
} from '../../../support/node/wal/built-log.ts';
import {
  createDisk,
  DIRECTORY,
  entries,
  faultOf,
  INITIAL,
  openLog,
} from '../../../support/node/wal/log-fixture.ts';

t.test('any flipped bit is detected, including in padding and end records', async (t) => {
  const { files } = build();
  t.equal(files.length, 3);
  let refused = 0;
  for (const [slot, file] of files.entries()) {
    const contents = shortened(files);
    const content = contents.get(file.path)!;
    const sealBytes = slot < files.length - 1 ? WAL_BLOCK_BYTES : 0;
    for (let offset = 0; offset < file.end + sealBytes; offset += 1) {
      const masks = content[offset] === 0 ? [1 << (offset % 8)] : [1, 2, 4, 8, 16, 32, 64, 128];
      for (const mask of masks) {
        content[offset]! ^= mask;
        const result = recoverFrom(contents);
        content[offset]! ^= mask;
        if (typeof result === 'string') refused += 1;
        else throw new Error(`segment ${slot} offset ${offset} mask ${mask}`);
      }
    }
  }
  t.ok(refused > files.reduce((sum, { end }) => sum + end, 0));
});

t.test(
  'truncating an older segment is corruption if it loses a group or part of the end record',
  async () => {
    const { files, all } = build();
    for (const file of files.slice(0, -1)) {
      const contents = shortened(files);
      const needed = file.groups.at(-1)!.end;
      for (let length = 0; length < file.end + WAL_BLOCK_BYTES; length += 1) {
        contents.set(file.path, file.bytes.subarray(0, length));
        const result = recoverFrom(contents);
        const isSealCut = length > file.end && length < file.end + GROUP_HEADER_BYTES;
        const isRight =
          length < needed || isSealCut
            ? result === FaultKind.LogCorrupt
            : typeof result !== 'string' && result.entries.length === all.length;
        if (!isRight) throw new Error(`${file.path} cut at ${length}`);
      }
    }
  },
);

t.test('a missing oldest, middle or newest segment is detected', async (t) => {
  const { files } = build();
  for (const file of files) {
    const disk = diskOf(files);
    disk.lose(file.path);
    const fault = faultOf(() => openLog(disk));
    t.match(fault, { kind: FaultKind.LogCorrupt, message: /missing/ }, file.path);
  }
});

t.test('a zeroed block is corruption only if a valid group follows it', async (t) => {
  const { files, disk } = build();
  const last = files.at(-1)!;
  for (const [slot, { offset }] of last.groups.entries()) {
    const holed = Buffer.from(last.bytes);
    holed.fill(0, offset, offset + WAL_BLOCK_BYTES);
    disk.replace(last.path, holed);
    const fault = faultOf(() => openLog(disk));
    if (slot < last.groups.length - 1) t.match(fault, { kind: FaultKind.LogCorrupt, offset });
    else t.equal(fault, undefined, 'a zeroed last group looks like unwritten space');
  }
});

t.test('a valid group with an out-of-sequence number is rejected', async (t) => {
  const { files, disk } = build();
  const last = files.at(-1)!;
  addGroup(disk, last, createGroup(), 1);
  t.match(
    faultOf(() => openLog(disk)),
    { kind: FaultKind.LogCorrupt, offset: last.end },
  );
});

t.test('a group copied from another segment or offset is rejected', async (t) => {
  const { files } = build();
  const last = files.at(-1)!;
  for (const source of files) {
    for (const { offset } of source.groups) {
      const disk = diskOf(files);
      const content = Buffer.from(last.bytes);
      source.bytes.copy(content, last.end, offset, offset + WAL_BLOCK_BYTES);
      disk.replace(last.path, content);
      t.equal(attempt(disk), FaultKind.LogCorrupt);
    }
  }
});

t.test('swapped or renamed segments are rejected', async (t) => {
  const { files } = build();
  const [one, two] = [files[0]!, files[1]!];
  const exchanged = diskOf(files);
  exchanged.replace(one.path, two.bytes);
  exchanged.replace(two.path, one.bytes);
  t.match(
    faultOf(() => openLog(exchanged)),
    { kind: FaultKind.LogCorrupt, message: /renamed/ },
  );

  const renamed = diskOf(files);
  renamed.replace(join(DIRECTORY, segmentName(4, 17)), two.bytes);
  t.match(
    faultOf(() => openLog(renamed)),
    { kind: FaultKind.LogCorrupt },
  );
});

t.test('a log of another cluster, node or format fails with a specific error', async (t) => {
  const { files } = build();
  const disk = diskOf(files);
  const cluster = faultOf(() => openLog(disk, { clusterId: 1n }));
  t.match(cluster, { kind: FaultKind.LogForeign, message: /cluster feedbeef, but this is node 2/ });
  const node = faultOf(() => openLog(disk, { nodeId: 3 }));
  t.match(node, { kind: FaultKind.LogForeign, message: /WAL belongs to node 2 .* this is node 3/ });

  const newer = Buffer.from(files[0]!.bytes);
  newer.writeUInt32BE(2, 8);
  disk.replace(files[0]!.path, newer);
  t.match(
    faultOf(() => openLog(disk)),
    { kind: FaultKind.LogNewer, message: /WAL has format 2/ },
  );
});

t.test(
  'records that are invalid at their position are rejected despite a valid checksum',
  async (t) => {
    const meta = (index: number, term = 1) => ({ ...INITIAL, index, term });
    const wrongs: readonly (readonly [string, (group: Group) => void])[] = [
      ['a gap', (group) => addEntry(group, entries(18, 1)[0]!)],
      ['an entry below the marker', (group) => addEntry(group, entries(0, 1)[0]!)],
      ['a cut beyond the log', (group) => addMarker(group, MarkerKind.Compaction, meta(17))],
      ['a cut of another term', (group) => addMarker(group, MarkerKind.Compaction, meta(3, 2))],
      [
        'a marker below the newest',
        (group) => {
          addMarker(group, MarkerKind.Compaction, meta(5));
          addMarker(group, MarkerKind.Snapshot, meta(4));
        },
      ],
    ];
    for (const [name, spoil] of wrongs) {
      const { files, disk } = build();
      const last = files.at(-1)!;
      const group = createGroup();
      spoil(group);
      addGroup(disk, last, group);
      const fault = faultOf(() => openLog(disk));
      t.equal(fault?.kind, FaultKind.LogCorrupt, name);
      t.ok((fault?.offset ?? 0) >= last.end + 64, name);
    }
  },
);

t.test('a corruption error names the file, the offset and the remedy', async (t) => {
  const { files, disk } = build();
  const first = files[0]!;
  const spoilt = Buffer.from(first.bytes);
  spoilt[first.groups[1]!.offset + 70]! ^= 1;
  disk.replace(first.path, spoilt);
  const message = faultOf(() => openLog(disk))?.message ?? '';
  t.ok(message.includes(first.path));
  t.match(message, /at offset 8192: the WAL is corrupt: group 2 is incomplete/);
  t.match(message, /put the WAL back .* If a majority .* move its data directory away/);
  t.match(message, /recover its store with --force-new-cluster --accept-data-loss$/);
});

t.test('an unreadable directory fails with DiskFailed and its cause', async (t) => {
  const disk = createDisk();
  const listNow = () => {
    throw new Error('no such luck');
  };
  const fault = faultOf(() => openLog(disk, { disk: { ...disk.disk, listNow } }));
  t.match(fault, { kind: FaultKind.DiskFailed, path: DIRECTORY, cause: { message: /luck/ } });
});
