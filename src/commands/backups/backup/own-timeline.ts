/** Finds the timeline of a running cluster, among those of its copies and of other clusters. */

import type { OperatorClient } from '../../../../include/client.ts';
import { readHeads } from '../../../backup/catalog.ts';
import { timelinesOf } from '../../../backup/lineage.ts';
import { timelineNeeded } from '../../../backup/restore/choose-timeline.ts';
import type { Target } from '../../../backup/target/target.ts';
import { createSystemClock } from '../../../base/clock.ts';
import { backupViewOf } from '../../../client/operations/backup-view.ts';
import { ClusterMonitor } from '../../../client/operations/cluster-monitor.ts';

/**
 * Returns the timeline that the leader reports. Without that, as for a user who may not read
 * metrics, it is the only timeline of the cluster's history.
 *
 * @returns undefined if the target has no backup of this cluster
 * @throws BackupError if the target has several such timelines; KvorumError
 */
export async function findOwnTimeline(
  client: OperatorClient,
  target: Target,
): Promise<string | undefined> {
  const view = backupViewOf(await new ClusterMonitor(client, createSystemClock()).poll());
  const heads = await readHeads(target);
  if (heads.some(({ id }) => id === view?.timeline)) return view?.timeline;
  const { clusterId } = await client.status();
  const candidates = timelinesOf((await client.standing()).history, heads);
  const own = candidates.filter(({ head }) => head.clusterId === clusterId.toString(16));
  if (own.length <= 1) return own[0]?.id;
  throw timelineNeeded(`several timelines in ${target.url} may be this cluster's`, own);
}
