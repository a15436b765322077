/**
 * Single faults that hit both directories of a node. A round first heals all other faults, and
 * injects the next one only when the member votes again. combined-faults.ts overlaps them.
 */

import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeStatus } from '../../../include/node.ts';
import { dataDirIn } from '../cluster/deployed.ts';
import type { Cluster } from './cluster.ts';
import type { NodeProcess } from './node-process.ts';
import { run } from './system.ts';

/** What an accident works with. */
export type Scene = {
  readonly cluster: Cluster;
  readonly leader: NodeProcess;
  readonly follower: NodeProcess;
  /** The leader or the follower. */
  readonly victim: NodeProcess;
  /** Waits until `lacking` returns undefined; fails the round if that takes too long. */
  readonly until: (lacking: () => Promise<string | undefined>) => Promise<void>;
};

/** A kind of accident. */
export type Accident = {
  readonly name: string;
  /** Returns the member that it happened to, once that member runs on its final directory. */
  readonly happen: (scene: Scene) => Promise<NodeProcess>;
};

/** Milliseconds for which a twin runs: long enough for it to campaign. */
const TWIN_MS = 2_500;

/** All kinds. */
export const ACCIDENTS: readonly Accident[] = [
  {
    name: 'wiped directory',
    happen: async ({ cluster, victim }) => {
      await victim.kill();
      rmSync(cluster.homeOf(victim.id), { recursive: true });
      victim.start();
      return victim;
    },
  },
  {
    // Only a leader that remembers what the member acknowledged can detect it, so spare the leader.
    name: 'rolled-back directory',
    happen: async ({ cluster, leader, follower, until }) => {
      const copy = copyDirectory(cluster, follower);
      const copied = (await cluster.statusOf(leader.id))?.lastIndex ?? 0;
      await until(async () => {
        const peers = (await cluster.statusOf(leader.id))?.peers;
        const isAhead = peers?.some((peer) => peer.id === follower.id && peer.matchIndex > copied);
        const isReplaced = (await cluster.findLeader()) !== leader;
        return isAhead || isReplaced ? undefined : `node ${follower.id} acknowledges nothing`;
      });
      await follower.kill();
      rmSync(cluster.homeOf(follower.id), { recursive: true });
      run('mv', [copy, cluster.homeOf(follower.id)]);
      follower.start();
      return follower;
    },
  },
  {
    name: 'duplicated directory',
    happen: async ({ cluster, victim, until }) => {
      const copy = copyDirectory(cluster, victim, '-aL');
      const twin = cluster.createTwin(victim.id, dataDirIn(copy));
      try {
        twin.start();
        await until(async () => (twin.count('node started') > 0 ? undefined : 'no twin runs'));
        await sleep(TWIN_MS);
      } finally {
        await twin.kill();
      }
      rmSync(copy, { recursive: true });
      return victim;
    },
  },
];

/**
 * Returns why not all members vote, or undefined if they do.
 *
 * @param index all must have applied this entry, so none goes by an outdated configuration
 */
export async function findNotVoting(cluster: Cluster, index: number): Promise<string | undefined> {
  const statuses = await Promise.all(cluster.nodes.map(({ id }) => cluster.statusOf(id)));
  const isVoting = (status: NodeStatus | undefined, id: number): boolean =>
    cluster.nodes[id]!.isStaying &&
    status?.isLearner === false &&
    status.appliedIndex >= index &&
    status.leader === statuses[0]?.leader &&
    statuses[status.leader] !== undefined;
  const id = statuses.findIndex((status, each) => !isVoting(status, each));
  return id < 0 ? undefined : `node ${id} does not vote`;
}

/**
 * Copies a running node's directories as a snapshot of its disk would. Returns the copy's path.
 *
 * @param flags of cp; a copy that runs at another path must follow the link to the WAL
 */
export function copyDirectory(cluster: Cluster, node: NodeProcess, flags = '-a'): string {
  const copy = cluster.freshPath(`copy-${node.id}`);
  node.freeze();
  try {
    run('cp', [flags, cluster.homeOf(node.id), copy]);
  } finally {
    node.thaw();
  }
  return copy;
}
