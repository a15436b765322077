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
import { assert } from '../../assert.ts';
import type { Timer } from '../../clock.ts';
import type { Store } from '../../kvstore/store.ts';
import { Admission } from '../incarnation/admission.ts';
import { Standing } from '../incarnation/standing.ts';
import { Membership } from '../membership/membership.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import { FirstElection } from '../peers/first-election.ts';
import * as core from '../raft/raft.ts';
import type { Asker } from '../requests/asker.ts';
import { Proposals } from '../requests/proposals.ts';
import { Proposer } from '../requests/proposer.ts';
import { type Read, Reads } from '../requests/reads.ts';
import { explain, redirect } from '../requests/redirect.ts';
import { RequestTimes } from '../requests/request-times.ts';
import { Transfers } from '../requests/transfers.ts';
import { Serving } from '../serving/serving.ts';
import { DurableWrites } from './durable-writes.ts';
import { logRaftEvent } from './event-log.ts';
import { LogTrim } from './log-trim.ts';
import type { MemberOptions } from './options.ts';
import { StoreSwap } from './store-swap.ts';
import { Ticker } from './ticker.ts';

/** A running member. Client requests reach it through clients/requests.ts. */
export class Member {
  readonly options: MemberOptions;
  readonly raft: core.Raft;
  readonly store: Store;
  readonly proposals = new Proposals();
  readonly reads: Reads;
  readonly metrics: NodeMetrics;
  readonly times: RequestTimes;
  readonly proposer: Proposer;
  readonly transfers: Transfers;
  readonly serving: Serving;
  readonly membership: Membership;
  readonly standing: Standing;
  readonly #admission: Admission;
  readonly #writes: DurableWrites;
  readonly logTrim: LogTrim;
  readonly #firstElection: FirstElection;
  readonly ticker: Ticker;
  readonly #swap: StoreSwap;
  /** A snapshot is arriving to replace a corrupt store, so the entries after it must be kept. */
  isHealing = false;
  #isPumpScheduled = false;
  #isReadRefused = false;
  #isStopped = false;
  #progressTimer: Timer | undefined;
  #deadlinesCheckedMs = 0;
  #isLate = false;

  constructor(options: MemberOptions) {
    this.options = options;
    this.raft = options.raft;
    this.store = options.store;
    this.reads = new Reads(options.clock);
    this.metrics = options.metrics;
    this.times = new RequestTimes(options);
    this.proposer = new Proposer({
      ...options,
      proposals: this.proposals,
      redirect: (asker, id) => this.redirect(asker, id),
      schedulePump: () => this.schedulePump(),
      admits: (command) => this.serving.versions.admits(command),
      isGuarded: () => options.store.auth.status().isEnabled,
    });
    this.transfers = new Transfers({
      raft: options.raft,
      clock: options.clock,
      redirect: (asker, id) => this.redirect(asker, id),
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
      redirect: (asker, id) => this.redirect(asker, id),
      onRemoved,
    });
    this.serving = this.#createServing(options);
    this.ticker = new Ticker({
      raft,
      clock,
      // A rejected ReadIndex round is retried on the next tick.
      ticksToDue: () => (this.reads.isRoundDue ? 1 : this.serving.ticksToDue()),
      onWoken: (lateMs) => this.metrics.woken(lateMs, raft),
      onDue: () => this.#onTick(),
    });
    const schedulePump = (): void => this.schedulePump();
    const { serving, membership } = this;
    const swapping = { serving, membership, isStopped: () => this.#isStopped, schedulePump };
    this.#swap = new StoreSwap({ ...options, ...swapping });
    this.standing = new Standing({ ...options, onChanged: () => this.#scheduleAdmission() });
    this.#admission = new Admission({
      ...options,
      versions: serving.versions,
      standing: this.standing,
    });
  }

  #createServing(options: MemberOptions): Serving {
    return new Serving({
      ...options,
      proposals: this.proposals,
      reads: this.reads,
      times: this.times,
      isOpen: () => !this.#isStopped && !this.isInstalling,
      header: (revision) => this.header(revision),
      redirect: (asker, id) => this.redirect(asker, id),
      proposer: this.proposer,
      onConfiguration: (entry, now) => this.membership.applied(entry, now),
      answerMembers: (asker, id) => this.membership.answer(asker, id),
      schedulePump: () => this.schedulePump(),
    });
  }

  #scheduleAdmission(): void {
    this.#admission.schedule();
    this.schedulePump();
  }

  #hurryFirstElection(): void {
    this.standing.checkPeers();
    this.#firstElection.hurry();
  }

  /** Starts the member's timers. */
  start(): void {
    assert(this.#progressTimer === undefined, 'a member starts once');
    const { clock, watchProgressMs = WATCH_PROGRESS_MS } = this.options;
    this.#progressTimer = clock.every(watchProgressMs, () => {
      this.serving.tellProgress();
      this.schedulePump();
    });
    this.#hurryFirstElection();
    this.ticker.start();
    this.schedulePump();
  }

  /** Stops the member permanently and fails the waiting requests with Stopped. */
  stop(): void {
    this.#isStopped = true;
    this.ticker.stop();
    this.#progressTimer?.cancel();
    this.proposals.drain(({ asker, id }) => asker.refuse(id, ErrorCode.Stopped, undefined));
    this.reads.expire(Number.POSITIVE_INFINITY, ({ asker, id }) =>
      asker.refuse(id, ErrorCode.Stopped, undefined),
    );
    this.membership.stop();
    this.options.transport.flush();
  }

  /** Whether the member has stopped serving clients. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether the oldest pending write has waited so long that new writes should be rejected. */
  get isLate(): boolean {
    return this.#isLate;
  }

  /** Whether a snapshot is being installed. The store serves no requests meanwhile. */
  get isInstalling(): boolean {
    return this.#swap.isUnderWay;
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
  hear(from: NodeId, report: MemberReport): void {
    if (!this.#isStopped && this.raft.progress.has(from)) this.serving.hear(from, report);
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
    this.serving.peerIsBack();
    this.#hurryFirstElection();
    this.schedulePump();
  }

  /** Handles the completed WAL sync of `ticket` and all earlier tickets. */
  synced(ticket: number): void {
    const writeNumber = this.#writes.release(ticket);
    this.times.synced(ticket);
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
    this.#swap.arrived(from, meta);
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
      this.ticker.visit();
      if (this.#isStopped) return;
      this.#isPumpScheduled = false;
      this.#carryOutAll();
      // Send to peers first, so that they work while this member applies.
      this.options.transport.flush();
      if (!this.isInstalling) {
        if (!this.isHealing) this.logTrim.run();
        this.serving.run();
        if (this.#admission.run()) this.schedulePump();
      }
      this.options.transport.flush();
      this.ticker.plan();
    } catch (cause) {
      this.options.onFatal(cause);
    }
  };

  #carryOutAll(): void {
    this.#isReadRefused = false;
    for (;;) {
      // Do not retry a rejected round in the same pump, because nothing would have changed.
      const round = this.#isReadRefused ? 0 : this.reads.beginRound();
      if (round > 0) core.readIndex(this.raft, round);
      if (this.isInstalling || !core.hasReady(this.raft)) return;
      this.#carryOut(core.ready(this.raft));
    }
  }

  #carryOut(ready: Ready): void {
    const { transport, log } = this.options;
    // Log before sending, so that the logs of several nodes show events in causal order.
    for (const event of ready.events) {
      logRaftEvent(log, event);
      this.standing.notice(event);
    }
    for (let slot = 0; slot < ready.messages.length; slot += 1)
      transport.send(ready.messages[slot]!);
    // Send before writing the WAL, so that peers write in parallel.
    if (ready.messages.length > 0) transport.flush();
    if (ready.snapshot === undefined) this.#persist(ready);
    else this.#install(ready, ready.snapshot);
    this.serving.add(ready.committed);
    this.times.committed(ready.committed);
    for (const grant of ready.reads) this.reads.grant(grant);
    for (const round of ready.readsRefused) this.#refuseRound(round);
    for (const wanted of ready.snapshotsWanted) this.#sendSnapshot(wanted.to);
    for (const event of ready.events) {
      if (event.kind === 'leader' && event.leader !== NO_NODE) this.metrics.leaderChanges += 1;
      this.transfers.settle(event);
      if (event.kind === 'configuration') this.membership.follow();
      if (event.kind === 'leader') this.#admission.schedule();
    }
  }

  /** Handles a failed ReadIndex round: retries it if there is a leader, else fails its reads. */
  #refuseRound(round: number): void {
    this.#isReadRefused = true;
    this.metrics.readRoundsRefused += 1;
    this.reads.refuse(round);
    if (this.raft.leader !== NO_NODE) return;
    const detail = explain(ErrorCode.NoLeader, this.options.transport);
    for (const { asker, id } of this.reads.takeGathering()) {
      asker.refuse(id, ErrorCode.NoLeader, detail);
    }
  }

  #persist(ready: Ready): void {
    const { hardState, entries, mustSync } = ready;
    let ticket = this.#newestTicket;
    if (hardState !== undefined || entries.length > 0) {
      ticket = this.options.wal.append(hardState, entries, mustSync);
      if (mustSync) this.#newestTicket = ticket;
      this.times.appended(entries, ticket);
    }
    this.#writes.add(ready, ticket);
  }

  /** The newest WAL ticket for which a sync was requested. */
  #newestTicket = 0;

  #install(ready: Ready, meta: SnapshotMeta): void {
    this.#swap.begin(meta, () => {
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
    this.#isLate = nowMs - this.proposals.oldestMs >= WRITE_WAIT_MAX_MS;
    const giveUp = ({ asker, id }: Pick<Read, 'asker' | 'id'>): void =>
      asker.refuse(id, ErrorCode.TimedOut, explain(ErrorCode.TimedOut, this.options.transport));
    this.proposals.expire(nowMs, (proposal) => {
      this.metrics.proposalsFailed += 1;
      this.times.gaveUpWrite(proposal, nowMs);
      giveUp(proposal);
    });
    this.reads.expire(nowMs, (read, stage) => {
      this.metrics.readsLate += 1;
      this.times.gaveUpRead(read, stage, nowMs);
      giveUp(read);
    });
    this.transfers.expire(nowMs);
    this.membership.tick(nowMs);
    if (this.raft.isAwaitingPeers) this.#hurryFirstElection();
    this.standing.tick(nowMs);
    this.#admission.schedule();
  }

  /** Redirects a client to the leader, or rejects the request if there is none. */
  redirect(asker: Asker, id: number): void {
    const { id: self, leader } = this.raft;
    const record = (of: NodeId) => this.membership.record(of);
    redirect(asker, id, { self, leader }, { record, transport: this.options.transport });
  }
}
