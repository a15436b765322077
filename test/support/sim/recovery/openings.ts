/**
 * Sequences of accidents that chance would rarely put together. Some runs begin with one, and go on
 * with random accidents.
 */

import { majorityOf } from '../../../../src/node/raft/quorum.ts';
import { EventKind } from '../../../../src/sim/world/host.ts';
import {
  FOUNDING_MS,
  replaceVolume,
  restore,
  type Stage,
  takeCopies,
  takeImage,
  whileDown,
} from './accidents.ts';
import type { Machine } from './machine.ts';
import { changeCluster, leadersOf } from './operator.ts';
import type { Site } from './site.ts';

/** All openings, by name. Each leaves the start of some machines as a second step. */
export const OPENINGS = {
  'minority wiped in an outgrown cluster': wipeFounders,
  'term used again after a rollback': reuseTerm,
  'member restored beside the majority': restoreBeside,
} as const;

/** The name of an opening. */
export type Opening = keyof typeof OPENINGS;

/** Grows a cluster until a majority of its founders is a minority, and lets those start empty. */
async function wipeFounders(stage: Stage): Promise<void> {
  const { site } = stage;
  const listed = site.production.filter(({ flags }) => flags?.kind === 'listed');
  const founders = site.sample(listed, majorityOf(listed.length));
  const lostCount = founders.length + Number(founders.length < 3 && site.oneIn(3));
  for (let left = 2 * lostCount + 1 - votersOf(site).length; left > 0; left -= 1) {
    await changeCluster(site, true, undefined);
  }
  await pause(site, site.pick([400, 1_500]));
  const rest = site.production.filter((machine) => !founders.includes(machine));
  const lost = [...founders, ...site.sample(rest, lostCount - founders.length)];
  await restartAlone(stage, lost, (machine) => replaceVolume(stage, machine, site.createVolume()));
}

/** Lets a cluster elect a leader twice from the same directories, the second time without some. */
async function reuseTerm(stage: Stage): Promise<void> {
  const { site } = stage;
  while (votersOf(site).length === 1 && site.spare !== undefined) {
    for (let left = 2; left > 0; left -= 1) await changeCluster(site, true, undefined);
  }
  const voters = votersOf(site);
  const images = new Map(site.runs.map((run) => [run.machine, takeImage(run)]));
  await whileDown(stage, site.production, () => {}, 'now');
  await pause(site, site.pick([1_500, FOUNDING_MS]));
  await restartAlone(stage, site.sample(voters, majorityOf(voters.length)), (machine) => {
    const image = images.get(machine);
    if (image !== undefined) replaceVolume(stage, machine, image);
  });
}

/**
 * Restores one member as a cluster of its own, often behind a partition, while the others keep
 * working. They may restart one by one meanwhile.
 */
async function restoreBeside(stage: Stage): Promise<void> {
  const { site } = stage;
  for (let left = 3 - votersOf(site).length; left > 0; left -= 1) {
    await changeCluster(site, true, undefined);
  }
  takeCopies(stage);
  const [victim, ...others] = site.sample(votersOf(site), votersOf(site).length);
  if (victim === undefined) return;
  if (!site.oneIn(3)) site.partition([victim]);
  await restore(stage, [victim]);
  victim.start();
  await pause(site, FOUNDING_MS);
  for (const machine of site.oneIn(2) ? others : []) {
    await whileDown(stage, [machine], () => {}, 'now');
    await pause(site, 1_500);
  }
  site.partition([]);
  await pause(site, 1_500);
}

/** Stops all machines, and runs only the given ones, after a change, until they have written. */
async function restartAlone(
  stage: Stage,
  machines: readonly Machine[],
  change: (machine: Machine) => void,
): Promise<void> {
  const { site } = stage;
  const others = site.production.filter((machine) => !machines.includes(machine));
  await whileDown(stage, others, () => {}, 'later');
  await whileDown(stage, machines, change, 'now');
  await pause(site, site.pick([1, 2, 2]) * FOUNDING_MS);
}

function votersOf(site: Site): readonly Machine[] {
  const { voters = [], roster } = leadersOf(site)[0]?.member?.raft.configuration ?? {};
  return site.production.filter(({ port }) =>
    roster?.members.some((each) => each.port === port && voters.includes(each.id)),
  );
}

function pause({ world }: Site, ms: number): Promise<void> {
  return world.pause(undefined, ms, EventKind.Fault);
}
