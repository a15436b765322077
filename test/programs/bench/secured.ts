/**
 * Measures the cost of TLS and of the audit log. The same puts and gets are sent to the leaders of
 * four clusters: plain kvorum, kvorum with TLS, kvorum with an audit log, and etcd with TLS. TLS
 * covers peer connections too. The clusters' windows are interleaved.
 */

import { type Bench, fill } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { type Cell, measureCells, WORKLOADS_SECURED } from './throughput.ts';

/** The compared clusters, in column order. */
export const SECURED = [
  { title: 'kvorum', system: 'kvorum', extra: undefined },
  { title: 'kvorum TLS', system: 'kvorum', extra: 'tls' },
  { title: 'audited', system: 'kvorum', extra: 'audit' },
  { title: 'etcd TLS', system: 'etcd', extra: 'tls' },
] as const;

/** A row of the table, with a cell for each measured cluster, by title. */
export type SecuredRow = { readonly label: string; readonly cells: ReadonlyMap<string, Cell> };

/** Starts, fills and measures the clusters. */
export async function measureSecured(bench: Bench): Promise<SecuredRow[]> {
  const clusters: Cluster[] = [];
  const measured: { readonly title: string }[] = [];
  for (const { title, system, extra } of SECURED) {
    // If there are several etcds, this finds the newest, which is listed first.
    const name = bench.options.systems.find((each) => each.startsWith(system));
    if (name === undefined) continue;
    measured.push({ title });
    clusters.push(await bench.startCluster(name, extra));
  }
  for (const cluster of clusters) await fill(bench, cluster, bench.options.keyCount);
  const rows: SecuredRow[] = [];
  for (const workload of WORKLOADS_SECURED) {
    const placements = clusters.map(() => 'leader' as const);
    const cells = await measureCells(bench, clusters, workload, placements);
    const titled = measured.map(({ title }, slot) => [title, cells[slot]!] as const);
    rows.push({ label: workload.label, cells: new Map(titled) });
  }
  for (const cluster of clusters) {
    await cluster.stopAll();
    bench.destroyCluster(cluster);
  }
  return rows;
}
