/** Carries out a restore plan: into a new data directory, or into any new store. */

import type { ClusterConfig, NodeId } from '../../../include/node.ts';
import {
  type FillStore,
  fillFromSnapshot,
  locationOfMap,
} from '../../kvstore/snapshots/restore.ts';
import { openStore } from '../../kvstore/store.ts';
import { firstConfiguration } from '../../node/peers/roster.ts';
import { flushStore } from '../../node/start/bump-revision.ts';
import {
  type RestoreOptions,
  restoreDirectory,
  restoredClusterId,
} from '../../node/start/restore.ts';
import { type Reader, readerOfAll, readFile } from '../format/stored-file.ts';
import type { RestorePlan } from './plan.ts';
import { readChanges } from './read-changes.ts';
import { replayBatch } from './replay.ts';
import { snapshotStreamOf } from './snapshot-stream.ts';

/** The member of a new cluster that a restore creates. */
export type RestoredMember = {
  readonly dataDir: string;
  /** See RestoreOptions. */
  readonly walDir?: RestoreOptions['walDir'];
  readonly createLayout?: RestoreOptions['createLayout'];
  readonly mayRemain?: RestoreOptions['mayRemain'];
  readonly origin?: string;
  readonly cluster: ClusterConfig;
  readonly nodeId: NodeId;
  /** Distinguishes clusters that restore the same point with the same members. */
  readonly token: string;
  /** BUMP_BY_CLOCK, or an amount to add to the revision. Above 0, the history is compacted. */
  readonly bumpRevision: number;
};

/** Returns the id of the cluster that a plan creates. Members of other plans reject each other. */
export function clusterIdOf(plan: RestorePlan, member: RestoredMember): bigint {
  const { cluster, token, bumpRevision } = member;
  const { index, revision } = plan.point;
  const identity = Buffer.from(`${plan.timeline} ${index ?? `revision ${revision}`}`);
  return restoredClusterId(cluster.clusterId, identity, token, bumpRevision);
}

/**
 * Creates a member's data directory, and returns its revision.
 *
 * @throws BackupError, NodeFault, StoreError (as rejection), leaving no files behind
 */
export async function restoreMember(
  reader: Reader,
  plan: RestorePlan,
  member: RestoredMember,
): Promise<number> {
  const { dataDir, cluster, nodeId, bumpRevision } = member;
  const { revision } = await restoreDirectory({
    dataDir,
    walDir: member.walDir,
    nodeId,
    bornId: cluster.clusterId,
    clusterId: clusterIdOf(plan, member),
    bumpRevision,
    marksCompacted: bumpRevision > 0,
    configuration: firstConfiguration(cluster.nodes),
    fill: fillFromPlan(reader, plan),
    timeline: plan.timeline,
    ...(member.origin && { origin: member.origin }),
    createLayout: member.createLayout,
    mayRemain: member.mayRemain,
  });
  return revision;
}

/** Returns the function that loads a plan's state into a new store. */
export function fillFromPlan(reader: Reader, { snapshot, changes, point }: RestorePlan): FillStore {
  return async (load, path) => {
    const map = await readFile(reader, snapshot, (content) =>
      fillFromSnapshot(snapshotStreamOf(content), snapshot.fingerprint)(load, path),
    );
    const store = await openStore(locationOfMap(map, path));
    const ahead = readerOfAll(reader, changes);
    let isReached = false;
    for (const [slot, file] of changes.entries()) {
      await readFile(ahead, file, async (content) => {
        // The rest of the file is read after the goal too, because its checksum covers all of it.
        for await (const batch of readChanges(content, file, changes[slot - 1])) {
          if (!isReached) isReached = await replayBatch(store, batch, point);
        }
      });
    }
    await flushStore(store);
    return map;
  };
}
