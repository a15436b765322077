/** The header and trailer of a snapshot file. */

import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import t from 'tap';
import { ErrorCode } from '../../../../include/rpc.ts';
import {
  decodeSnapshotHeader,
  decodeSnapshotTrailer,
  SNAPSHOT_HEADER_BYTES,
  SNAPSHOT_TRAILER_BYTES,
  SnapshotFileWriter,
} from '../../../../src/client/operations/snapshot-file.ts';

function fileOf(stream: Buffer): Buffer {
  const writer = new SnapshotFileWriter();
  const parts = [...writer.begin(0xabcn), ...writer.chunk(stream), ...writer.end()];
  const file = Buffer.concat(parts);
  t.equal(writer.sizeBytes, file.length);
  return file;
}

for (const sizeBytes of [0, 1, 439, 440, 441, 512, 5_000]) {
  t.test(`a stream of ${sizeBytes} bytes round-trips through a snapshot file`, async (t) => {
    const stream = Buffer.alloc(sizeBytes, 'x');
    const file = fileOf(stream);
    t.equal(file.length % 512, 32, 'etcdctl takes it for whole');
    t.equal(decodeSnapshotHeader(file.subarray(0, SNAPSHOT_HEADER_BYTES)), 0xabcn);
    const tail = decodeSnapshotTrailer(file.subarray(-SNAPSHOT_TRAILER_BYTES), file.length);
    t.equal(tail.streamBytes, sizeBytes);
    t.strictSame(file.subarray(SNAPSHOT_HEADER_BYTES, SNAPSHOT_HEADER_BYTES + sizeBytes), stream);
    t.strictSame(tail.sha256, createHash('sha256').update(file.subarray(0, -32)).digest());
  });
}

const head = fileOf(Buffer.alloc(9)).subarray(0, SNAPSHOT_HEADER_BYTES);

function changed(change: (head: Buffer) => void): Buffer {
  const copy = Buffer.from(head);
  change(copy);
  return copy;
}

const wrongHeads = [
  ['that is too short', head.subarray(0, 23), /it has only 23 bytes/],
  ['that is empty', Buffer.alloc(0), /it has only 0 bytes/],
  ['with the wrong magic', Buffer.alloc(24, 'log'), /the file format is not recognized/],
  ['with a changed byte', changed((bytes) => bytes.writeUInt8(9, 13)), /its header is corrupt/],
] as const;
for (const [name, bytes, message] of wrongHeads) {
  t.test(`a header ${name} is rejected`, async (t) => {
    t.throws(() => decodeSnapshotHeader(bytes), { code: ErrorCode.FrameMalformed, message });
  });
}

t.test('a backup is written in format 2, and one in format 1 is still read', async (t) => {
  const [bytes] = new SnapshotFileWriter().begin(0xabcn) as [Buffer];
  t.equal(bytes.readUInt32BE(8), 2);
  bytes.writeUInt32BE(1, 8);
  bytes.writeUInt32BE(crc32(bytes.subarray(0, 20)), 20);
  t.equal(decodeSnapshotHeader(bytes), 0xabcn);
});

t.test('a backup in a newer format is reported as newer, not as corrupt', async (t) => {
  const newer = changed((bytes) => {
    bytes.writeUInt32BE(99, 8);
    bytes.writeUInt32BE(crc32(bytes.subarray(0, 20)), 20);
  });
  t.throws(() => decodeSnapshotHeader(newer), {
    message: /^the snapshot has format version 99.*the release that saved it$/,
  });
});

t.test('a file truncated at any length is rejected by its size or its trailer', async (t) => {
  const file = fileOf(Buffer.alloc(700, 'x'));
  for (
    let length = SNAPSHOT_HEADER_BYTES + SNAPSHOT_TRAILER_BYTES;
    length < file.length;
    length += 1
  ) {
    const cut = file.subarray(0, length);
    t.throws(() => decodeSnapshotTrailer(cut.subarray(-SNAPSHOT_TRAILER_BYTES), length), {
      message: /truncated/,
    });
  }
});

t.test("a file of no known format, which may be etcd's, is not called kvorum's", async (t) => {
  const message = 'not a valid snapshot: the file format is not recognized';
  t.throws(() => decodeSnapshotHeader(Buffer.alloc(24)), { message });
});
