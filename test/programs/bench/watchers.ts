/**
 * Measures watch fan-out: the time from a put until 1,000 watchers on ten connections receive it.
 *
 * The systems' windows are interleaved, as in throughput.ts. Watchers connect to the leader or to
 * all nodes, whichever is faster for that system. Puts go to the leader.
 */

import { type Bench, progress, undisturbed } from './bench.ts';
import type { Cluster } from './cluster.ts';
import type { FanOutResult } from './fan-out.ts';
import { inTurn, median } from './rounds.ts';
import type { Placement } from './throughput.ts';
import type { SystemName } from './wires.ts';

const CONNECTIONS = 10;
const WATCHERS_PER_CONNECTION = 100;

/** Total number of watchers. */
export const WATCHERS = CONNECTIONS * WATCHERS_PER_CONNECTION;

/** The figures of each window. */
export type Watching = {
  readonly placement: Placement;
  readonly halfP50Micros: readonly number[];
  readonly lastP50Micros: readonly number[];
  readonly lastP99Micros: readonly number[];
  readonly eventsPerSecond: readonly number[];
  /** CPU time of all three nodes per delivered event. */
  readonly serverCpuMicros: readonly number[];
};

/** Starts and measures the clusters. */
export async function measureWatchers(bench: Bench): Promise<Map<SystemName, Watching>> {
  const clusters: Cluster[] = [];
  for (const system of bench.options.systems) clusters.push(await bench.startCluster(system));
  const placements: Placement[] = [];
  for (const cluster of clusters) placements.push(await choosePlacement(bench, cluster));
  const results: FanOutResult[][] = clusters.map(() => []);
  for (let window = 0; window < bench.options.windowCount; window += 1) {
    for (const [slot, cluster] of inTurn(clusters.entries(), window)) {
      results[slot]!.push(await runWindow(bench, cluster, placements[slot]!, 1));
    }
  }
  const cells = clusters.map((cluster, slot) => {
    const watching = watchingOf(results[slot]!, placements[slot]!);
    bench.destroyCluster(cluster);
    return [cluster.system.name, watching] as const;
  });
  const told = cells.map(([name, cell]) => `${name} ${Math.round(median(cell.lastP50Micros))} us`);
  progress(`the last of ${WATCHERS} watchers knows: ${told.join(', ')}`);
  return new Map(cells);
}

async function choosePlacement(bench: Bench, cluster: Cluster): Promise<Placement> {
  const leader = await runWindow(bench, cluster, 'leader', 0.5);
  const spread = await runWindow(bench, cluster, 'spread', 0.5);
  return spread.lastP50Micros < leader.lastP50Micros ? 'spread' : 'leader';
}

/** @param share the fraction of a normal window to run for */
async function runWindow(
  bench: Bench,
  cluster: Cluster,
  placement: Placement,
  share: number,
): Promise<FanOutResult> {
  return await undisturbed(async () => {
    const leaderSlot = await cluster.settled();
    return await bench.generator.fanOut({
      system: cluster.system.name,
      putPort: cluster.ports[leaderSlot]!,
      watchPorts: placement === 'leader' ? [cluster.ports[leaderSlot]!] : cluster.ports,
      connectionCount: CONNECTIONS,
      watchersPerConnection: WATCHERS_PER_CONNECTION,
      keyNumber: bench.takeKeys(1),
      valueBytes: bench.options.valueBytes,
      warmupMs: bench.options.warmupMs * share,
      windowMs: bench.options.windowMs * share,
      serverPids: cluster.pids,
    });
  });
}

function watchingOf(results: readonly FanOutResult[], placement: Placement): Watching {
  return {
    placement,
    halfP50Micros: results.map((result) => result.halfP50Micros),
    lastP50Micros: results.map((result) => result.lastP50Micros),
    lastP99Micros: results.map((result) => result.lastP99Micros),
    eventsPerSecond: results.map(
      ({ putCount, elapsedMs }) => (putCount * WATCHERS * 1_000) / elapsedMs,
    ),
    serverCpuMicros: results.map((result) => result.serverCpuMicros / (result.putCount * WATCHERS)),
  };
}
