/**
 * The quotas and rate limits in memory (include/quotas.ts).
 *
 * Invariant: a quota's counters are the totals of the pairs in Keys that have its prefix and sort
 * before `uncounted`. That includes the keys that a deletion in progress has yet to remove, so the
 * counters of an active quota are an upper bound, and exact while no deletion overlaps it.
 */

import { type ByteMap, type RateLimit, Table } from '../../../include/kvstore.ts';
import { countBefore } from '../../base/bisect.ts';
import { hasPrefix } from '../../base/key-prefix.ts';
import {
  decodeQuotas,
  encodeQuotas,
  hasLimits,
  QUOTAS_KEY,
  type StoredQuota,
} from '../records/quotas.ts';

/** A store's quotas and rate limits. The arrays are replaced, never mutated. */
export type QuotaTable = {
  /** Sorted by prefix. */
  quotas: readonly StoredQuota[];
  /** For each quota, those that cover its prefix, innermost first. The first is itself. */
  enclosing: readonly (readonly StoredQuota[])[];
  rateLimits: readonly RateLimit[];
  /** A copy for the hash check, which only the deletions up to `revision` still change. */
  frozen: { readonly revision: number; readonly table: QuotaTable } | undefined;
  /** The last write that a quota rejected. */
  rejection: { readonly index: number; readonly message: string } | undefined;
};

const NONE: readonly StoredQuota[] = [];

/** Creates a table, which is empty by default. */
export function createQuotaTable(quotas = NONE, rateLimits: readonly RateLimit[] = []): QuotaTable {
  const table = { quotas, enclosing: [], rateLimits, frozen: undefined, rejection: undefined };
  replaceQuotas(table, quotas);
  return table;
}

/** Reads the table of a map that was just opened. Returns undefined if its record is malformed. */
export function loadQuotas(map: ByteMap): QuotaTable | undefined {
  const bytes = map.get(Table.Meta, QUOTAS_KEY);
  if (bytes === undefined) return createQuotaTable();
  const record = decodeQuotas(bytes);
  return record && createQuotaTable(record.quotas, record.rateLimits);
}

/** Writes the table into a map, unless it is empty. */
export function saveQuotas(map: ByteMap, table: QuotaTable): void {
  if (hasLimits(table)) map.put(Table.Meta, QUOTAS_KEY, encodeQuotas(table));
}

/** Replaces the quotas of a table, and indexes them. */
export function replaceQuotas(table: QuotaTable, quotas: readonly StoredQuota[]): void {
  table.quotas = quotas.toSorted((a, b) => a.levels.prefix.compare(b.levels.prefix));
  let chain = NONE;
  table.enclosing = table.quotas.map((quota) => {
    chain = [quota, ...covering(chain, quota.levels.prefix)];
    return chain;
  });
}

/** Returns the quotas that cover a key, innermost first. */
export function quotasOf({ quotas, enclosing }: QuotaTable, key: Buffer): readonly StoredQuota[] {
  // Every prefix of the key also covers the last prefix that does not sort after the key.
  const count = countBefore(quotas, key, startsBy);
  return count === 0 ? NONE : covering(enclosing[count - 1]!, key);
}

const startsBy = ({ levels }: StoredQuota, key: Buffer): boolean => levels.prefix.compare(key) <= 0;

function covering(chain: readonly StoredQuota[], key: Buffer): readonly StoredQuota[] {
  for (let slot = 0; slot < chain.length; slot += 1) {
    if (hasPrefix(key, chain[slot]!.levels.prefix)) return slot === 0 ? chain : chain.slice(slot);
  }
  return NONE;
}
