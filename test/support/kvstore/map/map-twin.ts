/** Compares a map with a sorted array under random operations, flushes, restarts and snapshots. */

import {
  type ByteMap,
  type ByteMapSnapshot,
  type ScanBounds,
  type StoreLocation,
  Table,
} from '../../../../include/kvstore.ts';
import type { Random } from '../../../../src/base/random.ts';

type Pair = { readonly key: Buffer; readonly value: Buffer };

const TABLES = [Table.Meta, Table.Keys, Table.Revisions, Table.Tombstones];

/** The reference model: one sorted array per table. */
class SortedArrays {
  tables: Pair[][] = TABLES.map(() => []);

  copy(): SortedArrays {
    const copy = new SortedArrays();
    copy.tables = this.tables.map((table) => [...table]);
    return copy;
  }

  write(table: Table, key: Buffer, value: Buffer | undefined): void {
    const pairs = this.tables[table]!.filter((pair) => !pair.key.equals(key));
    if (value !== undefined) pairs.push({ key, value });
    this.tables[table] = pairs.sort((a, b) => a.key.compare(b.key));
  }

  inBounds(table: Table, { from, to, reverse }: ScanBounds): Pair[] {
    const found = this.tables[table]!.filter(
      ({ key }) => key.compare(from) >= 0 && (to === undefined || key.compare(to) < 0),
    );
    return reverse ? found.reverse() : found;
  }
}

/** Generates a random key. */
type DrawKey = (random: Random) => Buffer;

function randomBounds(random: Random, randomKey: DrawKey): ScanBounds {
  return {
    from: random.below(5) === 0 ? Buffer.alloc(0) : randomKey(random),
    to: random.below(3) === 0 ? undefined : randomKey(random),
    reverse: random.below(2) === 0,
    lends: random.below(2) === 0,
  };
}

function scanAll(map: ByteMap | ByteMapSnapshot, table: Table, bounds: ScanBounds, most: number) {
  const pairs: Pair[] = [];
  map.scan(table, bounds, (key, value) => {
    pairs.push({ key: Buffer.from(key), value: Buffer.from(value) });
    return pairs.length < most;
  });
  return pairs;
}

function countInParts(map: ByteMap, table: Table, bounds: ScanBounds, countMax: number): number {
  let total = 0;
  let from: Buffer | undefined = bounds.from;
  while (from !== undefined) {
    const { count, rest } = map.countSome(table, { from, to: bounds.to, reverse: false }, countMax);
    total += count;
    from = rest;
  }
  return total;
}

function sameBytes(a: readonly Pair[], b: readonly Pair[]): boolean {
  return (
    a.length === b.length &&
    a.every((pair, slot) => pair.key.equals(b[slot]!.key) && pair.value.equals(b[slot]!.value))
  );
}

/**
 * Applies random operations to an empty map and to the model.
 *
 * @returns the first difference, or undefined
 */
export async function findDifference(
  place: StoreLocation,
  random: Random,
  steps: number,
  randomKey: DrawKey,
): Promise<string | undefined> {
  let map = await place.open();
  let twin = new SortedArrays();
  let durable = twin.copy();
  let flushing: Promise<void> | undefined;
  const snapshots: { view: ByteMapSnapshot; twin: SortedArrays }[] = [];
  let ascending = 100;
  for (let step = 0; step < steps; step += 1) {
    const table = TABLES[random.below(TABLES.length)]!;
    const choice = random.below(100);
    if (choice < 45) {
      const key = randomKey(random);
      const value = Buffer.alloc(random.below(20), random.below(256));
      map.put(table, key, value);
      twin.write(table, key, value);
    } else if (choice < 55) {
      const key = Buffer.alloc(12);
      ascending += random.below(2);
      key.writeUInt32BE(ascending, 4);
      key.writeUInt32BE(step, 8);
      map.put(Table.Revisions, key, Buffer.from([step & 0xff]));
      twin.write(Table.Revisions, key, Buffer.from([step & 0xff]));
    } else if (choice < 70) {
      const key = randomKey(random);
      map.delete(table, key);
      twin.write(table, key, undefined);
    } else if (choice < 75) {
      // A flush requested during another one covers all writes until it begins.
      if (flushing !== undefined) await flushing;
      const state = twin.copy();
      flushing = map.flush().then(() => {
        durable = state;
        flushing = undefined;
      });
    } else if (choice < 77) {
      await flushing;
    } else if (choice < 78) {
      await flushing;
      const flushed = twin.copy();
      snapshots.push({ view: await map.snapshot(), twin: flushed });
      durable = flushed;
    } else if (choice < 79) {
      await flushing;
      while (snapshots.length > 0) snapshots.pop()?.view.close();
      await map.close();
      map = await place.open();
      twin = durable.copy();
    }
    const bounds = randomBounds(random, randomKey);
    const difference = findReadDifference(map, twin, table, bounds, random, randomKey);
    if (difference !== undefined) return `${difference} differs at step ${step}`;
    for (const snapshot of snapshots) {
      const then = snapshot.twin.inBounds(table, bounds);
      if (!sameBytes(scanAll(snapshot.view, table, bounds, 1000), then)) {
        return `a snapshot changed at step ${step}`;
      }
    }
  }
  await flushing;
  for (const snapshot of snapshots) snapshot.view.close();
  await map.close();
  return undefined;
}

function findReadDifference(
  map: ByteMap,
  twin: SortedArrays,
  table: Table,
  bounds: ScanBounds,
  random: Random,
  randomKey: DrawKey,
): string | undefined {
  const expected = twin.inBounds(table, bounds);
  const most = 1 + random.below(30);
  if (!sameBytes(scanAll(map, table, bounds, most), expected.slice(0, most))) return 'a scan';
  if (map.count(table, bounds) !== expected.length) return 'a count';
  if (countInParts(map, table, bounds, most) !== expected.length) return 'a count in parts';
  const key = randomKey(random);
  const known = twin.tables[table]!.find((pair) => pair.key.equals(key))?.value;
  const isKnown = (found: Buffer | undefined): boolean =>
    found === undefined ? known === undefined : known?.equals(found) === true;
  if (!isKnown(map.borrow(table, key))) return 'a borrowed value';
  return isKnown(map.get(table, key)) ? undefined : 'a get';
}
