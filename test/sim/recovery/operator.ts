/** The operator's procedures: founding, growing, shrinking, backing up, restoring and joining. */

import { createHash } from 'node:crypto';
import type { Table } from '../../../include/kvstore.ts';
import { MemberStepKind } from '../../../include/members.ts';
import { type ClusterConfig, Role } from '../../../include/node.ts';
import type { FillStore } from '../../../src/kvstore/snapshots/restore.ts';
import { parseNodesConf } from '../../../src/node/peers/nodes-conf.ts';
import { firstConfiguration } from '../../../src/node/peers/roster.ts';
import { fillDirectory, restoredClusterId } from '../../../src/node/start/restore.ts';
import { EventKind } from '../../../src/sim/world/host.ts';
import type { Machine, Run } from './machine.ts';
import type { Site } from './site.ts';
import { DATA_DIR, type Tables, type Volume } from './volume.ts';
import { changeMembers } from './workload.ts';

/** Milliseconds between two checks of a condition that the operator waits for. */
const WAIT_POLL_MS = 100;

/** The operator gives up on a membership change after this many milliseconds. */
const CHANGE_MS_MAX = 4_000;

/** Writes a line about the operator or a fault to the trace, and counts its first word group. */
export function report({ world }: Site, what: string, machines: readonly Machine[] = []): void {
  world.counters.count(what);
  world.trace.note('operator', `${what} ${machines.map(({ name }) => name).join(' ')}`);
}

/** Waits until a condition holds, or for `msMax`. Returns whether it holds. */
export async function waitFor(
  { world }: Site,
  msMax: number,
  holds: () => boolean,
): Promise<boolean> {
  const untilMs = world.nowMs + msMax;
  while (!holds() && world.nowMs < untilMs)
    await world.pause(undefined, WAIT_POLL_MS, EventKind.Fault);
  return holds();
}

/** Returns the members that consider themselves leaders. */
export function leadersOf(site: Site): readonly Run[] {
  return site.runs.filter(({ member }) => member?.raft.role === Role.Leader);
}

/** Returns the nodes.conf that lists these machines. */
export function listMachines(machines: readonly Machine[]): ClusterConfig {
  const lines = machines.map(({ name, port }, id) => `${id} ${name} ${port}`);
  return parseNodesConf('nodes.conf', lines.join('\n'));
}

/** Gives a machine the flags with which it joins through others. */
export function pointAt(machine: Machine, others: readonly Machine[]): void {
  const endpoints = others
    .filter((each) => each !== machine)
    .map(({ name, port }) => `${name}:${port}`);
  if (endpoints.length > 0) machine.flags = { kind: 'join', endpoints };
}

/** Adds a spare machine, removes a member, or does both in one change. */
export async function changeCluster(
  site: Site,
  adds: boolean,
  removed: Machine | undefined,
): Promise<void> {
  await waitFor(site, CHANGE_MS_MAX, () => leadersOf(site).length > 0);
  const leader = leadersOf(site)[0];
  if (leader === undefined) return;
  const records = leader.member!.raft.configuration.roster?.members ?? [];
  const spare = adds ? site.machines.find(({ flags }) => flags === undefined) : undefined;
  const id = records.find(({ port }) => port === removed?.port)?.id;
  if (spare !== undefined) {
    report(site, 'member joins', [spare]);
    pointAt(
      spare,
      site.machines.filter(({ port }) => records.some((each) => each.port === port)),
    );
    spare.protocolVersion = leader.protocolVersion;
    spare.start();
    await waitFor(site, CHANGE_MS_MAX, () => isVoter(spare));
  }
  if (id === undefined || removed === undefined) return;
  report(site, 'member removed', [removed]);
  await waitFor(site, CHANGE_MS_MAX, () => {
    const current = leadersOf(site).find(({ state }) => state?.history === leader.state?.history);
    if (current === undefined) return false;
    if (!current.member!.store.applied().configuration.voters.includes(id)) return true;
    changeMembers(current, [{ kind: MemberStepKind.Remove, id }]);
    return false;
  });
}

function isVoter({ run }: Machine): boolean {
  const member = run?.member;
  if (member === undefined || member.isInstalling) return false;
  const { voters, outgoing } = member.store.applied().configuration;
  return voters.includes(member.raft.id) && outgoing.length === 0;
}

/** The arguments of `snapshot restore`. */
export type Restore = {
  readonly backup: Tables;
  readonly cluster: ClusterConfig;
  readonly nodeId: number;
  readonly bumpRevision: number;
};

/** Restores a backup into a new volume with the production code, and returns the volume. */
export async function restoreVolume(
  site: Site,
  machine: Machine,
  restore: Restore,
): Promise<Volume> {
  const { backup, cluster, nodeId, bumpRevision } = restore;
  const volume = site.createVolume();
  const pairs = backup.flatMap((table, number) =>
    table.keys.map((key) => ({ table: number as Table, ...table.pairs.get(key)! })),
  );
  const hash = createHash('sha256');
  for (const { key, value } of pairs) hash.update(key).update(value);
  const fill: FillStore = (load) => {
    for (const { table, key, value } of pairs) load.put(table, key, value);
    return load.end();
  };
  const changes = { bumpRevision, marksCompacted: bumpRevision > 0 };
  const options = {
    ...changes,
    dataDir: DATA_DIR,
    nodeId,
    bornId: cluster.clusterId,
    clusterId: restoredClusterId(cluster.clusterId, hash.digest(), '', bumpRevision),
    configuration: firstConfiguration(cluster.nodes),
    fill,
  };
  const user = { mounted: () => volume, onSetAside: () => {}, onStamped: () => {} };
  const process = site.world.spawn(machine.host);
  await fillDirectory(DATA_DIR, options, machine.restoreMachine(process, volume, user));
  return volume;
}
