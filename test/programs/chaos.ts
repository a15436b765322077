/**
 * Chaos test: injects faults into node processes on real disks for a given time. Rounds alternate
 * between three and five nodes.
 *
 *   make chaos                    five minutes
 *   make chaos MINUTES=30         30 minutes
 *   make chaos SEED=123           the fault schedule of that seed
 *   make chaos COMBINED=1         five nodes only, with overlapping directory faults
 *   make chaos ROUND_TRIP_MS=20   delayed links between the nodes
 *
 * The last line reports the number of rounds. A failed round keeps its history and node logs.
 */

import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { generateSeed } from '../../src/base/random.ts';
import { Violation } from '../../src/sim/world/violation.ts';
import { Cleanup } from '../support/chaos/cleanup.ts';
import { showFigures } from '../support/chaos/format-stats.ts';
import { canFreeze, probeMachine } from '../support/chaos/machine.ts';
import { type Figures, Round } from '../support/chaos/round.ts';
import { sweep } from '../support/chaos/sweep.ts';

const MINUTES_DEFAULT = 5;

/** The longest fault phase of a round. It is bounded because a history is checked as a whole. */
const HARD_MS_MAX = 60_000;
const HARD_MS_MIN = 10_000;

/** The time that a round takes in addition to its fault phase. */
const REST_MS = 12_000;

const minutes = Number(process.env.MINUTES ?? MINUTES_DEFAULT);
const seed = Number(process.env.SEED ?? generateSeed());
const isCombined = process.env.COMBINED === '1';
const roundTripMs = Number(process.env.ROUND_TRIP_MS ?? 0);
const binary = resolve(process.env.BINARY ?? 'target/kvorum');
if (!(minutes > 0)) throw new Error(`MINUTES="${process.env.MINUTES}": expected a number above 0`);
if (!Number.isSafeInteger(seed)) throw new Error(`SEED="${process.env.SEED}": expected an integer`);
if (!Number.isFinite(roundTripMs) || roundTripMs < 0)
  throw new Error(`ROUND_TRIP_MS="${process.env.ROUND_TRIP_MS}": expected a number, 0 or more`);

const cleanup = new Cleanup();
cleanup.guard();
const machine = probeMachine();
sweep(machine);
for (const line of machine.lacks) console.log(`not possible here: ${line}`);
const hasFreezing = machine.hasMounts && canFreeze();
if (!hasFreezing) console.log('not possible here: no loop mount can be frozen: no hung disks');
const replay = ['make chaos', `MINUTES=${minutes}`, `SEED=${seed}`];
if (isCombined) replay.push('COMBINED=1');
if (roundTripMs > 0) replay.push(`ROUND_TRIP_MS=${roundTripMs}`);
console.log(`replay: ${replay.join(' ')}`);

const startedMs = performance.now();
const endMs = startedMs + minutes * 60_000;
const all: Figures[] = [];
let failed = 0;
for (let count = 0; ; count += 1) {
  const leftMs = endMs - performance.now();
  // The first of two rounds leaves the second its half of a short run.
  const shareMs = count === 0 ? leftMs / 2 : leftMs;
  const hardMs = Math.min(HARD_MS_MAX, shareMs - REST_MS);
  if (count > 1 && hardMs < HARD_MS_MIN) break;
  const figures = await playRound(count, Math.max(HARD_MS_MIN, hardMs));
  if (figures === undefined) failed += 1;
  else all.push(figures);
}
console.log(showFigures(all, performance.now() - startedMs));
console.log(`${all.length} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;

/** Runs a round. Returns undefined if it failed. */
async function playRound(count: number, hardMs: number): Promise<Figures | undefined> {
  const nodeCount = count % 2 === 0 && !isCombined ? 3 : 5;
  const home = mkdtempSync(join(tmpdir(), `kvorum-chaos-${process.pid}-`));
  const forget = cleanup.add(() => rmSync(home, { recursive: true, force: true }));
  const lines: string[] = [];
  const say = (line: string): void => {
    const seconds = ((performance.now() - startedMs) / 1_000).toFixed(3).padStart(9);
    lines.push(`${seconds} ${line}`);
    console.log(lines.at(-1));
  };
  const here = new Cleanup();
  const away = cleanup.add(() => here.putAway());
  const round = new Round({
    seed: (seed + count) >>> 0,
    nodeCount,
    isCombined,
    roundTripMs,
    hardMs,
    binary,
    directory: join(home, 'cluster'),
    machine,
    hasFreezing,
    cleanup: here,
    say,
  });
  try {
    say(`round ${count + 1}: ${nodeCount} nodes, ${Math.round(hardMs / 1_000)} s of misfortune`);
    const figures = await round.run();
    say(`round ${count + 1} passed: ${figures.operations} requests, ${figures.leaders} leaders`);
    away();
    forget();
    return figures;
  } catch (cause) {
    say(`round ${count + 1} failed: ${tellCause(cause)}`);
    away();
    console.log(`kept: ${keep(home, count + 1, round, lines)}`);
    return undefined;
  }
}

function tellCause(cause: unknown): string {
  if (cause instanceof Violation) return cause.message;
  return cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
}

/** Saves the evidence of a failed round, and returns its directory. */
function keep(home: string, number: number, round: Round, lines: readonly string[]): string {
  const kept = join(tmpdir(), `kvorum-failed-${seed}-${process.pid}-${number}`);
  const asLines = (list: readonly unknown[]): string =>
    list.map((one) => `${JSON.stringify(one, asText)}\n`).join('');
  writeFileSync(join(home, 'plan.log'), `${lines.join('\n')}\n`);
  writeFileSync(join(home, 'operations.jsonl'), asLines(round.history.operations));
  writeFileSync(join(home, 'revisions.jsonl'), asLines(round.truth.revisions));
  renameSync(home, kept);
  return kept;
}

/** A JSON replacer for types that JSON does not support. */
function asText(_name: string, value: unknown): unknown {
  if (value instanceof Map) return Object.fromEntries(value);
  if (typeof value === 'bigint') return value.toString(16);
  return value === Number.POSITIVE_INFINITY ? null : value;
}
