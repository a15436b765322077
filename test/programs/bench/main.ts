/**
 * Benchmarks kvorum against etcd with the same requests, machine and file system, and with every
 * write synced. `--help` lists the options. Each part is described in its own file.
 *
 * The nodes and the load generator share the machine, so rely on ratios, not absolute figures.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { cpus, loadavg, totalmem } from 'node:os';
import { join } from 'node:path';
import { measureBackup } from './backup.ts';
import { type Bench, type Extra, progress } from './bench.ts';
import { type Certificates, makeCertificates } from './certificates.ts';
import { measureChurn } from './churn.ts';
import { Cluster } from './cluster.ts';
import { measureBackupCost, measureBackupMemory } from './continuous-backup.ts';
import { measureDefragment } from './defragment.ts';
import { createEtcd } from './etcd.ts';
import { measureFailover } from './failover.ts';
import { measureGateways } from './gateways.ts';
import { Generator } from './generate.ts';
import { measureGoClient } from './go-client.ts';
import { measureJoin } from './join.ts';
import { leasesWorkload, measureKubernetes, NODES_WORKLOAD } from './kubernetes.ts';
import { createKvorum } from './kvorum.ts';
import { measureLarge } from './large.ts';
import { measureManyLeases } from './many-leases.ts';
import { measureManyWatches } from './many-watches.ts';
import { measureMigration } from './migration.ts';
import { measureNoisy } from './noisy.ts';
import { type Options, type Part, readOptions, USAGE } from './options.ts';
import { measureRangeStream } from './range-stream.ts';
import { measureRemoval } from './removal.ts';
import { measureRestart } from './restart.ts';
import { measureRolling } from './rolling.ts';
import { crowdTable, largeTable } from './scale-table.ts';
import { measureScattered, scatteredTable } from './scattered.ts';
import { measureSecured } from './secured.ts';
import { measureShapes } from './shapes.ts';
import type { System } from './system.ts';
import {
  defragmentTable,
  eventsTable,
  gatewaysTable,
  removalTable,
  securedTable,
  throughputTable,
  upkeepTable,
  watchersTable,
} from './table.ts';
import { measureThroughput } from './throughput.ts';
import { createMutualTls, measureTlsBurst } from './tls-burst.ts';
import { measureWatchers } from './watchers.ts';
import type { SystemName } from './wires.ts';

const GIB = 1024 ** 3;

/** The parts that make up the throughput table and the gateway table. */
const THROUGHPUT_PARTS = ['puts', 'txns', 'keepalives', 'gets'] as const;
const GATEWAY_PARTS = ['grpc', 'lists', 'json', 'v2'] as const;

/** The cluster variation that each event measurement needs. */
const EXTRAS: Partial<Record<Part, Extra>> = {
  removal: 'gateways',
  'many-watches': 'alone',
  'many-leases': 'gateways',
  large: 'alone',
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
  let certificates: Certificates | undefined;
  const bench: Bench = {
    options,
    generator,
    directory,
    certificates: async () => {
      certificates ??= await makeCertificates(directory);
      return certificates;
    },
    takeKeys: (count) => {
      freshKey += count;
      return freshKey - count;
    },
    startCluster: async (name, extra) => {
      const system = await createSystem(bench, name, extra);
      const nodeCount = extra === 'alone' || extra === 'mtls' ? 1 : 3;
      const cluster = await Cluster.create(system, directory, nodeCount);
      running.add(cluster);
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

async function createSystem(bench: Bench, name: SystemName, extra?: Extra): Promise<System> {
  const { options } = bench;
  if (extra === 'mtls') return createMutualTls(name, options, await bench.certificates());
  const certificates = extra === 'tls' ? await bench.certificates() : undefined;
  const etcd = options.etcds.find((each) => each.name === name);
  if (etcd !== undefined) return createEtcd(etcd, certificates);
  return createKvorum({
    ...options,
    name,
    binary: name === 'baseline' ? options.baseline : options.binary,
    hasGateways: extra === 'gateways' || extra === 'alone',
    isAudited: extra === 'audit',
    certificates,
  });
}

/** Measures and prints the selected parts. */
async function measureAll(bench: Bench): Promise<void> {
  await measureLines(bench);
  await measureEvents(bench);
  const { parts } = bench.options;
  if (parts.has('continuous-backup')) console.log(await measureBackupCost(bench));
  if (parts.has('backup-memory')) console.log(await measureBackupMemory(bench));
  if (parts.has('migration')) console.log(await measureMigration(bench));
}

async function measureLines(bench: Bench): Promise<void> {
  const { options } = bench;
  const { parts } = options;
  console.log(machine(options));
  if (THROUGHPUT_PARTS.some((part) => parts.has(part))) {
    console.log(throughputTable(await measureThroughput(bench)));
  }
  if (parts.has('shapes')) console.log(throughputTable(await measureShapes(bench)));
  if (parts.has('tls')) console.log(securedTable(await measureSecured(bench)));
  if (parts.has('tls-burst')) console.log(await measureTlsBurst(bench));
  if (parts.has('watches')) console.log(watchersTable(await measureWatchers(bench)));
  if (parts.has('go-client')) await measureGoClient(bench);
  if (parts.has('churn')) console.log(await measureChurn(bench));
  if (parts.has('range-stream')) console.log(await measureRangeStream(bench));
  if (parts.has('noisy')) console.log(await measureNoisy(bench));
  if (GATEWAY_PARTS.some((part) => parts.has(part))) {
    console.log(gatewaysTable(await measureGateways(bench)));
  }
  if (parts.has('kubernetes')) console.log(await measureKubernetes(bench, NODES_WORKLOAD));
  if (parts.has('kubernetes-leases')) {
    console.log(await measureKubernetes(bench, leasesWorkload(options.leaseObjectCount)));
  }
}

async function measureEvents(bench: Bench): Promise<void> {
  const { options } = bench;
  const failovers = await measureEvent(bench, 'failover', measureFailover);
  const restarts = await measureEvent(bench, 'restart', measureRestart);
  const rollings = await measureEvent(bench, 'rolling', measureRolling);
  const joins = await measureEvent(bench, 'join', measureJoin);
  const backups = await measureEvent(bench, 'backup', measureBackup);
  const removals = await measureEvent(bench, 'removal', measureRemoval);
  const watches = await measureEvent(bench, 'many-watches', measureManyWatches);
  const leases = await measureEvent(bench, 'many-leases', measureManyLeases);
  const larges = await measureEvent(bench, 'large', measureLarge);
  const scattered = await measureEvent(bench, 'scattered', measureScattered);
  const defragmentations = await measureEvent(bench, 'defragment', measureDefragment);
  if (failovers.size + restarts.size > 0) {
    console.log(eventsTable(failovers, restarts, options.restartKeyCount));
  }
  if (rollings.size + joins.size + backups.size > 0) {
    console.log(upkeepTable({ rollings, joins, backups }, options));
  }
  if (removals.size > 0) console.log(removalTable(removals, options.restartKeyCount));
  if (watches.size + leases.size > 0) console.log(crowdTable(watches, leases, options));
  if (larges.size > 0) console.log(largeTable(larges, options.largeKeyCount));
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
