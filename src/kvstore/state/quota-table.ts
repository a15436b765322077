/**
 * The quotas and rate limits in memory (include/quotas.ts).
 *
 * Invariant: a quota's counters are the totals of the pairs in Keys that have its prefix and sort
 * before `uncounted`. That includes the keys that a deletion in progress has yet to remove, so the
 * counters of an active quota are an upper bound, and exact while no deletion overlaps it.
 */

import { type ByteMap, type RateLimit, Table } from '../../../include/kvstore.ts';
import { indexPrefixes, itemsCovering, type PrefixIndex } from '../../base/prefix-index.ts';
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
  index: PrefixIndex<StoredQuota>;
  rateLimits: readonly RateLimit[];
  /** A copy for the hash check, which only the deletions up to `revision` still change. */
  frozen: { readonly revision: number; readonly table: QuotaTable } | undefined;
  /** The last write that a quota rejected. */
  rejection: { readonly index: number; readonly message: string } | undefined;
};

const NONE: readonly StoredQuota[] = [];

/** Creates a table, which is empty by default. */
export function createQuotaTable(quotas = NONE, rateLimits: readonly RateLimit[] = []): QuotaTable {
  const table = { quotas, index: [], rateLimits, frozen: undefined, rejection: undefined };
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
  table.index = indexPrefixes(table.quotas, ({ levels }) => levels.prefix);
}

/** Returns the quotas that cover a key, innermost first. */
export function quotasOf({ index }: QuotaTable, key: Buffer): readonly StoredQuota[] {
  return itemsCovering(index, key);
}
