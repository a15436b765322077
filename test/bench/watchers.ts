/**
 * Measures watch fan-out: the time from a put until 1,000 watchers on ten connections receive it.
 *
 * The systems' windows are interleaved, as in throughput.ts. Watchers connect to the leader or to
 * all nodes, whichever is faster for that system. Puts go to the leader.
 */

import { type Bench, median, progress, undisturbed } from './bench.ts';
import type { Cluster } from './cluster.ts';
import type { FanOutResult } from './fan-out.ts';
import type { Placement } from './throughput.ts';
import type { SystemName } from './wires.ts';

const CONNECTIONS = 10;
const WATCHERS_PER_CONNECTION = 100;

/** Total number of watchers. */
export const WATCHERS = CONNECTIONS * WATCHERS_PER_CONNECTION;

/** Medians of the windows. */
export type Watching = {
  readonly placement: Placement;
  readonly halfP50Micros: number;
  readonly lastP50Micros: number;
  readonly lastP99Micros: number;
  readonly eventsPerSecond: number;
  /** CPU time of all three nodes per delivered event. */
  readonly serverCpuMicros: number;
};

/** Starts and measures the clusters. */
export async function measureWatchers(bench: Bench): Promise<Map<SystemName, Watching>> {
  const clusters: Cluster[] = [];
  for (const system of bench.options.systems) clusters.push(await bench.startCluster(system));
  const placements: Placement[] = [];
  for (const cluster of clusters) placements.push(await choosePlacement(bench, cluster));
  const results: FanOutResult[][] = clusters.map(() => []);
  for (let window = 0; window < bench.options.windowCount; window += 1) {
    for (const [slot, cluster] of clusters.entries()) {
      results[slot]!.push(await runWindow(bench, cluster, placements[slot]!, 1));
    }
  }
  const cells = clusters.map((cluster, slot) => {
    const watching = watchingOf(results[slot]!, placements[slot]!);
    bench.destroyCluster(cluster);
    return [cluster.system.name, watching] as const;
  });
  const told = cells.map(([name, cell]) => `${name} ${Math.round(cell.lastP50Micros)} us`);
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
  const middle = (value: (result: FanOutResult) => number): number => median(results.map(value));
  return {
    placement,
    halfP50Micros: middle((result) => result.halfP50Micros),
    lastP50Micros: middle((result) => result.lastP50Micros),
    lastP99Micros: middle((result) => result.lastP99Micros),
    eventsPerSecond: middle(({ putCount, elapsedMs }) => (putCount * WATCHERS * 1_000) / elapsedMs),
    serverCpuMicros: middle((result) => result.serverCpuMicros / (result.putCount * WATCHERS)),
  };
}
