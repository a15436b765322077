/**
 * Chooses the files that restore a requested point.
 *
 * Users, leases and v2 keys change without a new revision, so a revision stands for the first state
 * that has it. A snapshot with that revision may hold a later state.
 */

import { BackupError } from '../../../include/backup.ts';
import {
  type Chain,
  chainFrom,
  findContradictions,
  findMissing,
  type RestoreRange,
  rangesOf,
  type Timeline,
} from '../catalog.ts';
import type { BackupFile } from '../format/names.ts';
import type { Reader } from '../format/stored-file.ts';
import { findIndexAt } from './find-time.ts';
import { formatPoint, formatTime, type RestoreGoal, type RestorePoint } from './point.ts';

/** The files to restore, in order. The last one may reach beyond the point. */
export type RestorePlan = {
  readonly timeline: string;
  readonly point: RestorePoint;
  readonly snapshot: BackupFile;
  readonly changes: readonly BackupFile[];
  readonly sizeBytes: number;
};

/** Plans a restore. @throws BackupError if the goal cannot be reached, or is not one state */
export async function planRestore(
  reader: Reader,
  timeline: Timeline,
  goal: RestoreGoal,
): Promise<RestorePlan> {
  const { url } = reader.target;
  const { revision, timeMs } = goal;
  const chains = timeline.snapshots.map((snapshot) => chainFrom(snapshot, timeline.changes));
  if (revision !== undefined) {
    const chain = chainToRevision(url, timeline, chains, { ...goal, revision });
    return planChain(url, timeline, chain, { revision });
  }
  const index =
    timeMs === undefined
      ? (goal.index ?? latestIndex(timeline, chains))
      : await findIndexAt(reader, timeline, timeMs, goal.nowMs);
  if (index === undefined) throw unreachable(url, timeline, goal);
  const chain = chains.findLast(
    ({ snapshot, end }) => snapshot.index <= index && index <= end.index,
  );
  if (chain === undefined) throw unreachable(url, timeline, goal);
  return planChain(url, timeline, chain, { index });
}

function latestIndex(
  { head, headProblem }: Timeline,
  chains: readonly Chain[],
): number | undefined {
  if (headProblem !== undefined) return undefined;
  return chains.findLast(({ end }) => end.index >= head.index)?.end.index;
}

function chainToRevision(
  url: string,
  timeline: Timeline,
  chains: readonly Chain[],
  goal: RestoreGoal & { readonly revision: number },
): Chain {
  const { revision, isKeysOnly } = goal;
  const reaching = chains.filter(
    ({ snapshot, end }) => snapshot.revision <= revision && revision <= end.revision,
  );
  const exact = reaching.findLast(({ snapshot }) => isKeysOnly || snapshot.revision < revision);
  if (exact !== undefined) return exact;
  const [first] = reaching;
  if (first === undefined) throw unreachable(url, timeline, goal);
  // If backups began or resumed at this revision, the timeline never had an earlier state of it.
  const { index } = first.snapshot;
  if (index > timeline.head.prunedIndex && findMissing(url, timeline).length === 0) return first;
  throw new BackupError(
    `cannot restore revision ${revision}: the files that lead to it have expired or are missing; ` +
      `--point ${formatPoint(timeline.id, { index })} restores its keys, with the users, leases ` +
      `and v2 keys of ${formatTime(first.snapshot.timeMs)}`,
  );
}

function planChain(
  url: string,
  timeline: Timeline,
  chain: Chain,
  point: RestorePoint,
): RestorePlan {
  const { snapshot } = chain;
  const { index = Infinity, revision = Infinity } = point;
  const isEnough = (file: BackupFile): boolean => file.revision >= revision || file.index >= index;
  const changes = chain.changes.slice(0, [snapshot, ...chain.changes].findIndex(isEnough));
  const lastIndex = (changes.at(-1) ?? snapshot).index;
  const contested = findContradictions(url, timeline.changes).find(
    (each) => each.index <= lastIndex,
  );
  if (contested !== undefined) {
    throw new BackupError(
      `${contested.problem}: restore an earlier --revision, or another --timeline`,
    );
  }
  const sizeBytes = changes.reduce((sum, file) => sum + file.sizeBytes, snapshot.sizeBytes);
  return { timeline: timeline.id, point, snapshot, changes, sizeBytes };
}

function unreachable(url: string, timeline: Timeline, goal: RestoreGoal): BackupError {
  const { id, head } = timeline;
  const ranges = rangesOf(timeline).map(describeRange).join(', and ') || 'nothing';
  const parts = [
    ...findMissing(url, timeline),
    `with --revision or --time, timeline ${id} can restore ${ranges}`,
    ...(head.parent === '' ? [] : [`for the cluster before it, add --timeline ${head.parent}`]),
  ];
  return new BackupError(`cannot restore ${describeGoal(goal)}: ${parts.join('; ')}`);
}

function describeGoal({ index, revision, timeMs }: RestoreGoal): string {
  if (index !== undefined) return `log entry ${index}`;
  if (revision !== undefined) return `revision ${revision}`;
  return timeMs === undefined ? 'the latest state' : `the state at ${formatTime(timeMs)}`;
}

function describeRange({ fromRevision, toRevision, fromMs, toMs }: RestoreRange): string {
  const times = `${formatTime(fromMs)} to ${formatTime(toMs)}`;
  return `revisions ${fromRevision} to ${toRevision} (${times})`;
}
