/**
 * Proves that a tree has no record at some place. A checksum covers only a record that is found,
 * but a corrupt key hides its record, and misleads the search for others.
 *
 * A binary search that a corrupt key has misled ends next to that key. If the key is in a leaf, one
 * of the two records around the place therefore fails its checksum. If it is in a branch page, the
 * search ends at the edge of another leaf, and the two records do not enclose the place.
 *
 * A walk is given no end, and stops at the first intact record beyond its bounds. LMDB would also
 * stop at a corrupt key that only seems to be beyond them. A corrupt page number can lead a walk to
 * intact records elsewhere, so a search for that record must confirm its neighbour. lmdb-js reports
 * a key whose length has become zero as the end of the table, so each such end is verified by a
 * walk from that end.
 *
 * A check changes no result: it returns, or throws StoreCorruption. Errors of LMDB pass through.
 */

import type { RangeOptions } from 'lmdb';
import type { ScanBounds, Table } from '../../../include/kvstore.ts';
import { keepShape } from '../../base/keep-shape.ts';
import type { CorruptionTracker } from './checksum.ts';
import { compareKeys } from './pages.ts';
import type { LmdbTrees } from './trees.ts';
import type { Walks } from './walks.ts';

/** The keys of two intact, adjacent records. Undefined stands for an end of the table. */
type Gap = { readonly below: Buffer | undefined; readonly above: Buffer | undefined };

/** Verifies the gaps between records in one read transaction. */
export class Gaps {
  readonly #file: LmdbTrees;
  readonly #walks: Walks;
  readonly #corruptions: CorruptionTracker;
  /** The last verified gap of each table. A request often misses one key several times. */
  readonly #known: (Gap | undefined)[] = [];

  constructor(file: LmdbTrees, walks: Walks, corruptions: CorruptionTracker) {
    this.#file = file;
    this.#walks = walks;
    this.#corruptions = corruptions;
  }

  /** Verifies that a key which a lookup has missed does not exist. */
  checkAbsent(table: Table, key: Buffer): void {
    const known = this.#knownAround(table, key);
    const gap = known ?? this.#complete(table, key, false, this.keyAt(table, key, 0));
    if (gap.above?.equals(key)) throw this.#misplaced(table);
  }

  /**
   * Verifies that a walk has begun at its bound. An open bound needs no search.
   *
   * @param first the key of the walk's first record, which is intact
   */
  checkStart(table: Table, bounds: ScanBounds, first: Buffer | undefined): void {
    const { reverse } = bounds;
    const bound = startOf(bounds);
    if (bound === undefined || (!reverse && first?.equals(bound))) return;
    const gap = this.#knownAround(table, bound) ?? this.#complete(table, bound, reverse, first);
    if (!isSame(first, reverse ? gap.below : gap.above)) throw this.#misplaced(table);
  }

  /**
   * Verifies a walk's next key, and returns whether it is within the bounds.
   *
   * @param last undefined if the walk has found no key. checkStart then covers a bound.
   */
  checkNext(table: Table, bounds: ScanBounds, last: Buffer | undefined, next: Buffer): boolean {
    // A key that follows the last one is within the first bound.
    if (last !== undefined) {
      const order = compareKeys(next, last);
      if (bounds.reverse ? order >= 0 : order <= 0) throw this.#misplaced(table);
    }
    if (!isBeyond(bounds, next)) return true;
    this.#checkStop(table, bounds, last, next);
    return false;
  }

  /** Verifies that a walk has skipped nothing before the key that is beyond its bounds. */
  #checkStop(table: Table, bounds: ScanBounds, last: Buffer | undefined, beyond: Buffer): void {
    if (last === undefined && startOf(bounds) !== undefined) return;
    const { from, to, reverse } = bounds;
    const end = reverse ? from : to!;
    const gap = this.#knownAround(table, end) ?? this.#complete(table, end, reverse, beyond);
    if (!isSame(last, reverse ? gap.above : gap.below)) throw this.#misplaced(table);
  }

  /**
   * Verifies that a walk which has run out of records has reached the end of its table.
   *
   * @param last the last key that the walk has found. If there is none, checkStart covers a bound.
   */
  checkEnd(table: Table, bounds: ScanBounds, last: Buffer | undefined): void {
    if (last !== undefined || startOf(bounds) === undefined)
      this.#checkEdge(table, bounds.reverse, last);
  }

  /** Returns whether the last verified gap proves that there is no record within bounds. */
  isKnownEmpty(table: Table, { from, to }: ScanBounds): boolean {
    const gap = this.#knownAround(table, from);
    if (gap === undefined) return false;
    return gap.above === undefined || (to !== undefined && compareKeys(gap.above, to) >= 0);
  }

  /** Returns the first record's key from a key on, if the last verified gap tells. */
  knownAbove(table: Table, key: Buffer): Buffer | undefined {
    return this.#knownAround(table, key)?.above;
  }

  /**
   * Returns the key of the record that is `offset` places after the first one from a key on, if
   * any. The record is verified, but the search for `from` is not.
   */
  keyAt(table: Table, from: Buffer, offset: number): Buffer | undefined {
    return this.#verify(table, this.#walks.from(from, false, offset), 1)[0];
  }

  /** Verifies the last record of a count from a key on, and the one at which the count stopped. */
  checkCount(table: Table, from: Buffer, count: number): void {
    if (count === 0) {
      this.keyAt(table, from, 0);
      return;
    }
    const [last, next] = this.#verify(table, this.#walks.from(from, false, count - 1), 2);
    if (next === undefined) this.#checkEdge(table, false, last);
  }

  #knownAround(table: Table, key: Buffer): Gap | undefined {
    const known = this.#known[table];
    return known !== undefined && encloses(known, key) ? known : undefined;
  }

  /** Returns the verified gap around a key, given the first record in one direction. */
  #complete(table: Table, key: Buffer, isReverse: boolean, first: Buffer | undefined): Gap {
    const back = this.#walks.from(first ?? key, !isReverse);
    back.exclusiveStart ||= first !== undefined;
    const [other] = this.#verify(table, back, 1);
    const gap = isReverse ? { below: first, above: other } : { below: other, above: first };
    if (!encloses(gap, key)) throw this.#misplaced(table);
    if (gap.below === undefined) this.#checkEdge(table, true, gap.above);
    if (gap.above === undefined) this.#checkEdge(table, false, gap.below);
    this.#known[table] = gap;
    return gap;
  }

  /** Verifies that a key is a table's last in one direction, or else that the table is empty. */
  #checkEdge(table: Table, isReverse: boolean, key: Buffer | undefined): void {
    const [edge] = this.#verify(table, this.#walks.from(undefined, !isReverse), 1);
    if (!isSame(key, edge)) throw this.#misplaced(table);
  }

  /** Verifies up to `count` records of a walk, and returns their keys. */
  #verify(table: Table, options: RangeOptions, count: number): Buffer[] {
    const { probing, lastChecksum } = this.#file;
    const keys: Buffer[] = [];
    for (const { key, value } of keepShape(probing[table]!.getRange(options))) {
      this.#corruptions.check(table, key, value, lastChecksum());
      if (keys.push(key) === count) break;
    }
    return keys;
  }

  #misplaced(table: Table): Error {
    this.#known[table] = undefined;
    return this.#corruptions.corruption(`a search in table ${table} has missed a record`);
  }
}

/** Returns the bound at which a walk begins; undefined if that is an end of the table. */
export function startOf({ from, to, reverse }: ScanBounds): Buffer | undefined {
  return reverse ? to : from.length === 0 ? undefined : from;
}

/** Returns whether a walk has left its bounds at a key. */
function isBeyond({ from, to, reverse }: ScanBounds, key: Buffer): boolean {
  return reverse ? compareKeys(key, from) < 0 : to !== undefined && compareKeys(key, to) >= 0;
}

function isSame(a: Buffer | undefined, b: Buffer | undefined): boolean {
  return a === undefined || b === undefined ? a === b : a.equals(b);
}

/** Returns whether a gap's lower record sorts before a key, and its upper record does not. */
function encloses({ below, above }: Gap, key: Buffer): boolean {
  if (below !== undefined && compareKeys(below, key) >= 0) return false;
  return above === undefined || compareKeys(above, key) >= 0;
}
