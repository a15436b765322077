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
import type { MemoryBudget } from '../../../include/memory.ts';
import {
  type CoreMessage,
  type CoreReady,
  DEADLINE_CHECK_MS,
  type LogIndex,
  NO_NODE,
  type NodeId,
  Role,
  type SnapshotMeta,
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
import { Applier } from '../apply/applier.ts';
import { BackgroundRemoval } from '../apply/background-removal.ts';
import { FlushPacer } from '../apply/flush-pacer.ts';
import { Expiry } from '../leases/expiry.ts';
import { V2Clock } from '../leases/v2-clock.ts';
import { Defragmenter } from '../maintenance/defragmenter.ts';
import type { Fitness } from '../maintenance/fitness.ts';
import { MemberMaintenance } from '../maintenance/maintenance.ts';
import { Throttle } from '../maintenance/throttle.ts';
import { LeaderTransfers } from '../membership/leader-transfers.ts';
import { Membership } from '../membership/membership.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import { FirstElection } from '../peers/first-election.ts';
import { Versions } from '../peers/versions.ts';
import { completeWrite } from '../propose/complete-write.ts';
import { Proposals } from '../propose/proposals.ts';
import { Proposer } from '../propose/proposer.ts';
import { WriteQueue } from '../propose/write-queue.ts';
import * as core from '../raft/raft.ts';
import { LongReads } from '../read/long-reads.ts';
import { type Read, ReadIndexQueue } from '../read/read-index-queue.ts';
import { ReadServer } from '../read/read-server.ts';
import { CacheInvalidator } from '../respond/cache-invalidator.ts';
import { describeWithUnreachable, redirect } from '../respond/redirect.ts';
import type { Responder } from '../respond/responder.ts';
import { WatchNotifier } from '../respond/watch-notifier.ts';
import { SnapshotExports } from '../snapshots/snapshot-exports.ts';
import { Admission } from '../standing/admission.ts';
import { IncarnationGuard } from '../standing/incarnation-guard.ts';
import { Standing } from '../standing/standing.ts';
import { DurableWrites } from './durable-writes.ts';
import { logRaftEvent } from './event-log.ts';
import { LogTrim } from './log-trim.ts';
import type { MemberOptions } from './options.ts';
import { RequestLatency } from './request-latency.ts';
import { SnapshotInstaller } from './snapshot-installer.ts';
import { Ticker } from './ticker.ts';

/** Estimated bytes that a write adds to the store beyond its own size: two records' headers. */
const WRITE_BYTES = 128;

/** A running member. Client requests reach its components through admit/handlers.ts. */
export class Member {
  readonly options: MemberOptions;
  readonly raft: core.Raft;
  readonly store: Store;
  readonly metrics: NodeMetrics;
  readonly latency: RequestLatency;
  readonly ticker: Ticker;

  // The path of a write.
  readonly versions: Versions;
  readonly writeQueue: WriteQueue;
  readonly proposer: Proposer;
  readonly proposals = new Proposals();
  readonly #writes: DurableWrites;
  readonly applier: Applier;
  readonly #flushPacer: FlushPacer;
  readonly watchNotifier: WatchNotifier;
  readonly #cacheInvalidator: CacheInvalidator;

  // The path of a read.
  readonly reads: ReadIndexQueue;
  readonly readServer: ReadServer;

  // Membership and leadership.
  readonly transfers: LeaderTransfers;
  readonly membership: Membership;
  readonly standing: Standing;
  readonly incarnationGuard: IncarnationGuard;
  readonly #admission: Admission;
  readonly #firstElection: FirstElection;
  readonly fitness: Fitness;

  // Background work.
  readonly expiry: Expiry;
  readonly v2Clock: V2Clock;
  readonly maintenance: MemberMaintenance;
  readonly logTrim: LogTrim;
  readonly #removal: BackgroundRemoval;
  readonly snapshots: SnapshotExports;
  readonly defragmenter: Defragmenter;
  readonly #installer: SnapshotInstaller;

  /** Called in every pump, once reads and watches can see the entries applied so far. */
  onApplied: () => void = () => {};
  /** A snapshot is arriving to replace a corrupt store, so the entries after it must be kept. */
  isRepairing = false;
  /** The newest WAL ticket for which a sync was requested. */
  #newestTicket = 0;
  #isPumpScheduled = false;
  #isReadRejected = false;
  #isStopped = false;
  #progressTimer: Timer | undefined;
  #deadlinesCheckedMs = 0;
  #isWriteOverdue = false;

  constructor(options: MemberOptions) {
    const { raft, store, clock, transport, metrics, limits } = options;
    const schedulePump = (): void => this.schedulePump();
    const isOpen = (): boolean => this.#isStoreOpen;
    this.options = options;
    this.raft = raft;
    this.store = store;
    this.metrics = metrics;
    this.reads = new ReadIndexQueue(clock);
    this.latency = new RequestLatency(options);
    const proposer = this.#createProposer();
    this.proposer = proposer;
    this.versions = new Versions({ ...options, propose: (command) => proposer.propose(command) });
    this.transfers = this.#createTransfers();
    this.#writes = new DurableWrites(transport.send);
    this.logTrim = new LogTrim(options);
    this.#firstElection = new FirstElection({ ...options, schedulePump });
    this.membership = this.#createMembership();

    const memory = memoryBudget(limits);
    const servedCount = (): number => store.applied().index + this.readServer.servedCount;
    const throttle = new Throttle(clock, servedCount);
    this.#flushPacer = new FlushPacer({ ...options, schedulePump });
    const parts = { proposer, throttle, isOpen, flushPacer: this.#flushPacer, schedulePump };
    const maintenance = new MemberMaintenance({ ...options, ...parts });
    this.maintenance = maintenance;
    this.fitness = maintenance.fitness;
    this.v2Clock = new V2Clock(options);
    this.expiry = new Expiry({
      ...options,
      v2Clock: this.v2Clock,
      proposer,
      reads: this.reads,
      health: maintenance,
      servedCount,
    });
    this.writeQueue = this.#createWriteQueue();
    this.applier = this.#createApplier();
    this.readServer = this.#createReadServer(memory);
    this.watchNotifier = new WatchNotifier(store, maintenance);
    this.#cacheInvalidator = new CacheInvalidator(options.mark);

    const { quotaBytes } = options.maintenance;
    this.snapshots = new SnapshotExports({ ...options, throttle, quotaBytes, isOpen });
    this.#removal = this.#createRemoval(throttle);
    this.defragmenter = new Defragmenter({ ...options, throttle, isOpen, schedulePump });
    this.ticker = this.#createTicker();
    this.#installer = new SnapshotInstaller({
      ...options,
      applier: this.applier,
      health: maintenance,
      isStopped: () => this.#isStopped,
      onStoreReplaced: (index) => this.#onStoreReplaced(index),
      schedulePump,
    });
    this.standing = new Standing(options);
    this.incarnationGuard = this.#createGuard();
    this.#admission = this.#createAdmission();
  }

  #createGuard(): IncarnationGuard {
    const onChanged = (): void => this.#scheduleAdmission();
    return new IncarnationGuard({ ...this.options, standing: this.standing, onChanged });
  }

  #createAdmission(): Admission {
    const { versions, incarnationGuard, maintenance } = this;
    return new Admission({ ...this.options, versions, incarnationGuard, health: maintenance });
  }

  #createTicker(): Ticker {
    const { raft, clock, metrics } = this.options;
    return new Ticker({
      raft,
      clock,
      // A rejected ReadIndex round is retried on the next tick.
      ticksToDue: () => (this.reads.isRoundDue ? 1 : this.expiry.ticksToDue()),
      onWoken: (lateMs) => metrics.recordWakeUp(lateMs, raft),
      onDue: () => this.#onTick(),
    });
  }

  #createProposer(): Proposer {
    return new Proposer({
      ...this.options,
      proposals: this.proposals,
      redirect: this.#redirect,
      schedulePump: () => this.schedulePump(),
      admits: (command) => this.versions.admits(command),
      isAuthEnabled: () => this.store.auth.status().isEnabled,
    });
  }

  #createWriteQueue(): WriteQueue {
    const { raft, proposals } = this;
    return new WriteQueue({
      clock: this.options.clock,
      admit: (isHeld) =>
        this.#flushPacer.admit(raft.uncommittedBytes + proposals.count * WRITE_BYTES, isHeld),
      // These checks come after the wait, during which their outcome may change.
      propose: (responder, id, data, command) => {
        const write =
          this.checkIntact(command) ||
          this.fitness.admit(command, data.length) ||
          completeWrite(this, { data, command });
        if (typeof write === 'number') responder.reject(id, write, undefined);
        else this.proposer.proposeFor(responder, id, write.data, write.command);
      },
    });
  }

  #createTransfers(): LeaderTransfers {
    return new LeaderTransfers({
      raft: this.raft,
      clock: this.options.clock,
      redirect: this.#redirect,
      header: () => this.header(this.store.revision()),
    });
  }

  #createMembership(): Membership {
    return new Membership({
      ...this.options,
      learnersMax: this.options.limits.learnersMax,
      isStillEmpty: (id) => this.incarnationGuard.isStillEmpty(id),
      transfers: this.transfers,
      applied: () => this.store.applied().configuration,
      header: () => this.header(this.store.revision()),
      redirect: this.#redirect,
    });
  }

  #createApplier(): Applier {
    const { raft, store, clock, metrics, limits } = this.options;
    return new Applier({
      store,
      clock,
      metrics,
      slowApplyMs: limits.slowApplyMs,
      mayApply: () => this.#flushPacer.mayApply(),
      schedulePump: () => this.schedulePump(),
      proposals: this.proposals,
      lessor: this.expiry.lessor,
      header: (revision) => this.header(revision),
      configurationAt: (index) => core.configurationAt(raft, index),
      onExpired: (tookMs, count) => this.expiry.pacer.applied(tookMs, count),
      onHashCheck: (index) => this.maintenance.beginCheck(index),
      onConfiguration: (entry, configuration) => this.membership.applied(entry, configuration),
      onResponded: (proposal, nowMs, isRejected) =>
        this.latency.recordWrite(proposal, nowMs, isRejected),
      onLost: ({ responder, id }) => {
        metrics.proposalsFailed += 1;
        this.redirect(responder, id);
      },
    });
  }

  #createReadServer(memory: MemoryBudget): ReadServer {
    const { store, clock, metrics } = this.options;
    return new ReadServer({
      context: {
        store,
        longReads: new LongReads(memory.gatheredBytesMax),
        memory,
        lessor: this.expiry.lessor,
        v2Clock: this.v2Clock,
        header: (revision) => this.header(revision),
        redirect: this.#redirect,
        isCorrupt: () => this.isCorrupt,
        alarms: () => this.maintenance.clusterAlarms,
        listMembers: (responder, id) => this.membership.listMembers(responder, id),
        propose: (responder, id, command) =>
          this.proposer.proposeFor(responder, id, encodeCommand(command), command),
      },
      queue: this.reads,
      applier: this.applier,
      clock,
      metrics,
      latency: this.latency,
      schedulePump: () => this.schedulePump(),
    });
  }

  #createRemoval(throttle: Throttle): BackgroundRemoval {
    const remove = (step: () => boolean): boolean =>
      this.#flushPacer.remove(() => unlessCorrupt(step, false));
    return new BackgroundRemoval({
      ...this.options,
      throttle,
      isOpen: () => this.#isStoreOpen,
      mayRemove: () => this.#flushPacer.mayRemove(),
      deleteStep: () => remove(() => this.applier.deleteStep()),
      compactStep: () => remove(() => this.applier.compactStep()),
      onStep: () => this.schedulePump(),
    });
  }

  #scheduleAdmission(): void {
    this.#admission.schedule();
    this.schedulePump();
  }

  /** Starts the member's timers. */
  start(): void {
    assert(this.#progressTimer === undefined, 'a member starts once');
    const { clock, watchProgressMs = WATCH_PROGRESS_MS } = this.options;
    this.#progressTimer = clock.every(watchProgressMs, () => {
      if (this.#isStoreOpen) this.store.watches.notifyProgress();
      this.schedulePump();
    });
    this.#firstElection.start();
    this.ticker.start();
    this.schedulePump();
  }

  /** Stops the member permanently and fails the waiting requests with Stopped. */
  stop(): void {
    this.#isStopped = true;
    this.ticker.stop();
    this.#progressTimer?.cancel();
    this.#firstElection.stop();
    this.standing.rejectHeld(Number.POSITIVE_INFINITY, ErrorCode.Stopped, undefined);
    this.writeQueue.drain((responder, id) => responder.reject(id, ErrorCode.Stopped, undefined));
    this.proposals.drain(({ responder, id }) => responder.reject(id, ErrorCode.Stopped, undefined));
    this.reads.expire(Number.POSITIVE_INFINITY, ({ responder, id }) =>
      responder.reject(id, ErrorCode.Stopped, undefined),
    );
    this.membership.stop();
    this.defragmenter.stop();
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

  /** Whether this member's data is known to be corrupt and must not be served. */
  get isCorrupt(): boolean {
    return this.maintenance.isCorrupt;
  }

  /** Returns CorruptCluster if this member is corrupt and therefore rejects a write, else 0. */
  checkIntact({ type }: Command | OnceCommand): ErrorCode | 0 {
    // Alarms can still be disarmed: if all members are corrupt, no other member could do it.
    return this.isCorrupt && type !== FrameType.AlarmSet ? ErrorCode.CorruptCluster : 0;
  }

  get #isStoreOpen(): boolean {
    return !this.#isStopped && !this.isInstalling;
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
  receive(message: CoreMessage): void {
    if (this.#isStopped) return;
    this.ticker.catchUp();
    core.step(this.raft, message);
    this.schedulePump();
  }

  /** Handles a peer's report about itself. Ignores reports from non-members. */
  handleReport(from: NodeId, report: MemberReport): void {
    if (this.#isStopped || !this.raft.progress.has(from)) return;
    this.maintenance.handleReport(from, report);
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
    core.reportMessagesDropped(this.raft, id);
    this.maintenance.peerReconnected();
    this.#firstElection.trigger();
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
    if (this.#isStoreOpen) {
      this.expiry.tick();
      this.maintenance.tick();
      this.versions.tick();
      this.snapshots.tick();
      if (isCheckDue) this.defragmenter.tick();
    }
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
      if (this.raft.role === Role.Leader) this.writeQueue.run();
      else this.writeQueue.drain(this.#redirect);
      this.#isPumpScheduled = false;
      this.#processAllReady();
      // Send to peers first, so that they work while this member applies.
      this.options.transport.flush();
      if (!this.isInstalling) {
        if (!this.isRepairing) this.logTrim.run();
        this.#applyAndRespond();
        if (this.#admission.run()) this.schedulePump();
      }
      this.options.transport.flush();
      this.ticker.plan();
    } catch (cause) {
      this.options.onFatal(cause);
    }
  };

  /** Does one slice of the store's work, and schedules another pump if more remains. */
  #applyAndRespond(): void {
    this.expiry.followTerm();
    unlessCorrupt(() => this.applier.run(), undefined);
    const { index } = this.store.applied();
    assert(index <= core.commitIndex(this.raft), 'only committed entries are applied', index);
    this.expiry.observeStalls();
    this.#invalidateCaches();
    this.v2Clock.follow();
    this.standing.update(this.#hasCaughtUp);
    const isReauthorizing = this.watchNotifier.reauthorize();
    const hasReads = this.readServer.run();
    const hasUndelivered = this.watchNotifier.notify();
    this.onApplied();
    unlessCorrupt(() => this.#flushPacer.run(), undefined);
    this.fitness.checkCorruption();
    if (hasUndelivered || this.applier.canRun || hasReads || isReauthorizing) this.schedulePump();
    this.#removal.run();
  }

  #invalidateCaches(): void {
    this.#cacheInvalidator.update(this.store.applied().index, this.raft.term, this.isCorrupt);
  }

  /** Updates watches and waiting requests after the snapshot at `index` is installed. */
  #onStoreReplaced(index: LogIndex): void {
    this.store.watches.storeReplaced();
    this.applier.snapshotInstalled();
    this.#invalidateCaches();
    this.membership.snapshotInstalled(index);
  }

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

  #processReady(ready: CoreReady): void {
    const { transport, log, wal } = this.options;
    if (this.standing.conflict !== undefined) this.#assertWithdrawn(ready);
    // Log before sending, so that the logs of several nodes show events in causal order.
    for (const event of ready.events) {
      logRaftEvent(log, event);
      this.incarnationGuard.handleRaftEvent(event);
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
    this.applier.add(ready.committed);
    this.latency.committed(ready.committed);
    for (const grant of ready.reads) this.reads.grant(grant);
    for (const round of ready.readsRefused) this.#rejectRound(round);
    for (const wanted of ready.snapshotsWanted) this.#sendSnapshot(wanted.to);
    for (const event of ready.events) {
      if (event.kind === 'leader' && event.leader !== NO_NODE) this.metrics.leaderChanges += 1;
      this.transfers.settle(event);
      if (event.kind === 'configuration') this.membership.updatePeers();
      if (event.kind !== 'leader') continue;
      this.#admission.schedule();
      if (this.raft.isAwaitingPeers) this.#firstElection.trigger();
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
    this.#writes.add(ready, this.#newestTicket);
  }

  #install(ready: CoreReady, meta: SnapshotMeta): void {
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
    this.writeQueue.expire(nowMs);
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
    if (this.raft.isAwaitingPeers) this.#firstElection.trigger();
    this.proposer.tick();
    this.standing.tick(nowMs);
    this.incarnationGuard.tick();
    this.#admission.schedule();
  }

  readonly #hasCaughtUp = (): boolean => this.incarnationGuard.hasCaughtUpUnrecorded();

  readonly #redirect = (responder: Responder, id: number): void => this.redirect(responder, id);

  /** Redirects a client to the leader, or rejects the request if there is none. */
  redirect(responder: Responder, id: number): void {
    const { id: self, leader } = this.raft;
    const record = (of: NodeId) => this.membership.record(of);
    redirect(responder, id, { self, leader }, { record, transport: this.options.transport });
  }
}
