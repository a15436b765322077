/**
 * The loop of one member: what the core says is carried out here, what happens is told to the core.
 *
 * All that happens in one turn of the event loop (frames, syncs, ticks) is gathered, then one pump
 * carries out what follows from it: one write to the log, one batch a peer, one write a client. So
 * a node that is busier does less for each request.
 *
 *   clients, peers, disk, clock --> core --> log, peers, store --> clients
 *
 * Invariants: nothing that rests on the log leaves before its sync (DurableWrites); while a
 * snapshot is being installed the store is not touched and no Ready is taken.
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

/** One member at work. Clients ask it through clients/requests.ts. */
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
  /** A snapshot is on its way to a store that is wrong: the log behind it must not go. */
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
      // A round of reads that was refused is asked again with the next one.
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

  /** Starts to count ticks. */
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

  /** Stops for good: waiting clients are told, nothing is carried out any more. */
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

  /** Whether clients are served. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether writes wait for so long that further ones had better not. */
  get isLate(): boolean {
    return this.#isLate;
  }

  /** Whether the store is being swapped: it answers nothing until then. */
  get isInstalling(): boolean {
    return this.#swap.isUnderWay;
  }

  /** The head of a reply. */
  header(revision: number): ReplyHeader {
    return {
      clusterId: this.options.clusterId,
      nodeId: this.raft.id,
      revision,
      term: this.raft.term,
    };
  }

  /** Takes a message from a peer. */
  receive(message: Message): void {
    if (this.#isStopped) return;
    this.ticker.catchUp();
    core.step(this.raft, message);
    this.schedulePump();
  }

  /** Takes what a peer says about itself, if it is a member. */
  hear(from: NodeId, report: MemberReport): void {
    if (!this.#isStopped && this.raft.progress.has(from)) this.serving.hear(from, report);
  }

  /** A peer's connection broke: its process may have died. */
  peerLost(id: NodeId): void {
    if (this.#isStopped) return;
    this.ticker.catchUp();
    core.peerLost(this.raft, id);
    this.schedulePump();
  }

  /** A peer can be reached again: what was sent to it meanwhile is lost. */
  peerReachable(id: NodeId): void {
    if (this.#isStopped) return;
    this.ticker.catchUp();
    core.peerUnreachable(this.raft, id);
    this.serving.peerIsBack();
    this.#hurryFirstElection();
    this.schedulePump();
  }

  /** The log has synced what `ticket` and all before it asked for. */
  synced(ticket: number): void {
    const writeNumber = this.#writes.release(ticket);
    this.times.synced(ticket);
    if (this.#isStopped) return;
    if (writeNumber > 0) core.persisted(this.raft, writeNumber);
    this.schedulePump();
  }

  /**
   * A snapshot of this term's leader is whole and durable beside the store.
   *
   * @throws KvorumError SnapshotFailed: there is no use for it
   */
  snapshotArrived(from: NodeId, meta: SnapshotMeta): void {
    if (this.#isStopped) return;
    this.schedulePump();
    this.#swap.arrived(from, meta);
  }

  /** One tick of the clock. */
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
    // What is due by its time is looked at as seldom as deadlines are, and in this turn: so a node
    // at rest does next to nothing.
    const isPumpDue = isCheckDue || this.reads.isRoundDue || core.hasReady(this.raft);
    if (isPumpDue && !this.#isPumpScheduled) this.#pump();
  }

  /** Asks for a pump at the end of this turn. */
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
      // Peers first: they work while this member applies.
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
      // A round that was refused is not asked again in the same pump: nothing would have changed.
      const round = this.#isReadRefused ? 0 : this.reads.beginRound();
      if (round > 0) core.readIndex(this.raft, round);
      if (this.isInstalling || !core.hasReady(this.raft)) return;
      this.#carryOut(core.ready(this.raft));
    }
  }

  #carryOut(ready: Ready): void {
    const { transport, log } = this.options;
    // Before others hear of it: what several nodes log reads in the order in which it happened.
    for (const event of ready.events) {
      logRaftEvent(log, event);
      this.standing.notice(event);
    }
    for (let slot = 0; slot < ready.messages.length; slot += 1)
      transport.send(ready.messages[slot]!);
    // On their way before the disk is asked: peers write at the same time.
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

  /**
   * A read round came to nothing: asked again if there is a leader, given back to the clients if
   * not.
   */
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

  /** The newest ticket whose sync was asked for. */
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

  /** Points a client at the leader, or says that there is none. */
  redirect(asker: Asker, id: number): void {
    const { id: self, leader } = this.raft;
    const record = (of: NodeId) => this.membership.record(of);
    redirect(asker, id, { self, leader }, { record, transport: this.options.transport });
  }
}
