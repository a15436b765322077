/**
 * Incremental deletion: removing many keys in one revision, in small steps. Re-exported by
 * include/kvstore.ts.
 *
 * The deletion gets its revision when it is applied, and its keys are invisible from then on. They
 * are removed in steps between other entries, so that deleting a million keys delays neither
 * heartbeats nor clients. The keys must not be written meanwhile: the apply loop checks `touches`
 * first, and holds back a conflicting entry and all entries after it. Other work continues.
 *
 * A transaction may start several deletions, which share its revision with its other writes. All
 * watches wait for such a revision.
 *
 * Guarantees: on every member, whatever its progress, reads, counts, compares and watches behave as
 * if all keys had been removed at once. The deletion resumes after a restart or a snapshot. Watches
 * receive the revision once it is complete; watches on other keys do not wait for it.
 */

import type { ErrorCode } from './errors.ts';
import type { DeleteRangeResult } from './key-values.ts';
import type { SessionHeader } from './session.ts';

/** A deletion of more keys than this is incremental. Deleting this many takes 5 to 10 ms. */
export const DELETE_AT_ONCE_KEYS_MAX = 1_000;

/** Maximum keys removed per deletion step, which takes 1 to 2 ms. */
export const DELETE_STEP_KEYS_MAX = 250;

/** Maximum incremental deletions in progress; further ones wait. */
export const DELETIONS_MAX = 16;

/**
 * Maximum bytes of keys and values that an incremental deletion returns. A deletion that exceeds it
 * still takes effect, but returns AnswerForgotten.
 */
export const DELETE_RESULT_BYTES_MAX: number = 64 * 1024 * 1024;

/** The provisional result of an incremental deletion that is still in progress. */
export type PendingDeletion = {
  /** The revision of the deletion. */
  readonly revision: number;
  readonly isInProgress: true;
};

/** The final result of an incremental range deletion. */
export type FinishedDeletion = {
  /** The revision of the deletion. */
  readonly revision: number;
  /** The result, or the error AnswerForgotten. */
  readonly answer: DeleteRangeResult | ErrorCode;
};

/** A store's incremental deletions in progress. */
export type Deletions = {
  readonly count: () => number;
  /** Returns true if the deletion with this revision is in progress. */
  readonly has: (revision: number) => boolean;
  /** Returns true if a write to these keys must wait for a deletion. */
  readonly touches: (keys: { readonly key: Buffer; readonly rangeEnd: Buffer }) => boolean;
  /** Returns true if granting, revoking or expiring this lease must wait for a deletion. */
  readonly touchesLease: (id: bigint) => boolean;
  /** Returns true if this session write is served from the response cache and so writes nothing. */
  readonly hasCachedResponse: (sessionHeader: SessionHeader) => boolean;
  /** Removes some keys, for a few milliseconds at most. Returns true if more remain. */
  readonly step: () => boolean;
  /**
   * Returns the range deletions that finished since the last call, except those in transactions.
   */
  readonly takeFinished: () => readonly FinishedDeletion[];
};
