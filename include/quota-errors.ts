/** Errors of quotas (include/quotas.ts). include/errors.ts merges these into its table. */

import { ErrorCode, type ErrorInfo, Retry } from './error-codes.ts';
import { LIMIT_TARGET_BYTES_MAX, PREFIX_QUOTAS_MAX, RATE_LIMITS_MAX } from './quotas.ts';

/** The quota errors, each with its name, retry rule and message. */
export const QUOTA_ERRORS: readonly (readonly [ErrorCode, ErrorInfo])[] = [
  [
    ErrorCode.QuotaExceeded,
    {
      name: 'QuotaExceeded',
      retry: Retry.Never,
      text: 'kvorum: prefix quota exceeded: delete keys or raise the quota (kvorum quota list)',
    },
  ],
  [
    ErrorCode.LimitNotFound,
    {
      name: 'LimitNotFound',
      retry: Retry.Never,
      text: 'kvorum: no such quota or rate limit: give its prefix or user exactly as listed',
    },
  ],
  [
    ErrorCode.LimitInvalid,
    {
      name: 'LimitInvalid',
      retry: Retry.Never,
      text:
        'kvorum: a quota or rate limit needs a level above 0, no soft level above its hard ' +
        `level, and a prefix or non-empty user name of at most ${LIMIT_TARGET_BYTES_MAX} bytes`,
    },
  ],
  [
    ErrorCode.TooManyLimits,
    {
      name: 'TooManyLimits',
      retry: Retry.Never,
      text:
        `kvorum: a cluster can have at most ${PREFIX_QUOTAS_MAX} quotas and ` +
        `${RATE_LIMITS_MAX} rate limits: delete one first`,
    },
  ],
];
