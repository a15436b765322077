/**
 * Keeps a cluster from harming the backups of another one that uses the same target, as a trial
 * restore or a clone with production's settings does.
 *
 * A running cluster saves its head at a known rate, even while it is idle. So watching a head for a
 * while shows whether it is still written, and needs no common clock.
 */

import { BackupError } from '../../../include/backup.ts';
import { readHeads, type TimelineHead } from '../catalog.ts';
import { type Head, readHead } from '../format/head.ts';
import { isUsable, latestTimelines, timelinesOf } from '../lineage.ts';
import type { Target } from '../target/target.ts';

/** Allows for the requests that precede a save. */
const SAVE_MARGIN_MS = 1_000;

const OWN_TARGET = 'give each cluster its own --backup-target';

/** Returns the milliseconds within which a running cluster saves its head at least once. */
export function watchMsOf({ saveMs }: Pick<Head, 'saveMs'>): number {
  return 2 * saveMs + SAVE_MARGIN_MS;
}

/**
 * Checks that the timeline which a restore would choose is no longer written. Call it before the
 * first upload to a new timeline, which would leave a restore without a choice.
 *
 * @throws BackupError
 */
export async function checkTargetVacant(
  target: Target,
  pause: (pauseMs: number) => Promise<void>,
): Promise<void> {
  const [latest, ...rivals] = latestTimelines(await readHeads(target)).filter(isUsable);
  // Then a restore cannot choose anyway, and the cluster would go without backups for nothing.
  if (latest === undefined || latest.headProblem !== undefined || rivals.length > 0) return;
  await pause(watchMsOf(latest.head));
  if ((await readHead(target, latest.id)).saveCount === latest.head.saveCount) return;
  const what = `another cluster is backing up to ${target.url}/${latest.id}, so this one does not`;
  throw new BackupError(`${what}: ${OWN_TARGET}, or stop the other and move that timeline away`);
}

/**
 * Checks that no copy of the cluster has left this timeline for one of its own. The files from
 * before are that copy's backups too, and it may be the original.
 *
 * @throws BackupError
 */
export async function checkNotForked(target: Target, history: number, id: string): Promise<void> {
  const own = timelinesOf(history, await readHeads(target));
  const fork = own.slice(own.findIndex((each) => each.id === id) + 1).find(isWritten);
  if (fork === undefined) return;
  const what = `timeline ${id} holds the earlier backups of the cluster that writes ${fork.id}`;
  throw new BackupError(`${what}: ${OWN_TARGET}, or move ${target.url}/${fork.id} away`);
}

/** A cluster that has never got past `checkTargetVacant` has saved its head only once. */
function isWritten({ head }: TimelineHead): boolean {
  return head.saveCount > 1 || head.index > 0;
}
