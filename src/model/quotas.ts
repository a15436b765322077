/** Validates and orders quotas and rate limits, and names a quota's state (include/quotas.ts). */

import type { QuotaState } from '../../include/dashboard.ts';
import {
  LIMIT_TARGET_BYTES_MAX,
  type Quota,
  QuotaAction,
  type QuotaChange,
  type QuotaStatus,
  RATE_LIMIT_SCOPES,
  type RateLimit,
  type RateLimitSubject,
} from '../../include/quotas.ts';

/** The part of a hard level above which a quota warns. A byte quota rejects before it is full. */
const NEARLY_FULL = 0.9;

/** Returns `full` from a hard level on, and `warning` near it or above a soft level. */
export function quotaStateOf(quota: QuotaStatus): QuotaState {
  const { usedKeys, usedBytes, hardKeys, hardBytes, softKeys, softBytes } = quota;
  if (quota.isCounting) return 'counting';
  if (usedKeys >= (hardKeys || Infinity) || usedBytes >= (hardBytes || Infinity)) return 'full';
  const isHigh = (used: number, soft: number, hard: number): boolean =>
    used > (soft || Infinity) || used > (NEARLY_FULL * hard || Infinity);
  return isHigh(usedKeys, softKeys, hardKeys) || isHigh(usedBytes, softBytes, hardBytes)
    ? 'warning'
    : 'ok';
}

/** Returns why a change is invalid in every state, or undefined if it is valid. */
export function problemOfChange(change: QuotaChange): string | undefined {
  switch (change.action) {
    case QuotaAction.SetQuota:
      return problemOfTarget(change.quota.prefix) ?? problemOfQuota(change.quota);
    case QuotaAction.SetLimit:
      return problemOfTarget(change.limit.target) ?? problemOfLimit(change.limit);
    case QuotaAction.DeleteQuota:
      return problemOfTarget(change.prefix);
    case QuotaAction.DeleteLimit:
      return problemOfTarget(change.limit.target);
  }
}

function problemOfTarget({ length }: Buffer): string | undefined {
  if (length <= LIMIT_TARGET_BYTES_MAX) return undefined;
  return `the prefix or user name has ${length} bytes, but the limit is ${LIMIT_TARGET_BYTES_MAX}`;
}

function problemOfQuota({ hardKeys, hardBytes, softKeys, softBytes }: Quota): string | undefined {
  for (const [unit, soft, hard] of [
    ['keys', softKeys, hardKeys],
    ['bytes', softBytes, hardBytes],
  ] as const) {
    if (hard > 0 && soft > hard)
      return `the soft level of ${soft} ${unit} must not exceed the hard level of ${hard}`;
  }
  if (hardKeys + hardBytes + softKeys + softBytes > 0) return undefined;
  return 'a quota needs a hard or soft level above 0, for keys or bytes';
}

function problemOfLimit(limit: RateLimit): string | undefined {
  if (limit.scope === 'user' && limit.target.length === 0) return 'the user name must not be empty';
  if (limit.requestsPerSecond + limit.bytesPerSecond + limit.watchesMax > 0) return undefined;
  return 'a rate limit needs a level above 0, for requests, bytes or watches';
}

/** Orders rate limits by scope and target. */
export function compareSubjects(a: RateLimitSubject, b: RateLimitSubject): number {
  if (a === b) return 0;
  if (a.scope === b.scope) return a.target.compare(b.target);
  return RATE_LIMIT_SCOPES.indexOf(a.scope) - RATE_LIMIT_SCOPES.indexOf(b.scope);
}
