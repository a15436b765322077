/** The checks around a miss and a bound are few, and never report an intact store as corrupt. */

import { join } from 'node:path';
import t from 'tap';
import { SortOrder, type Store, Table } from '../../../../include/kvstore.ts';
import { createRandom, type Random } from '../../../../src/base/random.ts';
import { createLmdbBase } from '../../../../src/kvstore/lmdb/base.ts';
import { NO_RETRY } from '../../../../src/kvstore/lmdb/preallocate.ts';
import { createLmdbLocation } from '../../../../src/kvstore/lmdb/store-directory.ts';
import { openLmdbTrees } from '../../../../src/kvstore/lmdb/trees.ts';
import { createLayeredMap } from '../../../../src/kvstore/map/layered-map.ts';
import { WHOLE_KEY_BYTES_MAX } from '../../../../src/kvstore/map/long-keys.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { entry } from '../../../support/kvstore/entries.ts';
import { deleteOf, putOf, rangeOf } from '../../../support/kvstore/store-requests.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

/** lmdb-js treats the lowest bytes specially. */
const BYTES = '\x00\x01\x04\x05a\xfe\xff';

const VALUE = Buffer.from('value');

const FORMS = [
  {},
  { countOnly: true },
  { limit: 1 },
  { sortOrder: SortOrder.Descend },
  { sortOrder: SortOrder.Descend, limit: 1 },
];

/** Returns a key at an edge: of the key space, or of the length that LMDB stores whole. */
function drawKey(random: Random): string {
  const byte = (): string => BYTES[random.below(BYTES.length)]!;
  const start = random.below(6) === 0 ? byte().repeat(WHOLE_KEY_BYTES_MAX - random.below(40)) : '';
  return start + Array.from({ length: 1 + random.below(3) }, byte).join('');
}

/** @param putShare the tenths of the steps that put a key */
function drawStep(random: Random, putShare: number): (store: Store) => unknown {
  const [key, other, kind] = [drawKey(random), drawKey(random), random.below(10)];
  const end = ['', '\x00', other, other][random.below(4)]!;
  if (kind < putShare) return (store) => entry(store, () => store.put(putOf(key, 'value')));
  if (kind === 9) return (store) => entry(store, () => store.deleteRange(deleteOf(key)));
  const form = FORMS[random.below(FORMS.length)];
  return (store) => store.range(rangeOf(key, end, form));
}

t.test('a key of one zero byte is the neighbour of the keys above it', async (t) => {
  const store = await openStore(createLmdbLocation(temporaryDirectory(t)));
  for (const key of ['\x00', 'b']) entry(store, () => store.put(putOf(key, '')));
  await store.flush();
  t.match(store.range(rangeOf('a')), { count: 0 });
  t.match(store.range(rangeOf('\x00', '\x00', { sortOrder: SortOrder.Descend })), { count: 2 });
  t.equal(store.corruption(), undefined);
  await store.close();
});

t.test('a scan or a count opens few LMDB cursors', async (t) => {
  const path = join(temporaryDirectory(t), 'store.lmdb');
  const file = openLmdbTrees(path);
  const map = createLayeredMap(createLmdbBase(path, file, NO_RETRY));
  for (let key = 1_000; key < 3_000; key += 1) map.put(Table.Keys, Buffer.from(`${key}`), VALUE);
  await map.flush();
  const captures = [file.trees[Table.Keys]!, file.probing[Table.Keys]!].map((tree) =>
    t.capture(tree, 'getRange', tree.getRange),
  );
  const opened = () => captures.flatMap((calls) => calls());
  const boundsOf = (from: string, to: string, reverse = false) => {
    return { from: Buffer.from(from), to: Buffer.from(to), reverse };
  };
  const scan = (from: string, to: string, reverse = false) => {
    let keys = 0;
    map.scan(Table.Keys, boundsOf(from, to, reverse), () => ++keys > 0);
    return { keys, cursors: opened().length };
  };
  t.same(scan('1100', '1110'), { keys: 10, cursors: 2 }, 'from a key that exists');
  t.same(scan('12', '13'), { keys: 100, cursors: 3 }, 'from a prefix');
  t.same(scan('13', '14'), { keys: 100, cursors: 2 }, 'from where the last scan ended');
  t.same(scan('14', '15', true), { keys: 100, cursors: 3 }, 'in reverse');
  t.same(scan('1600a', '1600b'), { keys: 0, cursors: 2 }, 'within a gap');
  t.same(scan('1600c', '1600d'), { keys: 0, cursors: 0 }, 'within the same gap');
  t.same(map.countSome(Table.Keys, boundsOf('1', '2'), 16_000), { count: 1_000, rest: undefined });
  t.equal(opened().length, 11, 'three for the first key, six probes, the count and its end');
  const part = map.countSome(Table.Keys, boundsOf('1', '3'), 1_500);
  t.same(part, { count: 1_500, rest: Buffer.from('2500') });
  await map.close();
});

for (let seed = 1; seed <= Number(process.env.SEEDS ?? 4); seed += 1) {
  t.test(`with keys at the edges, a file responds as memory does: seed ${seed}`, async (t) => {
    const random = createRandom(seed);
    const file = await openStore(createLmdbLocation(temporaryDirectory(t)));
    const memory = await openStore(createMemoryLocation());
    const both = [file, memory];
    if (seed % 2 === 1) for (const each of both) entry(each, () => each.put(putOf('\x00', '')));
    const results: unknown[][] = [[], []];
    for (let count = 0; count < 1_000; count += 1) {
      const step = drawStep(random, count < 10 || seed % 4 > 1 ? 3 : 0);
      for (const [at, each] of both.entries()) results[at]!.push(JSON.stringify(step(each), text));
      if (count % 100 === 0) await file.flush();
    }
    t.equal(file.corruption(), undefined);
    t.equal(
      results[0]!.findIndex((result, at) => result !== results[1]![at]),
      -1,
    );
    await Promise.all(both.map((each) => each.close()));
  });
}

function text(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const original = this[name];
  if (Buffer.isBuffer(original)) return original.toString('latin1');
  return typeof value === 'bigint' ? String(value) : value;
}
