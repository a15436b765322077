/**
 * One seeded run of a cluster under faults. Messages are dropped, duplicated and reordered, disks
 * sync late, members crash with partial writes, hints are wrong, and half of the runs change
 * membership. Every step is checked (safety.ts, checkRaft). The faults then stop, and the cluster
 * must commit a new entry.
 *
 * runChaos(seed, {}) reproduces a run exactly.
 */

import type { CoreMessage, CoreReady, Entry, NodeId } from '../../../../include/node.ts';
import {
  CoreMessageType,
  EntryType,
  MessageType,
  NO_ENTRIES,
  NO_NODE,
  ProposeResult,
  READ_ROUND_GAP_MS,
  Role,
} from '../../../../include/node.ts';
import { assert } from '../../../../src/base/assert.ts';
import { createRandom, type Random } from '../../../../src/base/random.ts';
import { unpackMessage } from '../../../../src/model/raft-message.ts';
import { awaitLastEntry } from '../../../../src/node/raft/follower-commit.ts';
import type { Raft } from '../../../../src/node/raft/raft.ts';
import {
  changeConfiguration,
  checkRaft,
  compact,
  configurationAt,
  electSoon,
  hasReady,
  peerLost,
  propose,
  readIndex,
  reportMessagesDropped,
  setTime,
  snapshotSent,
  step,
  tick,
  ticksToDue,
  transferLeader,
} from '../../../../src/node/raft/raft.ts';
import type { Cluster, Envelope, Member } from '../../../../src/sim/interaction/cluster.ts';
import {
  addMember,
  crash,
  createCluster,
  deliver,
  emptyDisk,
  memberOf,
  NO_MEMBERS,
  restart,
  syncMember,
  takeReady,
} from '../../../../src/sim/interaction/cluster.ts';
import type { Safety } from './safety.ts';
import {
  createSafety,
  watchLogs,
  watchMember,
  watchReadAsked,
  watchReadGranted,
} from './safety.ts';

/** A deliberate bug that the checks must catch. */
export type Canary = {
  /** Called after each step of a member. */
  readonly sabotage?: (member: Member, random: Random) => void;
};

/** The statistics of a run. */
export type Outcome = {
  readonly committed: number;
  readonly terms: number;
  readonly snapshots: number;
  readonly grants: number;
  readonly changes: number;
};

type World = {
  readonly cluster: Cluster;
  readonly safety: Safety;
  readonly random: Random;
  readonly canary: Canary;
  /** The probability of a fault. It is random, so that some seeds have few faults. */
  readonly faultPercent: number;
  /** A member that is temporarily partitioned from all others. */
  isolated: NodeId;
  /** Whether the membership changes. */
  readonly hasChanges: boolean;
  /** A member whose clock is slow. */
  readonly slow: NodeId;
  nextNumber: number;
  snapshots: number;
  grants: number;
  changes: number;
};

/** The cluster makes no progress although the faults have stopped. */
export class NoAgreement extends Error {}

const STEPS = 8_000;
/** A cluster must converge within this many fault-free rounds. An election takes 60. */
const CALM_TURNS_MAX = 2_000;
/** Members that start empty, in runs with membership changes. */
const JOINING: readonly NodeId[] = [5, 6];
const ALL_TYPES = Object.values(CoreMessageType);

/** Runs one seed. Throws if a property is violated. */
export function runChaos(seed: number, canary: Canary): Outcome {
  const world = createWorld(seed, canary);
  for (let i = 0; i < STEPS; i += 1) {
    const member = pickMember(world);
    takeStep(world, member);
    watch(world, member);
    if (i % 50 === 0) watchLogs(world.safety, world.cluster);
  }
  calmDown(world);
  const { safety, snapshots, grants, changes } = world;
  const { size: terms } = safety.leaders;
  return { committed: safety.committed.length, terms, snapshots, grants, changes };
}

function createWorld(seed: number, canary: Canary): World {
  const random = createRandom(seed);
  const voters = [0, 1, 2, 3, 4].slice(0, [1, 2, 3, 3, 3, 4, 5, 5][random.below(8)]);
  const learners = random.below(3) === 0 ? [7] : [];
  const cluster = createCluster(
    { voters, outgoing: [], learners },
    {
      heartbeatTicks: 2,
      electionTicks: 10,
      lostLeaderStaggerTicks: random.below(4),
      appendBytesMax: 40 + random.below(200),
      inflightMessagesMax: 1 + random.below(4),
      inflightBytesMax: 50 + random.below(500),
      uncommittedBytesMax: 1_000,
      randomOf: () => (bound) => random.below(bound),
    },
  );
  const hasChanges = random.below(2) === 0;
  if (hasChanges) for (const id of JOINING) addMember(cluster, id, emptyDisk(NO_MEMBERS));
  return {
    cluster,
    hasChanges,
    safety: createSafety(),
    random,
    canary,
    faultPercent: random.below(10),
    isolated: NO_NODE,
    slow: random.below(8),
    nextNumber: 1,
    snapshots: 0,
    grants: 0,
    changes: 0,
  };
}

/** Applies one random event to a member. */
function takeStep(world: World, member: Member): void {
  const { random } = world;
  if (!member.isUp) {
    if (random.below(20) === 0) revive(world, member);
    return;
  }
  if (random.below(100) < world.faultPercent) return takeFault(world, member);
  const choice = random.below(100);
  if (choice < 8) tickOne(world, member);
  else if (choice < 60) deliverOne(world);
  else if (choice < 74) take(world, member);
  else if (choice < 75) shrink(world, member);
  else if (choice < 88) syncMember(world.cluster, member, random.below(4));
  else if (choice < 94) proposeOne(world, member);
  else if (choice < 95) changeMembers(world, member);
  else ask(world, member);
}

function takeFault(world: World, member: Member): void {
  const { random, cluster } = world;
  const peer = pickMember(world).id;
  switch (random.below(12)) {
    case 0:
      crash(member, random.below(member.unsynced.length + 1));
      if (random.below(2) === 0) {
        for (const { raft } of cluster.members.values()) peerLost(raft, member.id);
      }
      break;
    case 1:
      peerLost(member.raft, peer);
      break;
    case 2:
      reportMessagesDropped(member.raft, peer);
      break;
    case 3:
      transferLeader(member.raft, peer);
      break;
    case 4:
      shrink(world, member);
      break;
    case 5:
      snapshotSent(member.raft, peer, random.below(2) === 0, random.below(100));
      break;
    case 6:
      world.isolated = random.below(2) === 0 ? member.id : NO_NODE;
      break;
    case 7:
      electSoon(member.raft);
      break;
    case 8:
      step(member.raft, senseless(world, member.id));
      break;
    default:
      cluster.wire.splice(0, random.below(cluster.wire.length + 1));
  }
}

/** Clocks differ: one member's runs at a quarter of the others' speed. */
function tickOne({ random, slow }: World, member: Member): void {
  if (member.id !== slow || random.below(4) === 0) tickChecked(member.raft);
  // This lets rounds of reads overlap.
  setTime(member.raft, member.raft.lease.nowMs + READ_ROUND_GAP_MS);
}

/** Ticks, and checks that a tick at which nothing is due only advances counters. */
function tickChecked(raft: Raft): void {
  const { role, term, leader, electionTimeoutTicks } = raft;
  const ticks = ticksToDue(raft);
  const hadReady = hasReady(raft);
  tick(raft);
  if (ticks === 1) return;
  assert(hasReady(raft) === hadReady, 'a tick that only counts says nothing', raft.id, ticks);
  assert(raft.role === role && raft.term === term, 'nor does it change a role', raft.id, role);
  assert(raft.leader === leader, 'nor a leader', raft.id, leader);
  assert(raft.electionTimeoutTicks === electionTimeoutTicks, 'nor a timeout', raft.id);
  assert(ticksToDue(raft) === ticks - 1, 'the one that is due comes nearer', raft.id, ticks);
}

/** Compacts applied entries. The log on disk is compacted only if no write is pending. */
function shrink({ random }: World, member: Member): void {
  compact(member.raft, member.applied.length - random.below(4));
  if (member.unsynced.length === 0 && !hasReady(member.raft)) compactDisk(member);
}

/** Delivers a random message, which reorders them. Sometimes drops or duplicates it. */
function deliverOne(world: World): void {
  const { random, cluster } = world;
  if (cluster.wire.length === 0) return;
  const slot = random.below(random.below(2) === 0 ? 1 : cluster.wire.length);
  const parcel = cluster.wire[slot]!;
  const isDoubled = random.below(100) < world.faultPercent;
  if (!isDoubled) cluster.wire.splice(slot, 1);
  if (random.below(100) < world.faultPercent) return;
  const { from, to } = parcel.message;
  if (from === world.isolated || to === world.isolated) return;
  handOver(world, parcel);
}

function handOver(world: World, parcel: Envelope): void {
  const receiver = world.cluster.members.get(parcel.message.to);
  if (receiver === undefined) return; // A response to a non-member.
  // A Ready holds one snapshot, so take the pending Ready before delivering another.
  if (parcel.snapshot !== undefined) take(world, receiver);
  deliver(world.cluster, parcel);
  watch(world, receiver);
}

function take(world: World, member: Member): void {
  const output = takeReady(world.cluster, member);
  if (output !== undefined) noteOutput(world, member, output);
}

function noteOutput(world: World, member: Member, output: CoreReady): void {
  if (output.snapshot !== undefined) world.snapshots += 1;
  world.grants += output.reads.length;
  for (const { type } of output.committed) {
    if (type === EntryType.Configuration && member.raft.role === Role.Leader) world.changes += 1;
  }
  for (const { id, index } of output.reads) watchReadGranted(world.safety, member.id, id, index);
}

function proposeOne(world: World, member: Member): void {
  const text = `${world.nextNumber}`.padEnd(1 + world.random.below(30), '.');
  const result = propose(member.raft, EntryType.Command, Buffer.from(text));
  if (result !== ProposeResult.Accepted) return;
  world.nextNumber += 1;
  if (world.random.below(2) === 0) awaitLastEntry(member.raft, pickMember(world).id);
}

/** Proposes random sets of voters and learners, with at least one voter. */
function changeMembers({ cluster, random, hasChanges }: World, member: Member): void {
  if (!hasChanges) return;
  const ids = [...cluster.members.keys()].sort((a, b) => a - b);
  const drawn = ids.map((id) => ({ id, part: random.below(3) }));
  const idsOf = (part: number): NodeId[] =>
    drawn.filter((one) => one.part === part).map(({ id }) => id);
  const voters = idsOf(0);
  if (voters.length === 0) voters.push(member.id);
  const learners = idsOf(1).filter((id) => !voters.includes(id));
  changeConfiguration(member.raft, { voters, outgoing: [], learners });
}

function ask(world: World, member: Member): void {
  const read = world.nextNumber;
  world.nextNumber += 1;
  watchReadAsked(world.safety, member.id, read);
  readIndex(member.raft, read);
}

function revive(world: World, member: Member): void {
  const { random, cluster } = world;
  const least = member.disk.snapshot.index;
  const lost = random.below(member.applied.length - least + 1);
  restart(cluster, member, member.applied.length - (random.below(2) === 0 ? 0 : lost));
}

function watch(world: World, member: Member): void {
  if (!member.isUp) return;
  world.canary.sabotage?.(member, world.random);
  checkRaft(member.raft);
  watchMember(world.safety, world.cluster, member);
}

/** Generates an invalid message, whose term is never later than the receiver's. */
function senseless(world: World, to: NodeId): CoreMessage {
  const { random } = world;
  const { term } = memberOf(world.cluster, to).raft;
  const type = ALL_TYPES[random.below(ALL_TYPES.length)]!;
  const isHarmful = type === MessageType.Vote || type === MessageType.VoteReply;
  const entry: Entry = { index: random.below(30), term, type: EntryType.Empty, data: Buffer.of() };
  return unpackMessage({
    type,
    // Use a non-member's ID, so that no member's message is forged.
    from: 50 + random.below(5),
    to,
    term: isHarmful ? random.below(term + 1) : Math.max(0, term - 1),
    index: random.below(50),
    logTerm: random.below(10),
    commit: random.below(50),
    context: random.below(5),
    reject: random.below(2) === 0,
    hint: random.below(50),
    entries: random.below(2) === 0 ? NO_ENTRIES : [entry],
  });
}

function pickMember({ cluster, random }: World): Member {
  const members = [...cluster.members.values()];
  return members[random.below(members.length)]!;
}

/** Returns the leader of the highest term. */
function leaderOf({ cluster }: World): Member | undefined {
  const leaders = [...cluster.members.values()].filter(({ raft }) => raft.role === Role.Leader);
  return leaders.sort((a, b) => b.raft.term - a.raft.term)[0];
}

/** Stops all faults. Every member must then apply a new entry within a bounded time. */
function calmDown(world: World): void {
  const { cluster } = world;
  const members = [...cluster.members.values()];
  for (const member of members) if (!member.isUp) restart(cluster, member, member.applied.length);
  // Report lost snapshots as failed, as a real node would.
  for (const { raft } of members) for (const { id } of members) snapshotSent(raft, id, false, 0);
  let marker = 0;
  for (let turn = 0; turn < CALM_TURNS_MAX; turn += 1) {
    for (const member of members) {
      if (turn % 4 === 0) tickChecked(member.raft);
      take(world, member);
      syncMember(cluster, member, member.unsynced.length);
      watch(world, member);
    }
    for (const parcel of cluster.wire.splice(0)) handOver(world, parcel);
    const leader = leaderOf(world);
    if (marker === 0 && leader !== undefined && turn > 200) {
      const before = world.nextNumber;
      proposeOne(world, leader);
      if (world.nextNumber > before) marker = leader.raft.log.entries.at(-1)!.index;
    }
    const followers = members.filter(({ id }) => leader?.raft.progress.has(id));
    if (marker > 0 && followers.every(({ applied }) => applied.length >= marker)) {
      watchLogs(world.safety, cluster);
      return;
    }
  }
  throw new NoAgreement(`no agreement within ${CALM_TURNS_MAX} calm turns`);
}

/** Removes the entries that the core has compacted from the disk's log. */
function compactDisk(member: Member): void {
  const { disk, raft } = member;
  const { startIndex, startTerm } = raft.log;
  if (startIndex <= disk.snapshot.index) return;
  disk.entries = disk.entries.filter((entry) => entry.index > startIndex);
  disk.snapshot = {
    index: startIndex,
    term: startTerm,
    configuration: configurationAt(raft, startIndex),
  };
}
