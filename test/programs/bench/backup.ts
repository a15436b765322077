/**
 * Measures the cost of a backup of a large state: how long the system's own tool takes to save a
 * snapshot from the leader, idle and under load, and how that affects a client of the leader.
 *
 * The tool, the client and the nodes share the machine. Reads are measured after a restart of the
 * nodes, for the reason given in throughput.ts.
 */

import { Operation } from '../../support/wire/wire.ts';
import { type Bench, fill, fillState, progress } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { type Effect, measureEffect } from './effect.ts';

/** The duration of a backup and its effect on a client. */
export type Backup = {
  /** Duration without any load. */
  readonly aloneMs: number;
  readonly puts: Effect;
  readonly gets: Effect;
};

/** Fills a fresh cluster and backs it up three times: idle, under gets and under puts. */
export async function measureBackup(bench: Bench, cluster: Cluster): Promise<Backup> {
  await fill(bench, cluster, bench.options.keyCount);
  await fillState(bench, cluster);
  await cluster.stopAll();
  cluster.startAll();
  const aloneMs = await cluster.backUp(await cluster.settled());
  progress(`${cluster.system.name}: a backup takes ${Math.round(aloneMs)} ms`);
  const backUp = (leaderSlot: number): Promise<number> => cluster.backUp(leaderSlot);
  const gets = await measureEffect(bench, cluster, Operation.GetLinearizable, backUp);
  const puts = await measureEffect(bench, cluster, Operation.Put, backUp);
  return { aloneMs, puts, gets };
}
