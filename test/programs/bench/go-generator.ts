/** Builds the Go programs and runs go-client. They need golang-go and golang-etcd-server-dev. */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { KUBERNETES_LEASES_PREFIX } from '../../../include/fairness.ts';
import { buildGo } from '../../support/build-go.ts';
import { type Bench, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';

const run = promisify(execFile);

/** The store is filled for this many warm-ups. */
const FILL_WARMUPS = 10;

/** Time allowed for a gateway to start serving. */
const START_MS = 60_000;

/** Polling interval for that start. */
const POLL_MS = 300;

/** Clients that repeat one operation, by default in a closed loop. main.go lists the operations. */
export type GoLoad = {
  readonly op: string;
  readonly clientCount: number;
  /** Gives the load a connection of its own, to this member. */
  readonly slot?: number;
  /** The rate of all clients together, while their operations end in time. */
  readonly perSecond?: number;
  readonly prefix?: string;
  readonly keyCount?: number;
  readonly valueBytes?: number;
  readonly pauseMs?: number;
  /** Lengthens each pause by a random time up to this. */
  readonly jitterMs?: number;
  /** Ends the load after this many operations, if the window lasts that long. */
  readonly operationCount?: number;
};

/** Loads that share connections. */
export type GoJob = {
  /** The only member to connect to. By default, requests are spread over all. */
  readonly slot?: number | undefined;
  readonly connectionCount: number;
  readonly loads: readonly GoLoad[];
};

type Figure = 'count' | 'failedCount' | 'perSecond' | 'p50Ms' | 'p99Ms' | 'stalePercent';

/** Runs a job for a number of milliseconds, and returns the figures of each load. */
export type RunGo = (cluster: Cluster, job: GoJob, ms: number) => Promise<Record<Figure, number>[]>;

/** The objects of a list. */
export const LIST = { prefix: 'list/', keyCount: 5_000, valueBytes: 2_048 } as const;

/** A client that writes, reads and renews a lease, each every 20 ms. */
export const QUIET: readonly GoLoad[] = ['put', 'get', 'keep-alive'].map((op) => {
  return { op, clientCount: 1, prefix: KUBERNETES_LEASES_PREFIX, keyCount: 1, pauseMs: 20 };
});

/**
 * Returns the traffic of a control plane (kubernetes.go), which must be the first load of its job.
 * It opens its own connections, and needs at least as many nodes as clients.
 */
export function kubernetes(nodeCount: number): GoLoad {
  return { op: 'kubernetes', clientCount: 90, keyCount: nodeCount };
}

/** Builds a folder's Go program. Returns its path, or undefined if Go or a library is missing. */
export async function buildProgram(bench: Bench, folder: string): Promise<string | undefined> {
  const program = join(bench.directory, folder);
  try {
    await buildGo(join(import.meta.dirname, folder), program);
    return program;
  } catch (error) {
    progress(`skipping the Go client; install golang-go and golang-etcd-server-dev: ${error}`);
    return undefined;
  }
}

/** Returns undefined if Go or etcd's client is missing. */
export async function buildGenerator(bench: Bench): Promise<RunGo | undefined> {
  const program = await buildProgram(bench, 'go-client');
  if (program === undefined) return undefined;
  const { keyCount, valueBytes } = bench.options;
  return async ({ etcdPorts, system }, { slot, connectionCount, loads: given }, windowMs) => {
    const all = etcdPorts.map((port) => `127.0.0.1:${port}`);
    const endpoints = slot === undefined ? all : [all[slot]];
    const loads = given.map((load) => {
      const endpoint = load.slot === undefined ? undefined : all[load.slot];
      return { prefix: 'go/', keyCount, valueBytes, endpoint, ...load };
    });
    const tls = system.certificates;
    const job = JSON.stringify({ endpoints, tls, connectionCount, windowMs, loads });
    const limits = { timeout: windowMs + 60_000, maxBuffer: 2 ** 28 };
    const running = run(program, [job], limits);
    // With the option `signal`, execFile would ignore `killSignal`.
    const kill = (): boolean => running.child.kill('SIGKILL');
    process.once('exit', kill);
    return JSON.parse((await running.finally(() => process.off('exit', kill))).stdout);
  };
}

/** Like `runGo`, but throws if a request fails. */
export async function runFlawless(runGo: RunGo, cluster: Cluster, job: GoJob, ms: number) {
  const results = await runGo(cluster, job, ms);
  if (results.every(({ failedCount }) => failedCount === 0)) return results;
  throw new Error(`requests to ${cluster.system.name} failed`);
}

/** Waits until a gateway responds. It starts later than its node. */
export async function gatewayServes(port: number): Promise<void> {
  for (let waitedMs = 0; waitedMs < START_MS; waitedMs += POLL_MS) {
    const answer = await fetch(`http://127.0.0.1:${port}/version`).catch(() => undefined);
    if (answer?.ok === true) return;
    await sleep(POLL_MS);
  }
  throw new Error(`no response on port ${port} after ${START_MS / 1_000} s`);
}

/** Fills a new cluster, and warms its members up. */
export async function warmUp({ options }: Bench, runGo: RunGo, cluster: Cluster): Promise<void> {
  const loads = [
    { op: 'put', clientCount: 500 },
    { op: 'list', clientCount: 0, ...LIST },
    ...QUIET,
  ];
  await runGo(cluster, { connectionCount: 100, loads }, FILL_WARMUPS * options.warmupMs);
}
