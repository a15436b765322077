/**
 * What depends on the cluster version when an entry is applied.
 *
 * A leader proposes nothing below WIRE_VERSION_MIN, so the rules up to that version hold for every
 * new entry. But a log or a backup may hold entries of any release. Each must replay as it was
 * first applied, or the member diverges from those that applied it then. Never change a number
 * here.
 */

/** The cluster version from which each rule applies. */
export const RULE_VERSIONS = {
  /** The limits on cached responses across all sessions. Eviction follows log order. */
  'response-limits': 3,
  /** TXN_COPIED_BYTES_MAX applies. */
  'copied-bytes-limit': 6,
  /** Large v2 directories are removed in steps, with stored progress. */
  'v2-stepped-removal': 6,
  /** The store indexes stamps (include/revision-times.ts). */
  stamps: 7,
  /** A full quota admits the claims of a work queue's jobs. */
  'job-markers': 8,
  /** Under a full quota, deleting a job pays for no other key while a marker of it remains. */
  'orphaned-markers': 9,
  /**
   * A logged transaction that reads at a revision which a restore or a force has skipped fails with
   * Compacted. An earlier release returns the data there, and every member must apply it alike.
   */
  'skipped-revisions': 13,
  /** A restored store that is ahead of the clock skips by an amount that depends on the clock. */
  'clock-fallback': 14,
  /** PREFIX_QUOTAS_MAX and RATE_LIMITS_MAX replace their lower predecessors. */
  'many-limits': 15,
  /** ALL_RESPONSES_BYTES_MAX applies instead of EARLIER_RESPONSES_BYTES_MAX. */
  'small-response-cache': 15,
};

/** The limit on the bytes of all cached responses before 'small-response-cache'. */
export const EARLIER_RESPONSES_BYTES_MAX: number = 64 * 1024 * 1024;

/**
 * The cluster version from which a store may hold each kind of data. A logged downgrade to an
 * earlier version fails on that data, or drops what remains of it (writes/downgrade.ts).
 */
export const DATA_VERSIONS = {
  users: 4,
  v2: 5,
  /** Keys longer than OLD_KEY_BYTES_MAX, and pairs larger than REQUEST_BYTES_MAX. */
  oversized: 5,
  incarnations: 6,
  placement: 7,
  quotas: 7,
  copy: 11,
  fence: 13,
  automaticAlarms: 15,
} as const;

/** Returns whether a rule applies to the entries of a cluster version. */
export function hasRule(clusterVersion: number, rule: keyof typeof RULE_VERSIONS): boolean {
  return clusterVersion >= RULE_VERSIONS[rule];
}
