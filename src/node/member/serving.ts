/**
 * Drives a member's store: applies committed entries, serves the reads that waited for them,
 * notifies watches, expires leases, removes compacted data and flushes.
 *
 * Runs in every pump (pass of the member loop), except while a snapshot is being installed.
 */

import { type AuthStatus, type ReportedAlarm, StoreCorruption } from '../../../include/kvstore.ts';
import type { Limits } from '../../../include/limits.ts';
import type { Log } from '../../../include/log.ts';
import {
  type Configuration,
  type Entry,
  type MaintenanceSettings,
  type NodeId,
  Role,
} from '../../../include/node.ts';
import {
  ErrorCode,
  FrameType,
  type InternalCommand,
  type MemberReport,
  type ReplyHeader,
} from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { memoryBudget } from '../../base/memory.ts';
import type { Store } from '../../kvstore/store.ts';
import { encodeCommand } from '../../rpc/codecs/command.ts';
import type { StateVersion } from '../../rpc/connections/state-version.ts';
import { Applier } from '../apply/applier.ts';
import { BackgroundRemoval } from '../apply/background-removal.ts';
import type { DiskSpace } from '../disk/disk-space.ts';
import { LeaseClock } from '../leases/lease-clock.ts';
import { Lessor, NO_TERM } from '../leases/lessor.ts';
import { PendingLeaseChanges } from '../leases/pending-lease-changes.ts';
import { V2Clock } from '../leases/v2-clock.ts';
import { V2Expiry } from '../leases/v2-expiry.ts';
import type { Fitness } from '../maintenance/fitness.ts';
import { MemberMaintenance } from '../maintenance/maintenance.ts';
import type { ScrubState } from '../maintenance/scrub.ts';
import { Throttle } from '../maintenance/throttle.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { Transport } from '../peers/transport.ts';
import { Versions } from '../peers/versions.ts';
import type { Proposals } from '../propose/proposals.ts';
import type { Proposer } from '../propose/proposer.ts';
import * as core from '../raft/raft.ts';
import { LongReads } from '../read/long-reads.ts';
import type { Read, ReadIndexQueue, Round } from '../read/read-index-queue.ts';
import {
  type ReadContext,
  serveHash,
  serveKeepAliveEarly,
  serveLeaseList,
  serveRead,
} from '../read/serve-read.ts';
import type { FlowControl, Responder } from '../respond/responder.ts';
import { SnapshotExports } from '../snapshots/snapshot-exports.ts';
import { type RequestLatency, UNTIMED } from './request-latency.ts';

/** What Serving needs from its member. */
export type ServingOptions = {
  readonly raft: core.Raft;
  readonly store: Store;
  readonly clock: Clock;
  readonly proposals: Proposals;
  readonly reads: ReadIndexQueue;
  readonly metrics: NodeMetrics;
  readonly latency: RequestLatency;
  /** Returns whether the store may be used now. */
  readonly isOpen: () => boolean;
  /** Returns a reply header for a revision. */
  readonly header: (revision: number) => ReplyHeader;
  /** Redirects a client to the leader. */
  readonly redirect: (responder: Responder, id: number) => void;
  readonly proposer: Proposer;
  readonly transport: Transport;
  /** This member's protocol version. */
  readonly protocolVersion: number;
  readonly maintenance: MaintenanceSettings;
  readonly limits: Pick<Limits, 'slowApplyMs' | 'memoryBytes'>;
  readonly space: DiskSpace;
  /** Whether a write has failed for lack of space and is being retried. */
  readonly isDiskFull: () => boolean;
  readonly log: Log;
  /** Called when a configuration entry is applied. */
  readonly onConfiguration: (entry: Entry, configuration: Configuration) => void;
  /** Responds with the member list. */
  readonly listMembers: (responder: Responder, id: number) => void;
  /** Signals state changes to threads that cache responses. */
  readonly mark: StateVersion;
  /** Schedules another pass of the member loop. */
  readonly schedulePump: () => void;
  readonly onFatal: (cause: unknown) => void;
};

/** Watches reauthorized per event-loop iteration after a permission change. */
const REAUTHORIZATIONS_MAX = 1_000;

/**
 * Milliseconds that a keep-alive waits for a backlog that is being applied. Skipping ahead means
 * decoding that backlog twice, which is not worth it for a short one.
 */
const KEEP_ALIVE_WAIT_MS = 50;

/** Drives the store of one member. */
export class Serving {
  readonly #options: ServingOptions;
  readonly #lessor: Lessor;
  readonly #leaseClock: LeaseClock;
  readonly #pendingLeases = new PendingLeaseChanges();
  readonly #applier: Applier;
  readonly #readContext: ReadContext;
  readonly #maintenance: MemberMaintenance;
  /** The clock of the v2 keyspace. */
  readonly v2Clock: V2Clock;
  readonly #v2Expiry: V2Expiry;
  /** The members' protocol versions. */
  readonly versions: Versions;
  readonly #longReads: LongReads;
  /** Outgoing snapshots and backups. */
  readonly snapshots: SnapshotExports;
  /** The completed reads of the round that is being served. */
  readonly #completedReads: Read[] = [];
  #isServingRound = false;
  #authStatus: AuthStatus | undefined;
  /** Each starts a stepwise reauthorization when users, roles or the auth setting change. */
  readonly reauthorizers: Set<() => Iterator<void>> = new Set();
  /** The remaining steps of the reauthorization in progress. */
  #reauthorization: Iterator<void> | undefined;
  #readsCount = 0;
  /** The state at the last `mark.raise()`. */
  #marked = { index: 0, term: NO_TERM, isCorrupt: false };
  readonly #removal: BackgroundRemoval;

  constructor(options: ServingOptions) {
    this.#options = options;
    const { store, clock, proposals, header, redirect, raft, proposer, metrics, latency } = options;
    this.#leaseClock = new LeaseClock(clock);
    const lessor = new Lessor({
      store,
      clock: this.#leaseClock,
      propose: (command) => proposer.propose(command),
    });
    this.#lessor = lessor;
    this.versions = new Versions({ ...options, propose: (command) => proposer.propose(command) });
    const { listMembers } = options;
    const alarms = (): readonly ReportedAlarm[] => this.#maintenance.clusterAlarms;
    const propose = (responder: Responder, id: number, command: InternalCommand): boolean =>
      proposer.proposeFor(responder, id, encodeCommand(command), command);
    const memory = memoryBudget(options.limits);
    const longReads = new LongReads(memory.gatheredBytesMax);
    this.#longReads = longReads;
    const { isOpen, onFatal } = options;
    const { quotaBytes } = options.maintenance;
    const throttle = new Throttle(clock, () => store.applied().index + this.#readsCount);
    this.snapshots = new SnapshotExports({ ...options, throttle, quotaBytes });
    this.#maintenance = new MemberMaintenance({ ...options, longReads });
    const isCorrupt = (): boolean => this.isCorrupt;
    const callbacks = { header, redirect, propose, listMembers, isCorrupt, alarms };
    const onResponded: ReadContext['onResponded'] = (...args) => this.#onRead(...args);
    this.v2Clock = new V2Clock(options);
    this.#v2Expiry = new V2Expiry({ ...options, time: this.v2Clock });
    const { v2Clock } = this;
    this.#readContext = { store, lessor, longReads, memory, v2Clock, ...callbacks, onResponded };
    this.#applier = new Applier({
      slowApplyMs: options.limits.slowApplyMs,
      store,
      clock,
      proposals,
      lessor,
      metrics,
      header,
      onResponded: (proposal, nowMs, isRejected) =>
        latency.recordWrite(proposal, nowMs, isRejected),
      configurationAt: (index) => core.configurationAt(raft, index),
      onHashCheck: (index) => this.#maintenance.beginCheck(index),
      onConfiguration: options.onConfiguration,
      onLost: ({ responder, id }) => {
        metrics.proposalsFailed += 1;
        redirect(responder, id);
      },
    });
    this.#removal = new BackgroundRemoval({
      ...{ store, clock, throttle, metrics, isOpen, onFatal },
      deleteStep: () => unlessCorrupt(() => this.#applier.deleteStep(), false),
      compactStep: () => unlessCorrupt(() => this.#applier.compactStep(), false),
      onStep: options.schedulePump,
    });
  }

  /** Committed entries that wait to be applied. */
  get backlog(): number {
    return this.#applier.backlog;
  }

  /** Queues committed entries, in log order. */
  add(entries: readonly Entry[]): void {
    this.#applier.add(entries);
  }

  /** Discards the unapplied entries, because a snapshot replaces them. */
  clear(): void {
    this.#applier.clear();
  }

  /** Updates watches and waiting requests after a snapshot is installed. */
  snapshotInstalled(): void {
    this.#options.store.watches.storeReplaced();
    this.#applier.snapshotInstalled();
    this.#raiseMark();
  }

  /** Does one slice of the pending work, and schedules another pump if more remains. */
  run(): void {
    const { store, reads, clock, schedulePump } = this.#options;
    this.#followTerm();
    unlessCorrupt(() => this.#applier.run(), undefined);
    this.#observeStalls();
    this.#raiseMark();
    this.v2Clock.follow();
    const isReauthorizing = this.#reauthorizeWatches();
    // A halted store applies no more entries, so release all granted reads to be rejected.
    const index = store.isHalted() ? Number.POSITIVE_INFINITY : store.applied().index;
    for (;;) {
      const ready = reads.takeReady(index);
      if (ready === undefined) break;
      this.#serveRound(ready);
    }
    const isScanning = unlessCorrupt(() => this.#serveKeepAlives(), false);
    const hasRead = this.#longReads.step();
    const hasUndelivered = this.#notifyWatches();
    unlessCorrupt(() => this.#flush(clock.nowMs()), undefined);
    if (hasUndelivered || this.#applier.canRun || hasRead || isReauthorizing || isScanning)
      schedulePump();
    this.#removal.run();
  }

  /** Returns the ticks up to and including the next one that has work. */
  ticksToDue(): number {
    const v2Ticks = unlessCorrupt(() => this.#v2Expiry.ticksToDue(), Number.POSITIVE_INFINITY);
    return Math.min(this.#lessor.ticksToDue(), v2Ticks);
  }

  /** Runs the time-driven work after one or more ticks. */
  tick(): void {
    this.#followTerm();
    this.#observeStalls();
    unlessCorrupt(() => this.#lessor.tick(), undefined);
    if (!this.isCorrupt) unlessCorrupt(() => this.#v2Expiry.tick(), undefined);
    this.#maintenance.tick();
    this.versions.tick();
    this.snapshots.tick();
  }

  /** Handles a peer's report about itself. */
  handleReport(from: NodeId, report: MemberReport): void {
    this.#maintenance.handleReport(from, report);
  }

  /** Handles a peer that is reachable again. */
  peerReconnected(): void {
    this.#maintenance.peerReconnected();
  }

  /** Whether this member's data is known to be corrupt and must not be served. */
  get isCorrupt(): boolean {
    return this.#maintenance.isCorrupt;
  }

  /** The raised alarms, including those known only to this member. */
  get alarms(): readonly ReportedAlarm[] {
    return this.#maintenance.alarms;
  }

  /** Whether this member and its peers are fit to lead and have space for writes. */
  get fitness(): Fitness {
    return this.#maintenance.fitness;
  }

  /** The progress of the store scrub. */
  get scrub(): ScrubState {
    return this.#maintenance.scrub;
  }

  /** Sends progress notifications to the watches that requested them. */
  notifyProgress(): void {
    if (this.#options.isOpen()) this.#options.store.watches.notifyProgress();
  }

  /** The number of multi-step reads in progress. */
  get longReadCount(): number {
    return this.#longReads.count;
  }

  /** Serves a read from the current state, without a ReadIndex round. */
  serveRead(read: Read): void {
    serveRead(this.#readContext, read, undefined);
    if (this.#longReads.count > 0) this.#options.schedulePump();
  }

  /** Hashes the key-value history, then responds. */
  serveHash(responder: Responder, id: number, revision: number): void {
    const { clock, metrics, schedulePump } = this.#options;
    const beganMs = clock.nowMs();
    serveHash(this.#readContext, responder, id, revision, () =>
      metrics.clientHashes.observe((clock.nowMs() - beganMs) / 1_000),
    );
    schedulePump();
  }

  /** Schedules `step` like a long read, one call at a time, until it returns true. */
  addSteps(flow: FlowControl, id: number, step: () => boolean): void {
    this.#longReads.addSteps(flow, id, step);
    this.#options.schedulePump();
  }

  /** Responds with the ids of all leases. */
  serveLeaseList(responder: Responder, id: number): void {
    serveLeaseList(this.#readContext, responder, id);
  }

  #observeStalls(): void {
    const { store, raft, reads } = this.#options;
    this.#leaseClock.observe(store.applied().index, core.lastIndex(raft), reads.inFlightSinceMs);
  }

  /** Answers keep-alives that only wait for the store. Returns whether it needs another pump. */
  #serveKeepAlives(): boolean {
    const { store, reads, clock } = this.#options;
    const applier = this.#applier;
    if (applier.backlog === 0 || this.#lessor.term === NO_TERM) return false;
    const waitMs = applier.canRun ? KEEP_ALIVE_WAIT_MS : 0;
    if (!reads.hasKeepAlives(clock.nowMs() - waitMs)) return false;
    const pending = this.#pendingLeases;
    const hasMore = pending.scan(store.applied().index, (index) => applier.entryAt(index));
    reads.offerKeepAlives(pending.scannedIndex, (read, round) =>
      serveKeepAliveEarly(this.#readContext, read, round, pending),
    );
    return hasMore;
  }

  /** Notifies the watches, or cancels them on corruption. Returns whether work remains. */
  #notifyWatches(): boolean {
    const { watches } = this.#options.store;
    if (this.isCorrupt) return watches.endAll(ErrorCode.CorruptCluster);
    const deliver = (): boolean => {
      watches.notify();
      return watches.catchUp();
    };
    return unlessCorrupt(deliver, true);
  }

  /**
   * Reauthorizes a batch of watches after a permission change, and returns whether more remain. A
   * change during a pass waits for the next pass. Otherwise frequent changes would keep the last
   * watches from ever being checked.
   */
  #reauthorizeWatches(): boolean {
    const status = this.#options.store.auth.status();
    if (this.#reauthorization === undefined && status !== this.#authStatus) {
      this.#authStatus = status;
      this.#reauthorization = reauthorizeAll(this.reauthorizers);
    }
    for (
      let left = REAUTHORIZATIONS_MAX;
      left > 0 && this.#reauthorization !== undefined;
      left -= 1
    ) {
      if (this.#reauthorization.next().done === true) this.#reauthorization = undefined;
    }
    return this.#reauthorization !== undefined || status !== this.#authStatus;
  }

  /** Signals the threads in front of the node that their cached responses may be stale. */
  #raiseMark(): void {
    const { store, raft, mark } = this.#options;
    const { index } = store.applied();
    const { isCorrupt } = this;
    const { term } = raft;
    const marked = this.#marked;
    if (index === marked.index && term === marked.term && isCorrupt === marked.isCorrupt) return;
    this.#marked = { index, term, isCorrupt };
    mark.increment();
  }

  #flush(nowMs: number): void {
    const { store, clock, metrics, schedulePump, onFatal } = this.#options;
    store.flushIfDue(nowMs)?.then(() => {
      metrics.flushes.observe((clock.nowMs() - nowMs) / 1_000);
      schedulePump();
    }, onFatal);
  }

  /** Serves a round's reads. They are timed together: a clock reading costs as much as a read. */
  #serveRound(round: Round): void {
    const { latency, clock } = this.#options;
    const beganMs = clock.nowMs();
    this.#isServingRound = true;
    for (const read of round.reads) serveRead(this.#readContext, read, round);
    this.#isServingRound = false;
    latency.recordReadBatch(this.#completedReads, round, beganMs, clock.nowMs());
    this.#completedReads.length = 0;
  }

  #onRead(read: Read, round: Round | undefined, isRejected: boolean): void {
    const { latency, clock, metrics } = this.#options;
    this.#readsCount += 1;
    if (read.request.type === FrameType.Range) metrics.ranges += 1;
    if (this.#isServingRound && !isRejected) this.#completedReads.push(read);
    else if (read.receivedMs !== UNTIMED) latency.read(read, round, clock.nowMs(), isRejected);
  }

  /** Gives the lessor the leader's term. A corrupt member must not expire leases. */
  #followTerm(): void {
    const { raft } = this.#options;
    const isLeading = raft.role === Role.Leader && !this.isCorrupt;
    unlessCorrupt(() => this.#lessor.setTerm(isLeading ? raft.term : NO_TERM), undefined);
  }
}

function* reauthorizeAll(all: Iterable<() => Iterator<void>>): Generator<void> {
  for (const reauthorize of all) {
    const steps = reauthorize();
    while (steps.next().done !== true) yield;
  }
}

/** Runs a store operation. On corruption, which Alarms then reports, returns `otherwise`. */
function unlessCorrupt<T, E>(run: () => T, otherwise: E): T | E {
  try {
    return run();
  } catch (cause) {
    if (cause instanceof StoreCorruption) return otherwise;
    throw cause;
  }
}
