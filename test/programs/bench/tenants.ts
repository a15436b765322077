/**
 * The part `tenants`: what three noisy tenants cost the modelled control planes beside them.
 *
 * The control planes run all the time. Each round has a window without the three and one with them,
 * and a call belongs to the window in which it starts. After the noise, the store is emptied of its
 * history outside any window, because etcd would otherwise reject all later writes.
 */

import { once } from 'node:events';
import { createSecureContext } from 'node:tls';
import { Worker } from 'node:worker_threads';
import {
  ControlPlane,
  type OnCalled,
  RESOURCES,
} from '../../support/kubernetes-storage/control-plane.ts';
import { GrpcConnection } from '../../support/kubernetes-storage/grpc-connection.ts';
import { Watcher } from '../../support/kubernetes-storage/watcher.ts';
import { type Bench, progress, sleep } from './bench.ts';
import { align, ratio, short, whole } from './columns.ts';
import { createHistogram, type Histogram, percentileMicros, record } from './histogram.ts';
import type { NoisyTenants } from './noisy-tenants.ts';
import { anonMibOfLargest, cpuMicros } from './proc.ts';
import { inTurn, median } from './rounds.ts';
import { type Tenant, TenantCluster } from './tenant-cluster.ts';
import type { SystemName } from './wires.ts';

const NOISY_COUNT = 3;
const NODE_COUNT = 10;

/** Kubernetes' default interval of renewals, and a busy cluster's pods. */
const RATES = {
  renewMs: 10_000,
  reportMs: 60_000,
  podMs: 120_000,
  podLifeMs: 15_000,
  listMs: 60_000,
};

/** The pause after maintenance, and before the events are counted. */
const SETTLE_MS = 3_000;

type Window = {
  readonly isNoisy: boolean;
  readonly beganMs: number;
  readonly latencies: Histogram;
  failedCount: number;
  /** The members' CPU time, in cores. */
  cores: number;
  memoryMib: number;
  /** The successful requests of each noisy tenant. */
  noise: readonly number[];
  hasFilled: boolean;
};

type Result = {
  readonly windows: readonly Window[];
  /** Lost connections and watches, missing events, and wrong responses. */
  readonly faultCount: number;
};

/** Measures each system on a cluster of its own, and returns the table. */
export async function measureTenants(bench: Bench): Promise<string> {
  const results = new Map<SystemName, Result>();
  for (const name of bench.options.systems) results.set(name, await measure(bench, name));
  return tableOf(results, bench.options.tenants.windowMs / 1_000);
}

async function measure(bench: Bench, name: SystemName): Promise<Result> {
  const { count, warmupMs, windowMs } = bench.options.tenants;
  const tenants = Array.from({ length: count }, (_, slot): Tenant => `tenant-${slot}`);
  const host = await TenantCluster.start(bench, name, tenants);
  const windows: Window[] = [];
  const onCalled: OnCalled = (micros, failure) => {
    const startedMs = performance.now() - micros / 1_000;
    const window = windows.findLast(({ beganMs }) => beganMs <= startedMs);
    if (window === undefined || startedMs >= window.beganMs + windowMs) return;
    if (failure === '') record(window.latencies, micros);
    else window.failedCount += 1;
  };
  const planes: Awaited<ReturnType<typeof addPlane>>[] = [];
  for (const tenant of tenants.slice(NOISY_COUNT))
    planes.push(await addPlane(host, tenant, onCalled));
  const noise = await startNoise(host, tenants.slice(0, NOISY_COUNT));
  for (const { plane } of planes) plane.start(NODE_COUNT);
  progress(`${name}: ${count} tenants are set up`);
  await noise.run(warmupMs);
  await host.makeRoom();
  await sleep(SETTLE_MS);

  for (let round = 0; round < bench.options.windowCount; round += 1) {
    for (const isNoisy of inTurn([false, true], round)) {
      const { pids } = host.cluster;
      const [revision, beforeMicros] = [await host.revision(), cpuMicros(pids)];
      const window: Window = {
        ...{ isNoisy, beganMs: performance.now(), latencies: createHistogram(), failedCount: 0 },
        ...{ cores: 0, memoryMib: 0, noise: [], hasFilled: false },
      };
      windows.push(window);
      const noisy = isNoisy ? noise.run(windowMs) : [];
      await sleep(windowMs);
      window.cores = (cpuMicros(pids) - beforeMicros) / (windowMs * 1_000);
      window.memoryMib = anonMibOfLargest(pids);
      window.noise = await noisy;
      window.hasFilled = await host.hasFilledSince(revision);
      const figures = `p99 ${short(p99Of(window))} ms, ${window.failedCount} errors`;
      progress(`${name}, ${isNoisy ? 'with' : 'without'} the three: ${figures}`);
      if (!isNoisy) continue;
      await host.makeRoom();
      await sleep(SETTLE_MS);
    }
  }
  await Promise.all(planes.map(({ plane }) => plane.stop()));
  await sleep(SETTLE_MS);
  const faults = planes.flatMap(({ close }) => close());
  for (const fault of faults.slice(0, 3)) progress(`${name}: ${fault}`);
  await noise.stop();
  host.close();
  bench.destroyCluster(host.cluster);
  return { windows, faultCount: faults.length };
}

/** Connects a control plane to every member, with a watch per resource, and creates its nodes. */
async function addPlane(host: TenantCluster, tenant: Tenant, onCalled: OnCalled) {
  const endpoints = host.deployment.endpoints('client');
  const tls = createSecureContext(host.deployment.pemsOf(tenant));
  const faults: string[] = [];
  const failed = (error: Error): void => void faults.push(`${tenant}: ${error.message}`);
  const connections = endpoints.map((endpoint) => new GrpcConnection(endpoint, failed, tls));
  const revision = await host.revision();
  let eventCount = 0;
  const watchers = RESOURCES.map((resource, slot) => {
    const endpoint = endpoints[(revision + slot) % endpoints.length]!;
    const prefix = Buffer.from(`/${tenant}/${resource}/`);
    return new Watcher(endpoint, revision, failed, () => (eventCount += 1), { prefix, tls });
  });
  const plane = new ControlPlane(connections, RATES, onCalled, `/${tenant}`);
  await plane.grow(NODE_COUNT);
  /** Returns the faults. A failed write may have an event too. */
  const close = (): string[] => {
    if (eventCount < plane.writeCount) failed(new Error('its watches lack events'));
    for (const each of [...connections, ...watchers]) each.close();
    return [...faults, ...plane.faults];
  };
  return { plane, close };
}

async function startNoise({ deployment }: TenantCluster, names: readonly Tenant[]) {
  const tenants = names.map((name) => ({ name, pems: deployment.pemsOf(name) }));
  const workerData: NoisyTenants = { endpoints: deployment.endpoints('client'), tenants };
  const worker = new Worker(new URL('./noisy-tenants.ts', import.meta.url), { workerData });
  await once(worker, 'message');
  const run = async (durationMs: number): Promise<number[]> => {
    worker.postMessage(durationMs);
    return (await once(worker, 'message'))[0];
  };
  return { run, stop: () => worker.terminate() };
}

const p99Of = ({ latencies }: Window): number => percentileMicros(latencies, 0.99) / 1_000;

function tableOf(results: ReadonlyMap<SystemName, Result>, seconds: number): string {
  const row = (
    label: string,
    cell: (quiet: Window[], noisy: Window[], result: Result) => string,
  ) => [
    label,
    ...results.values().map((result) => {
      const { quiet = [], noisy = [] } = Object.groupBy(result.windows, ({ isNoisy }) =>
        isNoisy ? 'noisy' : 'quiet',
      );
      return cell(quiet, noisy, result);
    }),
  ];
  const both = (label: string, cell: (windows: Window[]) => string) =>
    row(label, (quiet, noisy) => `${cell(quiet)}; ${cell(noisy)}`);
  const middle = (figure: (window: Window) => number) => (windows: Window[]) =>
    short(median(windows.map(figure)));
  const sum = (figure: (window: Window) => number) => (windows: Window[]) =>
    whole(windows.reduce((total, window) => total + figure(window), 0));
  const noiseRow = (label: string, slot: number) =>
    row(label, (_, noisy) => middle(({ noise }) => noise[slot]! / seconds)(noisy));
  return align([
    ['without; with the three', ...results.keys()],
    both(
      'calls of the others',
      sum(({ latencies, failedCount }) => latencies.count + failedCount),
    ),
    both(
      'failed calls',
      sum(({ failedCount }) => failedCount),
    ),
    both(
      'median, ms',
      middle(({ latencies }) => percentileMicros(latencies, 0.5) / 1_000),
    ),
    both('p99, ms', middle(p99Of)),
    row('ratio of the p99s', (quiet, noisy) => ratio(noisy.map(p99Of), quiet.map(p99Of))),
    row('faults of watches and reads', (_quiet, _noisy, { faultCount }) => whole(faultCount)),
    both(
      'windows in which the store filled',
      sum(({ hasFilled }) => Number(hasFilled)),
    ),
    both(
      "the members' cores",
      middle(({ cores }) => cores),
    ),
    both(
      'largest member, MiB',
      middle(({ memoryMib }) => memoryMib),
    ),
    noiseRow('flood, puts per second', 0),
    noiseRow('lists of 4 MB per second', 1),
    noiseRow('puts of 1 MB per second', 2),
  ]);
}
