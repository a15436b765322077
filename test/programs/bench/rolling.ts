/**
 * Measures a rolling restart under load. Each node is stopped with SIGTERM and started again, and
 * the next follows once it has caught up. The main result is the longest time without an
 * acknowledged write.
 *
 * The writers share one client that knows all nodes: kvorum's library with its defaults, or an
 * imitation of etcd's client (etcd-writer.ts). Each writer sends one put at a time. A put that
 * fails or has an unknown outcome counts as failed, and the writer continues with the next key.
 */

import { connect } from '../../../src/client/connect.ts';
import { keyOf } from '../../support/wire/wire.ts';
import { type Bench, fill, progress, sleep, undisturbed } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { EtcdWriter } from './etcd-writer.ts';
import { median } from './rounds.ts';
import { Ticker } from './ticker.ts';
import { isKvorum } from './wires.ts';

/** Concurrent writers that share the client. */
export const WRITERS = 10;
const KEY_COUNT = 1_000;

/** Pause before the first stop and after each start. */
const CALM_MS = 1_000;

/** Interval of the ticker that detects stalls of this process. */
const TICK_MS = 5;

/** A client that the writers share. */
type Writer = {
  /** Rejects if the put failed or its outcome is unknown. */
  readonly put: (key: Buffer, value: Buffer) => Promise<unknown>;
  readonly close: () => Promise<void> | void;
};

/** The results of all rounds. */
export type Rolling = {
  /** The longest time between two acknowledged writes, across all writers. */
  readonly pauseMedianMs: number;
  readonly pauseWorstMs: number;
  /** The highest latency of a single put. */
  readonly slowestMs: number;
  readonly putCount: number;
  readonly failedCount: number;
  /** Median time until all nodes had restarted and caught up. */
  readonly elapsedMs: number;
};

/** Runs several rolling restarts of a fresh cluster. */
export async function measureRolling(bench: Bench, cluster: Cluster): Promise<Rolling> {
  await fill(bench, cluster, KEY_COUNT);
  const rounds: Round[] = [];
  while (rounds.length < bench.options.restartRounds) {
    rounds.push(await undisturbed(() => restartAll(bench, cluster)));
  }
  const all = (value: (round: Round) => number): number[] => rounds.map(value);
  const sum = (values: number[]): number => values.reduce((total, value) => total + value, 0);
  const pauses = all((round) => round.pauseMs);
  progress(`${cluster.system.name}: no writes for ${pauses.map(Math.round).join(', ')} ms`);
  return {
    pauseMedianMs: median(pauses),
    pauseWorstMs: Math.max(...pauses),
    slowestMs: Math.max(...all((round) => round.slowestMs)),
    putCount: sum(all((round) => round.putCount)),
    failedCount: sum(all((round) => round.failedCount)),
    elapsedMs: median(all((round) => round.elapsedMs)),
  };
}

/** The result of one round. */
type Round = {
  pauseMs: number;
  slowestMs: number;
  putCount: number;
  failedCount: number;
  elapsedMs: number;
  stillMs: number;
};

async function restartAll(bench: Bench, cluster: Cluster): Promise<Round> {
  await cluster.settled();
  const round = { pauseMs: 0, slowestMs: 0, putCount: 0, failedCount: 0, elapsedMs: 0, stillMs: 0 };
  const writer = openWriter(cluster);
  const value = Buffer.alloc(bench.options.valueBytes, 1);
  await writer.put(keyOf(0), value);
  const writing = startWriting(writer, value, round);
  const ticker = new Ticker(TICK_MS);
  try {
    await sleep(CALM_MS);
    const startedMs = performance.now();
    for (const slot of cluster.ports.keys()) {
      await cluster.endNode(slot, 'SIGTERM');
      cluster.startNode(slot);
      await cluster.settled();
      await sleep(CALM_MS);
    }
    round.elapsedMs = performance.now() - startedMs;
  } finally {
    ticker.stop();
    round.stillMs = ticker.stillMs;
    await writing.stop();
    await writer.close();
  }
  return round;
}

/** Starts the writers and records their results in `round`. */
function startWriting(writer: Writer, value: Buffer, round: Round): { stop: () => Promise<void> } {
  let isStopping = false;
  let keyNumber = 0;
  let acknowledgedMs = performance.now();
  const write = async (): Promise<void> => {
    while (!isStopping) {
      keyNumber = (keyNumber + 1) % KEY_COUNT;
      const startedMs = performance.now();
      try {
        await writer.put(keyOf(keyNumber), value);
        const nowMs = performance.now();
        round.putCount += 1;
        round.pauseMs = Math.max(round.pauseMs, nowMs - acknowledgedMs);
        round.slowestMs = Math.max(round.slowestMs, nowMs - startedMs);
        acknowledgedMs = nowMs;
      } catch {
        round.failedCount += 1;
      }
    }
  };
  const writers = Array.from({ length: WRITERS }, write);
  return {
    stop: async () => {
      isStopping = true;
      await Promise.all(writers);
    },
  };
}

function openWriter({ system, ports }: Cluster): Writer {
  if (!isKvorum(system.name)) return new EtcdWriter(ports);
  return connect({ endpoints: ports.map((port) => `127.0.0.1:${port}`) });
}
