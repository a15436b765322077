/**
 * Measures how long a new member takes to catch up with a large state, and how that affects a
 * client that writes to the leader.
 *
 * The time starts with the operator's first step: `member add` for etcd, and starting the node for
 * kvorum, whose nodes add themselves. It ends when the new node is a voter and has applied what the
 * leader had applied just before. After JOIN_MAX_MS the result is Infinity.
 */

import { Operation } from '../../support/wire/wire.ts';
import { type Bench, fill, fillState, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { type Effect, measureEffect } from './effect.ts';

/** Polling interval for the new node, and so the resolution of the result. */
const LOOK_MS = 100;

/** Time allowed for a node to catch up. */
const JOIN_MAX_MS = 180_000;

/** Fills a fresh cluster and adds a fourth node. */
export async function measureJoin(bench: Bench, cluster: Cluster): Promise<Effect> {
  await fill(bench, cluster, bench.options.keyCount);
  await fillState(bench, cluster);
  return await measureEffect(bench, cluster, Operation.Put, (leaderSlot) =>
    joinNode(cluster, leaderSlot, JOIN_MAX_MS),
  );
}

/** Adds a node and returns the milliseconds until it caught up, or Infinity after `patienceMs`. */
export async function joinNode(
  cluster: Cluster,
  leaderSlot: number,
  patienceMs: number,
): Promise<number> {
  const startedMs = performance.now();
  const slot = await cluster.addNode();
  while (!(await hasCaughtUp(cluster, slot, leaderSlot))) {
    if (performance.now() - startedMs > patienceMs) return Number.POSITIVE_INFINITY;
    await sleep(LOOK_MS);
  }
  return performance.now() - startedMs;
}

async function hasCaughtUp(cluster: Cluster, slot: number, leaderSlot: number): Promise<boolean> {
  const { system, ports } = cluster;
  try {
    const leader = await system.state(ports[leaderSlot]!);
    const node = await system.state(ports[slot]!);
    return node.isVoter && node.appliedIndex >= leader.appliedIndex;
  } catch {
    return false; // The node does not respond yet.
  }
}
