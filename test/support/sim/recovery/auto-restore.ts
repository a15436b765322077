/** What `--backup-auto-restore` does before a node starts, on a simulated machine. */

import { BUMP_BY_CLOCK } from '../../../../include/kvstore.ts';
import { findOtherCluster, type ProbePeers } from '../../../../src/server/backup/probe-peers.ts';
import type { Backups } from './backups.ts';
import type { Run } from './machine.ts';
import { report, restoreVolume } from './operator.ts';
import type { Site } from './site.ts';

/** Fills the empty volume of a listed member with the latest backup, unless its cluster runs. */
export async function restoreAtFirstStart(site: Site, backups: Backups, run: Run): Promise<void> {
  const { machine, process } = run;
  const { flags, volume } = machine;
  if (!backups.autoRestores || flags?.kind !== 'listed' || volume.identity !== undefined) return;
  const backup = await backups.read();
  if (typeof backup === 'string') return;
  const { cluster, id: nodeId } = flags;
  const restore = { backup, cluster, nodeId, bumpRevision: BUMP_BY_CLOCK, isAutomatic: true };
  const draft = await restoreVolume(site, machine, restore);
  site.volumes.delete(draft);
  const probe: ProbePeers = async (peers, clusterId) =>
    peers.map(({ port }) => {
      const peer = site.runs.find((each) => each.machine.port === port);
      if (peer === undefined || !site.areConnected(machine, peer.machine)) return undefined;
      return [0n, peer.clusterId].includes(clusterId) ? peer.member!.raft.id : 'other cluster';
    });
  const peers = cluster.nodes.filter(({ id }) => id !== nodeId);
  const ids = { listed: cluster.clusterId, restored: draft.identity!.clusterId };
  if ((await findOtherCluster(peers, ids, probe)) !== 'none') return;
  if (process.isDead || machine.volume !== volume || volume.condition.isFull) return;
  report(site, 'automatic restore', [machine]);
  volume.load(draft);
  volume.provenance.restoredMs = site.world.nowMs;
}
