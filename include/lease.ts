/**
 * Leases: a time to live (TTL) that keys can be attached to (etcd v3 Lease). Re-exported by
 * include/kvstore.ts.
 *
 * The store has no clock; it records only grants and attached keys. The leader tracks time and
 * proposes expiries (ExpireRequest), so a lease ends at the same log position on every member. A
 * new leader restarts every lease with its full TTL, or with the remaining TTL of its last
 * checkpoint. A lease can therefore expire late, but never early.
 */

import type { LogIndex } from './raft.ts';

/** Maximum lease TTL in seconds (etcd MaxLeaseTTL). A longer one fails with LeaseTtlTooLarge. */
export const LEASE_TTL_SECONDS_MAX = 9_000_000_000;

/** Seconds between checkpoints of the remaining TTL of long leases (etcd: 5 minutes). */
export const LEASE_CHECKPOINT_SECONDS = 300;

/**
 * Milliseconds of each stall of the leader that count against leases and sessions. The rest of the
 * stall does not. Shorter waits are normal under load.
 */
export const LEASE_STALL_GRACE_MS = 250;

/**
 * Maximum leases and sessions per ExpireRequest, which then takes a few ms to apply. The leader
 * proposes one request per tick, so this also limits the rate of a mass expiry.
 */
export const EXPIRE_BATCH_MAX = 500;

/**
 * Maximum full batches of expiries that are proposed but not applied. Client writes queue behind
 * them, but with only one batch in flight, the commit latency would limit the rate.
 */
export const EXPIRING_BATCHES_MAX = 2;

/** Maximum leases per LeaseCheckpointRequest (etcd: 1,000). */
export const CHECKPOINT_BATCH_MAX = 1_000;

/** Grants a lease (etcd LeaseGrantRequest). */
export type LeaseGrantRequest = {
  /** The requested id. With 0n, the node chooses a random positive id before proposing. */
  readonly id: bigint;
  /** The requested TTL. The node raises it to at least 1.5 election timeouts before proposing. */
  readonly ttlSeconds: number;
};

/** The result of a lease grant. A grant creates no revision. */
export type LeaseGrantResult = {
  readonly revision: number;
  readonly id: bigint;
  /** The granted TTL. */
  readonly ttlSeconds: number;
};

/** Revokes a lease. Its keys, if it has any, are deleted in key order in one new revision. */
export type LeaseRevokeRequest = { readonly id: bigint };

/** The result of a lease revocation. */
export type LeaseRevokeResult = { readonly revision: number };

/** The remaining TTL of one lease. Replaces any earlier checkpoint. */
export type LeaseCheckpoint = { readonly id: bigint; readonly remainingSeconds: number };

/** Persists remaining lease TTLs for the next leader. Only the leader proposes it. */
export type LeaseCheckpointRequest = { readonly checkpoints: readonly LeaseCheckpoint[] };

/**
 * Removes expired leases and sessions. Only the leader proposes it.
 *
 * Each lease is removed as if revoked, in its own revision. A lease that was granted again
 * meanwhile (different grantIndex) is kept, as is a session that was used meanwhile (different
 * lastIndex).
 */
export type ExpireRequest = {
  readonly leases: readonly { readonly id: bigint; readonly grantIndex: LogIndex }[];
  readonly sessions: readonly { readonly session: number; readonly lastIndex: LogIndex }[];
};

/** The leases that a user may see: those without a key that the user may not read. */
export type LeaseList = {
  /** In ascending order. */
  readonly ids: readonly bigint[];
  /** Present if there are other leases. */
  readonly isPartial?: true;
};

/** A stored lease. */
export type Lease = {
  readonly id: bigint;
  /** The granted TTL. */
  readonly ttlSeconds: number;
  /** The remaining TTL at the last checkpoint; 0 if there was none since the grant or renewal. */
  readonly remainingSeconds: number;
  /** The index of the log entry that granted the lease. */
  readonly grantIndex: LogIndex;
};
