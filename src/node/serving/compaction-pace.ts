/**
 * Spreads a compaction over time while keys are written, as PostgreSQL does with a checkpoint.
 *
 * A step is cheap for the node's thread, but changes pages all over the store's file. Steps in
 * quick succession make flushes several times as large as writes do, and the log's syncs wait
 * behind them for the disk: on all members at once, so that no majority is spared.
 *
 * Invariant: a sweep may go through history faster than it is made, so it never falls behind for
 * its pace, nor is it held back for longer than SPREAD_MS_MAX.
 */

import type { Store } from '../../kvstore/store.ts';

/** Revisions that are swept for each that is made. */
const SWEPT_PER_MADE = 1.25;

/** Milliseconds over which a compaction is spread when few are made. */
const SPREAD_MS_MAX = 60_000;

/** Milliseconds without a new revision after which nothing is held back: longer than a stall. */
const QUIET_MS = 250;

/** What a pace looks at. */
type PacedStore = Pick<Store, 'revision' | 'compactRevision' | 'compactedPhysically'>;

/** Says whether the compaction of a store may go on. */
export class CompactionPace {
  readonly #store: PacedStore;
  /** How things stood when the compaction was first seen. */
  #began = { target: Number.NaN, swept: 0, revision: 0, atMs: 0 };
  /** The store's revision as it was last seen to change, and when. */
  #revision = 0;
  #writtenMs = Number.NEGATIVE_INFINITY;

  constructor(store: PacedStore) {
    this.#store = store;
  }

  /** Whether the next step is due. To be asked again and again while there is something left. */
  isDue(nowMs: number): boolean {
    const revision = this.#store.revision();
    const target = this.#store.compactRevision();
    const swept = this.#store.compactedPhysically();
    if (target !== this.#began.target) this.#began = { target, swept, revision, atMs: nowMs };
    else if (revision !== this.#revision) this.#writtenMs = nowMs;
    this.#revision = revision;
    if (nowMs - this.#writtenMs >= QUIET_MS) return true;

    const began = this.#began;
    const byWrites = SWEPT_PER_MADE * (revision - began.revision);
    const byTime = ((target - began.swept) * (nowMs - began.atMs)) / SPREAD_MS_MAX;
    return swept - began.swept <= Math.max(byWrites, byTime);
  }
}
