/** Sets, activates and deletes quotas and rate limits. Requests are borrowed. */

import {
  OLD_PREFIX_QUOTAS_MAX,
  OLD_RATE_LIMITS_MAX,
  PREFIX_QUOTAS_MAX,
  type Quota,
  QuotaAction,
  type QuotaActivation,
  type QuotaChange,
  RATE_LIMITS_MAX,
  type RateLimit,
  type RateLimitSubject,
  Table,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { countBefore } from '../../base/bisect.ts';
import { compareSubjects } from '../../model/quotas.ts';
import { boundsOfPrefix } from '../reads/key-range.ts';
import { hasLimits, QUOTAS_KEY } from '../records/quotas.ts';
import { hasRule } from '../records/replay-rules.ts';
import { type QuotaTable, replaceQuotas } from '../state/quota-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { countStep } from './quota-counters.ts';

/** A number of quotas and of rate limits. */
type Counts = { readonly quotas: number; readonly rateLimits: number };

/** Returns how many quotas and rate limits a cluster version allows. */
export function limitCountsMax(clusterVersion: number): Counts {
  return hasRule(clusterVersion, 'many-limits')
    ? { quotas: PREFIX_QUOTAS_MAX, rateLimits: RATE_LIMITS_MAX }
    : { quotas: OLD_PREFIX_QUOTAS_MAX, rateLimits: OLD_RATE_LIMITS_MAX };
}

/** Applies a change that passed checkRequest. */
export function changeQuotas(
  state: StoreState,
  request: QuotaChange,
): { readonly revision: number } | ErrorCode {
  const { quotaTable, map, revision } = state;
  const errorCode = changeTable(state, request);
  if (errorCode !== 0) return errorCode;
  if (!hasLimits(quotaTable)) map.delete(Table.Meta, QUOTAS_KEY);
  return { revision };
}

/** Applies an activation, after whatever counting is left. */
export function activateQuota(state: StoreState, { id }: QuotaActivation): void {
  while (!countStep(state, id));
  const quota = state.quotaTable.quotas.find((each) => each.id === id);
  if (quota !== undefined) quota.isActive = true;
}

function changeTable(state: StoreState, request: QuotaChange): ErrorCode | 0 {
  const { quotaTable: table, applied, clusterVersion } = state;
  const countsMax = limitCountsMax(clusterVersion);
  switch (request.action) {
    case QuotaAction.SetQuota:
      return setQuota(table, request.quota, applied.index + 1, countsMax.quotas);
    case QuotaAction.SetLimit:
      return setLimit(table, request.limit, countsMax.rateLimits);
    case QuotaAction.DeleteQuota: {
      const others = table.quotas.filter(({ levels }) => !levels.prefix.equals(request.prefix));
      if (others.length === table.quotas.length) return ErrorCode.LimitNotFound;
      replaceQuotas(table, others);
      return 0;
    }
    case QuotaAction.DeleteLimit: {
      const { slot, count } = findLimit(table, request.limit);
      if (count === 0) return ErrorCode.LimitNotFound;
      table.rateLimits = table.rateLimits.toSpliced(slot, count);
      return 0;
    }
  }
}

/** New levels for an existing quota keep its counters, and so take effect at once. */
function setQuota(table: QuotaTable, quota: Quota, id: number, countMax: number): ErrorCode | 0 {
  const levels = { ...quota, prefix: Buffer.from(quota.prefix) };
  const known = table.quotas.find((each) => each.levels.prefix.equals(levels.prefix));
  if (known !== undefined) {
    known.levels = levels;
    return 0;
  }
  if (table.quotas.length >= countMax) return ErrorCode.TooManyLimits;
  const uncounted = boundsOfPrefix(levels.prefix).from;
  const added = { levels, id, isActive: false, keys: 0, bytes: 0, uncounted, exceededCount: 0 };
  replaceQuotas(table, [...table.quotas, added]);
  return 0;
}

function setLimit(table: QuotaTable, limit: RateLimit, countMax: number): ErrorCode | 0 {
  const { slot, count } = findLimit(table, limit);
  if (table.rateLimits.length - count >= countMax) return ErrorCode.TooManyLimits;
  const own = { ...limit, target: Buffer.from(limit.target) };
  table.rateLimits = table.rateLimits.toSpliced(slot, count, own);
  return 0;
}

/** Returns the slot for a subject's limit, and how many it has: 0 or 1. */
function findLimit(
  { rateLimits }: QuotaTable,
  subject: RateLimitSubject,
): { readonly slot: number; readonly count: number } {
  const slot = countBefore(rateLimits, subject, (each) => compareSubjects(each, subject) < 0);
  const found = rateLimits[slot];
  return { slot, count: Number(found !== undefined && compareSubjects(found, subject) === 0) };
}
