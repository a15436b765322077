/** The disaster that ends a run's accidents, and makes the operator run `kvorum diagnose`. */

import { EventKind } from '../../../../../src/sim/world/host.ts';
import { FOUNDING_MS, loseWal, replaceVolume, type Stage, takeCopies } from '../accidents.ts';
import type { Machine } from '../machine.ts';
import { report } from '../operator.ts';
import type { Site } from '../site.ts';

/** What is left after a disaster. */
export type Aftermath = {
  /** The machines that the operator can reach. */
  readonly reachable: readonly Machine[];
  /** The machines that are switched off with their data, unknown to the operator. */
  readonly forgotten: readonly Machine[];
};

const FATES = [
  'runs',
  'stopped',
  'without WAL',
  'wiped',
  'restarted empty',
  'lost',
  'forgotten',
] as const;
type Fate = (typeof FATES)[number];

/** Lets a disaster strike, and waits for its consequences. No pending second step is taken. */
export async function strike(stage: Stage): Promise<Aftermath> {
  const { site } = stage;
  const { world, production } = site;
  site.partition([]);
  for (const { condition } of site.volumes) condition.isFull = false;
  await world.pause(undefined, site.pick([300, 2_500, 2_500]), EventKind.Fault);
  if (site.oneIn(4)) takeCopies(stage);
  const chosen = chooseFates(site);
  for (const [slot, machine] of production.entries()) suffer(stage, machine, chosen[slot]!);
  if (production.some(({ run }) => run !== undefined)) {
    await world.pause(undefined, FOUNDING_MS, EventKind.Fault);
  }
  // The operator ends the servers that do not get through their start.
  for (const machine of production) if (machine.run?.node === undefined) switchOff(machine, 'kill');
  const having = (...wanted: Fate[]): Machine[] =>
    production.filter((_, slot) => wanted.includes(chosen[slot]!));
  const gone = having('lost', 'forgotten');
  return {
    reachable: production.filter((each) => !gone.includes(each)),
    forgotten: having('forgotten'),
  };
}

/** Some disasters leave only the backups, or only the machines that were already off. */
function chooseFates(site: Site): Fate[] {
  const few = site.sample(FATES, 1 + site.random.below(3));
  const loss = site.pick(['lost', 'wiped'] as const);
  const fateOf = site.pick<(machine: Machine) => Fate>([
    () => loss,
    ({ run }) => (run === undefined ? 'stopped' : loss),
    () => site.pick(few),
    () => site.pick([...few, 'stopped']),
    () => site.pick([...few, 'runs']),
  ]);
  return site.production.map(fateOf);
}

function suffer(stage: Stage, machine: Machine, fate: Fate): void {
  const { site } = stage;
  report(site, `disaster: ${fate}`, [machine]);
  if (fate === 'runs') return;
  switchOff(machine, site.pick(['kill', 'power'] as const));
  if (fate === 'without WAL') loseWal(stage, machine);
  if (fate === 'wiped' || fate === 'restarted empty' || fate === 'lost') {
    replaceVolume(stage, machine, site.createVolume());
  }
  if (fate === 'restarted empty') machine.start();
}

function switchOff(machine: Machine, how: 'kill' | 'power'): void {
  machine.crash(how);
  machine.cancelRestart();
}
