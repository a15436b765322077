/**
 * Data directory faults: a directory is wiped, corrupted, rolled back, duplicated, or left over
 * from an earlier cluster.
 *
 * This simulator's checks assume one history, so the faults strike one at a time, and after every
 * member has stored the incarnations of the others. test/support/sim/recovery/ combines them
 * freely.
 */

import { type CoreMessage, MessageType, Role } from '../../../include/node.ts';
import { ConnectionRole, PROTOCOL_VERSION } from '../../../include/rpc.ts';
import type { Random } from '../../base/random.ts';
import { lastIndex } from '../../node/raft/raft.ts';
import { isStoreBlank } from '../../node/standing/client-data.ts';
import { committedConfiguration } from '../../node/standing/evidence.ts';
import { writeHello } from '../../rpc/codecs/connection.ts';
import { writeIntroduction } from '../../rpc/codecs/introduction.ts';
import { writeMessage } from '../../rpc/codecs/raft.ts';
import type { SimCluster } from '../cluster/cluster.ts';
import type { SimNode } from '../cluster/sim-node.ts';
import { type DirectoryImage, EMPTY_IMAGE } from '../disk/sim-directory.ts';
import { type Fault, isolate, later, leaderOf } from './fault-kinds.ts';
import type { FaultTargets } from './fault-targets.ts';
import { bytesOf } from './frames.ts';
import { forgeMessages } from './non-member.ts';

/** Longest step of an accident, in milliseconds. Three steps fit before the recovery checks. */
const STEP_MS_MAX = 900;

/** Clusters in which every member has once stored a record of every other. */
const withStoredIncarnations = new WeakSet<SimCluster>();

/** Clusters with an accident that has steps left. */
const busy = new WeakSet<SimCluster>();

/** All data directory faults. */
export const DIRECTORY_FAULTS: readonly Fault[] = [
  directoryFault('wiped directory', async (targets, node, random) => {
    await letOthersLag(targets, node, random);
    replace(node, EMPTY_IMAGE);
    if (random.below(2) === 0) killLeader(targets, random);
    targets.network.heal();
  }),
  directoryFault('wiped directory returns', async (targets, node, random) => {
    await letOthersLag(targets, node, random);
    const old = replace(node, EMPTY_IMAGE);
    await pause(targets, random);
    replace(node, old);
    if (random.below(2) === 0) killLeader(targets, random);
    targets.network.heal();
  }),
  directoryFault('duplicated directory', async (targets, node, random) => {
    const duplicate = targets.cluster.createDuplicate(node);
    duplicate.directory.load(replace(node, EMPTY_IMAGE));
    duplicate.start();
    await pause(targets, random, 3);
    duplicate.retire('kill');
  }),
  directoryFault('damaged log', async (_victims, node) => {
    // Without incarnations in its store, the member would refuse to start and need an operator.
    if (!hasFlushedIncarnations(node)) return;
    node.crash('kill');
    node.corruptWal();
    node.start();
  }),
  directoryFault('rolled-back directory', async (targets, node, random) => {
    const old = node.directory.save();
    await pause(targets, random);
    if (isCoveredByOthers(targets, node)) replace(node, old);
  }),
  { name: 'member of an earlier cluster', weight: 2, inject: connectAsEarlierCluster },
];

function directoryFault(
  name: string,
  applyFault: (targets: FaultTargets, node: SimNode, random: Random) => Promise<void>,
): Fault {
  const inject: Fault['inject'] = (targets, random) => {
    const { cluster, world } = targets;
    if (!isTolerable(cluster)) return undefined;
    const node = cluster.nodes[random.below(cluster.nodes.length)]!;
    busy.add(cluster);
    applyFault(targets, node, random).then(
      () => busy.delete(cluster),
      (cause) => world.fail(cause),
    );
    return node.options.host.name;
  };
  return { name, weight: 3, inject };
}

function isTolerable(cluster: SimCluster): boolean {
  const { nodes } = cluster;
  if (!cluster.isFixed || nodes.length < 3 || busy.has(cluster)) return false;
  if (!nodes.every((node) => cluster.isAdmitted(node))) return false;
  if (nodes.some(({ isCorrupt, isWalCorrupted }) => isCorrupt || isWalCorrupted)) return false;
  // An uncommitted entry may still exclude a member whose old directory has returned.
  const records = nodes.flatMap(({ configuration }) => configuration?.incarnations?.members ?? []);
  if (records.some(({ isAdmitted }) => !isAdmitted)) return false;
  if (nodes.every((node) => hasStoredAll(node, nodes.length))) withStoredIncarnations.add(cluster);
  return withStoredIncarnations.has(cluster);
}

/** Returns whether a member's store knows the incarnations, so that it can rejoin without a WAL. */
export function hasFlushedIncarnations({ node }: SimNode): boolean {
  if (node === undefined || node.member.isInstalling) return false;
  const { raft, store } = node.member;
  const { index, configuration } = raft.configurations.at(-1)!;
  return configuration.incarnations !== undefined && store.durableApplied() >= index;
}

function hasStoredAll({ node }: SimNode, count: number): boolean {
  if (node === undefined) return false;
  const { raft } = node.member;
  const isDurable = raft.writes.persistedIndex >= raft.log.commitIndex;
  return isDurable && committedConfiguration(raft).incarnations?.members.length === count;
}

/**
 * Returns whether all others follow one leader and have stored what a member has. A rollback then
 * loses nothing, even if the leader dies before it can reveal the rollback.
 */
function isCoveredByOthers({ cluster }: FaultTargets, victim: SimNode): boolean {
  const own = victim.node?.member.raft;
  const leader = cluster.find(own?.leader ?? -1)?.node?.member.raft;
  if (own?.role !== Role.Follower || leader?.role !== Role.Leader) return false;
  return cluster.nodes.every(({ node }) => {
    const raft = node?.member.raft;
    if (raft === own) return true;
    if (raft?.term !== own.term || raft.leader !== own.leader) return false;
    return (
      raft.writes.persistedTerm === own.term &&
      leader.progress.get(raft.id)!.match >= lastIndex(own)
    );
  });
}

/** Restarts a member on another directory. @returns the directory that it had */
function replace(node: SimNode, image: DirectoryImage): DirectoryImage {
  node.crash('kill');
  const old = node.directory.save();
  node.directory.load(image);
  node.start();
  return old;
}

/** Partitions a minority away, so that committing new entries depends on the victim's copy. */
async function letOthersLag(targets: FaultTargets, victim: SimNode, random: Random): Promise<void> {
  const { nodes } = targets.cluster;
  const leader = leaderOf(targets);
  const others = nodes.filter((node) => node !== victim && node !== leader);
  for (const { options } of others.slice(0, (nodes.length - 1) / 2)) {
    isolate(targets, options.host, 'both ways');
  }
  await pause(targets, random);
}

function killLeader(targets: FaultTargets, random: Random): void {
  const leader = leaderOf(targets);
  leader?.crash('kill');
  later(targets, random.below(3 * STEP_MS_MAX), () => leader?.start());
}

function pause(targets: FaultTargets, random: Random, steps = 1): Promise<void> {
  return new Promise((resolve) => later(targets, random.below(steps * STEP_MS_MAX), resolve));
}

/** While a member is down, a member of an earlier cluster connects with its id and a later term. */
function connectAsEarlierCluster(targets: FaultTargets, random: Random): string | undefined {
  const { cluster, network, clients } = targets;
  const absent = cluster.nodes.find(({ process }) => process === undefined);
  const target = cluster.nodes[random.below(cluster.nodes.length)];
  const raft = target?.node?.member.raft;
  const process = clients()[0]?.process;
  if (!absent || !target || !raft || !process) return undefined;
  const identity = committedConfiguration(raft).incarnations?.cluster;
  // A member without client data rightly yields to that cluster. The recovery simulator covers it.
  if (identity === undefined || isStoreBlank(target.node!.member.store)) return undefined;

  const wire = network.dialerFor(process)('', target.options.port);
  wire.on('error', () => {});
  wire.resume();
  const { clusterId } = target.options.cluster;
  const hello = { version: PROTOCOL_VERSION, role: ConnectionRole.Peer, clusterId };
  const own = target.node!.member.cluster.incarnationGuard.introduce(absent.id);
  const evidence = { ...own.evidence, hasMajority: false, ancestors: [] };
  const claim = { ...own, incarnation: 1, isUpgraded: false, recorded: 2, evidence };
  const isAppend = ({ type }: CoreMessage): boolean => type === MessageType.Append;
  const append = forgeMessages(raft, raft.term + 10).find(isAppend)!;
  wire.write(bytesOf((w) => writeHello(w, { ...hello, nodeId: absent.id, targetId: raft.id })));
  wire.write(bytesOf((w) => writeIntroduction(w, { ...claim, cluster: identity - 1 })));
  wire.write(bytesOf((w) => writeMessage(w, { ...append, from: absent.id })));
  later(targets, STEP_MS_MAX, () => wire.destroy());
  return `as ${absent.id} at ${target.options.host.name}`;
}
