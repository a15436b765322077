/** Finds the timeline that a leader continues, or begins a new one. */

import { BackupError, type BackupSource, type SourceCluster } from '../../../include/backup.ts';
import type { Log } from '../../../include/log.ts';
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import { readHeads, type TimelineHead } from '../catalog.ts';
import { EMPTY_HEAD, type Head } from '../format/head.ts';
import { listLinks } from '../format/links.ts';
import type { BackupFile } from '../format/names.ts';
import {
  findParent,
  isUsable,
  lastWritten,
  nextTimelineId,
  noteOthers,
  timelinesOf,
} from '../lineage.ts';
import type { Target } from '../target/target.ts';
import { Claims, type Comparison, compareWithLog } from './claims.ts';
import { TimelineWriter } from './timeline-writer.ts';

const NO_INCARNATION = "backups wait until the leader has recorded the cluster's identity";

const DIVERGED =
  'the log does not continue the timeline: the data was rolled back, or a copy of the cluster ' +
  'uses the same --backup-target; give a copy its own target';

/** Files that are compared with the log. The last alone may be the same in two copies. */
const COMPARED_FILES_MAX = 16;

/** What opening a timeline needs. */
export type OpenOptions = {
  readonly target: Target;
  readonly source: BackupSource;
  /** The timeline that the data directory was restored from, or empty. */
  readonly restoredFrom: string;
  readonly clock: Pick<Clock, 'nowMs' | 'wallMs'>;
  readonly random: Random;
  readonly log: Log;
};

/** An open timeline, and where its changes continue. */
export type OpenedTimeline = {
  readonly writer: TimelineWriter;
  readonly claims: Claims;
  readonly cluster: SourceCluster;
  /** The timeline's last changes, if the node's log continues from there. */
  readonly predecessor: BackupFile | undefined;
  /** Whether the cluster has no backup in the target yet, and so may be a newcomer to it. */
  readonly isNewcomer: boolean;
};

/**
 * Opens the cluster's timeline. A new one begins if there is none, or if the node's history has
 * diverged from it, as after a rollback of all data directories or in a copy of the cluster.
 *
 * @throws BackupError
 */
export async function openTimeline(options: OpenOptions): Promise<OpenedTimeline> {
  const { target, source, restoredFrom, clock, log } = options;
  const heads = await readHeads(target);
  const cluster = await describe(source);
  const { incarnation, clusterId, directories } = cluster;
  const identity = { clusterId: clusterId.toString(16), directories };
  const own = timelinesOf(incarnation, heads);
  const others = heads.filter((each) => !own.includes(each));
  const ancestor = findParent(others, cluster, restoredFrom);
  // A clone that waits for the target has an empty timeline, which must not unsettle its original.
  const current = lastWritten(own.some(isUsable) ? own.filter(isUsable) : own);
  for (const timeline of own.toReversed()) {
    // The member that began the timeline may not have known the cluster's ancestors.
    const parent = timeline.head.parent || (ancestor in timeline.head.seen ? ancestor : '');
    const head = { ...timeline.head, ...identity, parent, seen: noteOthers(heads, timeline) };
    const opened = await resume(options, { ...timeline, head });
    const isOnly = current.length === 1 && current[0] === timeline;
    if (opened !== undefined && (isOnly || opened.predecessor !== undefined)) return opened;
  }
  const id = nextTimelineId(incarnation, heads, options.random);
  const parent = own.at(-1)?.id ?? ancestor;
  const createdMs = clock.wallMs();
  // Such a clone has run at the same time as its original, even if that has stopped since.
  const seen = noteOthers(
    heads,
    own.slice(-1).find((last) => !isUsable(last)),
  );
  const head: Head = { ...EMPTY_HEAD, ...identity, parent, createdMs, seen };
  const writer = new TimelineWriter(target, id, head, clock);
  await writer.saveHead();
  if (own.length > 0) log.warn('backup timeline diverged', { timeline: parent, reason: DIVERGED });
  const claims = new Claims(options, id, 0, []);
  const isNewcomer = !(await hasWrittenAny(options, current, cluster));
  return { writer, claims, cluster, predecessor: undefined, isNewcomer };
}

/** Returns whether this very leader was writing one of the timelines until a copy took it. */
async function hasWrittenAny(
  { target, source }: OpenOptions,
  timelines: readonly TimelineHead[],
  { term }: SourceCluster,
): Promise<boolean> {
  for (const { id } of timelines) {
    const links = (await listLinks(target, id)).filter((file) => file.link.term === term);
    // A copy may have reached the same term, but then with other entries.
    for (const file of links
      .filter(({ firstIndex }) => firstIndex > 0)
      .slice(-COMPARED_FILES_MAX)) {
      if ((await compareWithLog(source, file)) !== 'different') return true;
    }
  }
  return false;
}

async function describe(source: BackupSource): Promise<SourceCluster> {
  const cluster = await source.describe();
  if (cluster === undefined) throw new BackupError(NO_INCARNATION);
  return cluster;
}

/** Opens an existing timeline, unless the node's log contradicts it. */
async function resume(
  options: OpenOptions,
  { id, head }: TimelineHead,
): Promise<OpenedTimeline | undefined> {
  const { target, source, clock } = options;
  const writer = new TimelineWriter(target, id, head, clock);
  const tip = await writer.findTip();
  const listed = await listLinks(target, id, writer.snapshots.at(-2)?.index);
  const links = listed.filter(({ firstIndex }) => firstIndex > 0);
  // Only a read that starts after the listings is sure to include all that they show.
  const cluster = await describe(source);
  if (Math.max(tip?.index ?? 0, links.at(-1)?.index ?? 0) > cluster.appliedIndex) return undefined;
  const comparison = await compareLastEntry(source, tip);
  if (comparison === 'different') return undefined;
  let predecessor = comparison === 'same' ? tip : undefined;
  for (const file of links.slice(-COMPARED_FILES_MAX)) {
    const found = await compareWithLog(source, file);
    if (found === 'different') return undefined;
    if (found === 'unknown' && file.name === tip?.name) predecessor = undefined;
  }
  const claims = new Claims(options, id, tip?.index ?? 0, links);
  return { writer, claims, cluster, predecessor, isNewcomer: head.index === 0 };
}

async function compareLastEntry(source: BackupSource, file?: BackupFile): Promise<Comparison> {
  if (file === undefined || file.firstIndex === 0) return 'unknown';
  const found = await source.fingerprintAt(file.index);
  if (found === undefined) return 'unknown';
  return found === file.fingerprint ? 'same' : 'different';
}
