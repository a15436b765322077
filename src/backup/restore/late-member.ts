/**
 * Lets the same restore command work on a server whose peers have been restored and started before.
 * They have begun a new timeline by then, and a restore from that one would create another cluster.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { BACKUP_CHECK_MS_MAX, BackupError } from '../../../include/backup.ts';
import type { Timeline } from '../catalog.ts';
import { readHead } from '../format/head.ts';
import type { Reader } from '../format/stored-file.ts';
import { chooseTimeline } from './choose-timeline.ts';
import { planRestore, type RestorePlan } from './plan.ts';
import type { RestoreGoal } from './point.ts';
import { clusterIdOf, type RestoredMember } from './restore.ts';

const POLL_MS = 200;

/** A running cluster saves its head several times within this many milliseconds. */
const WATCH_MS = 4 * BACKUP_CHECK_MS_MAX;

/**
 * Returns the plan that created the current timeline's cluster, if the same command did so. The
 * cluster id proves that. For the latest state, that cluster must also be running without this
 * member; otherwise the operator is restoring that cluster in turn.
 *
 * @throws BackupError
 */
export async function planLateMember(
  reader: Reader,
  current: Timeline,
  goal: RestoreGoal,
  member: RestoredMember,
): Promise<RestorePlan | undefined> {
  const { parent, clusterId, members, saveCount } = current.head;
  const isLatest = goal.revision === undefined && goal.timeMs === undefined;
  const isAwaited = members.length > 0 && !members.includes(member.nodeId);
  if (parent === '' || (isLatest && !isAwaited)) return undefined;
  const plan = await planIfPossible(reader, parent, goal);
  if (plan === undefined || clusterIdOf(plan, member).toString(16) !== clusterId) return undefined;
  if (!isLatest) return plan;
  for (let waitedMs = 0; waitedMs < WATCH_MS; waitedMs += POLL_MS) {
    if ((await readHead(reader.target, current.id)).saveCount !== saveCount) return plan;
    await sleep(POLL_MS);
  }
  return undefined;
}

async function planIfPossible(
  reader: Reader,
  id: string,
  goal: RestoreGoal,
): Promise<RestorePlan | undefined> {
  try {
    const timeline = await chooseTimeline(reader.target, id);
    return timeline && (await planRestore(reader, timeline, goal));
  } catch (cause) {
    if (cause instanceof BackupError) return undefined;
    throw cause;
  }
}
