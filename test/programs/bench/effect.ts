/**
 * Measures how an event, such as a backup, affects a client. The same closed-loop load of 100
 * connections to the leader runs before and during the event.
 */

import type { Operation } from '../../support/wire/wire.ts';
import { type Bench, progress, sleep, undisturbed } from './bench.ts';
import type { Cluster } from './cluster.ts';
import type { LoadJob, LoadResult } from './load.ts';

/** The client's connections, each with one request in flight. */
export const CLIENTS = 100;

/** Maximum time to wait for an event to end. */
const EVENT_MAX_MS = 3_600_000;

/**
 * Windows of load before anything is measured. Just after a restart, the nodes are faster than
 * their sustained rate.
 */
const SETTLE_WINDOWS = 10;

/** Length of the measurement before the event, in windows. Events also last several windows. */
const BEFORE_WINDOWS = 4;

/** A client's throughput and latency before and during an event. */
export type Effect = {
  readonly before: LoadResult;
  readonly meanwhile: LoadResult;
  /** Duration that the event reported, or Infinity if it did not end in time. */
  readonly eventMs: number;
};

/**
 * Measures a client before an event and during it.
 *
 * @param event runs the event and returns its duration in milliseconds
 * @param begins resolves when the event is about to begin, for events that start by themselves
 */
export async function measureEffect(
  bench: Bench,
  cluster: Cluster,
  operation: Operation,
  event: (leaderSlot: number) => Promise<number>,
  begins: () => Promise<void> = () => Promise.resolve(),
): Promise<Effect> {
  const { warmupMs, windowMs } = bench.options;
  const leaderSlot = await cluster.settled();
  const job = jobOf(bench, cluster, leaderSlot, operation);
  await bench.generator.run({ ...job, windowMs: SETTLE_WINDOWS * windowMs });
  const before = await undisturbed(() => bench.generator.run(job));
  await begins();
  const running = bench.generator.run({ ...job, windowMs: EVENT_MAX_MS, seed: 2 });
  const happening = sleep(warmupMs).then(() => event(leaderSlot));
  const neverEnded = running.then(() => Number.POSITIVE_INFINITY);
  const eventMs = await Promise.race([happening, neverEnded]);
  bench.generator.finish();
  const meanwhile = await running;
  tell(cluster, operation, { before, meanwhile, eventMs });
  return { before, meanwhile, eventMs };
}

/** Returns the client's load for the measurement before an event. */
export function jobOf(
  { options }: Bench,
  cluster: Cluster,
  leaderSlot: number,
  operation: Operation,
): LoadJob {
  return {
    system: cluster.system.name,
    operation,
    ports: [cluster.ports[leaderSlot]!],
    connectionCount: CLIENTS,
    inflightPerConnection: 1,
    keyCount: options.keyCount,
    firstKey: 0,
    valueBytes: options.valueBytes,
    warmupMs: options.warmupMs,
    windowMs: BEFORE_WINDOWS * options.windowMs,
    seed: 1,
    serverPids: cluster.pids,
  };
}

/** Formats throughput and p99 latency for a progress message. */
export function summaryOf(result: LoadResult): string {
  return `${Math.round(perSecond(result))}/s, p99 ${(result.p99Micros / 1_000).toFixed(1)} ms`;
}

/** Returns the successful responses per second. */
export function perSecond({ answeredCount, elapsedMs }: LoadResult): number {
  return (answeredCount / elapsedMs) * 1_000;
}

function tell({ system }: Cluster, operation: Operation, effect: Effect): void {
  const { before, meanwhile, eventMs } = effect;
  const [usual, less] = [before, meanwhile].map(summaryOf);
  const failed = meanwhile.failedCount > 0 ? `; the last failure: ${meanwhile.lastFailure}` : '';
  const took = `${(eventMs / 1_000).toFixed(1)} s`;
  progress(`${system.name}: ${operation} ${usual}; meanwhile ${less} (${took})${failed}`);
}
