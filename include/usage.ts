/**
 * Usage by prefix, like `du`. Re-exported by include/kvstore.ts.
 *
 * A member scans keys in order and returns one page per request. It keeps nothing between pages,
 * and the client adds them up. Each key is measured when the scan reaches it, so the totals do not
 * describe a single revision.
 */

/** Maximum levels of prefixes in a usage report. */
export const USAGE_DEPTH_MAX = 32;

/** Maximum prefixes, and maximum largest keys, in a usage report. */
export const USAGE_ROWS_MAX = 1_000;

/** Bytes of a key that a usage report shows, and searches for separators. */
export const USAGE_NAME_BYTES_MAX = 1_024;

/** The space that some keys use. Bytes are those of keys and values, without storage overhead. */
export type PrefixUsage = {
  readonly prefix: Buffer;
  readonly keys: number;
  /** Bytes of the current version of each key. */
  readonly liveBytes: number;
  /** Bytes of older versions and deleted keys, which a compaction would free. */
  readonly historyBytes: number;
};

/** A key, truncated to USAGE_NAME_BYTES_MAX, with the bytes of the whole key and its value. */
export type KeySize = { readonly key: Buffer; readonly sizeBytes: number };

/** Requests one page of a scan. */
export type UsageRequest = {
  /** Only keys with this prefix are scanned. */
  readonly prefix: Buffer;
  /** Levels below `prefix`. A separator that directly follows `prefix` ends no level. */
  readonly depth: number;
  /** The byte that ends a level. */
  readonly separator: number;
  /** How many of the page's largest keys to return. */
  readonly largestCount: number;
  /** The `next` of the previous page; empty for the first. */
  readonly cursor: Buffer;
};

/** One page of a scan. */
export type UsagePage = {
  /** Runs of consecutive keys with the same deepest prefix, in key order. */
  readonly runs: readonly PrefixUsage[];
  readonly largest: readonly KeySize[];
  /** Where to continue; empty after the last page. */
  readonly next: Buffer;
};

/** What prefixes can be ranked by: live plus history bytes, keys, or history bytes. */
export const USAGE_ORDERS = ['bytes', 'keys', 'history'] as const;
/** One of USAGE_ORDERS. */
export type UsageOrder = (typeof USAGE_ORDERS)[number];

/** The result of a scan. */
export type UsageReport = {
  /** All scanned keys. */
  readonly total: PrefixUsage;
  /** The top prefixes of all levels, largest first. Each includes the prefixes below it. */
  readonly prefixes: readonly PrefixUsage[];
  /** How many smaller prefixes are not listed. */
  readonly omittedCount: number;
  /** The largest live keys, largest first. */
  readonly largest: readonly KeySize[];
};
