/**
 * A member's standing: whether its data can be trusted enough to serve clients
 * (docs/internals/recovery.md). It keeps four of the facts from which member-state.ts derives the
 * member's state, and the requests that such a state holds.
 *
 * incarnation-guard.ts compares the member with its peers, and reports here what it finds. An
 * incarnation is the id of a data directory, which the leader records and admits
 * (include/incarnation.ts). docs/concepts/glossary.md defines history, ancestor and force.
 *
 * A restarted member has caught up once it has applied a read index (Raft thesis 6.4). After a
 * clean stop its store has all that it ever served, so it also serves while no leader answers.
 *
 * Invariants:
 * - A member with a conflict is out of Raft, in this run and after every restart.
 * - A member that does not know its users is behind, awaits root or has a conflict.
 */

import type { Store } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import {
  type Ancestor,
  type Conflict,
  DIRECTORY_CHECK_MS,
  type Evidence,
  FOUNDING_WAIT_MS,
  type Incarnation,
  type LogIndex,
  MEMBER_TIMEOUT_MS,
  NO_NODE,
  type NodeId,
  READS_WAITING_MAX,
  type ReadPosition,
} from '../../../include/node.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { isDiskFullError } from '../../base/errors.ts';
import { Ring } from '../../base/ring.ts';
import type { Transport } from '../peers/transport.ts';
import * as core from '../raft/raft.ts';
import { isReadCovered } from '../raft/read-index.ts';
import type { Responder } from '../respond/responder.ts';
import { isBlank, isUnusedAfter } from './client-data.ts';
import { CONFLICT_REMEDY, describeConflict } from './conflicts.ts';
import {
  committedConfiguration,
  generationOf,
  hasMajority,
  historyOf,
  relationTo,
} from './evidence.ts';
import { STATES } from './member-state.ts';
import {
  formatIncarnation,
  type IncarnationStorage,
  type OwnIncarnation,
} from './own-incarnation.ts';

/** Milliseconds for which a cleanly stopped member waits for a leader, which dials it by then. */
const LEADER_WAIT_MS = FOUNDING_WAIT_MS;

/** What a Standing needs from its member. */
export type StandingOptions = {
  readonly raft: core.Raft;
  readonly store: Pick<
    Store,
    'applied' | 'isHalted' | 'isSkipPending' | 'revision' | 'auth' | 'quotas' | 'v2'
  >;
  readonly transport: Pick<Transport, 'peers'>;
  readonly directory: IncarnationStorage;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  /** No peer can reach this member, so none can hold data that it lacks. */
  readonly isStandalone?: boolean | undefined;
  /** The server creates the user root by itself, which is therefore no client's data. */
  readonly createsRoot?: boolean | undefined;
  readonly onFatal: (cause: unknown) => void;
};

/** A request that waits for the member to catch up, or to know its users. */
type HeldRequest = {
  readonly responder: Responder;
  readonly id: number;
  readonly serve: () => void;
  readonly deadlineMs: number;
};

/** The standing of one member. */
export class Standing {
  readonly #options: StandingOptions;
  readonly #held = new Ring<HeldRequest>();
  #conflict: Conflict | undefined;
  #isConflictUnsaved = false;
  #bornId: bigint;
  /** The store does not yet hold the entry that admits this directory. */
  #awaitsAdmission: boolean;
  /** An index that the store must reach, of a later configuration; or 0. */
  #awaitedIndex: LogIndex = 0;
  /** The first read index after a restart, until the store covers it. */
  #awaitedRead: ReadPosition | undefined;
  /** The commit index at the start, until the store has reached it or has halted; then 0. */
  #replayEndIndex: LogIndex = 0;
  /** The member was restarted, and has not been granted a read index since. */
  #needsReadIndex: boolean;
  /** How its previous run ended, for as long as it is behind for that reason. */
  #restartedAfter: 'crash' | 'clean-stop' | undefined;
  /** When it serves without a leader after a clean stop. */
  readonly #leaderDueMs: number;
  /** Whether the store was empty at the start. */
  readonly #isNew: boolean;
  #awaitsRoot: boolean;
  /** Whether the member knew its users when `update` last ran. */
  #knewUsers = false;
  /** When the directory was last checked to be at its path. */
  #placeCheckedMs = Number.NEGATIVE_INFINITY;

  constructor(options: StandingOptions) {
    this.#options = options;
    const { raft, store, directory, clock, isStandalone } = options;
    this.#bornId = directory.bornId ?? 0n;
    const { incarnation, isRejoining, isUpgraded } = this.own;
    const isRecorded =
      core.incarnationRecord(raft.configuration, raft.id)?.incarnation === incarnation;
    // The member waits until a leader admits its directory in two cases:
    // - It is rejoining: the directory is known to have lost data, even if it is recorded by now.
    // - It is not recorded, as at a first start, so it may replace a lost one. A directory upgraded
    //   from release 0.2 has its data, and a standalone node has no peers, so neither waits.
    this.#awaitsAdmission = isRejoining || !(isRecorded || isUpgraded || isStandalone);
    // Before a crash, the member has served entries that the store had not flushed.
    const commitIndex = core.commitIndex(raft);
    const position = { appliedIndex: store.applied().index, lastIndex: core.lastIndex(raft) };
    if (commitIndex > position.appliedIndex) this.#replayEndIndex = commitIndex;
    // The commit index is not synced, so only a leader knows how far those entries reach.
    this.#needsReadIndex = position.lastIndex > 0;
    if (this.#needsReadIndex) {
      this.#restartedAfter = directory.wasStoppedAt(position) ? 'clean-stop' : 'crash';
    }
    this.#leaderDueMs = clock.nowMs() + LEADER_WAIT_MS;
    this.#isNew = position.appliedIndex === 0;
    this.#awaitsRoot = options.createsRoot === true && !store.auth.status().isEnabled;
    // A conflict from an earlier run stops the member again.
    const conflict = directory.conflict();
    if (conflict !== undefined) this.#enter(conflict);
  }

  /** The number of this member's history, or NO_INCARNATION. */
  get history(): Incarnation {
    return historyOf(this.#options.raft);
  }

  /** The histories from which this directory was forced or restored, oldest first. */
  get ancestors(): readonly Ancestor[] {
    return this.#options.directory.ancestors();
  }

  /**
   * The cluster id that the member list implies, if the cluster has another after a restore or a
   * force at a new address (ClusterIds in include/standing.ts); otherwise 0.
   */
  get bornId(): bigint {
    return this.#bornId;
  }

  /** The incarnation of this member's directory. */
  get own(): OwnIncarnation {
    return this.#options.directory.incarnation()!;
  }

  /** Why this member has stopped, if it has. */
  get conflict(): Conflict | undefined {
    return this.#conflict;
  }

  /** Whether the store may lack writes that this member has served, or a change of members. */
  get isBehind(): boolean {
    const awaitsIndex = this.#awaitsEntries || this.#replayEndIndex > 0;
    const awaitsLeader = this.#awaitsAdmission || this.#restartedAfter !== undefined;
    // A restored store skips its revision ahead at the first leader's first entry.
    const awaitsSkip = this.#options.store.isSkipPending();
    return this.#conflict === undefined && (awaitsLeader || awaitsIndex || awaitsSkip);
  }

  get #awaitsEntries(): boolean {
    return this.#awaitedIndex > 0 || this.#awaitedRead !== undefined;
  }

  /** Whether the member needs a read index to learn how far it must catch up. */
  get needsReadIndex(): boolean {
    return this.#needsReadIndex;
  }

  /** Whether the server is to enable authentication, and that has not happened since the start. */
  get awaitsRoot(): boolean {
    return this.#awaitsRoot;
  }

  /** Whether the store can decide what a caller may do. It may still be behind. */
  get knowsUsers(): boolean {
    if (this.#awaitsRoot || (this.#awaitsAdmission && this.#isNew)) return false;
    // A member with a conflict gets no further, and an operator may need its data.
    if (this.#conflict !== undefined) return true;
    if (this.#replayEndIndex > 0) return false;
    // The store of a directory that was never admitted may end before authentication was enabled.
    return !this.#awaitsAdmission || this.#options.store.auth.status().isEnabled;
  }

  /** Whether no client has stored anything in the log or the store. */
  get isBlank(): boolean {
    const { raft, store, createsRoot } = this.#options;
    return isBlank(raft, store, createsRoot);
  }

  /** Returns whether no client has stored anything after an index that the log holds. */
  isUnusedAfter(index: LogIndex): boolean {
    return isUnusedAfter(this.#options.raft, index, this.#options.createsRoot);
  }

  /** Returns the evidence for an introduction to a peer. */
  evidenceFor(peer: NodeId): Evidence {
    const { raft, transport, directory } = this.#options;
    const isStopped = this.#conflict !== undefined;
    const commitIndex = core.commitIndex(raft);
    const commitTerm = core.entryTerm(raft, commitIndex);
    assert(commitTerm !== undefined, 'the log holds the term of its commit index', commitIndex);
    return {
      commitIndex,
      commitTerm,
      generation: generationOf(committedConfiguration(raft)),
      relation: relationTo(raft, peer),
      hasMajority: !isStopped && hasMajority(raft, transport.peers()),
      isBlank: this.isBlank,
      isStopped,
      isManual: directory.isManual(),
      ancestors: this.ancestors,
    };
  }

  /** Stops the member until an operator acts. The first conflict is the one that is kept. */
  stop(conflict: Conflict): void {
    if (this.#conflict !== undefined) return;
    // Leave Raft first, so that the member acknowledges nothing more even if the write fails.
    this.#enter(conflict);
    this.#saveConflict();
  }

  /** Copies the born id from a peer of this history. A member that was added later lacks it. */
  learnBornId(bornId: bigint): void {
    if (this.#bornId !== 0n || bornId === 0n) return;
    this.#bornId = bornId;
    try {
      this.#options.directory.saveBornId(bornId);
    } catch {
      // A full disk must not stop the member. It learns the same again after its next start.
    }
  }

  /** Marks the member as behind until the store holds the entry that admits its directory. */
  awaitAdmission(): void {
    this.#awaitsAdmission = true;
  }

  /** Marks the member as behind until the store has applied an entry. */
  awaitIndex(index: LogIndex): void {
    this.#awaitedIndex = Math.max(this.#awaitedIndex, index);
  }

  /** Takes the read index that says how far to catch up after a restart. */
  handleReadIndex(read: ReadPosition): void {
    this.#needsReadIndex = false;
    this.#restartedAfter = undefined;
    this.#awaitedRead = read;
  }

  /** Records a clean stop, unless the store may still lack writes from before a crash. */
  noteStop(lastIndex: LogIndex): void {
    if (this.#restartedAfter === 'crash' || this.#awaitsEntries) return;
    const { directory, store } = this.#options;
    directory.noteStop({ appliedIndex: store.applied().index, lastIndex });
  }

  /**
   * Calls `serve`, in order of arrival, once the member has caught up or has learnt its users.
   * `serve` must check again what its request needs. Rejects request `id` if too many are waiting,
   * or if it waits for MEMBER_TIMEOUT_MS.
   */
  hold(responder: Responder, id: number, serve: () => void): void {
    assert(this.isBehind || !this.knowsUsers, 'a request waits only until the member serves');
    if (this.#held.count >= READS_WAITING_MAX) {
      return responder.reject(id, ErrorCode.TooManyRequests, undefined);
    }
    const deadlineMs = this.#options.clock.nowMs() + MEMBER_TIMEOUT_MS;
    this.#held.push({ responder, id, serve, deadlineMs });
  }

  /**
   * Serves the waiting requests if the member has caught up. Call it after entries were applied.
   * A conflict ends their wait too, and they then fail like new ones.
   */
  update(): void {
    if (this.isBehind) this.#checkProgress();
    if (this.#awaitsRoot && this.#options.store.auth.status().isEnabled) this.#awaitsRoot = false;
    const { knowsUsers } = this;
    const isWaitOver = knowsUsers
      ? !this.#knewUsers || !this.isBehind
      : this.#conflict !== undefined;
    this.#knewUsers = knowsUsers;
    if (!isWaitOver) return;
    for (let count = this.#held.count; count > 0; count -= 1) {
      const { responder, id, serve } = this.#held.shift()!;
      if (responder.isGone(id)) responder.reject(id, ErrorCode.Cancelled, undefined);
      else serve();
    }
  }

  /** Rejects the requests that have waited too long, and checks the directory's path. */
  tick(nowMs: number): void {
    const { raft, directory, onFatal } = this.#options;
    const { code, detail } = STATES[this.#awaitsRoot ? 'awaiting-root' : 'catching-up'].error;
    this.rejectHeld(nowMs, code, detail);
    const isLeaderOverdue = nowMs >= this.#leaderDueMs && !raft.isAwaitingPeers;
    if (this.#restartedAfter === 'clean-stop' && isLeaderOverdue) this.#restartedAfter = undefined;
    if (nowMs - this.#placeCheckedMs < DIRECTORY_CHECK_MS) return;
    this.#placeCheckedMs = nowMs;
    if (this.#isConflictUnsaved) this.#saveConflict();
    try {
      // Open files outlive a move or an unmount. The member would keep acknowledging writes that
      // its next start does not find.
      directory.checkInPlace();
    } catch (cause) {
      onFatal(cause);
    }
  }

  /** Rejects the waiting requests whose deadline is at or before `nowMs`. */
  rejectHeld(nowMs: number, code: ErrorCode, detail: string | undefined): void {
    while (this.#held.count > 0 && this.#held.peek()!.deadlineMs <= nowMs) {
      const { responder, id } = this.#held.shift()!;
      responder.reject(id, code, detail);
    }
  }

  /** Waits out a full disk: a member that exited now would start again without its conflict. */
  #saveConflict(): void {
    this.#isConflictUnsaved = false;
    try {
      this.#options.directory.saveConflict(this.#conflict);
    } catch (fault) {
      if (fault instanceof Error && isDiskFullError(fault.cause)) this.#isConflictUnsaved = true;
      else this.#options.onFatal(fault);
    }
  }

  #checkProgress(): void {
    const { raft, store } = this.#options;
    // The held requests read the store, so an admission that is only in the log is not enough.
    const applied = store.applied();
    const { index, configuration } = applied;
    if (index >= this.#awaitedIndex) this.#awaitedIndex = 0;
    if (this.#awaitedRead && isReadCovered(this.#awaitedRead, applied))
      this.#awaitedRead = undefined;
    if (index >= this.#replayEndIndex || store.isHalted()) this.#replayEndIndex = 0;
    if (!this.#awaitsAdmission) return;
    const record = core.incarnationRecord(configuration, raft.id);
    const isAdmitted = record?.incarnation === this.own.incarnation && record.isAdmitted;
    if (isAdmitted) this.#awaitsAdmission = false;
  }

  #enter(conflict: Conflict): void {
    const { raft, log } = this.#options;
    assert(this.#conflict === undefined, 'the first conflict is the one that is kept');
    this.#conflict = conflict;
    core.withdraw(raft);
    assert(raft.isDiverged && raft.leader === NO_NODE, 'a member with a conflict is out of Raft');
    log.error('member stopped serving', {
      conflict: conflict.kind,
      reason: describeConflict(conflict),
      history: formatIncarnation(this.history),
      otherHistory: formatIncarnation(conflict.history),
      remedy: CONFLICT_REMEDY,
    });
  }
}
