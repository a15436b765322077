/**
 * The accidents of a member whose WAL has a disk of its own: either disk is lost or rolled back
 * alone. The operator then starts the member, and follows the remedy if the start is refused.
 */

import { EventKind } from '../../../../src/sim/world/host.ts';
import {
  type Accident,
  findImage,
  loseWal,
  replaceVolume,
  type Stage,
  whileDown,
} from './accidents.ts';
import type { Machine } from './machine.ts';
import { report } from './operator.ts';
import type { Volume } from './volume.ts';

/** Returns what a machine's two disks hold after an accident, or undefined if it is spared. */
type Mix = (stage: Stage, machine: Machine) => Volume | undefined;

/** These accidents, by name. */
export const DISK_ACCIDENTS: Readonly<Record<string, Accident>> = {
  'WAL disk lost': strike((_stage, { volume }) => {
    const mixed = volume.copy();
    mixed.pairing = { own: volume.pairing.own, owner: undefined, log: 'missing' };
    mixed.provenance.mix = 'unpaired';
    return mixed;
  }),
  'data disk lost': strike(({ site }, { volume }) => {
    const mixed = site.createVolume();
    site.volumes.delete(mixed);
    mixed.pairing = { own: undefined, owner: volume.pairing.owner, log: 'unlinked' };
    mixed.provenance.mix = 'unpaired';
    return mixed;
  }),
  'WAL disk rolled back': strike((stage, machine) => {
    const image = findImage(stage, machine);
    if (image === undefined) return undefined;
    const mixed = combine(machine.volume, image);
    mixed.provenance.lastRun -= 0.5;
    return mixed;
  }),
  'data disk rolled back': strike((stage, machine) => {
    const image = findImage(stage, machine);
    if (image === undefined) return undefined;
    const mixed = combine(image, machine.volume);
    // The WAL has every vote and entry, so this is no loss of memory that could excuse anything.
    const { lastRun, lineage, memoryLoss } = machine.volume.provenance;
    if (mixed.provenance.mix === 'paired') {
      mixed.provenance = { ...mixed.provenance, lastRun, lineage, memoryLoss };
    }
    return mixed;
  }),
};

/** Returns the data directory of one volume beside the WAL directory of another. */
function combine(data: Volume, wal: Volume): Volume {
  const mixed = data.copy();
  mixed.directory.load({ ...data.directory.save(), log: wal.directory.save().log });
  const [{ own }, { owner }] = [data.pairing, wal.pairing];
  mixed.pairing = { own, owner, log: 'present' };
  const isPaired = own?.id === owner?.id && [0, 1].includes(owner!.count - own!.count);
  const { loggedKeys, isWalDamaged } = wal.provenance;
  const mix = isPaired ? 'paired' : 'unpaired';
  mixed.provenance = { ...mixed.provenance, loggedKeys, isWalDamaged, mix };
  return mixed;
}

function strike(mix: Mix): Accident {
  return async (stage, victims) => {
    const { site } = stage;
    const originals = new Map<Machine, Volume>();
    const change = (machine: Machine): void => {
      const mixed = machine.volume.pairing.owner && mix(stage, machine);
      if (mixed === undefined) return;
      if (mixed.provenance.mix === 'paired') {
        report(site, 'disks of one run are mixed', [machine]);
        return replaceVolume(stage, machine, mixed);
      }
      originals.set(machine, machine.volume);
      machine.volume = mixed;
    };
    await whileDown(stage, victims, change, 'now');
    await site.world.pause(undefined, site.pick([100, 2_000]), EventKind.Fault);
    const remedy = (machine: Machine): void => {
      const mixed = machine.volume;
      machine.volume = originals.get(machine)!;
      if (site.oneIn(2)) report(site, 'right disk returns', [machine]);
      else giveUp(stage, machine, mixed);
    };
    await whileDown(stage, [...originals.keys()], remedy, 'now');
  };
}

/** Removes the link to the WAL, and the record of the WAL directory's owner. */
function giveUp(stage: Stage, machine: Machine, mixed: Volume): void {
  report(stage.site, 'other disk is given up', [machine]);
  replaceVolume(stage, machine, mixed);
  loseWal(stage, machine);
  mixed.pairing = { own: mixed.pairing.own, owner: undefined, log: 'unlinked' };
  mixed.provenance.mix = undefined;
}
