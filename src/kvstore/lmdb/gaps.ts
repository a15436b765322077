/**
 * Proves that a tree has no record at some place. A checksum covers only a record that is found,
 * but a corrupt key hides its record, and misleads the search for others.
 *
 * A binary search that a corrupt key has misled ends next to that key. If the key is in a leaf, one
 * of the two records around the place therefore fails its checksum. If it is in a branch page, the
 * search ends at the edge of another leaf, and the two records do not enclose the place.
 *
 * A check changes no result: it returns, or throws StoreCorruption. Errors of LMDB pass through.
 */

import type { RangeOptions, Transaction } from 'lmdb';
import type { ScanBounds, Table } from '../../../include/kvstore.ts';
import type { CorruptionTracker } from './checksum.ts';
import type { LmdbTrees } from './trees.ts';

/** The keys of two intact, adjacent records. Undefined stands for an end of the table. */
type Gap = { readonly below: Buffer | undefined; readonly above: Buffer | undefined };

/** Verifies the gaps between records in one read transaction. */
export class Gaps {
  readonly #file: LmdbTrees;
  readonly #transaction: Transaction;
  readonly #corruptions: CorruptionTracker;
  /** The last verified gap of each table. A request often misses one key several times. */
  readonly #known: (Gap | undefined)[] = [];

  constructor(file: LmdbTrees, transaction: Transaction, corruptions: CorruptionTracker) {
    this.#file = file;
    this.#transaction = transaction;
    this.#corruptions = corruptions;
  }

  /** Verifies that a key which a lookup has missed does not exist. */
  checkAbsent(table: Table, key: Buffer): void {
    if (this.#before(table, key).above?.equals(key)) throw this.#misplaced(table);
  }

  /** Verifies that a search for a bound finds its place. An open bound needs no search. */
  checkBound(table: Table, bound: Buffer | undefined): void {
    if (bound !== undefined && bound.length > 0) this.#before(table, bound);
  }

  /**
   * Verifies that a scan has ended at its bound, and not at a corrupt key that lies beyond it.
   *
   * @param last the last key that the scan has found
   */
  checkEnd(table: Table, { from, to, reverse }: ScanBounds, last: Buffer | undefined): void {
    const end = reverse ? from : to;
    if (end === undefined || end.length === 0) return;
    const gap = this.#before(table, end);
    const inner = reverse ? gap.above : gap.below;
    if (inner === undefined || last?.equals(inner)) return;
    const isWithin = inner.compare(from) >= 0 && (to === undefined || inner.compare(to) < 0);
    if (isWithin) throw this.#misplaced(table);
  }

  /** Returns the key of the intact record that follows the first `count` from a key on, if any. */
  keyAfter(table: Table, from: Buffer, count: number): Buffer | undefined {
    this.checkBound(table, from);
    return this.#first(table, { start: from, offset: count, transaction: this.#transaction });
  }

  /** Returns the gap whose lower record sorts before a key, and whose upper record does not. */
  #before(table: Table, key: Buffer): Gap {
    const known = this.#known[table];
    if (known !== undefined && encloses(known, key)) return known;
    const transaction = this.#transaction;
    // Without `inclusiveEnd`, lmdb-js leaves the lowest possible key, one zero byte, out.
    const down = {
      start: key,
      reverse: true,
      exclusiveStart: true,
      inclusiveEnd: true,
      transaction,
    };
    const gap = {
      below: this.#first(table, down),
      above: this.#first(table, { start: key, transaction }),
    };
    if (!encloses(gap, key)) throw this.#misplaced(table);
    this.#known[table] = gap;
    return gap;
  }

  /** Verifies the first record of a range, and returns its key. */
  #first(table: Table, options: RangeOptions): Buffer | undefined {
    const { trees, lastChecksum } = this.#file;
    for (const { key, value } of trees[table]!.getRange(options)) {
      this.#corruptions.check(table, key, value, lastChecksum());
      return key;
    }
    return undefined;
  }

  #misplaced(table: Table): Error {
    return this.#corruptions.corruption(`a search in table ${table} has missed a record`);
  }
}

function encloses({ below, above }: Gap, key: Buffer): boolean {
  if (below !== undefined && below.compare(key) >= 0) return false;
  return above === undefined || above.compare(key) >= 0;
}
