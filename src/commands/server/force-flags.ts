/** Reads the flags that accompany `--force-new-cluster`, for `kvorum serve` and `kvorum etcd`. */

import { type ServerConfig, ServerError } from '../../../include/server.ts';
import type { ServerSettings } from '../../server/settings/settings.ts';
import { checkBump } from '../line/check-bump.ts';
import { rejectArguments } from '../line/errors.ts';

/**
 * Returns how to force a new cluster, or undefined if none is forced.
 *
 * @param isAddressGiven false if the member's address is only a default
 * @throws CommandError
 */
export function readForceFlags(
  { get, label }: ServerSettings,
  isForced: boolean,
  isAddressGiven: boolean,
): ServerConfig['forceNewCluster'] {
  const given = readBump(get);
  const acceptsDataLoss = get('accept-data-loss');
  const bumpRevision = checkBump(given, get('mark-compacted'));
  if (isForced)
    return {
      bumpRevision,
      ...(acceptsDataLoss && { acceptsDataLoss }),
      ...(isAddressGiven && { isAddressGiven }),
    };
  const force = label('force-new-cluster');
  if (acceptsDataLoss) rejectArguments(`${label('accept-data-loss')} requires ${force}`);
  if (!given) return undefined;
  return rejectArguments(
    `${label('bump-revision')} and ${label('mark-compacted')} require ${force}`,
  );
}

/** An invalid bump has the exit code of wrong arguments, as it has in `snapshot restore`. */
function readBump(get: ServerSettings['get']): number | undefined {
  try {
    return get('bump-revision');
  } catch (cause) {
    if (!(cause instanceof ServerError)) throw cause;
    return rejectArguments(cause.message);
  }
}
