/**
 * The faults and operator actions of a recovery run. Each strikes any set of machines, whatever
 * state they are in and whatever else is going on. Whether kvorum can detect the result is for the
 * checker to decide (undetectable.ts).
 *
 * Many have a second step, such as a restart or the return of a volume. The run takes these steps
 * later, in any order and between other accidents.
 */

import { DowngradeAction } from '../../../include/kvstore.ts';
import { MINOR_RELEASES } from '../../../include/release.ts';
import { PROTOCOL_VERSION } from '../../../include/rpc.ts';
import { flipLastGroup } from '../../../src/sim/disk/wal-corruption.ts';
import { EventKind } from '../../../src/sim/world/host.ts';
import { type Copies, loggedKeysOf } from './copies.ts';
import type { Machine } from './machine.ts';
import {
  changeCluster,
  leadersOf,
  listMachines,
  pointAt,
  report,
  restoreVolume,
} from './operator.ts';
import type { Site } from './site.ts';
import type { Tables, Volume } from './volume.ts';
import { requestDowngrade } from './workload.ts';

/** What the accidents of a run share. */
export type Stage = {
  readonly site: Site;
  readonly copies: Copies;
  /** The second steps that have not been taken yet. */
  readonly pending: (() => void | Promise<void>)[];
  /** File system snapshots of the machines' volumes. */
  readonly images: { readonly machine: Machine; readonly volume: Volume }[];
  readonly backups: Tables[];
};

/** A kind of accident. */
export type Accident = (stage: Stage, victims: readonly Machine[]) => void | Promise<void>;

/** The protocol versions of the earlier releases that a cluster may run or return to. */
export const OLD_VERSIONS: readonly number[] = MINOR_RELEASES.slice(1, -1).map(
  ({ protocolVersion }) => protocolVersion,
);

const BUMP_REVISION = 1_000_000;

/** All accidents, by name. */
export const ACCIDENTS: Readonly<Record<string, Accident>> = {
  crash: (stage, victims) => whileDown(stage, victims, () => {}, 'later'),
  partition: ({ site, pending }, victims) => {
    site.partition(victims);
    pending.push(() => {
      report(site, 'partition heals');
      site.partition([]);
    });
  },
  wipe: (stage, victims) =>
    whileDown(stage, victims, (machine) =>
      replaceVolume(stage, machine, stage.site.createVolume()),
    ),
  rollback: (stage, victims) =>
    whileDown(stage, victims, (machine) => {
      const image = findImage(stage, machine);
      if (image !== undefined) replaceVolume(stage, machine, image);
    }),
  'copy runs instead': (stage, victims) =>
    standIn(stage, victims, (machine) => findImage(stage, machine)),
  'volume missing at start': (stage, victims) =>
    standIn(stage, victims, () => stage.site.createVolume()),
  'volume mounted late': mountLate,
  'volume unmounted while running': (stage, victims) => {
    for (const machine of victims) {
      const { volume } = machine;
      machine.volume = stage.site.createVolume();
      stage.pending.push(() => giveBack(stage, machine, volume));
    }
  },
  'WAL lost': (stage, victims) =>
    damageWal(stage, victims, ({ disk }) => {
      for (const path of disk.paths()) disk.lose(path);
    }),
  'WAL corrupt': (stage, victims) =>
    damageWal(stage, victims, ({ disk, provenance }) => {
      if (!provenance.isWalDamaged) flipLastGroup(disk, stage.site.random);
    }),
  'disk full': ({ site, pending }, victims) => {
    for (const machine of victims) {
      const { condition } = machine.volume;
      condition.isFull = true;
      pending.push(() => {
        report(site, 'disk freed', [machine]);
        condition.isFull = false;
      });
    }
  },
  'conflict file removed': (stage, victims) =>
    whileDown(stage, victims, ({ volume }) => volume.directory.open().saveConflict(undefined)),
  'downgrade enabled': ({ site, pending }) => {
    const request = (action: DowngradeAction, version: number): void => {
      for (const leader of leadersOf(site)) requestDowngrade(leader, { action, version });
    };
    request(DowngradeAction.Enable, site.pick(OLD_VERSIONS));
    pending.push(() => {
      report(site, 'downgrade cancelled');
      request(DowngradeAction.Cancel, 0);
    });
  },
  force,
  restore,
  'membership change': ({ site }, [victim]) =>
    changeCluster(site, !site.oneIn(3), site.oneIn(2) ? victim : undefined),
};

/** Takes a file system snapshot of each running machine, and a backup of one of them. */
export function takeCopies({ site, images, backups }: Stage): void {
  const { runs } = site;
  for (const run of runs) {
    const volume = run.volume.copy();
    // The original runs on, so the copy is older than the last run of its lineage.
    volume.provenance.lastRun -= 0.5;
    volume.provenance.loggedKeys = loggedKeysOf(run);
    images.push({ machine: run.machine, volume });
  }
  const stores = runs.filter(({ volume }) => volume.storedKeys.length > 0);
  if (stores.length > 0) backups.push(site.pick(stores).volume.home.save());
}

/** Upgrades one machine that runs an earlier release. */
export async function upgradeOne(stage: Stage): Promise<void> {
  const { site } = stage;
  const old = site.machines.filter((each) => each.flags && each.protocolVersion < PROTOCOL_VERSION);
  if (old.length === 0) return;
  const machine = site.pick(old);
  report(site, 'upgrade', [machine]);
  await whileDown(stage, [machine], () => {
    machine.protocolVersion = PROTOCOL_VERSION;
  });
}

/** Stops machines in a random way, changes each, and starts each of them now or later. */
async function whileDown(
  { site, pending }: Stage,
  machines: readonly Machine[],
  change: (machine: Machine) => void,
  when: 'now' | 'later' = site.oneIn(4) ? 'later' : 'now',
): Promise<void> {
  const how = site.pick(['kill', 'kill', 'power', 'stop'] as const);
  if (how === 'stop') await Promise.all(machines.map((machine) => machine.stop()));
  for (const machine of machines) {
    machine.crash(how === 'power' ? how : 'kill');
    change(machine);
    if (when === 'now') machine.start();
    else pending.push(() => machine.start());
  }
}

/** Destroys a machine's volume and mounts another. */
function replaceVolume({ site, copies }: Stage, machine: Machine, volume: Volume): void {
  copies.destroy(() => {
    site.volumes.delete(machine.volume);
    site.volumes.add(volume);
    machine.volume = volume;
  });
}

function findImage({ site, images }: Stage, machine: Machine): Volume | undefined {
  const own = images.filter((image) => image.machine === machine);
  return own.length === 0 ? undefined : site.pick(own).volume.copy();
}

/** Restarts machines on other volumes. Their own volumes return later, with another restart. */
function standIn(
  stage: Stage,
  victims: readonly Machine[],
  create: (machine: Machine) => Volume | undefined,
): Promise<void> {
  return whileDown(stage, victims, (machine) => {
    const { volume } = machine;
    machine.volume = create(machine) ?? volume;
    stage.site.volumes.add(machine.volume);
    stage.pending.push(() => giveBack(stage, machine, volume));
  });
}

function giveBack(stage: Stage, machine: Machine, volume: Volume): void | Promise<void> {
  if (!stage.site.volumes.has(volume)) return;
  report(stage.site, 'volume returns', [machine]);
  return whileDown(stage, [machine], () => {
    machine.volume = volume;
  });
}

/** Starts machines on an empty mount point, and mounts their volumes over it while they run. */
async function mountLate(stage: Stage, victims: readonly Machine[]): Promise<void> {
  const { site } = stage;
  const volumes = victims.map(({ volume }) => volume);
  const unmount = (machine: Machine): void => {
    machine.volume = site.createVolume();
  };
  await whileDown(stage, victims, unmount, 'now');
  await site.world.pause(undefined, site.pick([25, 100, 600, 2_000]), EventKind.Fault);
  report(site, 'volume mounted under a process', victims);
  for (const [slot, machine] of victims.entries()) machine.volume = volumes[slot]!;
}

function damageWal(
  stage: Stage,
  victims: readonly Machine[],
  damage: (volume: Volume) => void,
): Promise<void> {
  return whileDown(stage, victims, ({ volume }) => {
    if (volume.disk.paths().length === 0) return;
    stage.copies.destroy(() => {
      damage(volume);
      volume.provenance.isWalDamaged = true;
      volume.provenance.loggedKeys = [];
    });
  });
}

/**
 * Forces one member, which need not be the best survivor. The other victims are stopped first, and
 * later return as they are or join the forced member with an empty directory.
 */
async function force(stage: Stage, [chosen, ...others]: readonly Machine[]): Promise<void> {
  const { site, pending } = stage;
  if (chosen === undefined) return;
  const rejoins = site.oneIn(2);
  await Promise.all([chosen, ...others].map((machine) => machine.stop()));
  chosen.crash('kill');
  const bumpRevision = site.oneIn(2) ? BUMP_REVISION : 0;
  chosen.start({ bumpRevision, acceptsDataLoss: site.oneIn(2) });
  pending.push(() => chosen.start());
  for (const machine of others) {
    pending.push(() => {
      if (!rejoins) return machine.start();
      report(site, 'member joins a forced one', [machine]);
      return whileDown(stage, [machine], () => {
        machine.volume = site.createVolume();
        pointAt(machine, [chosen]);
      });
    });
  }
}

/**
 * Restores a backup as a cluster of the victims, and keeps their old volumes. The operator may
 * forget the bump on a machine, or leave its directory empty.
 */
async function restore(stage: Stage, victims: readonly Machine[]): Promise<void> {
  const { site, backups } = stage;
  if (backups.length === 0) return;
  const machines = site.machines.filter((machine) => victims.includes(machine));
  const shared = { backup: site.pick(backups), cluster: listMachines(machines) };
  const usualBump = site.oneIn(3) ? 0 : BUMP_REVISION;
  const volumes: Volume[] = [];
  for (const [nodeId, machine] of machines.entries()) {
    const bumpRevision = site.oneIn(6) ? BUMP_REVISION - usualBump : usualBump;
    const restored = { ...shared, nodeId, bumpRevision };
    volumes.push(
      site.oneIn(8) ? site.createVolume() : await restoreVolume(site, machine, restored),
    );
  }
  await whileDown(stage, machines, (machine) => {
    const id = machines.indexOf(machine);
    machine.volume = volumes[id]!;
    machine.flags = { kind: 'listed', id, cluster: shared.cluster };
  });
}

/** Chooses the victims of an accident: one machine, a leader, a majority, any number or all. */
export function chooseVictims(site: Site): readonly Machine[] {
  const used = site.machines.filter(({ flags }) => flags !== undefined);
  const listed = used.filter(({ port }) =>
    site.runs.some(({ member }) => {
      return member!.raft.configuration.roster?.members.some((each) => each.port === port);
    }),
  );
  const pool = listed.length === 0 || site.oneIn(5) ? used : listed;
  const leaders = leadersOf(site).map(({ machine }) => machine);
  if (leaders.length > 0 && site.oneIn(8)) return [site.pick(leaders)];
  const { length } = pool;
  const counts = [1, 1, 1, 1, (length >> 1) + 1, 1 + site.random.below(length), length];
  return site.sample(pool, site.pick(counts));
}
