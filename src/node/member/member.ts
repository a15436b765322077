/**
 * The main loop of one member. It feeds events to the Raft core and carries out the core's output.
 *
 * All events of one event-loop iteration (frames, syncs, ticks) are collected. A single pass, the
 * pump, then acts on them with one WAL write, one batch per peer and one socket write per client. A
 * busier node therefore does less work per request.
 *
 *   clients, peers, disk, clock --> core --> log, peers, store --> clients
 *
 * Invariants: no message that depends on the WAL is sent before its sync (DurableWrites). While a
 * snapshot is being installed, the store is not accessed and no Ready is taken.
 */

import { WATCH_PROGRESS_MS } from '../../../include/kvstore.ts';
import {
  DEADLINE_CHECK_MS,
  type Message,
  NO_NODE,
  type NodeId,
  type Ready,
  type SnapshotMeta,
  WRITE_WAIT_MAX_MS,
} from '../../../include/node.ts';
import { ErrorCode, type MemberReport, type ReplyHeader } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Timer } from '../../base/clock.ts';
import type { Store } from '../../kvstore/store.ts';
import { Admission } from '../incarnation/admission.ts';
import { IncarnationGuard } from '../incarnation/incarnation-guard.ts';
import { LeaderTransfers } from '../membership/leader-transfers.ts';
import { Membership } from '../membership/membership.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import { FirstElection } from '../peers/first-election.ts';
import { Proposals } from '../propose/proposals.ts';
import { Proposer } from '../propose/proposer.ts';
import * as core from '../raft/raft.ts';
import { type Read, ReadIndexQueue } from '../read/read-index-queue.ts';
import { describeWithUnreachable, redirect } from '../respond/redirect.ts';
import type { Responder } from '../respond/responder.ts';
import { DurableWrites } from './durable-writes.ts';
import { logRaftEvent } from './event-log.ts';
import { LogTrim } from './log-trim.ts';
import type { MemberOptions } from './options.ts';
import { RequestLatency } from './request-latency.ts';
import { Serving } from './serving.ts';
import { SnapshotInstaller } from './snapshot-installer.ts';
import { Ticker } from './ticker.ts';

/** A running member. Client requests reach it through admit/handlers.ts. */
export class Member {
  readonly options: MemberOptions;
  readonly raft: core.Raft;
  readonly store: Store;
  readonly proposals = new Proposals();
  readonly reads: ReadIndexQueue;
  readonly metrics: NodeMetrics;
  readonly latency: RequestLatency;
  readonly proposer: Proposer;
  readonly transfers: LeaderTransfers;
  readonly serving: Serving;
  readonly membership: Membership;
  readonly incarnationGuard: IncarnationGuard;
  readonly #admission: Admission;
  readonly #writes: DurableWrites;
  readonly logTrim: LogTrim;
  readonly #firstElection: FirstElection;
  readonly ticker: Ticker;
  readonly #installer: SnapshotInstaller;
  /** A snapshot is arriving to replace a corrupt store, so the entries after it must be kept. */
  isRepairing = false;
  #isPumpScheduled = false;
  #isReadRejected = false;
  #isStopped = false;
  #progressTimer: Timer | undefined;
  #deadlinesCheckedMs = 0;
  #isWriteOverdue = false;

  constructor(options: MemberOptions) {
    this.options = options;
    this.raft = options.raft;
    this.store = options.store;
    this.reads = new ReadIndexQueue(options.clock);
    this.metrics = options.metrics;
    this.latency = new RequestLatency(options);
    this.proposer = new Proposer({
      ...options,
      proposals: this.proposals,
      redirect: (responder, id) => this.redirect(responder, id),
      schedulePump: () => this.schedulePump(),
      admits: (command) => this.serving.versions.admits(command),
      isAuthEnabled: () => options.store.auth.status().isEnabled,
    });
    this.transfers = new LeaderTransfers({
      raft: options.raft,
      clock: options.clock,
      redirect: (responder, id) => this.redirect(responder, id),
      header: () => this.header(this.store.revision()),
    });
    this.#writes = new DurableWrites(options.transport.send);
    this.logTrim = new LogTrim(options);
    this.#firstElection = new FirstElection(options.raft, options.transport);
    const { raft, store, clock, transport, roster, onRemoved } = options;
    this.membership = new Membership({
      ...{ raft, clock, transport },
      metrics: this.metrics,
      learnersMax: options.limits.learnersMax,
      transfers: this.transfers,
      roster,
      applied: () => store.applied().configuration,
      header: () => this.header(store.revision()),
      redirect: (responder, id) => this.redirect(responder, id),
      onRemoved,
    });
    this.serving = this.#createServing(options);
    this.ticker = new Ticker({
      raft,
      clock,
      // A rejected ReadIndex round is retried on the next tick.
      ticksToDue: () => (this.reads.isRoundDue ? 1 : this.serving.ticksToDue()),
      onWoken: (lateMs) => this.metrics.recordWakeUp(lateMs, raft),
      onDue: () => this.#onTick(),
    });
    const schedulePump = (): void => this.schedulePump();
    const { serving, membership } = this;
    const installing = { serving, membership, isStopped: () => this.#isStopped, schedulePump };
    this.#installer = new SnapshotInstaller({ ...options, ...installing });
    this.incarnationGuard = new IncarnationGuard({
      ...options,
      onChanged: () => this.#scheduleAdmission(),
    });
    this.#admission = new Admission({
      ...options,
      versions: serving.versions,
      incarnationGuard: this.incarnationGuard,
    });
  }

  #createServing(options: MemberOptions): Serving {
    return new Serving({
      ...options,
      proposals: this.proposals,
      reads: this.reads,
      latency: this.latency,
      isOpen: () => !this.#isStopped && !this.isInstalling,
      header: (revision) => this.header(revision),
      redirect: (responder, id) => this.redirect(responder, id),
      proposer: this.proposer,
      onConfiguration: (entry, now) => this.membership.applied(entry, now),
      listMembers: (responder, id) => this.membership.listMembers(responder, id),
      schedulePump: () => this.schedulePump(),
    });
  }

  #scheduleAdmission(): void {
    this.#admission.schedule();
    this.schedulePump();
  }

  #triggerFirstElection(): void {
    this.incarnationGuard.checkPeers();
    this.#firstElection.trigger();
  }

  /** Starts the member's timers. */
  start(): void {
    assert(this.#progressTimer === undefined, 'a member starts once');
    const { clock, watchProgressMs = WATCH_PROGRESS_MS } = this.options;
    this.#progressTimer = clock.every(watchProgressMs, () => {
      this.serving.notifyProgress();
      this.schedulePump();
    });
    this.#triggerFirstElection();
    this.ticker.start();
    this.schedulePump();
  }

  /** Stops the member permanently and fails the waiting requests with Stopped. */
  stop(): void {
    this.#isStopped = true;
    this.ticker.stop();
    this.#progressTimer?.cancel();
    this.proposals.drain(({ responder, id }) => responder.reject(id, ErrorCode.Stopped, undefined));
    this.reads.expire(Number.POSITIVE_INFINITY, ({ responder, id }) =>
      responder.reject(id, ErrorCode.Stopped, undefined),
    );
    this.membership.stop();
    this.options.transport.flush();
  }

  /** Whether the member has stopped serving clients. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether the oldest pending write has waited so long that new writes should be rejected. */
  get isWriteOverdue(): boolean {
    return this.#isWriteOverdue;
  }

  /** Whether a snapshot is being installed. The store serves no requests meanwhile. */
  get isInstalling(): boolean {
    return this.#installer.isInProgress;
  }

  /** Returns a reply header for a revision. */
  header(revision: number): ReplyHeader {
    return {
      clusterId: this.options.clusterId,
      nodeId: this.raft.id,
      revision,
      term: this.raft.term,
    };
  }

  /** Handles a Raft message from a peer. */
  receive(message: Message): void {
    if (this.#isStopped) return;
    this.ticker.catchUp();
    core.step(this.raft, message);
    this.schedulePump();
  }

  /** Handles a peer's report about itself. Ignores reports from non-members. */
  handleReport(from: NodeId, report: MemberReport): void {
    if (!this.#isStopped && this.raft.progress.has(from)) this.serving.handleReport(from, report);
  }

  /** Handles a broken connection to a peer, whose process may have died. */
  peerLost(id: NodeId): void {
    if (this.#isStopped) return;
    this.ticker.catchUp();
    core.peerLost(this.raft, id);
    this.schedulePump();
  }

  /** Handles a peer that is reachable again. Messages sent to it meanwhile were lost. */
  peerReachable(id: NodeId): void {
    if (this.#isStopped) return;
    this.ticker.catchUp();
    core.peerUnreachable(this.raft, id);
    this.serving.peerReconnected();
    this.#triggerFirstElection();
    this.schedulePump();
  }

  /** Handles the completed WAL sync of `ticket` and all earlier tickets. */
  synced(ticket: number): void {
    const writeNumber = this.#writes.release(ticket);
    this.latency.synced(ticket);
    if (this.#isStopped) return;
    if (writeNumber > 0) core.persisted(this.raft, writeNumber);
    this.schedulePump();
  }

  /**
   * Handles a snapshot from the current leader that is complete and durable next to the store.
   *
   * @throws KvorumError SnapshotFailed if the snapshot cannot be used
   */
  snapshotArrived(from: NodeId, meta: SnapshotMeta): void {
    if (this.#isStopped) return;
    this.schedulePump();
    this.#installer.arrived(from, meta);
  }

  /** Advances the member by one tick. */
  tick(): void {
    core.tick(this.raft);
    this.#onTick();
  }

  #onTick(): void {
    const nowMs = this.options.clock.nowMs();
    const isCheckDue = nowMs - this.#deadlinesCheckedMs >= DEADLINE_CHECK_MS;
    if (isCheckDue) {
      this.#deadlinesCheckedMs = nowMs;
      this.#expire(nowMs);
    }
    if (!this.isInstalling && !this.#isStopped) this.serving.tick();
    // Time-driven work runs only as often as deadlines are checked, and in this same event-loop
    // iteration, so an idle node does almost nothing.
    const isPumpDue = isCheckDue || this.reads.isRoundDue || core.hasReady(this.raft);
    if (isPumpDue && !this.#isPumpScheduled) this.#pump();
  }

  /** Schedules a pump for the end of this event-loop iteration. */
  schedulePump(): void {
    if (this.#isPumpScheduled) return;
    this.#isPumpScheduled = true;
    this.options.clock.soon(this.#pump);
  }

  readonly #pump = (): void => {
    try {
      this.ticker.poll();
      if (this.#isStopped) return;
      this.#isPumpScheduled = false;
      this.#processAllReady();
      // Send to peers first, so that they work while this member applies.
      this.options.transport.flush();
      if (!this.isInstalling) {
        if (!this.isRepairing) this.logTrim.run();
        this.serving.run();
        if (this.#admission.run()) this.schedulePump();
      }
      this.options.transport.flush();
      this.ticker.plan();
    } catch (cause) {
      this.options.onFatal(cause);
    }
  };

  #processAllReady(): void {
    this.#isReadRejected = false;
    for (;;) {
      // Do not retry a rejected round in the same pump, because nothing would have changed.
      const round = this.#isReadRejected ? 0 : this.reads.beginRound();
      if (round > 0) core.readIndex(this.raft, round);
      if (this.isInstalling || !core.hasReady(this.raft)) return;
      this.#processReady(core.ready(this.raft));
    }
  }

  #processReady(ready: Ready): void {
    const { transport, log } = this.options;
    // Log before sending, so that the logs of several nodes show events in causal order.
    for (const event of ready.events) {
      logRaftEvent(log, event);
      this.incarnationGuard.handleRaftEvent(event);
    }
    for (let slot = 0; slot < ready.messages.length; slot += 1)
      transport.send(ready.messages[slot]!);
    // Send before writing the WAL, so that peers write in parallel.
    if (ready.messages.length > 0) transport.flush();
    if (ready.snapshot === undefined) this.#persist(ready);
    else this.#install(ready, ready.snapshot);
    this.serving.add(ready.committed);
    this.latency.committed(ready.committed);
    for (const grant of ready.reads) this.reads.grant(grant);
    for (const round of ready.readsRefused) this.#rejectRound(round);
    for (const wanted of ready.snapshotsWanted) this.#sendSnapshot(wanted.to);
    for (const event of ready.events) {
      if (event.kind === 'leader' && event.leader !== NO_NODE) this.metrics.leaderChanges += 1;
      this.transfers.settle(event);
      if (event.kind === 'configuration') this.membership.updatePeers();
      if (event.kind === 'leader') this.#admission.schedule();
    }
  }

  /** Handles a failed ReadIndex round: retries it if there is a leader, else fails its reads. */
  #rejectRound(round: number): void {
    this.#isReadRejected = true;
    this.metrics.readRoundsRejected += 1;
    this.reads.requeue(round);
    if (this.raft.leader !== NO_NODE) return;
    const detail = describeWithUnreachable(ErrorCode.NoLeader, this.options.transport);
    for (const { responder, id } of this.reads.takeQueued()) {
      responder.reject(id, ErrorCode.NoLeader, detail);
    }
  }

  #persist(ready: Ready): void {
    const { hardState, entries, mustSync } = ready;
    let ticket = this.#newestTicket;
    if (hardState !== undefined || entries.length > 0) {
      ticket = this.options.wal.append(hardState, entries, mustSync);
      if (mustSync) this.#newestTicket = ticket;
      this.latency.appended(entries, ticket);
    }
    this.#writes.add(ready, ticket);
  }

  /** The newest WAL ticket for which a sync was requested. */
  #newestTicket = 0;

  #install(ready: Ready, meta: SnapshotMeta): void {
    this.#installer.begin(meta, () => {
      this.#newestTicket = this.options.wal.saveSnapshot(meta);
      this.#persist(ready);
    });
  }

  #sendSnapshot(to: NodeId): void {
    const { transport, log } = this.options;
    log.info('sending a snapshot', { peer: to, index: this.store.applied().index });
    transport.sendSnapshot(to, (isDelivered, index) => {
      if (this.#isStopped) return;
      log.info(isDelivered ? 'snapshot delivered' : 'snapshot not delivered', { peer: to, index });
      core.snapshotSent(this.raft, to, isDelivered, index);
      this.schedulePump();
    });
  }

  #expire(nowMs: number): void {
    this.#isWriteOverdue = nowMs - this.proposals.oldestMs >= WRITE_WAIT_MAX_MS;
    const timeOut = ({ responder, id }: Pick<Read, 'responder' | 'id'>): void =>
      responder.reject(
        id,
        ErrorCode.TimedOut,
        describeWithUnreachable(ErrorCode.TimedOut, this.options.transport),
      );
    this.proposals.expire(nowMs, (proposal) => {
      this.metrics.proposalsFailed += 1;
      this.latency.recordWriteTimeout(proposal, nowMs);
      timeOut(proposal);
    });
    this.reads.expire(nowMs, (read, stage) => {
      this.metrics.readsTimedOut += 1;
      this.latency.recordReadTimeout(read, stage, nowMs);
      timeOut(read);
    });
    this.transfers.expire(nowMs);
    this.membership.tick(nowMs);
    if (this.raft.isAwaitingPeers) this.#triggerFirstElection();
    this.incarnationGuard.tick(nowMs);
    this.#admission.schedule();
  }

  /** Redirects a client to the leader, or rejects the request if there is none. */
  redirect(responder: Responder, id: number): void {
    const { id: self, leader } = this.raft;
    const record = (of: NodeId) => this.membership.record(of);
    redirect(responder, id, { self, leader }, { record, transport: this.options.transport });
  }
}
