/**
 * One recovery run. It founds a cluster, changes its membership, lets a few accidents meet, and
 * then waits in calm until no check has an open deadline. Some runs instead end with a disaster,
 * and follow the advice of `kvorum diagnose`. The same seed gives the same run.
 */

import { PROTOCOL_VERSION, WIRE_VERSION_MIN } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import type { RunOptions } from '../../../../src/sim/run.ts';
import type { Counts } from '../../../../src/sim/world/counters.ts';
import { EventKind } from '../../../../src/sim/world/host.ts';
import { LINES_MAX } from '../../../../src/sim/world/trace.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import { World } from '../../../../src/sim/world/world.ts';
import { SimFailure, sumOf } from '../run-seed.ts';
import {
  ACCIDENTS,
  chooseVictims,
  FOUNDING_MS,
  restore,
  type Stage,
  takeCopies,
  upgradeOne,
} from './accidents.ts';
import { type Diagnose, followAdvice } from './advice/follow.ts';
import { Backups } from './backups.ts';
import { Checker } from './checker.ts';
import { DISK_ACCIDENTS } from './disk-accidents.ts';
import { hasData } from './histories.ts';
import { Machine, type MachineOptions } from './machine.ts';
import { OPENINGS, type Opening } from './openings.ts';
import { changeCluster, listMachines, report, STANDBY, waitFor } from './operator.ts';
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

/** What a run has besides its random cluster and accidents. */
export type Variant = {
  readonly opening?: Opening | undefined;
  /** The entries in memory. The WAL holds the others. */
  readonly tailEntriesMax?: number | undefined;
  /** Whether the members have a backup target and `--backup-auto-restore`. */
  readonly autoRestores?: boolean;
  /** Whether a majority of empty members founds a cluster, as on one host. Default: true. */
  readonly assumesOneHost?: boolean;
  /** The one of DISK_ACCIDENTS that follows the other accidents, if any. */
  readonly diskAccident?: string | undefined;
};

/** Options for running a seed. */
export type RecoveryOptions = Pick<RunOptions, 'mutationHooks' | 'linesMax'> & {
  /** The names of the accidents to enable; by default a random subset. */
  readonly accidents?: readonly string[];
  /** Whether the run ends with a disaster and its diagnosis; by default in a share of the seeds. */
  readonly isAdvised?: boolean;
  /** By default, each seed has its own. */
  readonly variant?: Variant;
  /** Replaces the production function. */
  readonly diagnose?: Diagnose;
  /** Replaces settings of all members. */
  readonly settings?: MachineOptions['settings'];
};

const MACHINE_COUNT = 9;

/** The attributes of the first founders, in some runs. */
const PLACEMENTS = ['zone=north', 'zone=east leader-priority=7', 'zone=south'];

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

/** The accidents that leave several lines of data, among which a diagnosis must choose. */
const BRANCHING = ['force', 'force', 'rollback', 'rollback', 'restore'];

/** One seed in this many ends with a disaster and the advice of `kvorum diagnose`. */
const ADVICE_ONE_IN = 3;

/** One seed in this many begins with each opening. */
const OPENING_ONE_IN = 8;

/** One seed in this many has each accident of a single disk. */
const DISK_ACCIDENT_ONE_IN = 16;

/** Runs a seed, and replays it for each further option of its diagnosis. @throws SimFailure */
export async function runRecovery(
  seed: number,
  options: RecoveryOptions = {},
): Promise<RecoveryOutcome> {
  const { world, optionCount } = await playSeed(seed, options, 0);
  const worlds = [world];
  for (let slot = 1; slot < optionCount; slot += 1) {
    worlds.push((await playSeed(seed, options, slot)).world);
  }
  const total = (of: (each: World) => number): number =>
    worlds.reduce((sum, each) => sum + of(each), 0);
  return {
    seed,
    hash: worlds.map(({ trace }) => trace.hash).join(' '),
    virtualMs: Math.round(total(({ nowMs }) => nowMs)),
    events: total(({ eventCount }) => eventCount),
    counts: sumOf(worlds.map(({ counters }) => counters.counts)),
  };
}

/** Has its own generator, so that the rest of a seed does not depend on it. */
export function generateVariant(seed: number): Variant {
  const { below } = createRandom(~seed >>> 0);
  return {
    opening: (Object.keys(OPENINGS) as Opening[])[below(OPENING_ONE_IN)],
    tailEntriesMax: [1, 3, undefined][below(3)],
    autoRestores: below(4) === 0,
    assumesOneHost: below(3) === 0,
    diskAccident: Object.keys(DISK_ACCIDENTS)[below(DISK_ACCIDENT_ONE_IN)],
  };
}

/** @param optionSlot which option to follow, if the seed has a diagnosis */
async function playSeed(seed: number, options: RecoveryOptions, optionSlot: number) {
  const world = new World(options.linesMax ?? LINES_MAX);
  const site = new Site(world, createRandom(seed));
  const isAdvised = options.isAdvised ?? site.oneIn(ADVICE_ONE_IN);
  const variant = options.variant ?? generateVariant(seed);
  const { opening, tailEntriesMax, autoRestores = false, assumesOneHost = true } = variant;
  const backups = new Backups(site, (isAdvised ? !site.oneIn(3) : site.oneIn(6)) || autoRestores);
  backups.autoRestores = autoRestores;
  const checker = new Checker(site, backups, PROGRESS_MS_MAX);
  const kept = { entriesMax: site.pick([5, 10_000]), bytesMax: 1024 * 1024 };
  // As in a server, a member with a backup target keeps its entries in memory.
  const hasTail = tailEntriesMax !== undefined && !backups.isContinuous;
  const tail = { tailEntriesMax, entriesMax: 10_000, walBytesMax: kept.bytesMax };
  const logKept = { ...kept, ...(hasTail && tail) };
  const settings = {
    heartbeatMs: HEARTBEAT_MS,
    electionMs: ELECTION_MS,
    logKept,
    assumesOneHost,
    ...options.settings,
  };
  const shared = { site, observer: checker, settings, mutationHooks: options.mutationHooks ?? {} };
  for (let slot = 0; slot < MACHINE_COUNT; slot += 1) site.machines.push(new Machine(shared, slot));
  const stage: Stage = {
    site,
    copies: checker.copies,
    pending: [],
    images: [],
    backups,
    isAdvised,
  };
  let isAwaited = false;
  let optionCount = 0;
  const poll = (): void => {
    isAwaited = checker.poll();
    world.after(undefined, POLL_MS, EventKind.Fault, poll);
  };
  const play = async (): Promise<void> => {
    await buildCluster(stage);
    if (opening !== undefined) await playOpening(stage, opening, () => !isAwaited);
    await injectAccidents(stage, options.accidents);
    if (variant.diskAccident !== undefined) await strikeOneDisk(stage, variant.diskAccident);
    if (isAdvised) {
      if (site.oneIn(2)) await takeSecondSteps(stage);
      optionCount = await followAdvice(stage, checker, optionSlot, options.diagnose);
    } else {
      await endAccidents(stage);
    }
    await waitFor(site, CALM_MS_MAX, () => !isAwaited);
    checker.finish();
    world.end();
  };
  try {
    poll();
    play().catch((cause: unknown) => world.fail(cause));
    await site.run();
    return { world, optionCount };
  } catch (cause) {
    throw new SimFailure(seed, world, cause);
  } finally {
    for (const { run } of site.machines) {
      if (run === undefined) continue;
      world.kill(run.process);
      backups.end(run);
    }
    for (const cleanUp of site.cleanUps) void cleanUp();
  }
}

/** Founds a cluster, and lets it grow, shrink or replace its founders. */
async function buildCluster(stage: Stage): Promise<void> {
  const { site, isAdvised } = stage;
  const founders = site.machines.slice(0, site.pick([1, 1, 1, 2, 3, 3, 3, 3, 3, 5]));
  const cluster = listMachines(founders, site.oneIn(3) ? PLACEMENTS : []);
  const protocolVersion = !isAdvised && site.oneIn(5) ? WIRE_VERSION_MIN : PROTOCOL_VERSION;
  // One founder of several may start late.
  const late = founders.length > 2 && site.oneIn(6) ? site.pick(founders) : undefined;
  for (const [id, machine] of founders.entries()) {
    machine.flags = { kind: 'listed', id, cluster };
    machine.protocolVersion = protocolVersion;
    if (machine === late) stage.pending.push(() => machine.start());
    else machine.start();
  }
  if (late?.options.settings.assumesOneHost === false) {
    await pause(site, [0, FOUNDING_MS]);
    // A founder may also restart before the last one is there.
    const restarted = site.pick(founders);
    restarted.crash('kill');
    restarted.start();
    await takeSecondSteps(stage);
  }
  const hasWritten = (): boolean => site.runs.some(({ state }) => hasData(state));
  must(await waitFor(site, PROGRESS_MS_MAX, hasWritten), Property.Progress, () => 'new founders');
  site.writesToEmpty = !site.oneIn(3);
  await pause(site, [0, 600]);
  takeCopies(stage);

  const growth =
    founders.length === 1 ? site.pick([0, 1, 2, 2, 2, 2]) : site.pick([0, 0, 0, 0, 1, 2]);
  for (let count = 0; count < growth; count += 1) await changeCluster(site, true, undefined);
  const leaving = site.sample(founders, site.pick([0, 0, 0, 0, 1, 1, 3]));
  const areReplaced = leaving.length === founders.length || site.oneIn(2);
  for (const machine of leaving) await changeCluster(site, areReplaced, machine);
  if (founders.length > 1 && growth + leaving.length === 0 && site.oneIn(4)) {
    report(site, 'cluster begins with a restore');
    await waitFor(site, PROGRESS_MS_MAX, () =>
      site.runs.some(({ volume }) => volume.storedKeys.length > 0),
    );
    takeCopies(stage);
    await restore(stage, founders);
    await takeSecondSteps(stage);
    await pause(site, [FOUNDING_MS]);
  }
  if (site.oneIn(4)) await changeCluster(site, true, undefined, STANDBY);
  if (growth + leaving.length > 0 && site.oneIn(2)) takeCopies(stage);
}

/** Plays an opening. In most runs, the checks then have the time to judge its result alone. */
async function playOpening(stage: Stage, name: Opening, isSettled: () => boolean): Promise<void> {
  const { site } = stage;
  report(site, name);
  await OPENINGS[name](stage);
  if (site.oneIn(3)) return;
  await endAccidents(stage);
  await waitFor(site, CALM_MS_MAX, isSettled);
}

/** Runs a few accidents of a few kinds, mixed with their second steps and with upgrades. */
async function injectAccidents(
  stage: Stage,
  enabled: readonly string[] | undefined,
): Promise<void> {
  const { site, pending, isAdvised } = stage;
  const possible = Object.keys(ACCIDENTS).filter(
    (name) => !isAdvised || name !== 'downgrade enabled',
  );
  const kinds = enabled ?? site.sample(possible, 1 + site.random.below(4));
  const usual = isAdvised && enabled === undefined ? BRANCHING : [];
  const names = [...kinds, ...kinds, ...usual, site.pick(['crash', 'partition'])];
  for (let left = (isAdvised ? 0 : 2) + site.random.below(4); left > 0;) {
    await pause(site, PAUSES_MS);
    if (site.oneIn(8)) takeCopies(stage);
    while (site.oneIn(2)) await upgradeOne(stage);
    if (pending.length > 0 && site.oneIn(3)) {
      await pending.splice(site.random.below(pending.length), 1)[0]!();
      continue;
    }
    const name = site.pick(names);
    const victims = chooseVictims(site, isAdvised);
    report(site, name, victims);
    await ACCIDENTS[name]!(stage, victims);
    left -= 1;
  }
}

/** Loses or rolls back one of the victims' two disks. A recent snapshot may be of the same run. */
async function strikeOneDisk(stage: Stage, name: string): Promise<void> {
  const { site } = stage;
  await pause(site, PAUSES_MS);
  if (site.oneIn(2)) takeCopies(stage);
  await pause(site, PAUSES_MS);
  const victims = chooseVictims(site, stage.isAdvised);
  report(site, name, victims);
  await DISK_ACCIDENTS[name]!(stage, victims);
}

/** Ends the accidents. In some runs, the last ones first last a long time. */
async function endAccidents(stage: Stage): Promise<void> {
  const { site } = stage;
  await pause(site, [...PAUSES_MS, PROGRESS_MS_MAX + 1_000]);
  await takeSecondSteps(stage);
  report(site, 'calm');
  await pause(site, [CALM_MS_MIN]);
}

async function takeSecondSteps({ site, pending }: Stage): Promise<void> {
  while (pending.length > 0) {
    await pending.splice(site.random.below(pending.length), 1)[0]!();
    await pause(site, [0, 0, 0, 200, 1_500]);
  }
}

function pause(site: Site, choicesMs: readonly number[]): Promise<void> {
  return site.world.pause(undefined, site.pick(choicesMs), EventKind.Fault);
}
