/**
 * Reads what a target holds, and works out what can be restored from it.
 *
 * A timeline is one history of one cluster, in a folder of its own. Its id starts with the
 * cluster's random incarnation, so clusters with the same nodes.conf have different folders.
 */

import { BackupError } from '../../include/backup.ts';
import { requestEach } from '../base/request-each.ts';
import { EMPTY_HEAD, type Head, readHead } from './format/head.ts';
import { listLinks, withLinks } from './format/links.ts';
import { type BackupFile, type FileKind, indexText, parseFiles } from './format/names.ts';
import type { Target } from './target/target.ts';

const TIMELINE_ID = /^[0-9a-f]{12}-\d{1,6}$/;

/** A timeline, without its files. */
export type TimelineHead = {
  readonly id: string;
  readonly head: Head;
  /** Why the head could not be read, in which case it is empty. */
  readonly headProblem: string | undefined;
};

/** A timeline with its files, each list in ascending order. */
export type Timeline = TimelineHead & {
  readonly snapshots: readonly BackupFile[];
  readonly changes: readonly BackupFile[];
};

/** A snapshot and the changes that follow it without a gap. */
export type Chain = {
  readonly snapshot: BackupFile;
  readonly changes: readonly BackupFile[];
  /** The last of these files. */
  readonly end: BackupFile;
};

/** A part of a timeline that has no gap. */
export type RestoreRange = {
  readonly fromRevision: number;
  readonly toRevision: number;
  readonly fromMs: number;
  readonly toMs: number;
};

/** Returns the timelines of a target, oldest first. @throws BackupError */
export async function readHeads(target: Target): Promise<TimelineHead[]> {
  const folders = (await target.list('')).filter(({ name }) => TIMELINE_ID.test(name));
  const heads = await requestEach(folders, async ({ name: id }): Promise<TimelineHead[]> => {
    try {
      return [{ id, head: await readHead(target, id), headProblem: undefined }];
    } catch (cause) {
      if (!(cause instanceof BackupError) || cause.fileFault === undefined) throw cause;
      // SeaweedFS, like a file system, still lists the folders of a timeline whose files are gone.
      if (cause.fileFault === 'missing' && !(await hasFiles(target, id))) return [];
      return [{ id, head: EMPTY_HEAD, headProblem: cause.message }];
    }
  });
  return heads.flat().sort((one, other) => one.head.createdMs - other.head.createdMs);
}

async function hasFiles(target: Target, id: string): Promise<boolean> {
  const snapshots = await listFiles(target, id, 'snapshots');
  return snapshots.length > 0 || (await listFiles(target, id, 'changes')).length > 0;
}

/** Lists a timeline's files of one kind that end at `fromIndex` or later. @throws BackupError */
export async function listFiles(target: Target, id: string, kind: FileKind, fromIndex = 0) {
  const folder = `${id}/${kind}/`;
  return parseFiles(folder, await target.list(folder, fromIndex > 0 ? indexText(fromIndex) : ''));
}

/** Lists a timeline's files. They include all that its head names, since that was read first. */
export async function readTimeline(target: Target, head: TimelineHead): Promise<Timeline> {
  const snapshots = await listFiles(target, head.id, 'snapshots');
  const changes = await listFiles(target, head.id, 'changes');
  const links = await listLinks(target, head.id);
  return { ...head, snapshots: withLinks(snapshots, links), changes: withLinks(changes, links) };
}

/** Follows the changes after a snapshot. Files may overlap, because two leaders can upload. */
export function chainFrom(snapshot: BackupFile, all: readonly BackupFile[]): Chain {
  const changes: BackupFile[] = [];
  let end = snapshot;
  for (const file of all) {
    // After an interruption, nothing proves that a file continues the history of earlier ones.
    const knownIndex = file.isStart ? snapshot.index : end.index;
    if (file.index <= end.index || file.firstIndex > knownIndex + 1) continue;
    changes.push(file);
    end = file;
  }
  return { snapshot, changes, end };
}

/** Returns what a chain can restore. The head knows for how long nothing changed after it. */
function rangeOf({ snapshot, end }: Chain, head: Head): RestoreRange {
  const isCurrent = end.index === head.index && head.currentMs > 0;
  return {
    fromRevision: snapshot.revision,
    toRevision: end.revision,
    fromMs: snapshot.timeMs,
    toMs: Math.max(snapshot.timeMs, isCurrent ? head.currentMs : end.timeMs),
  };
}

/** Returns a timeline's restore ranges, oldest first. There is a gap between any two. */
export function rangesOf({ snapshots, changes, head }: Timeline): RestoreRange[] {
  const ranges: RestoreRange[] = [];
  let reachedIndex = -1;
  for (const snapshot of snapshots) {
    const chain = chainFrom(snapshot, changes);
    const range = rangeOf(chain, head);
    const { fromRevision, fromMs } = snapshot.index <= reachedIndex ? ranges.pop()! : range;
    ranges.push({ ...range, fromRevision, fromMs });
    reachedIndex = chain.end.index;
  }
  return ranges;
}

/** Two files whose links disagree about the log up to an entry. */
export type Contradiction = { readonly index: number; readonly problem: string };

/** Finds the changes files that belong to different histories. @param url the target's */
export function findContradictions(url: string, changes: readonly BackupFile[]): Contradiction[] {
  const known = new Map<string, { readonly name: string; readonly digest: number }>();
  const found: Contradiction[] = [];
  for (const { name, firstIndex, index: lastIndex, link } of changes) {
    if (link === undefined) continue;
    const compare = (index: number, digest: number): void => {
      const key = `${link.originIndex} ${index}`;
      const other = known.getOrInsert(key, { name, digest });
      if (other.digest === digest) return;
      found.push({ index, problem: `two clusters wrote ${url}/${other.name} and ${url}/${name}` });
    };
    compare(firstIndex - 1, link.before);
    compare(lastIndex, link.after);
  }
  return found;
}

/** Describes the files that a timeline should have and lacks. @param url the target's */
export function findMissing(url: string, timeline: Timeline): string[] {
  const { head, headProblem, snapshots, changes } = timeline;
  const present = new Set([...snapshots, ...changes].map(({ name }) => name));
  const named = new Set([...head.snapshots, head.newestFile]);
  const problems = [...named]
    .filter((name) => name !== '' && !present.has(name))
    .map((name) => `${url}/${name} is missing`);
  let reachedIndex = snapshots[0]?.index ?? Number.POSITIVE_INFINITY;
  for (const file of changes.toSorted((one, other) => one.firstIndex - other.firstIndex)) {
    if (file.firstIndex > reachedIndex + 1 && !file.isStart) {
      const name = `${url}/${timeline.id}/changes/${indexText(file.firstIndex - 1)}-*`;
      problems.push(
        `${name} is missing: log entries ${reachedIndex + 1} to ${file.firstIndex - 1}`,
      );
    }
    reachedIndex = Math.max(reachedIndex, file.index);
  }
  return headProblem === undefined ? problems : [headProblem, ...problems];
}
