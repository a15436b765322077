/**
 * Data directory faults: a directory is wiped, corrupted, rolled back, duplicated, or left over
 * from an earlier cluster.
 *
 * They are only injected where docs/OPERATIONS.md says that kvorum detects them: one at a time, and
 * after every member has stored the incarnations of the others.
 */

import { type Message, MessageType, Role } from '../../include/node.ts';
import { ConnectionRole, PROTOCOL_VERSION } from '../../include/rpc.ts';
import { committedConfiguration } from '../../src/node/incarnation/introductions.ts';
import { lastIndex } from '../../src/node/raft/raft.ts';
import type { Random } from '../../src/random.ts';
import { writeHello } from '../../src/rpc/codecs/connection.ts';
import { writeIntroduction } from '../../src/rpc/codecs/introduction.ts';
import { writeMessage } from '../../src/rpc/codecs/raft.ts';
import { bytesOf } from '../rpc/frames.ts';
import type { SimCluster } from './cluster.ts';
import { type Fault, isolate, later, leaderOf } from './fault-kinds.ts';
import { type DirectoryImage, EMPTY_IMAGE } from './sim-directory.ts';
import type { SimNode } from './sim-node.ts';
import { forge } from './stranger.ts';
import type { Victims } from './victims.ts';

/** Longest step of an accident, in milliseconds. Three steps fit before the recovery checks. */
const STEP_MS_MAX = 900;

/** Clusters in which every member has once stored a record of every other. */
const acquainted = new WeakSet<SimCluster>();

/** Clusters with an accident that has steps left. */
const busy = new WeakSet<SimCluster>();

/** All data directory faults. */
export const DIRECTORY_FAULTS: readonly Fault[] = [
  accident('wiped directory', async (victims, node, random) => {
    await letOthersLag(victims, node, random);
    replace(node, EMPTY_IMAGE);
    if (random.below(2) === 0) killLeader(victims, random);
    victims.network.heal();
  }),
  accident('wiped directory returns', async (victims, node, random) => {
    await letOthersLag(victims, node, random);
    const old = replace(node, EMPTY_IMAGE);
    await pause(victims, random);
    replace(node, old);
    if (random.below(2) === 0) killLeader(victims, random);
    victims.network.heal();
  }),
  accident('duplicated directory', async (victims, node, random) => {
    const twin = victims.cluster.createTwin(node);
    twin.directory.load(replace(node, EMPTY_IMAGE));
    twin.start();
    await pause(victims, random, 3);
    twin.retire('kill');
  }),
  accident('damaged log', async (_victims, node) => {
    // Without incarnations in its store, the member would refuse to start and need an operator.
    if (!hasFlushedIncarnations(node)) return;
    node.die('kill');
    node.rot();
    node.start();
  }),
  accident('rolled-back directory', async (victims, node, random) => {
    const old = node.directory.save();
    await pause(victims, random);
    if (isCoveredByOthers(victims, node)) replace(node, old);
  }),
  { name: 'member of an earlier cluster', weight: 2, strike: intrudeAsEarlier },
];

function accident(
  name: string,
  befall: (victims: Victims, node: SimNode, random: Random) => Promise<void>,
): Fault {
  const strike: Fault['strike'] = (victims, random) => {
    const { cluster, world } = victims;
    if (!isBearable(cluster)) return undefined;
    const node = cluster.nodes[random.below(cluster.nodes.length)]!;
    busy.add(cluster);
    befall(victims, node, random).then(
      () => busy.delete(cluster),
      (cause) => world.fail(cause),
    );
    return node.options.host.name;
  };
  return { name, weight: 3, strike };
}

function isBearable(cluster: SimCluster): boolean {
  const { nodes } = cluster;
  if (!cluster.isFixed || nodes.length < 3 || busy.has(cluster)) return false;
  if (!nodes.every((node) => cluster.isAdmitted(node) && !node.isCorrupt)) return false;
  // An uncommitted entry may still exclude a member whose old directory has returned.
  const records = nodes.flatMap(({ configuration }) => configuration?.incarnations?.members ?? []);
  if (records.some(({ isAdmitted }) => !isAdmitted)) return false;
  if (nodes.every((node) => hasStoredAll(node, nodes.length))) acquainted.add(cluster);
  return acquainted.has(cluster);
}

function hasFlushedIncarnations({ node }: SimNode): boolean {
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
function isCoveredByOthers({ cluster }: Victims, victim: SimNode): boolean {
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
  node.die('kill');
  const old = node.directory.save();
  node.directory.load(image);
  node.start();
  return old;
}

/** Partitions a minority away, so that committing new entries depends on the victim's copy. */
async function letOthersLag(victims: Victims, victim: SimNode, random: Random): Promise<void> {
  const { nodes } = victims.cluster;
  const leader = leaderOf(victims);
  const others = nodes.filter((node) => node !== victim && node !== leader);
  for (const { options } of others.slice(0, (nodes.length - 1) / 2)) {
    isolate(victims, options.host, 'both ways');
  }
  await pause(victims, random);
}

function killLeader(victims: Victims, random: Random): void {
  const leader = leaderOf(victims);
  leader?.die('kill');
  later(victims, random.below(3 * STEP_MS_MAX), () => leader?.start());
}

function pause(victims: Victims, random: Random, steps = 1): Promise<void> {
  return new Promise((resolve) => later(victims, random.below(steps * STEP_MS_MAX), resolve));
}

/** While a member is down, a member of an earlier cluster connects with its id and a later term. */
function intrudeAsEarlier(victims: Victims, random: Random): string | undefined {
  const { cluster, network, clients } = victims;
  const absent = cluster.nodes.find(({ process }) => process === undefined);
  const target = cluster.nodes[random.below(cluster.nodes.length)];
  const raft = target?.node?.member.raft;
  const process = clients()[0]?.process;
  if (!absent || !target || !raft || !process) return undefined;
  const identity = committedConfiguration(raft).incarnations?.cluster;
  if (identity === undefined) return undefined;

  const wire = network.wayOf(process)('', target.options.port);
  wire.on('error', () => {});
  wire.resume();
  const { clusterId } = target.options.cluster;
  const hello = { version: PROTOCOL_VERSION, role: ConnectionRole.Peer, clusterId };
  const claim = { incarnation: 1, isRejoining: false, isUpgraded: false, recorded: 2 };
  const isAppend = ({ type }: Message): boolean => type === MessageType.Append;
  const append = forge(raft, raft.term + 10).find(isAppend)!;
  wire.write(bytesOf((w) => writeHello(w, { ...hello, nodeId: absent.id, targetId: raft.id })));
  wire.write(bytesOf((w) => writeIntroduction(w, { ...claim, cluster: identity - 1 })));
  wire.write(bytesOf((w) => writeMessage(w, { ...append, from: absent.id })));
  later(victims, STEP_MS_MAX, () => wire.destroy());
  return `as ${absent.id} at ${target.options.host.name}`;
}
