/** The flags of `serve` that make the last survivor of a cluster continue alone. */

import type { NodeOptions } from '../../node/node.ts';
import { checkBump } from '../line/check-bump.ts';
import { rejectArguments } from '../line/errors.ts';
import { type FlagReader, readBooleanFlag } from './flags.ts';

/** The largest bump. Revisions must stay below 2^53, also after many bumps. */
const BUMP_MAX = 100_000_000_000_000;

/** Reads `--force-new-cluster` and the revision bump flags. @throws CommandError */
export function readForceFlags(
  argv: Readonly<Record<string, unknown>>,
  flag: FlagReader,
): Pick<NodeOptions, 'forcesNewCluster' | 'bumpRevision'> {
  const forcesNewCluster = readBooleanFlag(argv, flag, 'force-new-cluster');
  const text = flag('bump-revision') ?? '0';
  const bumpRevision = Number(text);
  if (!/^\d+$/.test(text) || bumpRevision > BUMP_MAX) {
    rejectArguments(`--bump-revision must be an integer from 0 to ${BUMP_MAX}, not "${text}"`);
  }
  checkBump(bumpRevision, readBooleanFlag(argv, flag, 'mark-compacted'));
  if (bumpRevision > 0 && !forcesNewCluster) {
    rejectArguments('--bump-revision and --mark-compacted require --force-new-cluster');
  }
  return { forcesNewCluster, bumpRevision };
}
