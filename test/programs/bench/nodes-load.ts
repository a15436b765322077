/**
 * Generates the load of a Kubernetes cluster's nodes (test/support/kubernetes-storage), with
 * watchers on all keys. It runs in the generator process, which keeps each cluster's objects and
 * watchers between windows.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { ControlPlane, type Rates } from '../../support/kubernetes-storage/control-plane.ts';
import { GrpcConnection } from '../../support/kubernetes-storage/grpc-connection.ts';
import { Watcher } from '../../support/kubernetes-storage/watcher.ts';
import { createHistogram, percentileMicros, record } from './histogram.ts';
import { cpuMicros, cpuMicrosByThread } from './proc.ts';
import { Ticker } from './ticker.ts';

/** The connections for calls other than watches, spread over the members. */
const CONNECTION_COUNT = 12;

/** Polling interval. */
const LOOK_MS = 10;

/** The run fails if a watcher has not received a revision within this time. */
const TOLD_MS_MAX = 60_000;

/** Kubernetes' default intervals, except for compaction, which it runs every five minutes. */
const RATES: Rates = {
  renewMs: 10_000,
  reportMs: 300_000,
  podMs: 60_000,
  podLifeMs: 5_000,
  listMs: 5_000,
  compactMs: 5_000,
};

/** Describes a load. It is plain data because it is sent to the generator process. */
export type NodesJob = {
  /** `host:port` of each member. */
  readonly endpoints: readonly string[];
  /** The full load of this many nodes, or only the renewals of Lease objects at a fixed rate. */
  readonly load:
    | { readonly nodeCount: number }
    | { readonly leaseCount: number; readonly perSecond: number };
  /** Watchers of all keys, spread over the members. */
  readonly watcherCount: number;
  readonly warmupMs: number;
  readonly windowMs: number;
  readonly serverPids: readonly number[];
};

/** The result of a load. */
export type NodesResult = {
  readonly writeCount: number;
  readonly failedCount: number;
  readonly lastFailure: string;
  readonly elapsedMs: number;
  readonly p50Micros: number;
  readonly p99Micros: number;
  /** Time until the last watcher received the last write. */
  readonly toldMs: number;
  readonly serverCpuMicros: number;
  /** The CPU time of the busiest member, by thread name. */
  readonly threadCpuMicros: Readonly<Record<string, number>>;
  readonly generatorCpuMicros: number;
  /** The longest stall of this process. */
  readonly stillMs: number;
};

/** The state kept for one cluster between windows. */
type Site = {
  readonly plane: ControlPlane;
  readonly watchers: readonly Watcher[];
  histogram: ReturnType<typeof createHistogram>;
  failure: Error | undefined;
};

const sites = new Map<string, Site>();

/** Runs the load. @throws Error if a connection closes or a watcher misses a change */
export async function runNodes(job: NodesJob): Promise<NodesResult> {
  const site = siteOf(job);
  const { plane } = site;
  const { load } = job;
  await ('nodeCount' in load ? plane.grow(load.nodeCount) : plane.growLeases(load.leaseCount));
  await untilTold(site, plane.revision);
  if ('nodeCount' in load) plane.start(load.nodeCount);
  else plane.startRenewals(load.perSecond);
  await sleep(job.warmupMs);

  site.histogram = createHistogram();
  const { failedCount, writeCount } = plane;
  const startedMs = performance.now();
  const serverStart = cpuMicros(job.serverPids);
  const threadsStart = job.serverPids.map(cpuMicrosByThread);
  const ownStart = process.cpuUsage();
  const ticker = new Ticker(LOOK_MS);
  await sleep(job.windowMs);
  ticker.stop();
  const own = process.cpuUsage(ownStart);
  const result = {
    writeCount: plane.writeCount - writeCount,
    elapsedMs: performance.now() - startedMs,
    serverCpuMicros: cpuMicros(job.serverPids) - serverStart,
    threadCpuMicros: busiest(threadsStart, job.serverPids.map(cpuMicrosByThread)),
    generatorCpuMicros: own.user + own.system,
    stillMs: ticker.stillMs,
  };
  const toldMs = await untilTold(site, plane.revision);
  await plane.stop();
  await untilTold(site, plane.revision);
  if (plane.faults.length > 0) throw new Error(plane.faults[0]);
  return {
    ...result,
    toldMs,
    // These include slow writes that finished after the window.
    p50Micros: percentileMicros(site.histogram, 0.5),
    p99Micros: percentileMicros(site.histogram, 0.99),
    failedCount: plane.failedCount - failedCount,
    lastFailure: plane.lastFailure,
  };
}

/** Returns the CPU time by thread of the member that used the most between two readings. */
function busiest(
  before: readonly Record<string, number>[],
  after: readonly Record<string, number>[],
): Record<string, number> {
  const members = after.map((threads, slot) =>
    Object.entries(threads).map(
      ([name, micros]) => [name, micros - (before[slot]![name] ?? 0)] as const,
    ),
  );
  const total = (threads: (typeof members)[number]): number =>
    threads.reduce((sum, [, micros]) => sum + micros, 0);
  return Object.fromEntries(members.toSorted((a, b) => total(b) - total(a))[0]!);
}

function siteOf({ endpoints, watcherCount }: NodesJob): Site {
  const name = endpoints.join();
  const known = sites.get(name);
  if (known !== undefined) return known;
  const failed = (error: Error): void => {
    site.failure ??= error;
  };
  const spread = (slot: number): string => endpoints[slot % endpoints.length]!;
  const connections = Array.from({ length: CONNECTION_COUNT }, (_, slot) => {
    return new GrpcConnection(spread(slot), failed);
  });
  const site: Site = {
    plane: new ControlPlane(connections, RATES, (micros) => record(site.histogram, micros)),
    watchers: Array.from({ length: watcherCount }, (_, slot) => {
      return new Watcher(spread(slot), 1, failed);
    }),
    histogram: createHistogram(),
    failure: undefined,
  };
  sites.set(name, site);
  return site;
}

/** Waits until all watchers have received a revision, and returns the milliseconds waited. */
async function untilTold(site: Site, revision: number): Promise<number> {
  const startedMs = performance.now();
  for (;;) {
    if (site.failure !== undefined) throw site.failure;
    const waitedMs = performance.now() - startedMs;
    if (site.watchers.every((watcher) => watcher.revision >= revision)) return waitedMs;
    if (waitedMs > TOLD_MS_MAX) throw new Error(`a watcher did not receive revision ${revision}`);
    await sleep(LOOK_MS);
  }
}
