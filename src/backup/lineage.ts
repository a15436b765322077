/**
 * How the timelines of a target are related. Pure.
 *
 * Clocks do not decide this. A leader that opens a timeline notes the state of all other heads. Its
 * timeline follows another for as long as that one's head stays the same. Two timelines that were
 * written at the same time never follow each other.
 *
 * A timeline replaces those that it follows, except for its own successors. A cluster that runs
 * after its successor may be production after a drill, or an old machine that came back by mistake.
 */

import type { SourceCluster } from '../../include/backup.ts';
import type { Random } from '../base/random.ts';
import { type Copy, findLatest } from '../node/standing/descent.ts';
import { formatIncarnation } from '../node/standing/own-incarnation.ts';
import type { TimelineHead } from './catalog.ts';
import type { Head } from './format/head.ts';

/** What a head notes of a timeline that was written at the same time. */
const CONCURRENT = 'concurrent';

/** Maximum timelines that a head notes. It does not follow older ones. */
const SEEN_MAX = 1_000;

/** Two copies that leave a timeline together would meet again if both took the next number. */
const SKIPPED_NUMBERS_MAX = 100;

/** A timeline, as its head describes it. */
export type TimelineCopy = Copy<string> &
  Required<Pick<Copy, 'timeline' | 'replaces' | 'isForked'>>;

/** Returns the timelines of one history, in the order of their creation. */
export function timelinesOf(history: number, heads: readonly TimelineHead[]): TimelineHead[] {
  const own = heads.filter(({ id }) => id.startsWith(formatIncarnation(history)));
  return own.sort((one, other) => numberOf(one) - numberOf(other));
}

/** Returns the id for another timeline of a history. */
export function nextTimelineId(
  history: number,
  heads: readonly TimelineHead[],
  random: Random,
): string {
  const last = timelinesOf(history, heads).at(-1);
  const number = last === undefined ? 1 : numberOf(last) + 1 + random.below(SKIPPED_NUMBERS_MAX);
  return `${formatIncarnation(history)}-${number}`;
}

/**
 * Returns the timeline of a cluster's nearest ancestor that has one, or empty.
 *
 * @param restoredFrom the timeline that the member's data directory was restored from, or empty
 */
export function findParent(
  heads: readonly TimelineHead[],
  { ancestors, directories }: Pick<SourceCluster, 'ancestors' | 'directories'>,
  restoredFrom: string,
): string {
  // A force by 0.3 and a downgrade to 0.2 record no ancestor, but keep the data directories.
  const unrecorded = heads.filter(({ head }) =>
    head.directories.some((d) => directories.includes(d)),
  );
  // The restored timeline stands for its history, and is nearer than all earlier ones.
  const restored = ancestors.findIndex((each) => restoredFrom.startsWith(formatIncarnation(each)));
  const recorded = ancestors.slice(restored + 1).flatMap((history) => timelinesOf(history, heads));
  return [...recorded, ...unrecorded].at(-1)?.id ?? restoredFrom;
}

/** Returns `Head.seen` for a leader that opens the timeline `own`, or a new one. */
export function noteOthers(heads: readonly TimelineHead[], own?: TimelineHead): Head['seen'] {
  const others = heads.filter(({ id }) => id !== own?.id).slice(-SEEN_MAX);
  return Object.fromEntries(
    others.map((other) => {
      const isOrdered = own === undefined || follows(own, other) || follows(other, own);
      return [other.id, isOrdered ? stateOf(other.head) : CONCURRENT];
    }),
  );
}

/** Returns the other timelines with backups that have the same first ancestor. */
export function relativesOf(own: TimelineHead, heads: readonly TimelineHead[]): TimelineHead[] {
  const lines = linesOf(heads);
  const root = lines.get(own.id)?.at(-1);
  return heads.filter(
    ({ id, head }) => id !== own.id && head.index > 0 && lines.get(id)!.at(-1) === root,
  );
}

/** Describes the timelines of a target for `compareDescent`, in their order. */
export function describeTimelines(heads: readonly TimelineHead[]): TimelineCopy[] {
  const lines = linesOf(heads);
  return heads.map((own) => {
    const { id, head } = own;
    const history = historyOf(id);
    const parents = new Set(lines.get(id)!.map(historyOf));
    parents.delete(history);
    const isRelative = (other: TimelineHead): boolean =>
      other !== own && lines.get(other.id)!.at(-1) === lines.get(id)!.at(-1);
    const isSuccessor = (other: TimelineHead): boolean =>
      !lines.get(id)!.includes(other.id) &&
      (id in other.head.seen || lines.get(other.id)!.map(historyOf).includes(history));
    const replaced = heads.filter(
      (other) => isRelative(other) && follows(own, other) && !isSuccessor(other),
    );
    return {
      history,
      ancestors: [...parents].reverse().map((parent) => ({ history: parent, index: undefined })),
      lastIndex: head.index,
      commitIndex: head.index,
      timeline: id,
      replaces: head.index === 0 ? [] : replaced.map((other) => other.id),
      // Even an empty timeline shows that its cluster's log had left the earlier one.
      isForked: heads.some((other) => other.id !== id && historyOf(other.id) === history),
    };
  });
}

/** Returns the timelines that no related one has replaced. Of several, none is the latest. */
export function latestTimelines(heads: readonly TimelineHead[]): TimelineHead[] {
  const latest = findLatest(describeTimelines(heads)).map(({ timeline }) => timeline);
  return heads.filter(({ id }) => latest.includes(id));
}

/** Returns the timelines of which a restore would have the operator choose one; usually none. */
export function rivalTimelines(heads: readonly TimelineHead[]): TimelineHead[] {
  const latest = latestTimelines(heads).filter(isUsable);
  if (latest.length === 1) return [];
  return latest.length > 0 ? latest : heads.filter(isUsable);
}

/** Returns whether a restore considers a timeline: it has a backup, or its head cannot be read. */
export function isUsable({ head, headProblem }: TimelineHead): boolean {
  return head.index > 0 || headProblem !== undefined;
}

/** Returns the timelines after which no related one was written. */
export function lastWritten(heads: readonly TimelineHead[]): TimelineHead[] {
  return heads.filter((own) => !relativesOf(own, heads).some((other) => follows(other, own)));
}

/** Returns for each timeline its id, followed by its parent and all earlier ancestors. */
function linesOf(heads: readonly TimelineHead[]): Map<string, string[]> {
  const parents = new Map(heads.map(({ id, head }) => [id, head.parent]));
  const lineOf = (id: string): string[] => {
    const line = new Set([id]);
    for (const each of line) line.add(parents.get(each) || each);
    return [...line];
  };
  return new Map(heads.map(({ id }) => [id, lineOf(id)]));
}

function historyOf(timeline: string): string {
  return timeline.split('-')[0]!;
}

function follows({ head: later }: TimelineHead, { id, head }: TimelineHead): boolean {
  if (later.saveCount > 0) return later.seen[id] === stateOf(head);
  // Release 0.3 records only times.
  return later.createdMs > Math.max(head.createdMs, head.currentMs);
}

/** Release 0.3 does not count its saves, but changes the time. */
function stateOf({ saveCount, index, currentMs }: Head): string {
  return `${saveCount} ${index} ${currentMs}`;
}

function numberOf({ id }: TimelineHead): number {
  return Number(id.split('-')[1]);
}
