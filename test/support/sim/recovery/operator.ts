/** The operator's procedures: founding, growing, shrinking, backing up, restoring and joining. */

import { createHash } from 'node:crypto';
import { Table } from '../../../../include/kvstore.ts';
import { MemberStepKind } from '../../../../include/members.ts';
import { type ClusterConfig, Role } from '../../../../include/node.ts';
import type { Placement } from '../../../../include/placement.ts';
import { PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import { saveClusterVersion } from '../../../../src/kvstore/records/cluster-version.ts';
import { encodeLineage, LINEAGE_KEY } from '../../../../src/kvstore/records/lineage.ts';
import type { FillStore } from '../../../../src/kvstore/snapshots/restore.ts';
import { isMember } from '../../../../src/model/configuration.ts';
import { parseNodesConf } from '../../../../src/node/peers/nodes-conf.ts';
import { firstConfiguration } from '../../../../src/node/peers/roster.ts';
import { fillDirectory, restoredClusterId } from '../../../../src/node/start/restore.ts';
import { AUTOMATIC_ORIGIN } from '../../../../src/node/start/standing-files.ts';
import { EventKind } from '../../../../src/sim/world/host.ts';
import type { Archive } from './backups.ts';
import type { Machine, Run } from './machine.ts';
import type { Site } from './site.ts';
import { DATA_DIR, type Volume } from './volume.ts';
import { changeMembers } from './workload.ts';

/** Milliseconds between two checks of a condition that the operator waits for. */
const WAIT_POLL_MS = 100;

/** The operator gives up on a membership change after this many milliseconds. */
export const CHANGE_MS_MAX = 4_000;

/** The flags that a joining member has besides its endpoints. */
type JoinRole = { readonly isLearner?: boolean; readonly placement?: Placement };

/** A learner at a second site. */
export const STANDBY: JoinRole = {
  isLearner: true,
  placement: { zone: 'west', leaderPriority: 0 },
};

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

/** Returns the members that consider themselves leaders, apart from staging. */
export function leadersOf(site: Site): readonly Run[] {
  return site.runs.filter(
    ({ member, machine }) => member?.raft.role === Role.Leader && !site.staging.has(machine),
  );
}

/** Returns the nodes.conf that lists these machines. */
export function listMachines(
  machines: readonly Machine[],
  attributes: readonly string[] = [],
): ClusterConfig {
  const lines = machines.map(
    ({ name, port }, id) => `${id} ${name} ${port} ${attributes[id] ?? ''}`,
  );
  return parseNodesConf('nodes.conf', lines.join('\n'));
}

/** Gives a machine the flags with which it joins through others. */
export function pointAt(machine: Machine, others: readonly Machine[], role: JoinRole = {}): void {
  const endpoints = others.filter((each) => each !== machine).map(({ endpoint }) => endpoint);
  if (endpoints.length > 0) machine.flags = { kind: 'join', endpoints, ...role };
}

/** Adds a spare machine, removes a member, or does both in one change. */
export async function changeCluster(
  site: Site,
  adds: boolean,
  removed: Machine | undefined,
  role: JoinRole = {},
): Promise<void> {
  await waitFor(site, CHANGE_MS_MAX, () => leadersOf(site).length > 0);
  const leader = leadersOf(site)[0];
  if (leader === undefined) return;
  const records = leader.member!.raft.configuration.roster?.members ?? [];
  const spare = adds ? site.spare : undefined;
  const id = records.find(({ port }) => port === removed?.port)?.id;
  if (spare !== undefined) {
    report(site, role.isLearner ? 'learner joins' : 'member joins', [spare]);
    pointAt(
      spare,
      site.machines.filter(({ port }) => records.some((each) => each.port === port)),
      role,
    );
    spare.protocolVersion = leader.protocolVersion;
    spare.start();
    await waitFor(site, CHANGE_MS_MAX, () => hasJoined(spare));
  }
  if (id === undefined || removed === undefined) return;
  report(site, 'member removed', [removed]);
  await waitFor(site, CHANGE_MS_MAX, () => {
    const current = leadersOf(site).find(({ state }) => state?.history === leader.state?.history);
    if (current === undefined) return false;
    if (!isMember(current.member!.store.applied().configuration, id)) return true;
    changeMembers(current, [{ kind: MemberStepKind.Remove, id }]);
    return false;
  });
}

/** Returns whether a machine's member has the role that its flags ask for. */
export function hasJoined({ run, flags }: Machine): boolean {
  const member = run?.member;
  if (member === undefined || member.isInstalling) return false;
  const { voters, learners, outgoing } = member.store.applied().configuration;
  const peers = flags?.kind === 'join' && flags.isLearner ? learners : voters;
  return peers.includes(member.raft.id) && outgoing.length === 0;
}

/** An amount for `--bump-revision`. */
export const BUMP_REVISION = 1_000_000;

/** The arguments of `snapshot restore` and `backup restore`. */
export type Restore = {
  readonly backup: Archive;
  readonly cluster: ClusterConfig;
  readonly nodeId: number;
  readonly bumpRevision: number;
  readonly isAutomatic?: boolean;
};

/** Restores a backup into a new volume with the production code, and returns the volume. */
export async function restoreVolume(
  site: Site,
  machine: Machine,
  restore: Restore,
): Promise<Volume> {
  const { backup, cluster, nodeId, bumpRevision } = restore;
  const volume = site.createVolume();
  const pairs = backup.tables.flatMap((table, number) =>
    table.keys.map((key) => ({ table: number as Table, ...table.pairs.get(key)! })),
  );
  const hash = createHash('sha256');
  for (const { key, value } of pairs) hash.update(key).update(value);
  const fill: FillStore = async (load) => {
    for (const { table, key, value } of pairs) load.put(table, key, value);
    const map = await load.end();
    if (backup.ancestors?.length) map.put(Table.Meta, LINEAGE_KEY, encodeLineage(backup.ancestors));
    return map;
  };
  // The previous release keeps a skipping store at its own version, and gives it another id.
  const isOldSkip = machine.protocolVersion < PROTOCOL_VERSION && bumpRevision !== 0;
  const token = isOldSkip ? `${backup.timeline} previous release` : backup.timeline;
  const changes = { bumpRevision, marksCompacted: bumpRevision > 0 };
  const options = {
    ...changes,
    dataDir: DATA_DIR,
    nodeId,
    bornId: cluster.clusterId,
    clusterId: restoredClusterId(cluster.clusterId, hash.digest(), token, bumpRevision),
    configuration: firstConfiguration(cluster.nodes),
    fill,
    timeline: backup.timeline,
    ...(restore.isAutomatic && { origin: AUTOMATIC_ORIGIN }),
  };
  const user = { mounted: () => volume, onSetAside: () => {}, onStamped: () => {} };
  const process = site.world.spawn(machine.host);
  await fillDirectory(DATA_DIR, options, machine.restoreMachine(process, volume, user));
  if (isOldSkip) {
    const map = await volume.home.open();
    saveClusterVersion(map, machine.protocolVersion);
    await map.flush();
    await map.close();
  }
  volume.provenance.restoredMs = site.world.nowMs;
  return volume;
}
