/**
 * Counts the optimised functions that V8 drops in the steady state of Kubernetes' traffic, because
 * a full collection freed an object that their code embeds. Each has to be compiled again, and runs
 * slower meanwhile. V8's flags apply to a process, so the count covers all threads of a member.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Bench, progress, sleep } from './bench.ts';
import type { Cluster } from './cluster.ts';
import { align, headsOf, pair, whole } from './columns.ts';
import { createDropIn } from './drop-in.ts';
import { buildGenerator, kubernetes, type RunGo, runFlawless } from './go-generator.ts';
import { isKvorum, type SystemName } from './wires.ts';

const REASON = 'embedded weak objects cleared';

/** The binary takes no flags for V8, and NODE_OPTIONS does not allow this one. */
const PRELOAD = "require('node:v8').setFlagsFromString('--trace-deopt');";

/** The number of functions that are named. */
const NAMED_COUNT = 20;

/** The names of the functions that each member dropped, by window. The leader is first. */
type Drops = { readonly perSecond: number; readonly members: readonly string[][][] };

/** Returns the name of each function that a trace of `--trace-deopt` drops for REASON. */
export function droppedFunctions(trace: string): string[] {
  // V8 prints a line in pieces, so the lines of two threads can mix.
  const before = trace.split(REASON).slice(0, -1);
  return before.map((text) => {
    const names = [...text.matchAll(/<SharedFunctionInfo ?([^>]*)>/g)];
    return names.at(-1)?.[1] || '(anonymous)';
  });
}

/** Measures the part `deopts`, and returns its table. */
export async function measureDeopts(bench: Bench): Promise<string> {
  const runGo = await buildGenerator(bench);
  if (runGo === undefined) return '';
  const { systems, windowCount, deopts } = bench.options;
  const preload = join(bench.directory, 'trace-deopt.cjs');
  writeFileSync(preload, PRELOAD);
  const results = new Map<SystemName, Drops>();
  for (const name of systems.filter(isKvorum)) {
    const cluster = await bench.createCluster(await createDropIn(bench, name), 3);
    cluster.environment = { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` };
    cluster.startAll();
    results.set(name, await countDrops(bench, runGo, cluster));
    bench.destroyCluster(cluster);
    progress(`dropped functions of ${name}: counted`);
  }
  const minutes = (windowCount * deopts.windowMs) / 60_000;
  const perMinute = (members) => members.flat(2).length / members.length / minutes;
  const table = align([
    headsOf(results),
    pair("Kubernetes' traffic, per second", results, (drops) => drops.perSecond, whole),
    pair('drops per minute, the leader', results, (d) => perMinute(d.members.slice(0, 1)), whole),
    pair('drops per minute, a follower', results, (d) => perMinute(d.members.slice(1)), whole),
  ]);
  const after = `after ${deopts.warmupMs / 1_000} s of warm-up`;
  const details = [...results].map(([name, drops]) => describe(name, drops, deopts.windowMs));
  return `${table}a drop: an optimised function discarded for "${REASON}", ${after}
${details.join('')}`;
}

/** The load runs without a break, because the end of a connection frees objects too. */
async function countDrops({ options }: Bench, runGo: RunGo, cluster: Cluster): Promise<Drops> {
  const { windowCount, deopts } = options;
  const leaderSlot = await cluster.settled();
  const slots = [leaderSlot, ...cluster.ports.keys().filter((slot) => slot !== leaderSlot)];
  const traces = () => slots.map((slot) => readFileSync(cluster.logPath(slot), 'latin1'));
  const job = { connectionCount: 0, loads: [kubernetes(options.kubernetes.nodeCount)] };
  // This creates the objects, so that the load below starts at once.
  await runFlawless(runGo, cluster, job, 0);
  const members = slots.map((): string[][] => []);
  const sample = async (): Promise<void> => {
    await sleep(deopts.warmupMs);
    for (let window = 0; window < windowCount; window += 1) {
      const starts = traces().map(({ length }) => length);
      await sleep(deopts.windowMs);
      for (const [at, trace] of traces().entries()) {
        members[at]!.push(droppedFunctions(trace.slice(starts[at])));
      }
    }
  };
  const loadMs = deopts.warmupMs + windowCount * deopts.windowMs;
  const [[load]] = await Promise.all([runFlawless(runGo, cluster, job, loadMs), sample()]);
  // Every start has deoptimisations for other reasons.
  if (!traces().some((trace) => trace.includes('<SharedFunctionInfo'))) {
    throw new Error(`--trace-deopt had no effect on ${cluster.system.name}, so nothing is counted`);
  }
  return { perSecond: load!.perSecond, members };
}

function describe(name: SystemName, { members }: Drops, windowMs: number): string {
  const counts = members.map((windows) => windows.map(({ length }) => length).join(' '));
  const named = [...Map.groupBy(members.flat(2), (each) => each)]
    .sort(([, a], [, b]) => b.length - a.length)
    .slice(0, NAMED_COUNT)
    .map(([each, { length }]) => `${each} ${length}`);
  return `${name}, per ${windowMs / 1_000} s, the leader first: ${counts.join(' | ')}
${name}, most often in all members: ${named.join(', ') || 'none'}
`;
}
