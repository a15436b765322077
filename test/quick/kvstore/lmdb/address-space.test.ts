/** The size of LMDB's map follows from the address space and from the file's meta pages. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { mappableBytes, RUNTIME_BYTES } from '../../../../src/base/mappable-bytes.ts';
import { chooseMapBytes, MAP_BYTES_MAX } from '../../../../src/kvstore/lmdb/address-space.ts';
import { openLmdbTrees } from '../../../../src/kvstore/lmdb/trees.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const GIB = 2 ** 30;

const limitsOf = (soft: number | string): string =>
  `Max open files  1024  4096  files\nMax address space  ${soft}  unlimited  bytes\n`;

const STATUS = 'VmPeak:\t 9999999 kB\nVmSize:\t 2097152 kB\n';

/** A kernel with 39-bit addresses; the largest gap is from 64 to 320 GiB. */
const MAPS_39_BITS = `00400000-1000000000 rw-p 00000000 00:00 0
5000000000-5500000000 r-xp 00000000 fe:00 12  /usr/bin/node
7fc0000000-7fc0021000 rw-p 00000000 00:00 0   [stack]
ffffffffff600000-ffffffffff601000 --xp 00000000 00:00 0   [vsyscall]
`;

t.test('the limit and the largest gap both bound a map', async (t) => {
  const files = { limits: limitsOf('unlimited'), status: STATUS, maps: MAPS_39_BITS };
  t.equal(mappableBytes(files), 256 * GIB);
  t.equal(mappableBytes({ ...files, limits: limitsOf(16 * GIB) }), 14 * GIB - RUNTIME_BYTES);
  t.equal(mappableBytes({ ...files, limits: limitsOf(2 * GIB) }), 0);
  t.equal(mappableBytes({ limits: '', status: '', maps: '' }), Infinity, 'without /proc');
});

t.test('a map covers the file and leaves most of the spare address space', async (t) => {
  t.equal(chooseMapBytes('file', GIB, Infinity), MAP_BYTES_MAX);
  t.equal(chooseMapBytes('file', 0, 256 * GIB), 64 * GIB);
  t.equal(chooseMapBytes('file', 8 * GIB, 12 * GIB), 9 * GIB);
  t.throws(() => chooseMapBytes('file', 8 * GIB, 8 * GIB), {
    name: 'StoreError',
    message: /needs 8208 MiB of address space, but 8192 MiB are available.*ulimit -v/,
  });
});

t.test('meta pages that would crash LMDB fail the open with an error', async (t) => {
  const path = join(temporaryDirectory(t), 'store.lmdb');
  await openLmdbTrees(path).root.close();
  const sound = readFileSync(path);
  for (const [offset, bit, message] of [
    [18, 0x08, /first meta page is corrupt/],
    [53, 0x20, /first meta page is corrupt/],
    [149, 0x01, /last page number, \d+, is invalid/],
  ] as const) {
    const bytes = Buffer.from(sound);
    for (const page of [0, 4_096]) bytes[page + offset]! ^= bit;
    writeFileSync(path, bytes);
    t.throws(() => openLmdbTrees(path), { name: 'StoreError', message });
  }
});
