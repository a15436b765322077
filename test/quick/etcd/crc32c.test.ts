/** CRC-32C, and the hash of `snapshot status` that is built on it. */

import t from 'tap';
import { createRandom } from '../../../src/base/random.ts';
import { type BoltReader, Leaf } from '../../../src/etcd/bbolt/reader.ts';
import { crc32c } from '../../../src/etcd/crc32c.ts';
import { computeSnapshotStatus } from '../../../src/etcd/database/snapshot-status.ts';

function bitwise(bytes: Buffer): number {
  let sum = ~0;
  for (const byte of bytes) {
    sum ^= byte;
    for (let bit = 0; bit < 8; bit += 1) sum = (sum >>> 1) ^ (sum & 1 ? 0x82f6_3b78 : 0);
  }
  return ~sum >>> 0;
}

t.test('the checksum has the standard check value', async (t) => {
  t.equal(crc32c(Buffer.from('123456789')), 0xe306_9283);
});

t.test('the checksum equals a bitwise one at every alignment, length and split', async (t) => {
  const random = createRandom(1);
  const bytes = Buffer.from(Array.from({ length: 100 }, () => random.below(256)));
  const wrong: number[][] = [];
  for (let start = 0; start < 8; start += 1) {
    for (let end = start; end <= bytes.length; end += 1) {
      const split = start + random.below(end - start + 1);
      const sum = crc32c(bytes.subarray(split, end), crc32c(bytes.subarray(start, split)));
      if (sum !== bitwise(bytes.subarray(start, end))) wrong.push([start, split, end]);
    }
  }
  t.strictSame(wrong, []);
});

t.test("a snapshot's hash leaves out the gaps between a leaf's pairs", async (t) => {
  const page = Buffer.concat([Buffer.alloc(64), Buffer.from('a1b2..c3.')]);
  for (const [slot, start] of [64, 66, 70].entries()) {
    const element = 16 + 16 * slot;
    page.writeUInt32LE(start - element, element + 4);
    page.writeUInt32LE(1, element + 8);
    page.writeUInt32LE(1, element + 12);
  }
  const database = { names: ['meta'], leaves: () => [new Leaf(3, page)] };
  const { hash } = computeSnapshotStatus(database as unknown as BoltReader);
  t.equal(hash, bitwise(Buffer.from('metaa1b2c3')));
});
