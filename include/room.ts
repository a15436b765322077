/**
 * How much room a member's store has left, and what happens when it runs out.
 *
 * The store's *limit* is the quota, or the size at which its disk would be low if that is less.
 * The shares below are shares of that limit.
 */

/** What a member does about a store that fills (`--when-full`). */
export const WHEN_FULL = ['reject', 'compact'] as const;
/** One of WHEN_FULL. */
export type WhenFull = (typeof WHEN_FULL)[number];

/** The share from which a member measures the history. Compaction aims to get below it. */
export const ROOM_MEASURED_SHARE = 0.7;

/** The share from which `--when-full=compact` discards history. */
export const ROOM_COMPACT_SHARE = 0.8;

/** The share from which it also discards what the backup lacks, and no longer paces the removal. */
export const ROOM_URGENT_SHARE = 0.9;

/** The share from which a member warns. Compaction normally keeps the store below its own. */
export const ROOM_WARNING_SHARES: Readonly<Record<WhenFull, number>> = {
  reject: ROOM_MEASURED_SHARE,
  compact: ROOM_URGENT_SHARE,
};

/** Milliseconds without progress after which `compact` no longer keeps writes from failing. */
export const MAKING_ROOM_MS_MAX = 30_000;

/** The gauges from which a client rebuilds a RoomWarning. */
export const ROOM_METRICS = {
  usedBytes: 'etcd_mvcc_db_total_size_in_use_in_bytes',
  quotaBytes: 'etcd_server_quota_backend_bytes',
  limitBytes: 'kvorum_store_limit_bytes',
  historyBytes: 'kvorum_store_history_bytes',
  leftSeconds: 'kvorum_store_room_seconds',
} as const;

/** A store that is nearly full. */
export type RoomWarning = {
  readonly usedBytes: number;
  readonly quotaBytes: number;
  readonly limitBytes: number;
  /** An estimate of what a compaction of all revisions would free. */
  readonly historyBytes: number;
  /** The time until the limit at the recent rate; undefined if the store does not grow. */
  readonly leftSeconds: number | undefined;
};

/** A member asks its leader to discard the history before a revision. */
export type RoomRequest = {
  readonly revision: number;
  /** The store is near its quota, so the compaction must not wait for the backup. */
  readonly isUrgent: boolean;
};

/** One step of a scan of the revisions, oldest first. */
export type HistoryStep = {
  /** The last revision that it has visited; 0 for none. */
  readonly revision: number;
  /** An estimate of the space that the visited changes have turned into history. */
  readonly sizeBytes: number;
  /** The key in the table of revisions at which the scan continues. */
  readonly next: Buffer;
  readonly isAtEnd: boolean;
};
