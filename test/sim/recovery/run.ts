/**
 * One recovery run. It founds a cluster, changes its membership, lets a few accidents meet, and
 * then waits in calm until no check has an open deadline. The same seed gives the same run.
 */

import { PROTOCOL_VERSION } from '../../../include/rpc.ts';
import { createRandom } from '../../../src/base/random.ts';
import { type RunOptions, SimFailure } from '../../../src/sim/run.ts';
import type { Counts } from '../../../src/sim/world/counters.ts';
import { EventKind } from '../../../src/sim/world/host.ts';
import { LINES_MAX } from '../../../src/sim/world/trace.ts';
import { must } from '../../../src/sim/world/violation.ts';
import { World } from '../../../src/sim/world/world.ts';
import {
  ACCIDENTS,
  chooseVictims,
  OLD_VERSIONS,
  type Stage,
  takeCopies,
  upgradeOne,
} from './accidents.ts';
import { Checker } from './checker.ts';
import { hasData } from './histories.ts';
import { Machine, type MachineOptions } from './machine.ts';
import { changeCluster, listMachines, report, waitFor } from './operator.ts';
import { Property } from './properties.ts';
import { Site } from './site.ts';

/** The statistics of a successful run. */
export type RecoveryOutcome = {
  readonly seed: number;
  readonly hash: string;
  readonly virtualMs: number;
  readonly events: number;
  readonly counts: Counts;
};

/** Options for running a seed. */
export type RecoveryOptions = Pick<RunOptions, 'mutationHooks' | 'linesMax'> & {
  /** The names of the accidents to enable; by default a random subset. */
  readonly accidents?: readonly string[];
  /** Replaces settings of all members. */
  readonly settings?: MachineOptions['settings'];
};

const MACHINE_COUNT = 7;

/** Few heartbeats keep a run cheap. */
const HEARTBEAT_MS = 200;
const ELECTION_MS = 800;

/** An intact majority must acknowledge a write within this many milliseconds. */
const PROGRESS_MS_MAX = 3_000 + 6 * ELECTION_MS;

/** Milliseconds between two checks of the deadlines. */
const POLL_MS = 200;

/** The shortest and the longest calm at the end of a run, in milliseconds. */
const CALM_MS_MIN = 3_000;
const CALM_MS_MAX = 30_000;

/** The pauses between two steps, in milliseconds. */
const PAUSES_MS = [0, 0, 30, 200, 600, 1_500, 3_000];

/** Runs a seed. @throws SimFailure */
export async function runRecovery(
  seed: number,
  options: RecoveryOptions = {},
): Promise<RecoveryOutcome> {
  const world = new World(options.linesMax ?? LINES_MAX);
  const site = new Site(world, createRandom(seed));
  const checker = new Checker(site, PROGRESS_MS_MAX);
  const logKept = { entriesMax: site.pick([5, 10_000]), bytesMax: 1024 * 1024 };
  const settings = {
    heartbeatMs: HEARTBEAT_MS,
    electionMs: ELECTION_MS,
    logKept,
    ...options.settings,
  };
  const shared = { site, observer: checker, settings, mutationHooks: options.mutationHooks ?? {} };
  for (let slot = 0; slot < MACHINE_COUNT; slot += 1) site.machines.push(new Machine(shared, slot));
  const stage: Stage = { site, copies: checker.copies, pending: [], images: [], backups: [] };
  let isAwaited = false;
  const poll = (): void => {
    isAwaited = checker.poll();
    world.after(undefined, POLL_MS, EventKind.Fault, poll);
  };
  const play = async (): Promise<void> => {
    await buildCluster(stage);
    await injectAccidents(stage, options.accidents);
    await endAccidents(stage);
    await waitFor(site, CALM_MS_MAX, () => !isAwaited);
    checker.finish();
    world.end();
  };
  try {
    poll();
    play().catch((cause: unknown) => world.fail(cause));
    await world.run();
    const { trace, nowMs, eventCount: events, counters } = world;
    return {
      seed,
      hash: trace.hash,
      virtualMs: Math.round(nowMs),
      events,
      counts: counters.counts,
    };
  } catch (cause) {
    throw new SimFailure(seed, world, cause);
  } finally {
    for (const { run } of site.machines) if (run !== undefined) world.kill(run.process);
    for (const cleanUp of site.cleanUps) void cleanUp();
  }
}

/** Founds a cluster, and lets it grow, shrink or replace its founders. */
async function buildCluster(stage: Stage): Promise<void> {
  const { site } = stage;
  const founders = site.machines.slice(0, site.pick([1, 1, 1, 2, 3, 3, 3, 3, 3, 5]));
  const cluster = listMachines(founders);
  const protocolVersion = site.oneIn(5) ? site.pick(OLD_VERSIONS) : PROTOCOL_VERSION;
  // One founder of several may start late.
  const late = founders.length > 2 && site.oneIn(6) ? site.pick(founders) : undefined;
  for (const [id, machine] of founders.entries()) {
    machine.flags = { kind: 'listed', id, cluster };
    machine.protocolVersion = protocolVersion;
    if (machine === late) stage.pending.push(() => machine.start());
    else machine.start();
  }
  const hasWritten = (): boolean => site.runs.some(({ state }) => hasData(state));
  must(await waitFor(site, PROGRESS_MS_MAX, hasWritten), Property.Progress, () => 'new founders');
  await pause(site, [0, 600]);
  takeCopies(stage);

  const growth =
    founders.length === 1 ? site.pick([0, 1, 2, 2, 2, 2]) : site.pick([0, 0, 0, 0, 1, 2]);
  for (let count = 0; count < growth; count += 1) await changeCluster(site, true, undefined);
  const leaving = site.sample(founders, site.pick([0, 0, 0, 0, 1, 1, 3]));
  const areReplaced = leaving.length === founders.length || site.oneIn(2);
  for (const machine of leaving) await changeCluster(site, areReplaced, machine);
  if (growth + leaving.length > 0 && site.oneIn(2)) takeCopies(stage);
}

/** Runs a few accidents of a few kinds, mixed with their second steps and with upgrades. */
async function injectAccidents(
  stage: Stage,
  enabled: readonly string[] | undefined,
): Promise<void> {
  const { site, pending } = stage;
  const kinds = enabled ?? site.sample(Object.keys(ACCIDENTS), 1 + site.random.below(4));
  const names = [...kinds, ...kinds, site.pick(['crash', 'partition'])];
  for (let left = 2 + site.random.below(4); left > 0; ) {
    await pause(site, PAUSES_MS);
    if (site.oneIn(8)) takeCopies(stage);
    while (site.oneIn(2)) await upgradeOne(stage);
    if (pending.length > 0 && site.oneIn(3)) {
      await pending.splice(site.random.below(pending.length), 1)[0]!();
      continue;
    }
    const name = site.pick(names);
    const victims = chooseVictims(site);
    report(site, name, victims);
    await ACCIDENTS[name]!(stage, victims);
    left -= 1;
  }
}

/** Takes the remaining second steps. In some runs, the last accidents first last a long time. */
async function endAccidents({ site, pending }: Stage): Promise<void> {
  await pause(site, [...PAUSES_MS, PROGRESS_MS_MAX + 1_000]);
  while (pending.length > 0) {
    await pending.splice(site.random.below(pending.length), 1)[0]!();
    await pause(site, [0, 0, 0, 200, 1_500]);
  }
  report(site, 'calm');
  await pause(site, [CALM_MS_MIN]);
}

function pause(site: Site, choicesMs: readonly number[]): Promise<void> {
  return site.world.pause(undefined, site.pick(choicesMs), EventKind.Fault);
}
