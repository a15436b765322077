/** Stored checksums must not depend on which implementation computes them. */

import * as zlib from 'node:zlib';
import t from 'tap';
import { crc32 } from '../../../src/base/crc32.ts';
import { createRandom } from '../../../src/base/random.ts';
import { SHORT_CRC_BYTES_MAX } from '../../../src/base/short-crc.ts';

const random = createRandom(1);
const source = Uint8Array.from({ length: 2 ** 20 }, () => random.below(256));
const shared = Buffer.from(new SharedArrayBuffer(source.length)).fill(source);

t.test(
  "the result is zlib's for every length, alignment and kind of buffer and seed",
  async (t) => {
    const short = Array.from({ length: 8 * SHORT_CRC_BYTES_MAX }, (_, length) => length);
    const wrong = [];
    for (const length of [...short, 4_095, 4_096, 16_385, 1_000_003]) {
      for (let round = 0; round < 20; round += 1) {
        const start = random.below(source.length - length);
        const seed = round === 0 ? 0 : random.below(2 ** 32);
        const expected = zlib.crc32(source.subarray(start, start + length), seed);
        for (const buffer of [source, shared]) {
          const bytes = buffer.subarray(start, start + length);
          if (crc32(bytes, seed) !== expected || crc32(bytes, seed | 0) !== expected) {
            wrong.push({ start, length, seed });
          }
        }
      }
    }
    t.strictSame(wrong, []);
  },
);
