/** Reads the revision bump of `--force-new-cluster`, for `kvorum serve` and `kvorum etcd`. */

import { ServerError } from '../../../include/server.ts';
import type { ServerSettings } from '../../server/settings/settings.ts';
import { checkBump } from '../line/check-bump.ts';
import { rejectArguments } from '../line/errors.ts';

/** Returns the amount to add to the revision, or 0. @throws CommandError */
export function readForcedBump({ get, label }: ServerSettings, isForced: boolean): number {
  const bumpRevision = readBump(get);
  checkBump(bumpRevision, get('mark-compacted'));
  if (bumpRevision > 0 && !isForced) {
    const given = `${label('bump-revision')} and ${label('mark-compacted')}`;
    rejectArguments(`${given} require ${label('force-new-cluster')}`);
  }
  return bumpRevision;
}

/** An invalid bump has the exit code of wrong arguments, as it has in `snapshot restore`. */
function readBump(get: ServerSettings['get']): number {
  try {
    return get('bump-revision');
  } catch (cause) {
    if (!(cause instanceof ServerError)) throw cause;
    return rejectArguments(cause.message);
  }
}
