import t from 'tap';
import { NumberTable } from '../../../src/base/number-table.ts';
import { createRandom } from '../../../src/base/random.ts';

t.test('a NumberTable behaves like a Map, with short- and long-lived keys', async (t) => {
  const random = createRandom(11);
  for (const [most, start] of [
    [1, 0],
    [3, 2 ** 31 - 9],
    [40, 2 ** 40],
    [600, 1],
  ] as const) {
    const table = new NumberTable<string>();
    const map = new Map<number, string>();
    let next: number = start;
    for (let step = 0; step < 5_000; step += 1) {
      next += random.below(3);
      if (map.size < most) {
        table.set(next, `${step}`);
        map.set(next, `${step}`);
      }
      const numbers = [...map.keys()];
      // Delete one of the newest keys, so that some old keys live long.
      const number = numbers.at(-1 - random.below(Math.min(numbers.length, 50)))!;
      if (map.size === most || random.below(3) === 0) {
        map.delete(number);
        if (!table.delete(number) || table.delete(number)) t.fail(`${number} is not deleted once`);
      }
      if (table.size !== map.size) t.fail(`${table.size} elements, not ${map.size}`);
      const probe = Math.max(0, next - random.below(1_000));
      if (table.get(probe) !== map.get(probe)) t.fail(`get(${probe}) differs`);
      if (table.has(probe) !== map.has(probe)) t.fail(`has(${probe}) differs`);
    }
    t.same(new Set(table.keys()), new Set(map.keys()));
    t.same(new Set(table.values()), new Set(map.values()));
  }
});

t.test('a NumberTable is usable after all its keys are deleted', async (t) => {
  const table = new NumberTable<number>();
  for (let number = 0; number < 1_000; number += 1) table.set(number, number);
  for (let number = 0; number < 1_000; number += 1) table.delete(number);
  t.equal(table.size, 0);
  t.same(table.values(), []);
  table.set(7, 8);
  t.equal(table.get(7), 8);
  table.clear();
  t.equal(table.has(7), false);
});

// This would take hours if deleting the oldest key scanned all later keys.
t.test('deleting millions of keys in insertion order is not quadratic', async (t) => {
  const table = new NumberTable<number>();
  const count = 2_000_000;
  for (let number = 0; number < count; number += 1) table.set(number, number);
  for (let number = 0; number < count - 1; number += 1) table.delete(number);
  t.same(table.values(), [count - 1]);
});
