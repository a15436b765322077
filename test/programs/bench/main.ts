/**
 * Benchmarks kvorum against etcd with the same requests, machine and file system, and with every
 * write synced. `--help` lists the options. Each part is described in its own file.
 *
 * The nodes and the load generator share the machine, so rely on ratios, not absolute figures.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { cpus, loadavg, totalmem } from 'node:os';
import { join } from 'node:path';
import { type Bench, type Extra, progress } from './bench.ts';
import { measureChurn } from './churn.ts';
import { Cluster } from './cluster.ts';
import { measureBackupCost, measureBackupMemory } from './continuous-backup.ts';
import { measureDefragment } from './defragment.ts';
import { measureDeopts } from './deopts.ts';
import { measureDistance } from './distance.ts';
import { createEtcd } from './etcd.ts';
import { measureFailover } from './failover.ts';
import { Generator } from './generate.ts';
import { measureGoClient } from './go-client.ts';
import { createKvorum } from './kvorum.ts';
import { measureLargeStore } from './large-store.ts';
import { measureManyWatches } from './many-watches.ts';
import { measureMigration } from './migration.ts';
import { measureOperations } from './operations.ts';
import { type Options, type Part, readOptions, USAGE } from './options.ts';
import { measureRestart } from './restart.ts';
import { measureRunningCost } from './running-cost.ts';
import { measureScattered, scatteredTable } from './scattered.ts';
import type { System } from './system.ts';
import { defragmentTable, eventsTable, throughputTable, v2Table, watchesTable } from './table.ts';
import { measureTenants } from './tenants.ts';
import { measureThroughput } from './throughput.ts';
import { measureV2 } from './v2.ts';
import type { SystemName } from './wires.ts';

const GIB = 1024 ** 3;

/** The parts that make up the throughput table. */
const THROUGHPUT_PARTS = ['puts', 'txns', 'gets'] as const;

/** The cluster variation that each event measurement needs. */
const EXTRAS: Partial<Record<Part, Extra>> = {
  'many-watches': 'alone',
  scattered: 'alone',
  defragment: 'alone',
};

/** Unused key numbers start here, above those of any fill. */
const FRESH_KEYS_FROM = 1_000_000_000;

const options = readOptions(process.argv.slice(2));
if (options === undefined) {
  process.stdout.write(USAGE);
} else {
  await run(options);
}

async function run(options: Options): Promise<void> {
  const directory = mkdtempSync(join(options.directory, 'kvorum-bench-'));
  const running = new Set<Cluster>();
  const generator = new Generator();
  let freshKey = FRESH_KEYS_FROM;
  const bench: Bench = {
    options,
    generator,
    directory,
    takeKeys: (count) => {
      freshKey += count;
      return freshKey - count;
    },
    createCluster: async (system, nodeCount) => {
      const cluster = await Cluster.create(system, directory, nodeCount);
      running.add(cluster);
      return cluster;
    },
    startCluster: async (name, extra) => {
      const system = createSystem(options, name, extra);
      const cluster = await bench.createCluster(system, extra === 'alone' ? 1 : 3);
      cluster.startAll();
      await cluster.settled();
      return cluster;
    },
    destroyCluster: (cluster) => {
      cluster.destroy();
      running.delete(cluster);
    },
  };
  const cleanUp = (): void => {
    generator.stop();
    for (const cluster of running) cluster.destroy();
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  };
  process.once('exit', cleanUp);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => {
      progress(`ended by ${signal}`);
      process.exit(1);
    });
  }
  try {
    await measureAll(bench);
    process.exit(0);
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    process.exit(1);
  }
}

function createSystem(options: Options, name: SystemName, extra?: Extra): System {
  const etcd = options.etcds.find((each) => each.name === name);
  if (etcd !== undefined) return createEtcd(etcd);
  return createKvorum({
    ...options,
    name,
    binary: name === 'baseline' ? options.baseline : options.binary,
    hasGateways: extra !== undefined,
  });
}

/** Measures and prints the selected parts. */
async function measureAll(bench: Bench): Promise<void> {
  await measureLines(bench);
  await measureEvents(bench);
  const { parts } = bench.options;
  if (parts.has('operations')) console.log(await measureOperations(bench));
  if (parts.has('distance')) await measureDistance(bench);
  if (parts.has('deopts')) console.log(await measureDeopts(bench));
  if (parts.has('continuous-backup')) console.log(await measureBackupCost(bench));
  if (parts.has('backup-memory')) console.log(await measureBackupMemory(bench));
  if (parts.has('migration')) console.log(await measureMigration(bench));
  if (parts.has('running-cost')) console.log(await measureRunningCost(bench));
  if (parts.has('large-store')) await measureLargeStore(bench);
  if (parts.has('tenants')) console.log(await measureTenants(bench));
}

async function measureLines(bench: Bench): Promise<void> {
  const { options } = bench;
  const { parts } = options;
  console.log(machine(options));
  if (THROUGHPUT_PARTS.some((part) => parts.has(part))) {
    console.log(throughputTable(await measureThroughput(bench)));
  }
  if (parts.has('go-client')) await measureGoClient(bench);
  if (parts.has('churn')) console.log(await measureChurn(bench));
  if (parts.has('v2')) console.log(v2Table(await measureV2(bench)));
}

async function measureEvents(bench: Bench): Promise<void> {
  const { options } = bench;
  const failovers = await measureEvent(bench, 'failover', measureFailover);
  const restarts = await measureEvent(bench, 'restart', measureRestart);
  const watches = await measureEvent(bench, 'many-watches', measureManyWatches);
  const scattered = await measureEvent(bench, 'scattered', measureScattered);
  const defragmentations = await measureEvent(bench, 'defragment', measureDefragment);
  if (failovers.size + restarts.size > 0) {
    console.log(eventsTable(failovers, restarts, options.restartKeyCount));
  }
  if (watches.size > 0) console.log(watchesTable(watches, options.manyWatchesCount));
  if (scattered.size > 0) console.log(scatteredTable(scattered, options.scatteredKeyCount));
  if (defragmentations.size > 0) console.log(defragmentTable(defragmentations));
}

/** Measures an event on a fresh cluster of each system, if its part is selected. */
async function measureEvent<T>(
  bench: Bench,
  part: Part,
  measure: (bench: Bench, cluster: Cluster) => Promise<T>,
): Promise<Map<SystemName, T>> {
  const results = new Map<SystemName, T>();
  for (const system of bench.options.parts.has(part) ? bench.options.systems : []) {
    const cluster = await bench.startCluster(system, EXTRAS[part]);
    try {
      results.set(system, await measure(bench, cluster));
    } catch (error) {
      // A failure of another system is a result, so report it and continue.
      if (system === 'kvorum') throw error;
      progress(`${part} has no column for ${system}: ${error}`);
    }
    await cluster.stopAll();
    bench.destroyCluster(cluster);
  }
  return results;
}

function machine(options: Options): string {
  const memory = `${(totalmem() / GIB).toFixed(0)} GiB`;
  const load = loadavg()[0]!.toFixed(1);
  const what = options.binary ?? `node ${process.version} src/main.ts`;
  const { keyCount, valueBytes, windowCount, windowMs } = options;
  const model = cpus()[0]?.model ?? 'unknown';
  const etcds = options.etcds.map(({ name, file }) => `${name} is ${file}`);
  const beside = etcds.length > 0 ? etcds.join(', ') : 'no etcd is beside it';
  const keys = `${keyCount.toLocaleString('en')} keys, values of ${valueBytes} bytes`;
  return `${cpus().length} cores of ${model}, ${memory}, load ${load} before the start
kvorum is ${what}; ${beside}; three nodes each; ${keys};
medians of ${windowCount} windows of ${windowMs / 1_000} s, rotated; (95 % interval)
`;
}
