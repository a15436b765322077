/** Validates `--bump-revision` and `--mark-compacted`, for `snapshot restore` and `serve`. */

import { refuseArguments } from './errors.ts';

/** Watches of the old cluster's revisions must not go on as if the new one had never lost any. */
export function checkBump(bumpRevision: number, marksCompacted: boolean): void {
  if (bumpRevision < 0) refuseArguments('--bump-revision is how many revisions to add, 0 or more');
  if (bumpRevision > 0 && !marksCompacted) {
    refuseArguments('--mark-compacted is required with --bump-revision');
  }
  if (bumpRevision === 0 && marksCompacted) {
    refuseArguments('--mark-compacted is allowed with --bump-revision only');
  }
}
