/**
 * The options of walks that read one transaction.
 *
 * lmdb-js builds a native cursor for each walk that names its transaction, and the garbage
 * collector must finalize it. Other walks reuse one cursor per tree, but read the library's shared
 * transaction, which moves on to each new commit, and may do so before the base is refreshed.
 * A timer of the library replaces it too, so the saving holds for back-to-back requests.
 *
 * Invariant: a walk leaves its transaction unnamed only if that is the shared one.
 */

import type { RangeOptions, Transaction } from 'lmdb';
import type { LmdbTrees } from './trees.ts';

/** Makes options for walks. Each walk must take its first step before anything else is read. */
export class Walks {
  readonly #root: LmdbTrees['root'];
  readonly #transaction: Transaction;

  constructor(root: LmdbTrees['root'], transaction: Transaction) {
    this.#root = root;
    this.#transaction = transaction;
  }

  /** Returns the options of a walk to the end of a tree. Only a forward walk includes its start. */
  from(start: Buffer | undefined, reverse: boolean, offset = 0): RangeOptions {
    // Without `inclusiveEnd`, lmdb-js leaves the lowest possible key, one zero byte, out.
    const options = {
      start,
      reverse,
      exclusiveStart: reverse,
      inclusiveEnd: true,
      offset,
      transaction: this.#unlessShared(),
    };
    return options as RangeOptions;
  }

  /** Returns the options of a forward walk that stops before `end`. */
  between(start: Buffer, end: Buffer | undefined): RangeOptions {
    return { start, end, transaction: this.#unlessShared() } as RangeOptions;
  }

  #unlessShared(): Transaction | undefined {
    const shared = this.#root.useReadTransaction();
    shared.done();
    return shared === this.#transaction ? undefined : this.#transaction;
  }
}
