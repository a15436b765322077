/**
 * Handles cluster membership on one member. It lists the members, carries out operators' changes
 * and, on the leader, promotes learners that have caught up.
 *
 *   request --plan--> removes this leader: transfer leadership, redirect the client
 *      |
 *      +--> log entry --applied--> respond, or if joint, respond at the next configuration
 *
 * If an applied configuration omits this member, it calls `onRemoved` and its owner stops it.
 */

import type { Log } from '../../../include/log.ts';
import {
  ChangeResult,
  type Configuration,
  type Entry,
  type LogIndex,
  MEMBER_TIMEOUT_MS,
  MemberGoal,
  type MemberRecord,
  NO_NODE,
  type NodeId,
  Role,
  type Roster,
  type Term,
} from '../../../include/node.ts';
import {
  ErrorCode,
  FrameType,
  type MemberChangeRequest,
  MemberStepKind,
  type ReplyHeader,
} from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { voterRecords, zoneWarnings } from '../../model/placement.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import { hasCaughtUp } from '../peers/catch-up.ts';
import { peerAddressesOf, recordOf, wasRemoved, withInitialUrls } from '../peers/roster.ts';
import type { Successors } from '../peers/successors.ts';
import type { Transport } from '../peers/transport.ts';
import type { Versions } from '../peers/versions.ts';
import * as core from '../raft/raft.ts';
import { NO_FLOW_CONTROL, type Responder } from '../respond/responder.ts';
import type { LeaderTransfers } from './leader-transfers.ts';
import {
  type Health,
  hasReadyJoiner,
  nextStep,
  offlineJoiners,
  type Plan,
  planChange,
} from './plan-change.ts';

/**
 * Milliseconds for which an offline new member delays the promotion of others. Members that are
 * started together are promoted in one step, so one voter becomes three without ever being two.
 */
const JOINER_WAIT_MS = 5_000;

/** What a Membership needs from its member. */
export type MembershipOptions = {
  /** Such a peer loses its vote at a restart, so no change may rely on it for a majority. */
  readonly isStillEmpty: (id: NodeId) => boolean;
  readonly raft: core.Raft;
  readonly clock: Clock;
  readonly log: Log;
  readonly transport: Transport;
  readonly transfers: LeaderTransfers;
  readonly successors: Successors;
  readonly versions: Pick<Versions, 'raiseToFloor'>;
  readonly metrics: NodeMetrics;
  /** Maximum number of permanent learners. */
  readonly learnersMax: number;
  /** The member records to use while the configuration has no roster. */
  readonly roster: Roster;
  /** Returns the configuration as of the last applied entry. */
  readonly applied: () => Configuration;
  /** Returns a reply header for the current revision. */
  readonly header: () => ReplyHeader;
  /** Redirects a client to the leader. */
  readonly redirect: (responder: Responder, id: number) => void;
  /** This member was removed from the cluster. May be called repeatedly. */
  readonly onRemoved: () => void;
};

/** A change that a client waits for. */
type WaitingChange = {
  readonly responder: Responder;
  readonly id: number;
  readonly added: readonly NodeId[];
  /** The index of the entry that began the change. */
  readonly index: LogIndex;
  readonly term: Term;
  readonly deadlineMs: number;
  /** That entry was applied and is joint, so the next configuration completes the change. */
  isJoint: boolean;
};

/** Handles membership requests and changes on one member. */
export class Membership {
  readonly #options: MembershipOptions;
  #waiting: WaitingChange[] = [];
  /** The learners in the last applied configuration. */
  #learners: readonly NodeId[];
  /** On the leader, since when each joining learner has been offline. */
  #offlineSinceMs: ReadonlyMap<NodeId, number> = new Map();
  /** The members that were last logged as delaying a promotion, comma-separated. */
  #loggedBlockers = '';
  #zoneWarnings: readonly string[] = [];

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#learners = options.applied().learners;
    this.updatePeers();
  }

  /** Returns a member's record in the newest configuration, or undefined for a non-member. */
  record(id: NodeId): MemberRecord | undefined {
    return recordOf(this.#roster, id);
  }

  /** Returns the hosts of a member's peer URLs, or undefined if it is not a member. */
  hostsOf(id: NodeId): string[] | undefined {
    const record = recordOf(withInitialUrls(this.#roster, this.#options.roster), id);
    return record && peerAddressesOf(record).map(({ address }) => address);
  }

  /** Updates the transport's peers. Call it whenever the configuration may have changed. */
  updatePeers(): void {
    const { transport, raft } = this.#options;
    const { members } = withInitialUrls(this.#roster, this.#options.roster);
    transport.setPeers(members, raft.configuration.learners);
  }

  /** Starts a membership change, or rejects or redirects the request. */
  change(responder: Responder, id: number, request: MemberChangeRequest): void {
    const { raft, redirect, metrics, versions, learnersMax } = this.#options;
    if (raft.role !== Role.Leader) return redirect(responder, id);
    if (!this.#isSettled) return responder.reject(id, ErrorCode.ChangeUnderWay, undefined);
    // Until the leader has recorded incarnations, the log keeps only the address of the first URL.
    const hasSeveralUrls = request.steps.some(({ peerUrls = [] }) => peerUrls.length > 1);
    if (hasSeveralUrls && raft.configuration.incarnations === undefined) {
      return responder.reject(id, ErrorCode.ClusterTooOld, undefined);
    }
    const plan = planChange(this.#current, request, this.#health(), learnersMax);
    if ('code' in plan) {
      if (request.steps.some(({ kind }) => kind === MemberStepKind.Promote)) {
        const { promotionsRejected: counts } = metrics;
        counts.set(plan.code, (counts.get(plan.code) ?? 0) + 1);
      }
      return responder.reject(id, plan.code, plan.detail);
    }
    if (!versions.raiseToFloor()) return responder.reject(id, ErrorCode.NoLeader, undefined);
    const successor = this.#successorIn(plan.target);
    if (successor !== undefined) return this.#handOver(responder, id, successor);
    this.#begin(responder, id, plan);
  }

  /**
   * Responds with the applied member list. A joining member that has no list yet redirects the
   * client to the leader.
   */
  listMembers(responder: Responder, id: number): void {
    const { header, redirect } = this.#options;
    const configuration = this.#applied();
    if (configuration.roster.members.length === 0) return redirect(responder, id);
    const body = { ...header(), configuration };
    responder.respond(id, { type: FrameType.MemberList, body });
  }

  /** Returns the configuration in effect at a log index. */
  configurationAt(index: LogIndex): Configuration {
    return core.configurationAt(this.#options.raft, index);
  }

  /** Handles an applied configuration entry. */
  applied({ index, term }: Entry, configuration: Configuration): void {
    this.#countPromoted(configuration);
    this.#logZoneWarnings(configuration);
    const isJoint = configuration.outgoing.length > 0;
    for (const waiting of this.#waiting) {
      if (waiting.index === index && waiting.term === term && isJoint) waiting.isJoint = true;
    }
    const isOver = (waiting: WaitingChange): boolean => waiting.index <= index && !isJoint;
    for (const waiting of this.#take(isOver)) this.#settle(waiting, index, term);
    this.#options.transport.dropRemoved();
    this.checkRemoved();
  }

  /** Logs new risks, because a member that joins or is promoted has no command to print them. */
  #logZoneWarnings(configuration: Configuration): void {
    const warnings = zoneWarnings(voterRecords(configuration));
    for (const reason of warnings.filter((each) => !this.#zoneWarnings.includes(each))) {
      this.#options.log.warn('quorum depends on one zone', { reason });
    }
    this.#zoneWarnings = warnings;
  }

  /** Counts promoted learners, on the leader only, as etcd does. */
  #countPromoted({ voters, learners }: Configuration): void {
    const { raft, metrics } = this.#options;
    const promoted = this.#learners.filter((id) => voters.includes(id));
    if (raft.role === Role.Leader) metrics.learnersPromoted += promoted.length;
    this.#learners = learners;
  }

  /** Fails the changes up to the index of an installed snapshot, which hides their outcome. */
  snapshotInstalled(index: LogIndex): void {
    for (const { responder, id } of this.#take((waiting) => waiting.index <= index)) {
      responder.reject(id, ErrorCode.LeaderChanged, undefined);
    }
    this.#options.transport.dropRemoved();
  }

  /** Calls `onRemoved` if the applied configuration shows that this member was removed. */
  checkRemoved(): void {
    const { applied, raft, onRemoved } = this.#options;
    if (wasRemoved(applied(), raft.id)) onRemoved();
  }

  /** Times out waiting requests and, on the leader, promotes learners that have caught up. */
  tick(nowMs: number): void {
    for (const { responder, id } of this.#take(({ deadlineMs }) => deadlineMs <= nowMs)) {
      responder.reject(id, ErrorCode.TimedOut, undefined);
    }
    const { raft, transfers, log } = this.#options;
    if (raft.role !== Role.Leader && this.#offlineSinceMs.size > 0)
      this.#offlineSinceMs = new Map();
    if (raft.role !== Role.Leader || !this.#isSettled) return;
    const health = this.#health();
    const offline = offlineJoiners(this.#current, health);
    this.#logBlockers(offline.length > 0 && hasReadyJoiner(this.#current, health) ? offline : []);
    const absent = this.#trackAbsent(offline, nowMs);
    const target = nextStep(this.#current, health, absent);
    if (target === undefined) return;
    const successor = this.#successorIn(target);
    if (successor !== undefined) return transfers.begin(NO_RESPONDER, 0, successor);
    const isBegun = core.changeConfiguration(raft, target) === ChangeResult.Accepted;
    if (!isBegun || absent.length === 0) return;
    const remedy = 'start them or remove them; until then, running members that are replaced stay';
    log.warn('promotion skips offline members', { offline: absent, remedy });
  }

  /** Explains once why a member that has caught up is not promoted yet. */
  #logBlockers(offline: readonly NodeId[]): void {
    if (offline.join() === this.#loggedBlockers) return;
    this.#loggedBlockers = offline.join();
    if (offline.length === 0) return;
    const remedy = 'new voters are promoted together: start these members or remove them';
    this.#options.log.warn('promotion waits for offline members', { offline, remedy });
  }

  /** Records which joining learners are offline, and returns those not worth waiting for. */
  #trackAbsent(offline: readonly NodeId[], nowMs: number): NodeId[] {
    const since = new Map(offline.map((id) => [id, this.#offlineSinceMs.get(id) ?? nowMs]));
    this.#offlineSinceMs = since;
    return offline.filter((id) => nowMs - since.get(id)! >= JOINER_WAIT_MS);
  }

  /** Fails the waiting requests with Stopped. */
  stop(): void {
    for (const { responder, id } of this.#take(() => true)) {
      responder.reject(id, ErrorCode.Stopped, undefined);
    }
  }

  get #roster(): Roster {
    return this.#options.raft.configuration.roster ?? this.#options.roster;
  }

  get #current(): Configuration & { readonly roster: Roster } {
    return { ...this.#options.raft.configuration, roster: this.#roster };
  }

  /** Whether no configuration change or leadership transfer is in progress. */
  get #isSettled(): boolean {
    const { raft } = this.#options;
    const { configuration, transferTarget } = raft;
    const isCommitted = core.raftStatus(raft).configurationIndex <= core.commitIndex(raft);
    return isCommitted && configuration.outgoing.length === 0 && transferTarget === NO_NODE;
  }

  #applied(): Configuration & { readonly roster: Roster } {
    const { roster } = this.#options;
    const applied = this.#options.applied();
    if (applied.voters.length > 0) return { roster, ...applied };
    // The store has no configuration until the first leader's entry is applied.
    const idsOf = (goal: MemberGoal): NodeId[] =>
      roster.members.filter((member) => member.goal === goal).map(({ id }) => id);
    const [voters, learners] = [idsOf(MemberGoal.Voter), idsOf(MemberGoal.Learner)];
    return { voters, outgoing: [], learners, roster };
  }

  #begin(responder: Responder, id: number, { target, added }: Plan): void {
    const { raft, clock, redirect } = this.#options;
    switch (core.changeConfiguration(raft, target)) {
      case ChangeResult.NotLeader:
        return redirect(responder, id);
      case ChangeResult.Transferring:
      case ChangeResult.Pending:
        return responder.reject(id, ErrorCode.ChangeUnderWay, undefined);
      case ChangeResult.Accepted: {
        const { term } = raft;
        const index = core.lastIndex(raft);
        const deadlineMs = clock.nowMs() + MEMBER_TIMEOUT_MS;
        this.#waiting.push({ responder, id, added, index, term, deadlineMs, isJoint: false });
      }
    }
  }

  /** Responds if the change's own entry was applied. Redirects if it was overwritten. */
  #settle(waiting: WaitingChange, index: LogIndex, term: Term): void {
    const { responder, id, added, isJoint } = waiting;
    const isDone = isJoint || (waiting.index === index && waiting.term === term);
    if (!isDone) return this.#options.redirect(responder, id);
    const body = { ...this.#options.header(), added, configuration: this.#applied() };
    responder.respond(id, { type: FrameType.MemberChange, body });
  }

  /** Transfers leadership and redirects the client, so that the successor makes the change. */
  #handOver(responder: Responder, id: number, successor: NodeId): void {
    const { transfers, redirect } = this.#options;
    const redirectClient = (): void => redirect(responder, id);
    const reject: Responder['reject'] = (_id, code, detail) => responder.reject(id, code, detail);
    transfers.begin(
      { ...NO_FLOW_CONTROL, respond: redirectClient, redirect: redirectClient, reject },
      0,
      successor,
    );
  }

  /** Returns the member that must take over first, if this leader is not a voter in `target`. */
  #successorIn(target: Configuration): NodeId | undefined {
    const { raft, successors } = this.#options;
    if (target.voters.includes(raft.id)) return undefined;
    return successors.choose((id) => target.voters.includes(id));
  }

  #health(): Health {
    const { raft, transport, isStillEmpty } = this.#options;
    const { voters } = raft.configuration;
    const online = new Set([raft.id]);
    for (const { id, isOnline } of transport.peers()) {
      const claim = raft.progress.get(id)?.claim;
      if (isOnline && core.isAdmitted(raft.configuration, id, claim)) online.add(id);
    }
    const status = core.raftStatus(raft);
    return {
      isHealthy: (id) => online.has(id) && !(voters.includes(id) && isStillEmpty(id)),
      isInSync: (id) => online.has(id) && hasCaughtUp(status, id),
    };
  }

  #take(matches: (waiting: WaitingChange) => boolean): WaitingChange[] {
    const taken = this.#waiting.filter(matches);
    if (taken.length > 0) this.#waiting = this.#waiting.filter((waiting) => !matches(waiting));
    return taken;
  }
}

const NO_RESPONDER: Responder = {
  ...NO_FLOW_CONTROL,
  respond: () => {},
  reject: () => {},
  redirect: () => {},
};
