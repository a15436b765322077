/** Sets, activates and deletes quotas and rate limits. Requests are borrowed. */

import {
  PREFIX_QUOTAS_MAX,
  type Quota,
  QuotaAction,
  type QuotaActivation,
  type QuotaChange,
  RATE_LIMIT_SCOPES,
  RATE_LIMITS_MAX,
  type RateLimit,
  type RateLimitSubject,
  Table,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { boundsOfPrefix } from '../reads/key-range.ts';
import { hasLimits, QUOTAS_KEY } from '../records/quotas.ts';
import { type QuotaTable, replaceQuotas } from '../state/quota-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { countStep } from './quota-counters.ts';

/** Applies a change that passed checkRequest. */
export function changeQuotas(
  state: StoreState,
  request: QuotaChange,
): { readonly revision: number } | ErrorCode {
  const { quotaTable, map, revision, applied } = state;
  const errorCode = changeTable(quotaTable, request, applied.index + 1);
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

function changeTable(table: QuotaTable, request: QuotaChange, index: number): ErrorCode | 0 {
  switch (request.action) {
    case QuotaAction.SetQuota:
      return setQuota(table, request.quota, index);
    case QuotaAction.SetLimit:
      return setLimit(table, request.limit);
    case QuotaAction.DeleteQuota: {
      const others = table.quotas.filter(({ levels }) => !levels.prefix.equals(request.prefix));
      if (others.length === table.quotas.length) return ErrorCode.LimitNotFound;
      replaceQuotas(table, others);
      return 0;
    }
    case QuotaAction.DeleteLimit: {
      const others = otherLimits(table, request.limit);
      if (others.length === table.rateLimits.length) return ErrorCode.LimitNotFound;
      table.rateLimits = others;
      return 0;
    }
  }
}

/** New levels for an existing quota keep its counters, and so take effect at once. */
function setQuota(table: QuotaTable, quota: Quota, id: number): ErrorCode | 0 {
  const levels = { ...quota, prefix: Buffer.from(quota.prefix) };
  const known = table.quotas.find((each) => each.levels.prefix.equals(levels.prefix));
  if (known !== undefined) {
    known.levels = levels;
    return 0;
  }
  if (table.quotas.length >= PREFIX_QUOTAS_MAX) return ErrorCode.TooManyLimits;
  const uncounted = boundsOfPrefix(levels.prefix).from;
  const added = { levels, id, isActive: false, keys: 0, bytes: 0, uncounted, exceededCount: 0 };
  replaceQuotas(table, [...table.quotas, added]);
  return 0;
}

function setLimit(table: QuotaTable, limit: RateLimit): ErrorCode | 0 {
  const others = otherLimits(table, limit);
  if (others.length >= RATE_LIMITS_MAX) return ErrorCode.TooManyLimits;
  table.rateLimits = [...others, { ...limit, target: Buffer.from(limit.target) }].sort(bySubject);
  return 0;
}

function otherLimits({ rateLimits }: QuotaTable, subject: RateLimitSubject): RateLimit[] {
  return rateLimits.filter((each) => bySubject(each, subject) !== 0);
}

function bySubject(a: RateLimitSubject, b: RateLimitSubject): number {
  const byScope = RATE_LIMIT_SCOPES.indexOf(a.scope) - RATE_LIMIT_SCOPES.indexOf(b.scope);
  return byScope || a.target.compare(b.target);
}
