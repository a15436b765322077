/**
 * The state of the Raft core: a plain object that createRaft creates and only the functions in this
 * folder modify. status.ts has accessors for other code, and raft.ts defines the common terms.
 *
 * It holds the server state of thesis figure 3.1 (term, vote, log, commit index, and next and match
 * index per peer), plus reads, leadership transfer, hints, and the queues that a Ready drains.
 */

import type {
  Configuration,
  CoreMessage,
  DirectoryClaim,
  EntriesWanted,
  LogIndex,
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
import { assert } from '../../base/assert.ts';
import type { Configurations } from './configurations.ts';
import { configurationAsOf, createConfigurations, latestConfiguration } from './configurations.ts';
import { isAdmitted } from './incarnations.ts';
import type { Log } from './log.ts';
import { createLog, endsBefore, lastIndexOf, lastTermOf } from './log.ts';
import type { Progress } from './progress.ts';
import { createProgress, resetProgress } from './progress.ts';
import type { Writes } from './writes.ts';
import { createWrites } from './writes.ts';

const NO_LEASE: ReadLeaseOptions = { promiseMs: 0, nowMs: 0, boundMs: 0 };

/** The options that the core keeps using after start-up. */
export type RaftSettings = Omit<
  RaftOptions,
  'id' | 'snapshot' | 'hardState' | 'entries' | 'applied' | 'readLease' | 'claim'
>;

/** A read that waits for a read index. */
export type PendingRead = {
  /** The requesting member; this member's id for a local read. */
  readonly from: NodeId;
  /** For a local read, the id passed to readIndex. Otherwise the requester's read sequence. */
  readonly id: number;
};

/** Reads that wait for one confirmation of the leader. */
export type ReadRound = {
  readonly sequence: number;
  readonly reads: readonly PendingRead[];
  /** On a leader: the read index, which was current when the round began. */
  readonly index: LogIndex;
};

/** A member's pending reads; see read-index.ts. */
export type Reads = {
  /** The latest round's number. It starts at random, so reuse after a restart is improbable. */
  sequence: number;
  /** When the latest round began, on the clock of ReadLease. */
  startedMs: number;
  /** Reads requested since the latest round began. */
  open: PendingRead[];
  /** The rounds in flight, oldest first. */
  readonly running: ReadRound[];
  /** On a follower: how long it has waited for the leader's next reply. */
  runningTicks: number;
};

/** Read-lease state; see read-lease.ts. Times are in milliseconds on this member's clock. */
export type ReadLease = {
  /** The time last passed to setTime. */
  nowMs: number;
  /** The duration of the promises that this member gives and requests; 0 disables leases. */
  readonly promiseMs: number;
  /** When this member's promise not to elect another leader expires. */
  boundUntilMs: number;
  /** On a leader: when it last handled a read. It renews its lease for LEASE_KEPT_MS after that. */
  readMs: number;
  /** On a leader: it has sent TimeoutNow and cannot rely on promises for the rest of the term. */
  isGivenUp: boolean;
  /** The number of read rounds granted under a lease since start-up. */
  leasedRounds: number;
};

/** What the next Ready (include/raft.ts) will hand out, in its fields of the same names. */
export type Outbox = {
  messages: CoreMessage[];
  messagesAfterSync: CoreMessage[];
  snapshot: SnapshotMeta | undefined;
  reads: ReadGrant[];
  readsRefused: number[];
  snapshotsWanted: SnapshotWanted[];
  entriesWanted: EntriesWanted[];
  events: RaftEvent[];
};

/** The state of one member's Raft core. */
export type Raft = {
  readonly id: NodeId;
  readonly settings: RaftSettings;
  /**
   * The id of this member's data directory (incarnations.ts); undefined if such ids are not used.
   */
  claim: DirectoryClaim | undefined;

  term: Term;
  vote: NodeId;
  role: Role;
  leader: NodeId;
  readonly log: Log;
  /** How much of the log, term and vote is on disk. */
  readonly writes: Writes;

  /** The configurations in the log. `configuration` is the latest, which is the active one. */
  readonly configurations: Configurations;
  configuration: Configuration;
  /** All members by id, this one included. */
  readonly progress: Map<NodeId, Progress>;
  /** All members except this one, learners included, in ascending id order. */
  others: Progress[];
  /**
   * One per voter of the configuration, only for counting majorities. A voter that must not count
   * has a placeholder here (rebuildVoterSets). Its real progress is in `progress`.
   */
  voters: Progress[];
  /** The same for the old voters of a joint configuration (membership.ts); otherwise empty. */
  outgoing: Progress[];

  /** The votes of the current pre-vote or election, including this member's own. */
  readonly votes: Map<NodeId, boolean>;
  /**
   * Ticks since this member heard from a leader, granted a vote or started a campaign. On a leader:
   * ticks since the last quorum check.
   */
  electionElapsedTicks: number;
  /** When electionElapsedTicks reaches it, this member campaigns; but see campaignTicks. */
  electionTimeoutTicks: number;
  heartbeatElapsedTicks: number;
  /**
   * Ticks since this member last heard from a leader. Unlike electionElapsedTicks, campaigns and
   * votes do not reset it. It decides when unknown senders are accepted (message-filter.ts).
   */
  silentTicks: number;
  /**
   * The term when the current time window began. Within one window, a message's term is adopted
   * only up to TERM_JUMP_MAX above it, so that no sender can use up the terms (message-filter.ts).
   */
  windowTerm: Term;
  /** Ticks since that window began. It lasts one election timeout. */
  windowTicks: number;
  /** Whether a rejected term has already been reported in that window. */
  hasReportedTerm: boolean;
  /** The remaining campaigns with a short timeout, after a lost leader or a start (hints.ts). */
  hastyCampaignsLeft: number;
  /** Members whose connection broke and that have neither reconnected nor sent a message since. */
  readonly lostPeers: Set<NodeId>;

  /**
   * Its entries differ in content from its leader's or, on a leader, from most voters'
   * (log-comparison.ts), so it counts as corrupt. It stays in Raft and can recover, unless
   * isDiverged is set too.
   */
  isContradicted: boolean;
  /** While isContradicted is set, the range of entries that differed starts after this index. */
  differsAfter: LogIndex;
  /** This member is unfit to lead, so it does not campaign. It still votes (abstain.ts). */
  isAbstaining: boolean;
  /** It neither campaigns nor votes yet, because a peer may object to its data (abstain.ts). */
  isAwaitingPeers: boolean;
  /**
   * Its committed history conflicts with a peer's, so it sends nothing (data-loss.ts). Never reset.
   * Implies isContradicted.
   */
  isDiverged: boolean;
  /** The latest position that a peer has reported as committed (floor.ts). */
  floor: { readonly index: LogIndex; readonly term: Term };

  /** The last entry whose sync the current leader has announced (follower-commit.ts). */
  announcedIndex: LogIndex;
  /** On a follower: the last entry that an Append of the current leader has confirmed. */
  matchedIndex: LogIndex;

  /** On a leader: the index of its first entry; reads wait until that is committed (thesis 6.4). */
  termStartIndex: LogIndex;
  /** Set by the owner: returns the data of a leader's first entry, or undefined for none. */
  termStartData: (() => Buffer | undefined) | undefined;
  /** On a leader: the total size of the entries after the commit index. */
  uncommittedBytes: number;
  /** On a leader: an Append may be due for some peer. */
  areAppendsDue: boolean;
  /** On a leader: the member that it is transferring leadership to, or NO_NODE (transfer.ts). */
  transferTarget: NodeId;
  transferElapsedTicks: number;

  /**
   * The caller can read the entries after this index from its disk (replicate.ts). Infinity,
   * meaning none, until it calls setDiskStart.
   */
  diskStartIndex: LogIndex;

  readonly reads: Reads;
  readonly lease: ReadLease;
  readonly outbox: Outbox;
};

/**
 * Creates a core from the state on disk. It starts as a follower.
 *
 * A crash in the middle of a write can leave a last entry whose term is higher than that of the
 * hard state (the stored term, vote and commit index). The core then starts in the entry's term,
 * without a vote. That is safe: a vote is sent only after its write is synced.
 */
export function createRaft(options: RaftOptions): Raft {
  checkOptions(options);
  const { id, snapshot, hardState, entries, applied, readLease, claim, ...settings } = options;
  const log = createLog(snapshot, entries, hardState.commit, applied, settings.checksum);
  const configurations = createConfigurations(snapshot.index, snapshot.configuration, entries);
  const { configuration } = latestConfiguration(configurations);
  // The entries of a write reached the disk, but its hard state did not.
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
    differsAfter: log.firstSumIndex,
    isAbstaining: false,
    isAwaitingPeers: false,
    isDiverged: false,
    floor: { index: 0, term: 0 },
    announcedIndex: 0,
    matchedIndex: 0,
    termStartIndex: 0,
    termStartData: undefined,
    uncommittedBytes: 0,
    areAppendsDue: false,
    transferTarget: NO_NODE,
    transferElapsedTicks: 0,
    diskStartIndex: Number.POSITIVE_INFINITY,
    reads: createReads(settings),
    lease: createLease(readLease),
    outbox: createOutbox(),
  };
  installConfiguration(raft, configuration);
  randomizeElectionTimeout(raft);
  return raft;
}

/** Returns whether this member's data directory is admitted, as far as it knows. */
export function isSelfAdmitted({ configuration, id, claim }: Raft): boolean {
  return isAdmitted(configuration, id, claim);
}

/** Returns whether this member's log lacks an entry that a peer has committed (floor.ts). */
export function isBelowFloor({ log, floor }: Raft): boolean {
  return endsBefore(lastIndexOf(log), lastTermOf(log), floor);
}

/** Returns whether a leader has committed an entry of its term (thesis 6.4). */
export function knowsCommitIndex(leader: Raft): boolean {
  return leader.log.commitIndex >= leader.termStartIndex;
}

/** Returns whether a leader knows that no membership change is in progress. */
export function isMembershipSettled(leader: Raft): boolean {
  const isCommitted = latestConfiguration(leader.configurations).index <= leader.log.commitIndex;
  return isCommitted && leader.outgoing.length === 0 && knowsCommitIndex(leader);
}

/** Returns whether the configuration lists this member as a voter. */
export function isVoter(raft: Raft): boolean {
  const { voters, outgoing } = raft.configuration;
  return voters.includes(raft.id) || outgoing.includes(raft.id);
}

/**
 * Returns whether this member may campaign. It must be a voter in the latest configuration or in
 * the latest committed one. While its removal is uncommitted, its log may be the only one that can
 * win, although its own vote does not count (thesis 4.2.2).
 */
export function mayCampaign(raft: Raft): boolean {
  if (raft.isAbstaining || raft.isAwaitingPeers || raft.isDiverged) return false;
  // A data directory that is not admitted (incarnations.ts), or a log below the floor, may lack
  // committed entries, which this member would overwrite as the leader.
  if (!isSelfAdmitted(raft) || isBelowFloor(raft)) return false;
  if (isVoter(raft)) return true;
  const { configurations, log, id } = raft;
  if (latestConfiguration(configurations).index <= log.commitIndex) return false;
  const { voters, outgoing } = configurationAsOf(configurations, log.commitIndex);
  return voters.includes(id) || outgoing.includes(id);
}

/**
 * Picks the next election timeout at random from [n, 2n) ticks, so that members rarely campaign at
 * the same time (thesis 3.4); n is electionTicks. While hastyCampaignsLeft is positive (hints.ts),
 * the range is 1 to 1 + voters times lostLeaderStaggerTicks instead, provided that it ends below n.
 */
export function randomizeElectionTimeout(raft: Raft): void {
  const { electionTicks, lostLeaderStaggerTicks, randomBelow } = raft.settings;
  const staggerTicks = Math.max(1, lostLeaderStaggerTicks);
  const fastRetryTicks = staggerTicks * (1 + raft.voters.length);
  raft.electionTimeoutTicks =
    raft.hastyCampaignsLeft > 0 && fastRetryTicks < electionTicks
      ? staggerTicks + randomBelow(fastRetryTicks - staggerTicks)
      : electionTicks + randomBelow(electionTicks);
}

/**
 * Returns the ticks after which this non-leader campaigns. A candidate that only awaits votes gets
 * at least electionTicks, even if its timeout is a short one (hints.ts). A new election would wait
 * for the same slow disks, and would void the votes already granted.
 */
export function campaignTicks(raft: Raft): number {
  const { electionTimeoutTicks, settings } = raft;
  if (!awaitsVotes(raft)) return electionTimeoutTicks;
  return Math.max(electionTimeoutTicks, settings.electionTicks);
}

/** Returns whether this is a candidate that has not synced its own vote or has no rejection yet. */
function awaitsVotes({ role, votes, id }: Raft): boolean {
  if (role !== Role.Candidate) return false;
  return !votes.has(id) || ![...votes.values()].includes(false);
}

/** Activates the latest configuration in the log, unless it is already active. */
export function activateConfiguration(raft: Raft): void {
  const { index, configuration } = latestConfiguration(raft.configurations);
  if (configuration === raft.configuration) return;
  installConfiguration(raft, configuration);
  raft.outbox.events.push({ kind: 'configuration', index, of: configuration });
}

/** Switches to a configuration, keeping the progress of the members that remain. */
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
    // A new member has had no time to respond, so the next quorum check counts it as active.
    progress.isActive = raft.role === Role.Leader;
    raft.progress.set(id, progress);
  }
  rebuildVoterSets(raft);
}

/**
 * Decides whose progress counts towards majorities. A voter whose data directory is not admitted
 * (incarnations.ts) still raises the size of a majority, so a placeholder that never advances
 * stands in for it.
 */
export function rebuildVoterSets(raft: Raft): void {
  const { configuration } = raft;
  const { voters, outgoing } = configuration;
  const members = [...raft.progress.values()].sort((a, b) => a.id - b.id);
  for (const member of members) {
    const isListed = voters.includes(member.id) || outgoing.includes(member.id);
    member.isLearner = !isListed || !isAdmitted(configuration, member.id, member.claim);
  }
  const countedProgressOf = (member: Progress): Progress =>
    member.isLearner ? createProgress(member.id, 1, 1) : member;
  raft.others = members.filter((member) => member.id !== raft.id);
  raft.voters = members.filter((member) => voters.includes(member.id)).map(countedProgressOf);
  raft.outgoing = members.filter((member) => outgoing.includes(member.id)).map(countedProgressOf);
}

function createReads(settings: RaftSettings): Reads {
  // Start at random, so that a late reply from before a restart cannot match a new read. Starting
  // points are 2^20 rounds apart and below 2^51, which leaves room to count within a safe integer.
  const sequence = settings.randomBelow(2 ** 31) * 2 ** 20;
  return { sequence, startedMs: 0, open: [], running: [], runningTicks: 0 };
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
    entriesWanted: [],
    events: [],
  };
}

function checkOptions(options: RaftOptions): void {
  const { id, hardState, heartbeatTicks, electionTicks } = options;
  assert(id >= 0, 'the member ID is not negative', id);
  assert(heartbeatTicks > 0, 'heartbeatTicks is positive', heartbeatTicks);
  assert(
    electionTicks > heartbeatTicks,
    'electionTicks is greater than heartbeatTicks',
    electionTicks,
  );
  assert(options.lostLeaderStaggerTicks >= 0, 'lostLeaderStaggerTicks is not negative');
  assert(options.appendBytesMax > 0, 'appendBytesMax is positive', options.appendBytesMax);
  assert(
    options.uncommittedBytesMax > 0,
    'uncommittedBytesMax is positive',
    options.uncommittedBytesMax,
  );
  assert(hardState.term >= 0, 'the term is not negative', hardState.term);
  assert(hardState.term <= TERM_MAX, 'the term is within its limit', hardState.term, TERM_MAX);
}
