/**
 * Measures how long writes are unavailable after the leader's process is killed.
 *
 * A client keeps a connection to every node and sends each a put every few milliseconds without
 * waiting for responses. The result is the time from `kill -9` of the leader until a survivor first
 * acknowledges a put that was sent after the kill. The killed node is then restarted, and the next
 * round begins once it has caught up.
 */

import { Operation } from '../../support/wire/wire.ts';
import { type Bench, fill, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { Probe } from './probe.ts';
import { median } from './rounds.ts';
import { Ticker } from './ticker.ts';

/** Interval between puts to a node, and so the resolution of the result. */
const ASK_MS = 5;

/** How long the client writes before the kill. Up to CALM_JITTER_MS more varies the timing. */
const CALM_MS = 500;
const CALM_JITTER_MS = 200;

/** The run fails if no new leader is elected within this time. */
const PATIENCE_MS = 30_000;

const KEY_COUNT = 1_000;

/** A round is discarded if this process stalls for longer than this. */
const STILL_MAX_MS = 250;

/** Maximum number of discarded rounds. */
const LOST_ROUNDS_MAX = 10;

/** Time without an acknowledged write. */
export type Failover = { readonly medianMs: number; readonly worstMs: number };

/** Kills the leader of a fresh cluster repeatedly. */
export async function measureFailover(bench: Bench, cluster: Cluster): Promise<Failover> {
  await fill(bench, cluster, KEY_COUNT);
  const times: number[] = [];
  const { failoverRounds } = bench.options;
  for (let round = 0; times.length < failoverRounds; round += 1) {
    const { resumedMs, stillMs } = await killLeader(bench, cluster, round);
    if (stillMs <= STILL_MAX_MS || round >= failoverRounds + LOST_ROUNDS_MAX) times.push(resumedMs);
    else progress(`the machine stood still for ${Math.round(stillMs)} ms: once more`);
  }
  progress(`${cluster.system.name}: no writes for ${times.map(Math.round).join(', ')} ms`);
  return { medianMs: median(times), worstMs: Math.max(...times) };
}

/** The result of one round. */
type Round = { readonly resumedMs: number; readonly stillMs: number };

async function killLeader(bench: Bench, cluster: Cluster, round: number): Promise<Round> {
  const leaderSlot = await cluster.settled();
  let killedMs = Number.POSITIVE_INFINITY;
  let onResumed = (_ms: number): void => undefined;
  const resumed = new Promise<number>((resolve) => {
    onResumed = resolve;
  });
  const probes = cluster.ports.map((port, slot) => {
    const succeeded = (sentMs: number): void => {
      if (slot !== leaderSlot && sentMs > killedMs) onResumed(performance.now() - killedMs);
    };
    const { valueBytes } = bench.options;
    return new Probe(cluster.system.name, Operation.Put, port, valueBytes, succeeded);
  });
  let keyNumber = 0;
  const asking = new Ticker(ASK_MS, () => {
    keyNumber = (keyNumber + 1) % KEY_COUNT;
    for (const probe of probes) probe.ask(keyNumber);
  });

  try {
    await sleep(CALM_MS + ((round * 61) % CALM_JITTER_MS));
    killedMs = performance.now();
    const gone = cluster.endNode(leaderSlot, 'SIGKILL');
    const resumedMs = await Promise.race([resumed, sleep(PATIENCE_MS).then(() => Number.NaN)]);
    if (Number.isNaN(resumedMs)) throw new Error(`${cluster.system.name} found no new leader`);
    await gone;
    return { resumedMs, stillMs: asking.stillMs };
  } finally {
    asking.stop();
    for (const probe of probes) probe.close();
    cluster.startNode(leaderSlot);
  }
}
