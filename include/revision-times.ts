/**
 * The times of revisions. Exported by include/kvstore.ts.
 *
 * The leader puts a *stamp*, a reading of its wall clock, into the log before a write, unless it
 * has done so within STAMP_INTERVAL_MS. Every member applies the stamps to an index in its store.
 */

/** Milliseconds for which a stamp dates the writes that follow it in its term. */
export const STAMP_INTERVAL_MS = 100;

/** Milliseconds by which a stamp may precede the previous one and still count as equal to it. */
export const STAMP_SKEW_MS = 1_000;

/** Maximum stamps in the index: 29 hours of continuous writes. The oldest are dropped. */
export const STAMPS_MAX: number = 2 ** 20;

/** Maximum revisions whose times one request can ask for. */
export const TIMES_REVISIONS_MAX = 1_000;

/** In place of a time in Unix milliseconds: it is unknown, or was not asked for. */
export const NO_TIME = 0;

/** The revisions that may have been current at some time. They are equal if that is certain. */
export type RevisionBounds = { readonly revisionMin: number; readonly revisionMax: number };

/** Asks for the times of revisions, and for the revision at a time. */
export type TimesRequest = {
  readonly revisions: readonly number[];
  /** Unix milliseconds, or NO_TIME. */
  readonly atMs: number;
};

/** The result of a TimesRequest. */
export type TimesResult = RevisionBounds & {
  /** For each requested revision, Unix milliseconds or NO_TIME. */
  readonly timesMs: readonly number[];
  /** The earliest time in the index, or NO_TIME. */
  readonly oldestMs: number;
};
