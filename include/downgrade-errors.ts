/**
 * Downgrade errors (include/downgrade.ts). Messages match etcd's wherever etcd has the same error.
 * include/errors.ts merges these into its table.
 */

import { ErrorCode, type ErrorInfo, Retry } from './error-codes.ts';

const BEFORE = 'kvorum: the previous release does not support';

/** The downgrade errors, each with its name, retry rule and message. */
export const DOWNGRADE_ERRORS: readonly (readonly [ErrorCode, ErrorInfo])[] = [
  [
    ErrorCode.DowngradeTargetInvalid,
    {
      name: 'DowngradeTargetInvalid',
      retry: Retry.Never,
      text: 'etcdserver: invalid downgrade target version',
    },
  ],
  [
    ErrorCode.DowngradeUnderWay,
    {
      name: 'DowngradeUnderWay',
      retry: Retry.Never,
      text: 'etcdserver: cluster has a downgrade job in progress',
    },
  ],
  [
    ErrorCode.DowngradeNone,
    {
      name: 'DowngradeNone',
      retry: Retry.Never,
      text: 'etcdserver: no inflight downgrade job',
    },
  ],
  [
    ErrorCode.DowngradeHasUsers,
    {
      name: 'DowngradeHasUsers',
      retry: Retry.Never,
      text: `${BEFORE} users and roles: disable auth and delete them first`,
    },
  ],
  [
    ErrorCode.DowngradeHasV2,
    {
      name: 'DowngradeHasV2',
      retry: Retry.Never,
      text: `${BEFORE} v2 API keys: delete them first`,
    },
  ],
  [
    ErrorCode.DowngradeHasOutsized,
    {
      name: 'DowngradeHasOutsized',
      retry: Retry.Never,
      text:
        `${BEFORE} keys over 1,900 bytes or key-value pairs over 1.5 MiB: delete them, ` +
        'then compact to a later revision',
    },
  ],
  [
    ErrorCode.DowngradeHasQuotas,
    {
      name: 'DowngradeHasQuotas',
      retry: Retry.Never,
      text: `${BEFORE} quotas and rate limits: delete them first`,
    },
  ],
  [
    ErrorCode.DowngradeHasPlacement,
    {
      name: 'DowngradeHasPlacement',
      retry: Retry.Never,
      text:
        `${BEFORE} zones and leader priorities: reset them first, with ` +
        'member update ID --zone "" --leader-priority 1',
    },
  ],
];
