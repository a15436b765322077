/**
 * The state of one core: a plain object, made by createRaft, changed only by the functions of this
 * folder. Others read it through status.ts.
 *
 * Server state as in figure 3.1 of the thesis (term, vote, log, commit index; next and match index
 * by peer), and what kvorum adds: reads, transfer, hints, and the queues that a Ready empties.
 */

import type {
  Configuration,
  DirectoryClaim,
  LogIndex,
  Message,
  NodeId,
  RaftEvent,
  RaftOptions,
  ReadGrant,
  ReadLeaseOptions,
  SnapshotMeta,
  SnapshotWanted,
  Term,
} from '../../../include/node.ts';
import { NO_NODE, Role, TERM_MAX } from '../../../include/node.ts';
import { assert } from '../../assert.ts';
import type { Configurations } from './configurations.ts';
import { configurationAsOf, createConfigurations, newestOf } from './configurations.ts';
import { isAdmitted } from './incarnations.ts';
import type { Log } from './log.ts';
import { createLog, lastIndexOf, lastTermOf } from './log.ts';
import type { Progress } from './progress.ts';
import { createProgress, resetProgress } from './progress.ts';
import type { Writes } from './writes.ts';
import { createWrites } from './writes.ts';

const NO_LEASE: ReadLeaseOptions = { promiseMs: 0, nowMs: 0, boundMs: 0 };

/** The options that stay in force. */
export type RaftSettings = Omit<
  RaftOptions,
  'id' | 'snapshot' | 'hardState' | 'entries' | 'applied' | 'readLease' | 'claim'
>;

/** A read that waits for a read index. */
export type PendingRead = {
  /** The member that asks; the own id for a read of this member. */
  readonly from: NodeId;
  /** Of this member: the number given to readIndex. Of another: its read sequence. */
  readonly id: number;
};

/** The reads of one member; read-index.ts tells how they move. */
export type Reads = {
  /** Of the newest round; never used twice, not even across restarts but for chance. */
  sequence: number;
  /** Asked since the running round began. */
  open: PendingRead[];
  /** Of the round under way; empty when none is. */
  running: PendingRead[];
  /** On a leader: the commit index when the round began. */
  runningIndex: LogIndex;
  /** On a follower: how long the leader has owed an answer. */
  runningTicks: number;
};

/** Time and promises; read-lease.ts tells what they are for. All in milliseconds of its clock. */
export type ReadLease = {
  /** As told last. */
  nowMs: number;
  /** For how long it promises its leader to elect nobody else, and asks others to; 0: not. */
  readonly promiseMs: number;
  /** Until then it has promised. */
  boundUntilMs: number;
  /** On a leader: when it was asked for a read index last. */
  readMs: number;
  /** On a leader: it has told another to campaign, and cannot rely on promises in this term. */
  isGivenUp: boolean;
  /** Rounds of reads that a lease has granted, since the start. */
  leasedRounds: number;
};

/** What the next Ready will hand out. */
export type Outbox = {
  messages: Message[];
  messagesAfterSync: Message[];
  snapshot: SnapshotMeta | undefined;
  reads: ReadGrant[];
  readsRefused: number[];
  snapshotsWanted: SnapshotWanted[];
  events: RaftEvent[];
};

/** One core. */
export type Raft = {
  readonly id: NodeId;
  readonly settings: RaftSettings;
  /** The data directory that this member runs on; undefined if incarnations are not used. */
  claim: DirectoryClaim | undefined;

  term: Term;
  vote: NodeId;
  role: Role;
  leader: NodeId;
  readonly log: Log;
  readonly writes: Writes;

  /** Those that the log holds; `configuration` is the last one, in force. */
  readonly configurations: Configurations;
  configuration: Configuration;
  /** All members by id, this one included. */
  readonly progress: Map<NodeId, Progress>;
  /** All but this one, ascending; and the seats of the voters: see assignSeats. */
  others: Progress[];
  voters: Progress[];
  outgoing: Progress[];

  /** Answers to the campaign under way, the own one included. */
  readonly votes: Map<NodeId, boolean>;
  /**
   * Since a leader was heard of, a vote was granted or a campaign began; on a leader, since it last
   * checked its quorum.
   */
  electionElapsedTicks: number;
  /** When electionElapsedTicks reaches it, this member campaigns. */
  electionTimeoutTicks: number;
  heartbeatElapsedTicks: number;
  /** Since a leader was heard of. */
  silentTicks: number;
  /** The term when the time began within which terms may grow by TERM_JUMP_MAX: admission.ts. */
  windowTerm: Term;
  windowTicks: number;
  /** Whether a term was refused, and reported, within that time. */
  hasReportedTerm: boolean;
  /** Campaigns that may still follow each other quickly; 0 outside a hinted election. */
  hastyCampaignsLeft: number;
  /** Members whose connection broke and that were neither reached nor heard of since. */
  readonly lostPeers: Set<NodeId>;

  /** It holds other entries than its leader, or as a leader than most voters: agreement.ts. */
  isContradicted: boolean;
  /** It does not campaign: see abstain.ts. */
  isAbstaining: boolean;
  /** It does not campaign yet, because a peer may know that its directory is a replacement. */
  isAwaitingPeers: boolean;
  /** A leader has contradicted entries that are committed here: see memory-loss.ts. Final. */
  isDiverged: boolean;

  /** On a leader: the index of its first entry; reads wait until that is committed (thesis 6.4). */
  termStartIndex: LogIndex;
  /** On a leader: the bytes of the entries behind the commit index. */
  uncommittedBytes: number;
  /** On a leader: some peer may have something to be sent. */
  areAppendsDue: boolean;
  transferTarget: NodeId;
  transferElapsedTicks: number;

  readonly reads: Reads;
  readonly lease: ReadLease;
  readonly outbox: Outbox;
};

/**
 * Makes a core from what the disk holds. It starts as a follower.
 *
 * A log whose last entry is of a later term than the hard state is what a crash between two records
 * of one write leaves: that write was never confirmed, so no vote of that term was sent either.
 */
export function createRaft(options: RaftOptions): Raft {
  checkOptions(options);
  const { id, snapshot, hardState, entries, applied, readLease, claim, ...settings } = options;
  const log = createLog(snapshot, entries, hardState.commit, applied, settings.checksum);
  const configurations = createConfigurations(snapshot.index, snapshot.configuration, entries);
  const { configuration } = newestOf(configurations);
  const isTorn = lastTermOf(log) > hardState.term;
  const raft: Raft = {
    id,
    settings,
    claim,
    term: isTorn ? lastTermOf(log) : hardState.term,
    vote: isTorn ? NO_NODE : hardState.vote,
    role: Role.Follower,
    leader: NO_NODE,
    log,
    writes: createWrites({ ...hardState, commit: log.commitIndex }, lastIndexOf(log)),
    configurations,
    configuration,
    progress: new Map(),
    others: [],
    voters: [],
    outgoing: [],
    votes: new Map(),
    electionElapsedTicks: 0,
    electionTimeoutTicks: 0,
    heartbeatElapsedTicks: 0,
    silentTicks: 0,
    windowTerm: isTorn ? lastTermOf(log) : hardState.term,
    windowTicks: 0,
    hasReportedTerm: false,
    hastyCampaignsLeft: 0,
    lostPeers: new Set(),
    isContradicted: false,
    isAbstaining: false,
    isAwaitingPeers: false,
    isDiverged: false,
    termStartIndex: 0,
    uncommittedBytes: 0,
    areAppendsDue: false,
    transferTarget: NO_NODE,
    transferElapsedTicks: 0,
    reads: createReads(settings),
    lease: createLease(readLease),
    outbox: createOutbox(),
  };
  installConfiguration(raft, configuration);
  drawElectionTimeout(raft);
  return raft;
}

/** Returns whether this member's data directory is admitted, as far as it knows. */
export function isSelfAdmitted({ configuration, id, claim }: Raft): boolean {
  return isAdmitted(configuration, id, claim);
}

/** Returns whether the configuration lists this member as a voter. */
export function isVoter(raft: Raft): boolean {
  const { voters, outgoing } = raft.configuration;
  return voters.includes(raft.id) || outgoing.includes(raft.id);
}

/**
 * Whether this member may campaign: its vote counts, or it did until an entry that may not be
 * committed. Then its log may be the only one that can win, though its own vote does not count in
 * it (thesis 4.2.2).
 */
export function mayCampaign(raft: Raft): boolean {
  if (raft.isAbstaining || raft.isAwaitingPeers || raft.isDiverged) return false;
  if (!isSelfAdmitted(raft)) return false;
  if (isVoter(raft)) return true;
  const { configurations, log, id } = raft;
  if (newestOf(configurations).index <= log.commitIndex) return false;
  const { voters, outgoing } = configurationAsOf(configurations, log.commitIndex);
  return voters.includes(id) || outgoing.includes(id);
}

/**
 * Draws the next election timeout: from [n, 2n) ticks, so that members rarely campaign together
 * (thesis 3.4). After a hint that the leader is gone, from a range as wide as the voters are many,
 * in units of the stagger, for a bounded number of campaigns: see hints.ts.
 */
export function drawElectionTimeout(raft: Raft): void {
  const { electionTicks, lostLeaderStaggerTicks, randomBelow } = raft.settings;
  const staggerTicks = Math.max(1, lostLeaderStaggerTicks);
  const hastyTicks = staggerTicks * (1 + raft.voters.length);
  raft.electionTimeoutTicks =
    raft.hastyCampaignsLeft > 0 && hastyTicks < electionTicks
      ? staggerTicks + randomBelow(hastyTicks - staggerTicks)
      : electionTicks + randomBelow(electionTicks);
}

/**
 * The ticks after which this member, which does not lead, campaigns. Never in haste while its
 * election is only slow: another would wait for the same disks, and end the votes that others gave.
 */
export function campaignTicks(raft: Raft): number {
  const { electionTimeoutTicks, settings } = raft;
  if (!awaitsVotes(raft)) return electionTimeoutTicks;
  return Math.max(electionTimeoutTicks, settings.electionTicks);
}

/** Whether a candidate's own vote is on its way to the disk, or nobody has refused it yet. */
function awaitsVotes({ role, votes, id }: Raft): boolean {
  if (role !== Role.Candidate) return false;
  return !votes.has(id) || ![...votes.values()].includes(false);
}

/** Makes the last configuration of the log the one in force, if it is not yet. */
export function enforceConfiguration(raft: Raft): void {
  const { index, configuration } = newestOf(raft.configurations);
  if (configuration === raft.configuration) return;
  installConfiguration(raft, configuration);
  raft.outbox.events.push({ kind: 'configuration', index, of: configuration });
}

/** Progress is kept of members that stay. */
function installConfiguration(raft: Raft, configuration: Configuration): void {
  const { voters, outgoing, learners } = configuration;
  const { inflightMessagesMax, inflightBytesMax } = raft.settings;
  raft.configuration = configuration;
  const ids = new Set([...voters, ...outgoing, ...learners]);
  for (const id of raft.progress.keys()) {
    if (ids.has(id)) continue;
    raft.progress.delete(id);
    raft.lostPeers.delete(id);
  }
  for (const id of ids) {
    if (raft.progress.has(id)) continue;
    const progress = createProgress(id, inflightMessagesMax, inflightBytesMax);
    resetProgress(progress, lastIndexOf(raft.log));
    if (id === raft.id) progress.claim = raft.claim;
    // It had no time yet to be heard of: the next check of the quorum must not count that.
    progress.isActive = raft.role === Role.Leader;
    raft.progress.set(id, progress);
  }
  assignSeats(raft);
}

/**
 * Decides whose progress counts towards majorities. A voter that is not admitted still raises the
 * size of a majority, but its seat holds an empty progress that never advances.
 */
export function assignSeats(raft: Raft): void {
  const { configuration } = raft;
  const { voters, outgoing } = configuration;
  const members = [...raft.progress.values()].sort((a, b) => a.id - b.id);
  for (const member of members) {
    const isListed = voters.includes(member.id) || outgoing.includes(member.id);
    member.isLearner = !isListed || !isAdmitted(configuration, member.id, member.claim);
  }
  const seatOf = (member: Progress): Progress =>
    member.isLearner ? createProgress(member.id, 1, 1) : member;
  raft.others = members.filter((member) => member.id !== raft.id);
  raft.voters = members.filter((member) => voters.includes(member.id)).map(seatOf);
  raft.outgoing = members.filter((member) => outgoing.includes(member.id)).map(seatOf);
}

function createReads(settings: RaftSettings): Reads {
  // A late answer to a read of an earlier life must not answer one of this life: start elsewhere.
  const sequence = settings.randomBelow(2 ** 31) * 2 ** 20;
  return { sequence, open: [], running: [], runningIndex: 0, runningTicks: 0 };
}

function createLease(options: ReadLeaseOptions = NO_LEASE): ReadLease {
  const { promiseMs, nowMs, boundMs } = options;
  const readMs = Number.NEGATIVE_INFINITY;
  const boundUntilMs = nowMs + boundMs;
  return { nowMs, promiseMs, boundUntilMs, readMs, isGivenUp: false, leasedRounds: 0 };
}

function createOutbox(): Outbox {
  return {
    messages: [],
    messagesAfterSync: [],
    snapshot: undefined,
    reads: [],
    readsRefused: [],
    snapshotsWanted: [],
    events: [],
  };
}

function checkOptions(options: RaftOptions): void {
  const { id, hardState, heartbeatTicks, electionTicks } = options;
  assert(id >= 0, 'a member has an id', id);
  assert(heartbeatTicks > 0, 'heartbeats take time', heartbeatTicks);
  assert(electionTicks > heartbeatTicks, 'an election waits out a heartbeat', electionTicks);
  assert(options.lostLeaderStaggerTicks >= 0, 'a stagger is no time travel');
  assert(options.appendBytesMax > 0, 'an Append may carry something', options.appendBytesMax);
  assert(options.uncommittedBytesMax > 0, 'something may be proposed', options.uncommittedBytesMax);
  assert(hardState.term >= 0, 'terms count from 0', hardState.term);
  assert(hardState.term <= TERM_MAX, 'a term fits', hardState.term, TERM_MAX);
}
