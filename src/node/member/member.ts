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

import { CLUSTER, WATCH_PROGRESS_MS } from '../../../include/kvstore.ts';
import type { MemoryBudget } from '../../../include/memory.ts';
import {
  type CoreMessage,
  type CoreReady,
  DEADLINE_CHECK_MS,
  type MemberRecord,
  MessageType,
  NO_NODE,
  type NodeId,
  READS_WAITING_MAX,
  Role,
  type SnapshotMeta,
  type Term,
  WRITE_WAIT_MAX_MS,
} from '../../../include/node.ts';
import {
  type Command,
  ErrorCode,
  FrameType,
  type MemberReport,
  type OnceCommand,
  type ReplyHeader,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Timer } from '../../base/clock.ts';
import { memoryBudget } from '../../base/memory.ts';
import { unlessCorrupt } from '../../kvstore/halt-on-corruption.ts';
import type { Store } from '../../kvstore/store.ts';
import { encodeCommand } from '../../rpc/codecs/command.ts';
import { Clients } from '../clients/clients.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import * as core from '../raft/raft.ts';
import { readRoundDelayMs } from '../raft/read-index.ts';
import { announceIfIdle } from '../raft/replicate.ts';
import { LongReads } from '../read/long-reads.ts';
import { type Read, ReadIndexQueue } from '../read/read-index-queue.ts';
import { ReadServer } from '../read/read-server.ts';
import { describeWithUnreachable, redirect } from '../respond/redirect.ts';
import { NO_FLOW_CONTROL, type Responder } from '../respond/responder.ts';
import { SnapshotWait } from '../snapshots/snapshot-wait.ts';
import { type MemberFacts, rejectionBy } from '../standing/member-state.ts';
import { type Applying, createApplying } from './applying.ts';
import { type Background, createBackground } from './background.ts';
import { type Cluster, createCluster } from './cluster.ts';
import { DurableWrites } from './durable-writes.ts';
import { logRaftEvent } from './event-log.ts';
import { Facts } from './facts.ts';
import type { MemberLoop, MemberOptions } from './options.ts';
import { RequestLatency } from './request-latency.ts';
import { OutgoingSnapshots } from './snapshot-sender.ts';
import { Ticker } from './ticker.ts';
import { readForFollower } from './wal-reader.ts';
import { createWritePath, type WritePath } from './write-path.ts';

/** The id of the read with which a restarted member catches up. Clients' rounds begin at 1. */
const CATCH_UP_READ = 0;

/** A running member. Only the code that connects its parts takes all of it; see MemberLoop. */
export class Member implements MemberLoop {
  readonly options: MemberOptions;
  readonly raft: core.Raft;
  readonly store: Store;
  readonly metrics: NodeMetrics;
  readonly latency: RequestLatency;
  readonly clients: Clients;
  readonly ticker: Ticker;
  readonly snapshotWait: SnapshotWait = new SnapshotWait(this);

  // The parts (docs/internals/node.md). Each is built from those above it.
  readonly reads: ReadIndexQueue;
  readonly writes: WritePath;
  readonly background: Background;
  readonly cluster: Cluster;
  readonly applying: Applying;
  readonly readServer: ReadServer;
  /** What decides its state (standing/member-state.ts). */
  readonly facts: MemberFacts;

  readonly #durable: DurableWrites;
  readonly #outgoing = new OutgoingSnapshots(this);
  /** Called in every pump, once reads and watches can see the entries applied so far. */
  onApplied: () => void = () => {};
  /** A snapshot is arriving to replace a corrupt store, so the entries after it must be kept. */
  isRepairing = false;
  /** See MemberLoop. */
  forwardedCount = 0;
  /** The newest WAL ticket for which a sync was requested. */
  #newestTicket = 0;
  #isPumpScheduled = false;
  #isReadRejected = false;
  /** The term in which the catch-up read was requested, until that is rejected. */
  #catchUpTerm: Term | undefined;
  /** Runs while reads wait for the gap between two rounds. */
  #readRoundTimer: Timer | undefined;
  /** The leader's latest round of reads and keep-alives. They wait for this member too. */
  #leaderRound = 0;
  #isStopped = false;
  #progressTimer: Timer | undefined;
  #deadlinesCheckedMs = 0;
  #isWriteOverdue = false;

  constructor(options: MemberOptions) {
    const { raft, store, clock, log, transport, metrics, slowRequestMs } = options;
    this.options = options;
    this.raft = raft;
    this.store = store;
    this.metrics = metrics;
    this.latency = new RequestLatency({ clock, metrics, log, slowRequestMs });
    this.clients = new Clients(
      {
        clock,
        log,
        store,
        limits: options.limits,
        isStoreOpen: this.isStoreOpen,
      },
      memoryBudget(options.limits),
    );
    this.#durable = new DurableWrites(transport.send);
    this.reads = new ReadIndexQueue(clock);
    const writes = createWritePath(
      this,
      (command, sizeBytes) =>
        this.#checkIntact(command) ||
        this.background.fitness.admit(command, sizeBytes) ||
        this.background.expiry.budget.check(command),
    );
    this.writes = writes;
    const servedCount = (): number =>
      store.applied().index + this.readServer.servedCount + this.#leaderRound + this.forwardedCount;
    const background = createBackground(this, writes, this.reads, servedCount);
    this.background = background;
    this.cluster = createCluster(this, writes.versions, background.maintenance);
    const { membership } = this.cluster;
    const isHashing = (): boolean => this.readServer.hashes.isRunning;
    this.applying = createApplying(this, writes, background, membership, this.latency, isHashing);
    this.readServer = this.#createReadServer(memoryBudget(options.limits));
    this.facts = new Facts(this, this.cluster.standing, this.snapshotWait);
    this.ticker = this.#createTicker();
  }

  #createTicker(): Ticker {
    const { raft, clock, metrics } = this.options;
    return new Ticker({
      raft,
      clock,
      // A rejected ReadIndex round is retried on the next tick.
      ticksToDue: () => (this.reads.isRoundDue ? 1 : this.background.expiry.ticksToDue()),
      onWoken: (lateMs) => metrics.recordWakeUp(lateMs, raft),
      onDue: () => this.#onTick(),
    });
  }

  #createReadServer(memory: MemoryBudget): ReadServer {
    const { writes, background, cluster, applying } = this;
    const { store, clock, metrics } = this.options;
    return new ReadServer({
      context: {
        store,
        longReads: new LongReads(memory.gatheredBytesMax, this.schedulePump),
        memory,
        lessor: background.expiry.lessor,
        v2Clock: writes.v2Clock,
        header: this.header,
        redirect: this.redirect,
        checkIntact: (kind) => rejectionBy('corrupt', this.facts, kind)?.code ?? 0,
        alarms: () => background.maintenance.clusterAlarms,
        listMembers: (responder, id) => cluster.membership.listMembers(responder, id),
        propose: (responder, id, command) =>
          writes.proposer.proposeFor(responder, id, encodeCommand(command), command),
      },
      queue: this.reads,
      raft: this.raft,
      applier: applying.applier,
      clock,
      metrics,
      latency: this.latency,
      isOpen: this.isStoreOpen,
      schedulePump: this.schedulePump,
      onFatal: this.options.onFatal,
    });
  }

  /** Starts the member's timers. */
  start(): void {
    assert(this.#progressTimer === undefined, 'a member starts once');
    const { clock, watchProgressMs = WATCH_PROGRESS_MS } = this.options;
    this.#progressTimer = clock.every(watchProgressMs, () => {
      if (this.isStoreOpen()) this.store.watches.notifyProgress();
      this.schedulePump();
    });
    this.cluster.firstElection.start();
    this.ticker.start();
    this.schedulePump();
  }

  /** Stops the member permanently and fails the waiting requests with Stopped. */
  stop(): void {
    const { writes, background, cluster } = this;
    if (this.isStoreOpen()) cluster.standing.noteStop(this.options.wal.lastIndex);
    this.#isStopped = true;
    this.ticker.stop();
    this.#outgoing.stop();
    this.#progressTimer?.cancel();
    this.#readRoundTimer?.cancel();
    cluster.firstElection.stop();
    cluster.standing.rejectHeld(Number.POSITIVE_INFINITY, ErrorCode.Stopped, undefined);
    this.clients.turns.close();
    writes.queue.drain((responder, id) => responder.reject(id, ErrorCode.Stopped, undefined));
    writes.proposals.drain(({ responder, id }) =>
      responder.reject(id, ErrorCode.Stopped, undefined),
    );
    this.reads.expire(Number.POSITIVE_INFINITY, ({ responder, id }) =>
      responder.reject(id, ErrorCode.Stopped, undefined),
    );
    this.readServer.stop();
    cluster.membership.stop();
    background.defragmenter.stop();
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
    return this.applying.installer.isInProgress;
  }

  /** Whether this member's data is known to be corrupt and must not be served. */
  get isCorrupt(): boolean {
    return this.background.maintenance.isCorrupt;
  }

  /** Repeats a check of admission, because the member may become corrupt while a write waits. */
  #checkIntact({ type }: Command | OnceCommand): ErrorCode | 0 {
    const kind = type === FrameType.AlarmSet ? 'alarm-set' : 'write';
    return rejectionBy('corrupt', this.facts, kind)?.code ?? 0;
  }

  /** Returns whether the store may be used now. */
  readonly isStoreOpen = (): boolean => !this.#isStopped && !this.isInstalling;

  /** Returns a reply header, by default for the current revision. */
  readonly header = (revision: number = this.store.revision()): ReplyHeader => {
    return {
      clusterId: this.options.clusterId,
      nodeId: this.raft.id,
      revision,
      term: this.store.applied().term,
    };
  };

  /** Handles a Raft message from a peer. */
  receive(message: CoreMessage): void {
    if (this.#isStopped) return;
    this.ticker.catchUp();
    if (message.type === MessageType.Heartbeat) this.#leaderRound = message.context;
    core.step(this.raft, message);
    this.schedulePump();
  }

  /** Handles a peer's report about itself. Ignores reports from non-members. */
  handleReport(from: NodeId, report: MemberReport): void {
    if (this.#isStopped || !this.raft.progress.has(from)) return;
    this.background.maintenance.handleReport(from, report);
    this.cluster.priority.handleReport(from, report);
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
    this.#outgoing.endBackoff(id);
    core.reportMessagesDropped(this.raft, id);
    this.background.maintenance.peerReconnected();
    this.cluster.firstElection.trigger();
    this.schedulePump();
  }

  /** Handles the completed WAL sync of `ticket` and all earlier tickets. */
  synced(ticket: number): void {
    const writeNumber = this.#durable.release(ticket);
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
    this.applying.installer.arrived(from, meta);
  }

  /** Advances the member by one tick. */
  tick(): void {
    core.tick(this.raft);
    this.#onTick();
  }

  #onTick(): void {
    const { writes, background } = this;
    const nowMs = this.options.clock.nowMs();
    const isCheckDue = nowMs - this.#deadlinesCheckedMs >= DEADLINE_CHECK_MS;
    if (isCheckDue) {
      this.#deadlinesCheckedMs = nowMs;
      this.#expire(nowMs);
      this.options.pressure.check();
    }
    if (this.isStoreOpen()) {
      background.expiry.tick();
      background.maintenance.tick();
      writes.versions.tick();
      writes.sequences.tick();
      background.snapshots.tick();
      if (isCheckDue) background.defragmenter.tick();
      if (isCheckDue) this.metrics.tasks.tick(nowMs, this.options.log);
    }
    // Time-driven work runs only as often as deadlines are checked, and in this same event-loop
    // iteration, so an idle node does almost nothing.
    const isPumpDue = isCheckDue || this.reads.isRoundDue || core.hasReady(this.raft);
    if (isPumpDue && !this.#isPumpScheduled) this.#pump();
  }

  /** Schedules a pump for the end of this event-loop iteration. */
  readonly schedulePump = (): void => {
    if (this.#isPumpScheduled) return;
    this.#isPumpScheduled = true;
    this.options.clock.soon(this.#pump);
  };

  readonly #pump = (): void => {
    try {
      this.ticker.poll();
      if (this.#isStopped) return;
      if (this.raft.role === Role.Leader) this.writes.queue.run();
      else this.writes.queue.drain(this.redirect);
      this.#isPumpScheduled = false;
      announceIfIdle(this.raft);
      if (!this.isInstalling) this.cluster.mismatch.update();
      this.#processAllReady();
      // Send to peers first, so that they work while this member applies.
      this.options.transport.flush();
      if (!this.isInstalling) {
        // Only here does the WAL have all that the core has handed out, which the trim relies on.
        if (!this.isRepairing) this.background.logTrim.run();
        this.#applyAndRespond();
        if (this.cluster.admission.run()) this.schedulePump();
      }
      this.options.transport.flush();
      this.ticker.plan();
      this.#planReadRound();
    } catch (cause) {
      this.options.onFatal(cause);
    }
  };

  /**
   * Does one slice of the store's work, and schedules another pump if more remains. Each step
   * relies on those before it.
   */
  #applyAndRespond(): void {
    this.#apply();
    const hasMore = this.#respond();
    // The flush comes after the responses, which need only the WAL and must not wait for it.
    unlessCorrupt(() => this.writes.flushPacer.run(), undefined);
    // Any step above may have found the store corrupt.
    this.background.fitness.checkCorruption();
    if (hasMore || this.applying.applier.canRun) this.schedulePump();
    // Deletions and compaction come last, so that the watches get their events first.
    this.applying.removal.run();
  }

  /** Applies committed entries, and updates what reads and watches are about to consult. */
  #apply(): void {
    const { writes, background, applying } = this;
    // The entries grant and revoke leases, whose deadlines are kept only while leading.
    background.expiry.followTerm();
    const proposalCount = writes.proposals.count;
    if (!applying.watchNotifier.isOverloaded)
      unlessCorrupt(() => applying.applier.run(), undefined);
    // Finished writes leave room in the pipeline for those that wait.
    if (writes.queue.count > 0 && writes.proposals.count < proposalCount) this.schedulePump();
    const { index } = this.store.applied();
    assert(index <= core.commitIndex(this.raft), 'only committed entries are applied', index);
    background.expiry.observeStalls();
    applying.invalidateCaches();
    writes.v2Clock.follow();
  }

  /** Serves all that waits for the applied entries. Returns whether work remains. */
  #respond(): boolean {
    const { watchNotifier } = this.applying;
    // The requests that this releases may be reads or new watches.
    this.cluster.standing.update();
    // A watch whose permission was just revoked ends before events are delivered.
    const isReauthorizing = watchNotifier.reauthorize();
    const hasReads = this.readServer.run();
    const hasUndelivered = watchNotifier.notify();
    // The leader's response to a write is passed on only once this member's reads show it.
    this.onApplied();
    return isReauthorizing || hasReads || hasUndelivered;
  }

  #processAllReady(): void {
    const { raft } = this;
    this.#isReadRejected = false;
    const needsRead = this.cluster.standing.needsReadIndex && this.#catchUpTerm === undefined;
    if (needsRead && raft.leader !== NO_NODE) {
      this.#catchUpTerm = raft.term;
      core.readIndex(raft, CATCH_UP_READ);
    }
    // The WAL records a snapshot only once it is installed, and later entries must follow that.
    while (!this.isInstalling) {
      // Do not retry a rejected round in the same pump, because nothing would have changed.
      const isRoundDue = this.reads.hasQueued && !this.#isReadRejected;
      if (isRoundDue && readRoundDelayMs(raft) === 0) {
        core.readIndex(raft, this.reads.beginRound(raft.term));
      }
      if (!core.hasReady(raft)) return;
      this.#processReady(core.ready(raft));
    }
  }

  /** Schedules a pump for reads that wait only for time to pass. A tick would take too long. */
  #planReadRound(): void {
    const hasReads = this.reads.hasQueued || this.raft.reads.open.length > 0;
    if (!hasReads || this.#readRoundTimer !== undefined || this.#isStopped) return;
    const delayMs = readRoundDelayMs(this.raft);
    if (delayMs === 0 || delayMs === Number.POSITIVE_INFINITY) return;
    this.#readRoundTimer = this.options.clock.after(Math.ceil(delayMs), () => {
      this.#readRoundTimer = undefined;
      this.schedulePump();
    });
  }

  #processReady(ready: CoreReady): void {
    const { cluster, applying } = this;
    const { transport, log, wal } = this.options;
    if (cluster.standing.conflict !== undefined) this.#assertWithdrawn(ready);
    // Log before sending, so that the logs of several nodes show events in causal order.
    for (const event of ready.events) {
      logRaftEvent(log, event);
      cluster.incarnationGuard.handleRaftEvent(event);
    }
    for (let slot = 0; slot < ready.messages.length; slot += 1)
      transport.send(ready.messages[slot]!);
    // Send before writing the WAL, so that peers write in parallel.
    if (ready.messages.length > 0) transport.flush();
    if (ready.snapshot === undefined) {
      this.#persist(ready);
      const { handedIndex } = this.raft.writes;
      assert(
        wal.lastIndex === handedIndex,
        'the WAL ends at the last entry that Raft handed to it',
        handedIndex,
      );
    } else {
      this.#install(ready, ready.snapshot);
    }
    applying.applier.add(ready.committed);
    this.latency.committed(ready.committed);
    for (const grant of ready.reads) {
      if (grant.id !== CATCH_UP_READ) this.reads.grant(grant);
      else cluster.standing.handleReadIndex({ index: grant.index, term: this.#catchUpTerm! });
    }
    for (const round of ready.readsRefused) {
      if (round === CATCH_UP_READ) this.#catchUpTerm = undefined;
      else this.#rejectRound(round);
    }
    for (const wanted of ready.snapshotsWanted) this.#outgoing.send(wanted.to);
    for (const wanted of ready.entriesWanted ?? [])
      readForFollower(this, this.background.logTrim, wanted);
    for (const event of ready.events) {
      if (event.kind === 'leader' && event.leader !== NO_NODE) this.metrics.leaderChanges += 1;
      cluster.priority.handleRaftEvent(event);
      cluster.transfers.settle(event);
      if (event.kind === 'configuration') cluster.membership.updatePeers();
      if (event.kind !== 'leader') continue;
      cluster.admission.schedule();
      if (event.leader !== NO_NODE) cluster.firstElection.noteLeader();
    }
  }

  #assertWithdrawn({ messages, messagesAfterSync }: CoreReady): void {
    const count = messages.length + messagesAfterSync.length;
    assert(count === 0, 'a member with a conflict sends nothing', count);
    assert(this.raft.role === Role.Follower, 'a member with a conflict does not campaign');
    assert(this.isCorrupt, 'a member with a conflict serves nothing');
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

  #persist(ready: CoreReady): void {
    const { hardState, entries, mustSync } = ready;
    const { wal } = this.options;
    if (hardState !== undefined || entries.length > 0) {
      const ticket = wal.append(hardState, entries, mustSync);
      const commit = hardState?.commit ?? 0;
      assert(
        commit <= wal.lastIndex,
        'the WAL holds every entry that it records as committed',
        commit,
      );
      if (mustSync) this.#newestTicket = ticket;
      this.latency.appended(entries, ticket);
    }
    // A write of only the commit index is not synced by itself, so nothing may wait for it.
    this.#durable.add(ready, this.#newestTicket);
  }

  #install(ready: CoreReady, meta: SnapshotMeta): void {
    this.applying.installer.begin(meta, () => {
      // The store comes first. If the WAL dropped its entries and the member then crashed, the
      // store would end before the log starts, and the member could not restart (reconcile.ts).
      this.#newestTicket = this.options.wal.saveSnapshot(meta);
      this.#persist(ready);
    });
  }

  #expire(nowMs: number): void {
    const { writes, cluster } = this;
    this.#isWriteOverdue = nowMs - writes.proposals.oldestMs >= WRITE_WAIT_MAX_MS;
    const timeOut = ({ responder, id }: Pick<Read, 'responder' | 'id'>): void =>
      responder.reject(
        id,
        ErrorCode.TimedOut,
        describeWithUnreachable(ErrorCode.TimedOut, this.options.transport),
      );
    writes.queue.expire(nowMs);
    writes.proposals.expire(nowMs, (proposal) => {
      this.metrics.proposalsFailed += 1;
      this.latency.recordWriteTimeout(proposal, nowMs);
      timeOut(proposal);
    });
    const rejection = rejectionBy('receiving-snapshot', this.facts, 'read');
    if (rejection !== undefined) {
      const { code, detail } = rejection;
      this.reads.expire(Number.POSITIVE_INFINITY, ({ responder, id }) =>
        responder.reject(id, code, detail),
      );
    }
    this.reads.expire(nowMs, (read, stage) => {
      this.metrics.readsTimedOut += 1;
      this.latency.recordReadTimeout(read, stage, nowMs);
      timeOut(read);
    });
    cluster.transfers.expire(nowMs);
    this.clients.tick(nowMs);
    cluster.membership.tick(nowMs);
    cluster.priority.tick(nowMs);
    cluster.learnerLag.tick(nowMs);
    if (this.raft.isAwaitingPeers) cluster.firstElection.trigger();
    writes.proposer.tick();
    cluster.standing.tick(nowMs);
    cluster.tenure.tick(nowMs, cluster.firstElection.majority !== undefined);
    cluster.incarnationGuard.tick();
    cluster.admission.schedule();
  }

  /** See MemberLoop. */
  readonly whenCurrent = (onDone: (rejection: ErrorCode | 0) => void): void => {
    const responder: Responder = {
      ...NO_FLOW_CONTROL,
      principal: CLUSTER,
      respond: () => onDone(0),
      reject: (_id, code) => onDone(code),
      redirect: () => onDone(ErrorCode.NoLeader),
    };
    const rejection =
      rejectionBy('stopping', this.facts, 'alarm-list') ??
      rejectionBy('contradicted', this.facts, 'alarm-list');
    if (rejection !== undefined) return onDone(rejection.code);
    if (this.reads.count >= READS_WAITING_MAX) return onDone(ErrorCode.TooManyRequests);
    const request = { type: FrameType.AlarmList };
    const receivedMs = this.options.clock.nowMs();
    this.reads.add({ responder, id: 0, request, term: this.raft.term, receivedMs });
    this.schedulePump();
  };

  /** Redirects a client to the leader, or rejects the request if there is none. */
  readonly redirect = (responder: Responder, id: number): void => {
    const { id: self, leader } = this.raft;
    const record = (of: NodeId): MemberRecord | undefined => this.cluster.membership.record(of);
    redirect(responder, id, { self, leader }, { record, transport: this.options.transport });
  };
}
