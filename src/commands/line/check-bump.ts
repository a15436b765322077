/** Validates `--bump-revision` and `--mark-compacted`, for restores and forced clusters. */

import { rejectArguments } from './errors.ts';

/** Requires both flags or neither, so old watches cannot resume as if no revision was lost. */
export function checkBump(bumpRevision: number, marksCompacted: boolean): void {
  if (bumpRevision < 0) rejectArguments('--bump-revision must not be negative');
  if (bumpRevision > 0 && !marksCompacted) {
    rejectArguments('--mark-compacted is required with --bump-revision');
  }
  if (bumpRevision === 0 && marksCompacted) {
    rejectArguments('--mark-compacted is allowed with --bump-revision only');
  }
}
