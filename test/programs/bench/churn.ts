/**
 * Measures short-lived clients on a new cluster (`visit` in go-client/main.go). Few keys are live
 * at any time, so the members' memory shows what a small load costs. The systems take turns.
 */

import { type Bench, progress } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, pair, short, whole } from './columns.ts';
import { post } from './etcd.ts';
import { buildGenerator, gatewayServes, runFlawless } from './go-generator.ts';
import { anonMibOfLargest, cpuMicros } from './proc.ts';
import { inTurn } from './rounds.ts';

const VISITS = { op: 'visit', clientCount: 8, prefix: 'visitors/', valueBytes: 1_000 };

/** Clients in one turn, which ends with a compaction. */
const TURN_CLIENTS = 1_500;

/** Time allowed for a turn or a compaction. */
const PATIENCE_MS = 600_000;

/** Measures the part `churn`, and returns its table. */
export async function measureChurn(bench: Bench): Promise<string> {
  const { systems, churnClientCount } = bench.options;
  const runGo = await buildGenerator(bench);
  if (runGo === undefined) return '';
  const cells = new Map();
  for (const system of systems) {
    const cluster = await bench.startCluster(system, 'gateways');
    await Promise.all(cluster.etcdPorts.map(gatewayServes));
    cells.set(system, { cluster, turns: [] });
  }
  for (const cell of cells.values()) cell.beforeMicros = cpuMicros(cell.cluster.pids);
  for (let round = 0; round * TURN_CLIENTS < churnClientCount; round += 1) {
    const left = churnClientCount - round * TURN_CLIENTS;
    const loads = [{ ...VISITS, operationCount: Math.min(left, TURN_CLIENTS) }];
    for (const { cluster, turns } of inTurn(cells.values(), round)) {
      const [figures] = await runFlawless(
        runGo,
        cluster,
        { connectionCount: 1, loads },
        PATIENCE_MS,
      );
      await compact(cluster);
      turns.push({ ...figures, anonMib: anonMibOfLargest(cluster.pids) });
    }
  }
  progress('short-lived clients: measured');
  const of = (figure) => (cell) => cell.turns.map((turn) => turn[figure]);
  const cpu = (cell) => (cpuMicros(cell.cluster.pids) - cell.beforeMicros) / churnClientCount;
  const table = align([
    headsOf(cells),
    pair(
      `${whole(churnClientCount)} short-lived clients, per second`,
      cells,
      of('perSecond'),
      whole,
    ),
    pair('  p99 ms', cells, of('p99Ms'), short),
    pair("  members' CPU per client, µs", cells, cpu, whole),
    pair('  largest member afterwards, anon MiB', cells, (c) => c.turns.at(-1).anonMib, whole),
  ]);
  for (const { cluster } of cells.values()) bench.destroyCluster(cluster);
  return table;
}

/** Compacts to the current revision. */
async function compact({ etcdPorts: [port] }: Cluster): Promise<void> {
  const { header } = await post(port, '/v3/kv/range', { key: btoa(VISITS.prefix) }, PATIENCE_MS);
  await post(port, '/v3/kv/compaction', { revision: header.revision, physical: true }, PATIENCE_MS);
}
