/** Chooses the timeline that a new cluster is restored from. */

import { BackupError } from '../../../include/backup.ts';
import { readHeads, readTimeline, type Timeline, type TimelineHead } from '../catalog.ts';
import { isUsable, latestTimelines, relativesOf } from '../lineage.ts';
import type { Target } from '../target/target.ts';
import { formatTime } from './point.ts';

/**
 * Returns the timeline to restore, or undefined if the target has no backups. Without an id, that
 * is the only timeline that no other has replaced or, for a time before that one began, its only
 * relative that was written then.
 *
 * @throws BackupError if the id is unknown, or if several timelines qualify
 */
export async function chooseTimeline(
  target: Target,
  id: string | undefined,
  timeMs: number = Number.POSITIVE_INFINITY,
): Promise<Timeline | undefined> {
  const heads = await readHeads(target);
  const usable = heads.filter(isUsable);
  if (usable.length === 0) return undefined;
  const only = (found: readonly TimelineHead[]): TimelineHead => {
    if (found.length === 1) return found[0]!;
    const what = id ? `has no timeline ${id}` : 'holds backups of several clusters';
    throw timelineNeeded(`${target.url} ${what}`, found.length > 0 ? found : usable);
  };
  const named = id ? heads.filter((each) => each.id === id) : latestTimelines(heads);
  const current = only(named.filter((each) => usable.includes(each)));
  const relatives = !id && timeMs < current.head.createdMs ? relativesOf(current, heads) : [];
  const then = relatives.filter(({ head }) => head.createdMs <= timeMs && timeMs <= head.currentMs);
  return readTimeline(target, then.length > 0 ? only(then) : current);
}

/** Returns the error that asks the operator to choose a timeline. */
export function timelineNeeded(what: string, choices: readonly TimelineHead[]): BackupError {
  const ids = choices.map(({ id }) => id).join(', ');
  const remedy = `see \`kvorum backup list\`, and restore with --timeline set to one of ${ids}`;
  const times = choices.map(({ id, head }) => describeEnd(id, head.currentMs));
  return new BackupError(`${what}: ${remedy} (${times.join('; ')})`);
}

/** Says until when a timeline was written, by the clock of its cluster. */
export function describeEnd(id: string, currentMs: number | undefined): string {
  return `${id} was written until ${currentMs ? formatTime(currentMs) : 'an unknown time'}`;
}
