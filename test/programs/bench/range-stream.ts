/**
 * Compares RangeStream with Range, within each system: one Go client reads the same 5 MB with
 * either call. The windows of both calls and of all systems are interleaved.
 */

import { type Bench, progress } from './bench.ts';
import { align, headsOf, pair, short, whole } from './columns.ts';
import { gatewayServes } from './gateways.ts';
import { buildGenerator, LIST, runFlawless } from './go-generator.ts';
import { anonMibOfLargest, cpuMicros } from './proc.ts';
import { inTurn, ratioOf } from './rounds.ts';

const READER = { ...LIST, keyCount: 2_500, clientCount: 1 };

const CALLS = ['range', 'range stream'];

/** Matches the releases that lack RangeStream. */
const OLD_ETCD = /^etcd 3\.[0-6]\./;

/** Rounds that only warm the members up. The first also writes the keys. */
const WARMUP_ROUNDS = 2;

/** Measures the part `range-stream`, and returns its table. */
export async function measureRangeStream(bench: Bench): Promise<string> {
  const { systems, windowCount, windowMs } = bench.options;
  const runGo = await buildGenerator(bench);
  if (runGo === undefined) return '';
  const cells = new Map();
  for (const system of systems) {
    const cluster = await bench.startCluster(system, 'gateways');
    await Promise.all(cluster.etcdPorts.map(gatewayServes));
    cells.set(system, { cluster, range: [], 'range stream': [] });
  }
  for (let round = -WARMUP_ROUNDS; round < windowCount; round += 1) {
    for (const [system, cell] of inTurn(cells, round)) {
      const { pids } = cell.cluster;
      for (const op of OLD_ETCD.test(system) ? ['range'] : inTurn(CALLS, round)) {
        const job = { connectionCount: 1, loads: [{ op, ...READER }] };
        const beforeMicros = cpuMicros(pids);
        const [{ count, p50Ms }] = await runFlawless(runGo, cell.cluster, job, windowMs);
        if (round >= 0) cell[op].push({ p50Ms, cpu: (cpuMicros(pids) - beforeMicros) / count });
      }
      cell.anonMib = anonMibOfLargest(pids);
    }
  }
  progress('RangeStream: measured');
  for (const { cluster } of cells.values()) bench.destroyCluster(cluster);
  const of = (op, figure) => (cell) => cell[op].map((window) => window[figure]);
  const [rangeMs, streamMs] = [of('range', 'p50Ms'), of('range stream', 'p50Ms')];
  const relative = (cell) => ratioOf(streamMs(cell), rangeMs(cell)).median;
  return align([
    headsOf(cells),
    pair('Range of 5 MB, median ms', cells, rangeMs, short),
    pair("  members' CPU per request, µs", cells, of('range', 'cpu'), whole),
    pair('RangeStream of 5 MB, median ms', cells, streamMs, short),
    pair("  members' CPU per request, µs", cells, of('range stream', 'cpu'), whole),
    pair('  time relative to Range', cells, relative, short),
    pair('  largest member afterwards, anon MiB', cells, (cell) => cell.anonMib, whole),
  ]);
}
