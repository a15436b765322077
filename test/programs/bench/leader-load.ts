/** A closed-loop load of 100 connections to the leader, and the figures of its result. */

import type { Operation } from '../../support/wire/wire.ts';
import type { Bench } from './bench.ts';
import type { Cluster } from './cluster.ts';
import type { LoadJob, LoadResult } from './load.ts';

/** The client's connections, each with one request in flight. */
const CLIENTS = 100;

/** Length of the load, in windows. */
const WINDOWS = 4;

/** Returns the job for that load. */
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
    windowMs: WINDOWS * options.windowMs,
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
