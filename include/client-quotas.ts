/** The client's methods for usage, quotas and rate limits. Re-exported by include/client.ts. */

import type { Bytes, CallOptions } from './client-data.ts';
import type { QuotaListReply, ReplyHeader } from './messages.ts';
import type { Quota, QuotaStatus, RateLimit } from './quotas.ts';
import type { UsageOrder, UsageReport } from './usage.ts';

export type { Quota, QuotaStatus, RateLimit } from './quotas.ts';
export type { KeySize, PrefixUsage, UsageOrder, UsageReport } from './usage.ts';

/** The levels of a quota. At least one must be above 0. */
export type QuotaLevels = Partial<Omit<Quota, 'prefix'>>;

/** The levels of a rate limit. At least one must be above 0. */
export type RateLimitLevels = Partial<Omit<RateLimit, 'scope' | 'target'>>;

/** The user or the prefix that a rate limit applies to. */
export type RateLimitTarget = { readonly user: string } | { readonly prefix: Bytes };

/** Options for `setQuota`. `timeoutMs` applies to each request, and not to the whole wait. */
export type SetQuotaOptions = CallOptions & {
  /** Wait until a new quota has counted the existing keys and is enforced. Defaults to true. */
  readonly wait?: boolean;
  /** Called repeatedly during the wait. */
  readonly onProgress?: (quota: QuotaStatus) => void;
};

/** Options for `usage`. `timeoutMs` applies to each page of the scan. */
export type UsageOptions = CallOptions & {
  /** Levels of prefixes to report. Defaults to 3. */
  readonly depth?: number | undefined;
  /** The single byte that ends a level. Defaults to `/`. */
  readonly separator?: Bytes | undefined;
  /** Defaults to `bytes`: live and history bytes together. */
  readonly sortBy?: UsageOrder | undefined;
  /** How many prefixes to list. Defaults to 20. */
  readonly limit?: number | undefined;
  /** How many of the largest keys to list. Defaults to 5. */
  readonly largest?: number | undefined;
  /** Called after each page but the last, with the report on the keys scanned so far. */
  readonly onProgress?: (report: UsageReport) => void;
};

/** Usage, quotas and rate limits. All but `quotas` need the root role. They ignore a namespace. */
export type QuotaRequests = {
  /** Scans the keys under a prefix, or all keys, and reports which prefixes use the most space. */
  readonly usage: (prefix?: Bytes, options?: UsageOptions) => Promise<UsageReport>;
  /**
   * Lists the quotas with their usage, and the rate limits. A user without the root role gets its
   * own limit, and those of the prefixes that it may read in full.
   */
  readonly quotas: (options?: CallOptions) => Promise<QuotaListReply>;
  /** Creates the quota of a prefix, or replaces all its levels. */
  readonly setQuota: (
    prefix: Bytes,
    levels: QuotaLevels,
    options?: SetQuotaOptions,
  ) => Promise<ReplyHeader>;
  /** Deletes a quota. Fails with LimitNotFound if the prefix has none. */
  readonly deleteQuota: (prefix: Bytes, options?: CallOptions) => Promise<ReplyHeader>;
  /** Creates a rate limit, or replaces all its levels. Each member enforces it separately. */
  readonly setRateLimit: (
    target: RateLimitTarget,
    levels: RateLimitLevels,
    options?: CallOptions,
  ) => Promise<ReplyHeader>;
  /** Deletes a rate limit. Fails with LimitNotFound if the user or prefix has none. */
  readonly deleteRateLimit: (
    target: RateLimitTarget,
    options?: CallOptions,
  ) => Promise<ReplyHeader>;
};
