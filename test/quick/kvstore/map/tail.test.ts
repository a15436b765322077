/** Ascending writes to an overlay table, mixed with rewrites and writes in other orders. */

import t from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { Overlay, RISES_BEFORE_TAIL } from '../../../../src/kvstore/map/overlay.ts';
import { ALL_PAIRS, mergePairs } from '../../../../src/kvstore/map/pair-cursor.ts';
import { NO_ENTRY } from '../../../../src/kvstore/map/sorted-entries.ts';

const random = createRandom(1);

/** Sorted keys of many lengths. Some differ only in padding, in rounded bits or after the rank. */
const KEYS = ['', '\0', '\xff'.repeat(6), '/registry/pods/']
  .flatMap((prefix) =>
    Array.from({ length: 200 }, (_, number) =>
      Buffer.from([...Buffer.from(prefix, 'latin1'), ...[...(number + 1).toString(3)].map(Number)]),
    ),
  )
  .sort(Buffer.compare);

function cursorsOf(table, bounds) {
  const cursors = [];
  table.pushCursors(bounds, cursors);
  return cursors;
}

function scan(table, bounds) {
  const values = [];
  const visit = (_key, value) => values.push(`${value}`) > 0;
  mergePairs(cursorsOf(table, bounds), bounds.reverse, visit, visit);
  return values;
}

t.test('lookups and scans return the newest write of each key', async (t) => {
  const overlay = new Overlay();
  for (const name of [Table.Keys, Table.Revisions, Table.Keys, Table.Revisions]) {
    const table = overlay.tables[name];
    const model = KEYS.map(() => null);
    for (let step = 0; step < KEYS.length - 10; step += 1) {
      const slot = random.below(3) === 0 ? random.below(step + 1) : step;
      const value = random.below(5) === 0 ? undefined : Buffer.from(`${step}`);
      table.write(KEYS[slot], value);
      model[slot] = `${value}`;
      const [from, to] = [random.below(KEYS.length), random.below(KEYS.length + 100)];
      const bounds = { from: KEYS[from], to: KEYS[to], reverse: step % 2 === 0 };
      const expected = model.slice(from, to).filter(Boolean);
      if (bounds.reverse) expected.reverse();
      if (scan(table, bounds).join() !== expected.join()) t.fail(`scan in step ${step}`);
    }
    const entries = KEYS.map((key) => table.find(key));
    const found = entries.map((entry) => (entry === NO_ENTRY ? null : `${table.valueOf(entry)}`));
    t.strictSame(found, model);
    t.equal(table.count, model.filter(Boolean).length);
    overlay.clear();
  }
});

t.test('ascending keys start a tail, and random keys do not', async (t) => {
  const overlay = new Overlay();
  const table = overlay.tables[Table.Keys];
  for (const key of KEYS) table.write(key, undefined);
  const firstKeys = cursorsOf(table, ALL_PAIRS).map(({ key }) => key);
  t.strictSame(firstKeys, [KEYS[RISES_BEFORE_TAIL], KEYS[0]]);
  overlay.clear();
  for (const _ of KEYS) table.write(KEYS[random.below(KEYS.length)], undefined);
  t.equal(cursorsOf(table, ALL_PAIRS).length, 1);
});
