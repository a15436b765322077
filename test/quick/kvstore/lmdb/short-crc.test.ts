/** Stored checksums must not depend on which implementation computes them. */

import { crc32 } from 'node:zlib';
import t from 'tap';
import { createRandom } from '../../../../src/base/random.ts';
import { SHORT_CRC_BYTES_MAX, shortCrc32 } from '../../../../src/kvstore/lmdb/short-crc.ts';

t.test("the result is zlib's for every length, with signed and unsigned seeds", async (t) => {
  const random = createRandom(1);
  for (let length = 0; length <= SHORT_CRC_BYTES_MAX; length += 1) {
    const wrong = [];
    for (let round = 0; round < 100; round += 1) {
      const bytes = Uint8Array.from({ length }, () => random.below(256));
      const seed = round === 0 ? 0 : random.below(2 ** 32);
      const expected = crc32(bytes, seed);
      if (shortCrc32(bytes, seed) !== expected || shortCrc32(bytes, seed | 0) !== expected) {
        wrong.push({ bytes, seed });
      }
    }
    t.strictSame(wrong, [], `${length} bytes`);
  }
});
