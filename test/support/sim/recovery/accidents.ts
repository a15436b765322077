/**
 * The faults and operator actions of a recovery run. Each strikes any set of machines, whatever
 * state they are in and whatever else is going on. Whether kvorum can detect the result is for the
 * checker to decide (undetectable.ts).
 *
 * Many have a second step, such as a restart or the return of a volume. The run takes these steps
 * later, in any order and between other accidents.
 */

import { BUMP_BY_CLOCK, DowngradeAction } from '../../../../include/kvstore.ts';
import { PROTOCOL_VERSION, WIRE_VERSION_MIN } from '../../../../include/rpc.ts';
import { flipLastGroup } from '../../../../src/sim/disk/wal-corruption.ts';
import { EventKind } from '../../../../src/sim/world/host.ts';
import type { Backups } from './backups.ts';
import { type Copies, loggedKeysOf } from './copies.ts';
import type { Machine, Run } from './machine.ts';
import {
  BUMP_REVISION,
  CHANGE_MS_MAX,
  changeCluster,
  hasJoined,
  leadersOf,
  listMachines,
  pointAt,
  report,
  restoreVolume,
  waitFor,
} from './operator.ts';
import type { Site } from './site.ts';
import type { Volume } from './volume.ts';
import { requestDowngrade } from './workload.ts';

/** What the accidents of a run share. */
export type Stage = {
  readonly site: Site;
  readonly copies: Copies;
  /** The second steps that have not been taken yet. */
  readonly pending: (() => void | Promise<void>)[];
  /** File system snapshots of the machines' volumes. */
  readonly images: { readonly machine: Machine; readonly volume: Volume }[];
  readonly backups: Backups;
  /** Whether the run ends with a diagnosis. Such a run has only the current release. */
  readonly isAdvised: boolean;
};

/** A kind of accident. */
export type Accident = (stage: Stage, victims: readonly Machine[]) => void | Promise<void>;

/** The time in which empty members elect a leader. */
export const FOUNDING_MS = 3_000;

/** Chooses the default bump, an amount, or none. */
function pickBump(site: Site): number {
  return site.oneIn(2) ? BUMP_BY_CLOCK : site.pick([0, 0, BUMP_REVISION]);
}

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
  'wipe while all are down': async (stage, chosen) => {
    const { production } = stage.site;
    const majority = stage.site.sample(production, (production.length >> 1) + 1);
    const victims = stage.site.oneIn(3) ? chosen : majority;
    const others = production.filter((machine) => !victims.includes(machine));
    await whileDown(stage, others, () => {}, 'later');
    const wipe = (machine: Machine): void =>
      replaceVolume(stage, machine, stage.site.createVolume());
    await whileDown(stage, victims, wipe, 'now');
    await stage.site.world.pause(undefined, FOUNDING_MS, EventKind.Fault);
  },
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
  'WAL lost': (stage, victims) => whileDown(stage, victims, (machine) => loseWal(stage, machine)),
  'WAL corrupt': (stage, victims) =>
    whileDown(stage, victims, ({ volume }) =>
      damageWal(stage, volume, () => {
        if (!volume.provenance.isWalDamaged) flipLastGroup(volume.disk, stage.site.random);
      }),
    ),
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
    request(DowngradeAction.Enable, WIRE_VERSION_MIN);
    pending.push(() => {
      report(site, 'downgrade cancelled');
      request(DowngradeAction.Cancel, 0);
    });
  },
  force,
  restore,
  'copy forced elsewhere': forceCopy,
  'machine forgotten': forget,
  'membership change': ({ site }, [victim]) =>
    changeCluster(site, !site.oneIn(3), site.oneIn(2) ? victim : undefined),
};

/** Takes a file system snapshot of each running machine, and a backup of one of them. */
export function takeCopies({ site, images, backups }: Stage): void {
  const runs = site.runs.filter(({ machine }) => !site.staging.has(machine));
  for (const run of runs) images.push({ machine: run.machine, volume: takeImage(run) });
  const stores = runs.filter(({ volume }) => volume.storedKeys.length > 0);
  if (stores.length > 0) backups.takeSnapshot(site.pick(stores));
}

/** Returns a file system snapshot of a running machine. */
export function takeImage(run: Run): Volume {
  const volume = run.volume.copy();
  // The original runs on, so the copy is older than the last run of its lineage.
  volume.provenance.lastRun -= 0.5;
  volume.provenance.loggedKeys = loggedKeysOf(run);
  return volume;
}

/** Upgrades one machine that runs the previous release. */
export async function upgradeOne(stage: Stage): Promise<void> {
  const { site } = stage;
  const old = site.production.filter((each) => each.protocolVersion < PROTOCOL_VERSION);
  if (old.length === 0) return;
  const machine = site.pick(old);
  report(site, 'upgrade', [machine]);
  await whileDown(stage, [machine], () => {
    machine.protocolVersion = PROTOCOL_VERSION;
  });
}

/** Stops machines in a random way, changes each, and starts each of them now or later. */
export async function whileDown(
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
export function replaceVolume({ site, copies }: Stage, machine: Machine, volume: Volume): void {
  copies.destroy(() => {
    site.volumes.delete(machine.volume);
    site.volumes.add(volume);
    machine.volume = volume;
  });
}

/** Returns a copy of one of a machine's file system snapshots, if it has any. */
export function findImage({ site, images }: Stage, machine: Machine): Volume | undefined {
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

/** Deletes the WAL of a stopped machine. */
export function loseWal(stage: Stage, { volume }: Machine): void {
  damageWal(stage, volume, () => {
    for (const path of volume.disk.paths()) volume.disk.lose(path);
  });
}

function damageWal({ copies }: Stage, volume: Volume, damage: () => void): void {
  if (volume.disk.paths().length === 0) return;
  copies.destroy(() => {
    damage();
    volume.provenance.isWalDamaged = true;
    volume.provenance.loggedKeys = [];
  });
}

/** Forces a copy of a directory on a spare machine, and later adds members to that cluster. */
async function forceCopy(stage: Stage, [original]: readonly Machine[]): Promise<void> {
  const { site, pending } = stage;
  const { spare } = site;
  if (spare === undefined || original === undefined) return;
  const image = site.oneIn(2) ? findImage(stage, original) : undefined;
  const volume = image ?? original.volume.copy();
  if (volume.storedKeys.length === 0 || volume.provenance.isWalDamaged) return;
  volume.provenance = { ...volume.provenance, lineage: { lastRun: volume.provenance.lastRun } };
  site.staging.add(spare);
  site.volumes.add(volume);
  spare.volume = volume;
  spare.flags = { kind: 'join', endpoints: [spare.endpoint] };
  spare.protocolVersion = original.protocolVersion;
  // A copy that 0.4 has forced still lists the original's address. It did not force a sole voter.
  const isSole = volume.provenance.state?.configuration.voters.length === 1;
  const forcedPlace = stage.isAdvised || isSole || site.oneIn(2) ? spare.forcedPlace : undefined;
  spare.start({
    bumpRevision: pickBump(site),
    acceptsDataLoss: true,
    forcedPlace,
  });
  if (!(await waitFor(site, CHANGE_MS_MAX, () => hasJoined(spare)))) return;
  const grow = async (): Promise<void> => {
    const added = site.spare;
    if (added === undefined) return;
    report(site, 'member joins a copy', [added]);
    site.staging.add(added);
    pointAt(added, [spare]);
    added.protocolVersion = spare.protocolVersion;
    added.start();
    await waitFor(site, CHANGE_MS_MAX, () => hasJoined(added));
  };
  for (let left = site.pick([0, 1, 1, 2]); left > 0; left -= 1) pending.push(grow);
}

/**
 * Switches a machine off, and removes or replaces its member. It comes back later with its usual
 * flags, on its own directory, on an older one or on an empty one.
 */
async function forget(stage: Stage, [machine]: readonly Machine[]): Promise<void> {
  const { site, pending } = stage;
  if (machine === undefined) return;
  machine.crash('power');
  machine.cancelRestart();
  await changeCluster(site, !site.oneIn(3), machine);
  pending.push(() => {
    report(site, 'forgotten machine returns', [machine]);
    const other = site.pick([
      () => undefined,
      () => site.createVolume(),
      () => findImage(stage, machine),
    ])();
    return whileDown(stage, [machine], () => other && replaceVolume(stage, machine, other), 'now');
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
  const bumpRevision = pickBump(site);
  chosen.start({ bumpRevision, acceptsDataLoss: site.oneIn(2) });
  pending.push(() => chosen.start());
  for (const machine of others) {
    pending.push(() => {
      if (!rejoins) return machine.start();
      report(site, 'member joins a forced one', [machine]);
      return whileDown(stage, [machine], () => {
        machine.setAside(site.createVolume());
        pointAt(machine, [chosen]);
      });
    });
  }
}

/**
 * Restores a backup as a cluster of the victims, and keeps their old volumes. The operator may
 * give a machine another bump, or leave its directory empty.
 */
export async function restore(stage: Stage, victims: readonly Machine[]): Promise<void> {
  const { site, backups } = stage;
  const backup = await backups.pick();
  if (backup === undefined) return;
  const machines = site.machines.filter((machine) => victims.includes(machine));
  const shared = { backup, cluster: listMachines(machines) };
  const usualBump = pickBump(site);
  const volumes: Volume[] = [];
  for (const [nodeId, machine] of machines.entries()) {
    const bumpRevision = site.oneIn(5) ? pickBump(site) : usualBump;
    const restored = { ...shared, nodeId, bumpRevision };
    volumes.push(
      site.oneIn(8) ? site.createVolume() : await restoreVolume(site, machine, restored),
    );
  }
  await whileDown(stage, machines, (machine) => {
    const id = machines.indexOf(machine);
    machine.setAside(volumes[id]!);
    machine.flags = { kind: 'listed', id, cluster: shared.cluster };
  });
}

/** Chooses the victims of an accident: one machine, a leader, a majority, any number or all. */
export function chooseVictims(site: Site, favoursAll: boolean): readonly Machine[] {
  const used = site.production;
  const listed = used.filter(({ port }) =>
    site.runs.some(({ member }) => {
      return member!.raft.configuration.roster?.members.some((each) => each.port === port);
    }),
  );
  const pool = listed.length === 0 || site.oneIn(5) ? used : listed;
  if (favoursAll && site.oneIn(2)) return site.sample(pool, pool.length);
  const leaders = leadersOf(site).map(({ machine }) => machine);
  if (leaders.length > 0 && site.oneIn(8)) return [site.pick(leaders)];
  const { length } = pool;
  const counts = [1, 1, 1, 1, (length >> 1) + 1, 1 + site.random.below(length), length];
  return site.sample(pool, site.pick(counts));
}
