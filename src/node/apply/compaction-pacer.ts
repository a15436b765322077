/**
 * Spreads a compaction over time while keys are written, as PostgreSQL does with a checkpoint.
 *
 * A step is cheap for the node's thread, but dirties pages all over the store's file. Steps in
 * quick succession make flushes several times larger than writes alone do, and WAL syncs queue
 * behind those flushes. That happens on all members at once, so every majority is affected.
 *
 * Invariant: compaction may remove history faster than writes create it, so pacing never makes it
 * fall behind. Pacing never delays it for longer than SPREAD_MS_MAX.
 */

import type { Store } from '../../kvstore/store.ts';

/** Revisions compacted per new revision. */
const COMPACTED_PER_WRITTEN = 1.25;

/** Milliseconds over which a compaction is spread when there are few writes. */
const SPREAD_MS_MAX = 60_000;

/** Milliseconds without a new revision after which pacing stops. Longer than a stall. */
const QUIET_MS = 250;

/** The part of the store that pacing reads. */
type PacedStore = Pick<Store, 'revision' | 'compactRevision' | 'compactedPhysically'>;

/** Decides when a store's compaction may take its next step. */
export class CompactionPacer {
  readonly #store: PacedStore;
  /** The state when the current compaction was first seen. */
  #began = { target: Number.NaN, compacted: 0, revision: 0, atMs: 0 };
  /** The last revision seen, and when it changed. */
  #revision = 0;
  #writtenMs = Number.NEGATIVE_INFINITY;

  constructor(store: PacedStore) {
    this.#store = store;
  }

  /** Returns whether the next step is due. Poll it for as long as work remains. */
  isDue(nowMs: number): boolean {
    const revision = this.#store.revision();
    const target = this.#store.compactRevision();
    const compacted = this.#store.compactedPhysically();
    if (target !== this.#began.target) this.#began = { target, compacted, revision, atMs: nowMs };
    else if (revision !== this.#revision) this.#writtenMs = nowMs;
    this.#revision = revision;
    if (nowMs - this.#writtenMs >= QUIET_MS) return true;

    const began = this.#began;
    const byWrites = COMPACTED_PER_WRITTEN * (revision - began.revision);
    const byTime = ((target - began.compacted) * (nowMs - began.atMs)) / SPREAD_MS_MAX;
    return compacted - began.compacted <= Math.max(byWrites, byTime);
  }
}
