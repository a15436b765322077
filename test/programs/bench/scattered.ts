/**
 * Measures a single node under random puts over all of its keys. Each put dirties its own page, so
 * the store's flushes limit the rate. The load lasts long enough for any backlog to build up.
 */

import { Operation } from '../../support/wire/wire.ts';
import { type Bench, fill, progress } from './bench.ts';
import { bulkFill } from './bulk-fill.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, pair, type Results, short, whole } from './columns.ts';
import { jobOf, perSecond, summaryOf } from './leader-load.ts';
import type { LoadResult } from './load.ts';
import { memoryOfLargest } from './proc.ts';
import { isKvorum } from './wires.ts';

/** The longest that any of kvorum's puts may take. */
const TARGET_MS = 250;

/** Length of the load in windows: three minutes by default. */
const WINDOWS = 60;

/** The load's result, and the node's anonymous memory at its end. */
export type Scattered = LoadResult & { readonly anonBytes: number };

/** Fills a fresh single-node cluster, and then keeps 256 random puts in flight. */
export async function measureScattered(bench: Bench, cluster: Cluster): Promise<Scattered> {
  const { scatteredKeyCount: keyCount, valueBytes, windowMs } = bench.options;
  if (isKvorum(cluster.system.name)) {
    await bulkFill(cluster, keyCount, valueBytes);
    cluster.startAll();
  } else {
    await fill(bench, cluster, keyCount);
  }
  const result = await bench.generator.run({
    ...jobOf(bench, cluster, await cluster.settled(), Operation.Put),
    connectionCount: 16,
    inflightPerConnection: 16,
    keyCount,
    windowMs: WINDOWS * windowMs,
  });
  progress(`${cluster.system.name}: puts of any key ${summaryOf(result)}`);
  return { ...result, anonBytes: memoryOfLargest(cluster.pids).anonBytes };
}

/** Formats the results of `scattered`. */
export function scatteredTable(results: Results<Scattered>, keyCount: number): string {
  const rows = [
    headsOf(results),
    pair(`random puts over ${keyCount.toLocaleString('en')} keys/s`, results, perSecond, whole),
    pair('  p99 ms', results, (r) => r.p99Micros / 1_000, short),
    pair('  longest, ms', results, (r) => r.maxMicros / 1_000, short),
    pair('  failed', results, (r) => r.failedCount, whole),
    pair('  anon MiB', results, (r) => r.anonBytes / 2 ** 20, whole),
  ];
  return `${align(rows)}one node; kvorum's target for the longest put is ${TARGET_MS} ms\n`;
}
