/** Lists the quotas and rate limits that a principal may see. */

import {
  FROM_KEY,
  PermissionType,
  type Principal,
  type QuotaReport,
  type Store,
} from '../../../include/kvstore.ts';
import { FIRST_KEY, keyAfterPrefix } from '../../base/key-prefix.ts';
import { limitIdOf } from '../metrics/limit-ids.ts';

/**
 * A user without the root role sees its own rate limit, and the limits of each prefix that it may
 * read in full. Their usage tells it nothing that a read would not.
 */
export function listLimits(
  { auth, quotas: table }: Pick<Store, 'auth' | 'quotas'>,
  clusterId: bigint,
  principal: Principal,
): QuotaReport {
  const seesAll = !auth.status().isEnabled || auth.checkRoot(principal) === 0;
  const isReadable = (prefix: Buffer): boolean => {
    const key = prefix.length > 0 ? prefix : FIRST_KEY;
    const keys = { key, rangeEnd: keyAfterPrefix(prefix) ?? FROM_KEY };
    return auth.checkKeys(principal, PermissionType.Read, keys) === 0;
  };
  const isOwn = (name: Buffer): boolean =>
    typeof principal === 'object' && name.equals(Buffer.from(principal.user));
  const quotas = table.list().filter(({ prefix }) => seesAll || isReadable(prefix));
  const rateLimits = table
    .rateLimits()
    .filter(({ scope, target }) => seesAll || (scope === 'user' ? isOwn : isReadable)(target));
  const ids = [
    ...quotas.map(({ prefix }) => limitIdOf(auth, clusterId, 'quota', prefix)),
    ...rateLimits.map(({ scope, target }) => limitIdOf(auth, clusterId, scope, target)),
  ];
  return { quotas, rateLimits, ids };
}
