/**
 * Runs the workloads from etcd's performance documentation, through etcd's API on both systems:
 * from one client to 1,000 clients on 100 connections, at the leader or at all members. It also
 * runs a workload with 5,000 connections.
 */

import { Operation } from '../../support/wire/wire.ts';
import { type Bench, fill } from './bench.ts';
import type { Cluster } from './cluster.ts';
import {
  measureCells,
  measureIdle,
  type Placement,
  type Row,
  type Throughput,
  type Workload,
} from './throughput.ts';

/** Label, number of connections, and requests in flight per connection. */
const SHAPES = [
  ['1 client', 1, 1],
  ['100 clients', 100, 1],
  ['1,000 clients on 100 connections', 100, 10],
] as const;

const CROWD = ['5,000 clients', 5_000, 1] as const;

const WRITES = ['puts', Operation.Put] as const;
const READS = [
  ['linearizable ranges', Operation.GetLinearizable],
  ['serializable ranges', Operation.GetSerializable],
] as const;

/** A workload, and where its clients connect. */
type Asked = { readonly workload: Workload; readonly placement: Placement };

const ASKED: readonly Asked[] = [
  ...SHAPES.flatMap((shape) => [
    askedOf(WRITES, shape, 'leader'),
    askedOf(WRITES, shape, 'spread'),
  ]),
  ...READS.flatMap((read) => SHAPES.map((shape) => askedOf(read, shape, 'spread'))),
  ...[WRITES, READS[0]].map((what) => askedOf(what, CROWD, 'spread')),
];

/** Starts, fills and measures the clusters. */
export async function measureShapes(bench: Bench): Promise<Throughput> {
  const clusters: Cluster[] = [];
  for (const system of bench.options.systems) {
    const cluster = await bench.startCluster(system, 'gateways');
    await fill(bench, cluster, bench.options.keyCount);
    clusters.push(cluster);
  }
  const idleCpuPercent = await measureIdle(bench, clusters);
  const rows: Row[] = [];
  for (const { workload, placement } of ASKED) {
    const placements = clusters.map(() => placement);
    const cells = await measureCells(bench, clusters, workload, placements);
    const named = clusters.map(({ system }, slot) => [system.name, cells[slot]!] as const);
    rows.push({ workload, cells: new Map(named) });
  }
  for (const cluster of clusters) {
    await cluster.stopAll();
    bench.destroyCluster(cluster);
  }
  return { rows, idleCpuPercent };
}

function askedOf(
  [what, operation]: readonly [string, Operation],
  [who, connectionCount, inflightPerConnection]: readonly [string, number, number],
  placement: Placement,
): Asked {
  const where = placement === 'leader' ? 'at the leader' : 'at all members';
  const label = `gRPC ${what}, ${who} ${where}`;
  const workload = { label, operation, connectionCount, inflightPerConnection, isByEtcdsApi: true };
  return { workload, placement };
}
