/**
 * Prefix quotas and rate limits. Both are replicated. Re-exported by include/kvstore.ts.
 *
 * A quota limits the live v3 keys under a prefix, and the bytes of those keys and their values. It
 * is checked at apply, against the net change of the whole write. A new quota is first *counting*:
 * each member counts the existing keys in the background, and the leader then activates the quota
 * with a log entry. See docs/internals/storage.md#quotas.
 *
 * The store only keeps rate limits. Each member enforces them on its own clients.
 */

import type { ErrorCode } from './error-codes.ts';
import type { PutRequest } from './key-values.ts';

/** Maximum prefix quotas in a cluster. Every scrape of the metrics reports them all in one step. */
export const PREFIX_QUOTAS_MAX = 3_000;

/** Maximum rate limits in a cluster. */
export const RATE_LIMITS_MAX = 3_000;

/** Replaces PREFIX_QUOTAS_MAX while the cluster version is that of 0.11 or an earlier release. */
export const OLD_PREFIX_QUOTAS_MAX = 1_000;

/** Replaces RATE_LIMITS_MAX while the cluster version is that of 0.11 or an earlier release. */
export const OLD_RATE_LIMITS_MAX = 256;

/** Maximum bytes of the prefix or user name in a quota or rate limit. */
export const LIMIT_TARGET_BYTES_MAX = 1_024;

/** Under a quota, a deletion reads its values. It runs in steps if they exceed this many bytes. */
export const QUOTA_STEP_BYTES_MAX: number = 2 * 1024 * 1024;

/** The levels of a quota. A level of 0 is not set. */
export type Quota = {
  /** Empty for all keys. */
  readonly prefix: Buffer;
  /** A write that raises the number of keys above this is rejected. */
  readonly hardKeys: number;
  /** A write that raises the bytes of keys and values above this is rejected. */
  readonly hardBytes: number;
  /** Members log a warning when there are more keys than this. */
  readonly softKeys: number;
  /** Members log a warning when there are more bytes than this. */
  readonly softBytes: number;
  /** Count and log the writes that exceed a hard level, but accept them. */
  readonly isLogOnly: boolean;
};

/** A quota with its usage on one member. Keys count until a large deletion has removed them. */
export type QuotaStatus = Quota & {
  readonly usedKeys: number;
  readonly usedBytes: number;
  /** The existing keys are still being counted, and the quota is not enforced yet. */
  readonly isCounting: boolean;
  /** Writes that exceeded a hard level since the member started or installed a snapshot. */
  readonly exceededCount: number;
};

/** What a rate limit applies to. The positions are used on the wire and on disk. */
export const RATE_LIMIT_SCOPES = ['user', 'prefix'] as const;

/** Identifies a rate limit. */
export type RateLimitSubject = {
  readonly scope: (typeof RATE_LIMIT_SCOPES)[number];
  /** The user name in UTF-8, or the key prefix. An empty prefix covers all keys. */
  readonly target: Buffer;
};

/** A rate limit, which applies on each member separately. A level of 0 is not set. */
export type RateLimit = RateLimitSubject & {
  readonly requestsPerSecond: number;
  readonly bytesPerSecond: number;
  /** Maximum open watches. */
  readonly watchesMax: number;
  /** Count and log the requests that exceed the limit, but serve them as usual. */
  readonly isLogOnly: boolean;
};

/** The kinds of QuotaChange. The values are used on the wire. */
export const QuotaAction = { SetQuota: 0, DeleteQuota: 1, SetLimit: 2, DeleteLimit: 3 } as const;

/** Creates, replaces or deletes a quota or a rate limit. */
export type QuotaChange =
  | { readonly action: typeof QuotaAction.SetQuota; readonly quota: Quota }
  | { readonly action: typeof QuotaAction.DeleteQuota; readonly prefix: Buffer }
  | { readonly action: typeof QuotaAction.SetLimit; readonly limit: RateLimit }
  | { readonly action: typeof QuotaAction.DeleteLimit; readonly limit: RateLimitSubject };

/** Starts enforcing a quota. `id` is the index of the entry that created it. */
export type QuotaActivation = { readonly id: number };

/** The quotas, sorted by prefix, and the rate limits, sorted by scope and target. */
export type QuotaReport = {
  readonly quotas: readonly QuotaStatus[];
  readonly rateLimits: readonly RateLimit[];
  /**
   * The id of each quota, and then of each rate limit. Metrics that hide a name show it instead.
   * Absent if there is no limit, or the member runs 0.11.
   */
  readonly ids?: readonly string[];
};

/** A store's quotas and rate limits. */
export type Quotas = {
  /** Returns the rate limits. The array is immutable, and is replaced whenever they change. */
  readonly rateLimits: () => readonly RateLimit[];
  /** Returns the quotas, sorted by prefix. */
  readonly list: () => readonly QuotaStatus[];
  /** Returns true if there is neither a quota nor a rate limit. */
  readonly isEmpty: () => boolean;
  /** Applies a change that passed checkRequest. */
  readonly change: (request: QuotaChange) => { readonly revision: number } | ErrorCode;
  /** Returns the ids of the quotas that are not active yet. */
  readonly inactiveIds: () => readonly number[];
  /** Counts a quota's existing keys for a few milliseconds. Returns true if none are left. */
  readonly countStep: (id: number) => boolean;
  /** Applies an activation, after whatever counting is left. Ignores a deleted quota. */
  readonly activate: (request: QuotaActivation) => void;
  /** Returns true if a deletion in progress may decide whether these puts fit their quotas. */
  readonly awaitsDeletion: (puts: readonly PutRequest[]) => boolean;
  /** Returns the error message if a quota has rejected the entry that is being applied. */
  readonly rejection: () => string | undefined;
};
