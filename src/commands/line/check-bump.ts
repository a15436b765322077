/** Validates `--bump-revision` and `--mark-compacted`, for restores and forced clusters. */

import { BUMP_BY_CLOCK } from '../../../include/kvstore.ts';
import { rejectArguments } from './errors.ts';

/**
 * Returns the given amount, or BUMP_BY_CLOCK if there is none. As in etcd, an amount above 0 and
 * `--mark-compacted` require each other.
 */
export function checkBump(given: number | undefined, marksCompacted: boolean): number {
  const count = given ?? 0;
  if (count < 0) rejectArguments('--bump-revision must not be negative');
  if (count > 0 && !marksCompacted) {
    rejectArguments('--mark-compacted is required with --bump-revision');
  }
  if (count === 0 && marksCompacted) {
    rejectArguments('--mark-compacted is allowed with --bump-revision only');
  }
  return given ?? BUMP_BY_CLOCK;
}
