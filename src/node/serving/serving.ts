/**
 * What a member does with its store: applies what is committed, answers the reads that waited for
 * it, tells the watches, counts the time of leases, removes what is compacted, flushes.
 *
 * Called in each pump while the store may be used; never while a snapshot is being installed.
 */

import { type Alarm, type AuthStatus, StoreDamage } from '../../../include/kvstore.ts';
import type { Limits } from '../../../include/limits.ts';
import type { Log } from '../../../include/log.ts';
import {
  type Configuration,
  type Entry,
  type NodeId,
  Role,
  type Upkeep,
} from '../../../include/node.ts';
import {
  ErrorCode,
  FrameType,
  type InternalCommand,
  type MemberReport,
  type ReplyHeader,
} from '../../../include/rpc.ts';
import type { Clock } from '../../clock.ts';
import type { Store } from '../../kvstore/store.ts';
import { memoryBudget } from '../../memory.ts';
import { encodeCommand } from '../../rpc/codecs/command.ts';
import type { StateMark } from '../../rpc/connections/state-mark.ts';
import type { DiskSpace } from '../disk/disk-space.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { Transport } from '../peers/transport.ts';
import { Versions } from '../peers/versions.ts';
import * as core from '../raft/raft.ts';
import type { Asker, Reader } from '../requests/asker.ts';
import { LongReads } from '../requests/long-reads.ts';
import type { Proposals } from '../requests/proposals.ts';
import type { Proposer } from '../requests/proposer.ts';
import type { Read, Reads, Round } from '../requests/reads.ts';
import { type RequestTimes, UNTIMED } from '../requests/request-times.ts';
import type { Fitness } from '../upkeep/fitness.ts';
import type { ScrubState } from '../upkeep/scrub.ts';
import { MemberUpkeep } from '../upkeep/upkeep.ts';
import {
  type AnswerOptions,
  answerHash,
  answerKeepAliveEarly,
  answerLeaseList,
  answerRead,
} from './answer-read.ts';
import { Applier } from './applier.ts';
import { LeaseClock } from './lease-clock.ts';
import { Lessor, NO_TERM } from './lessor.ts';
import { PendingLeaseChanges } from './pending-lease-changes.ts';
import { Removal } from './removal.ts';
import { SnapshotExports } from './snapshot-exports.ts';
import { Throttle } from './throttle.ts';
import { V2Clock } from './v2-clock.ts';
import { V2Expiry } from './v2-expiry.ts';

/** What a member lends. */
export type ServingOptions = {
  readonly raft: core.Raft;
  readonly store: Store;
  readonly clock: Clock;
  readonly proposals: Proposals;
  readonly reads: Reads;
  readonly metrics: NodeMetrics;
  readonly times: RequestTimes;
  /** Whether the store may be used now. */
  readonly isOpen: () => boolean;
  /** The head of a reply as of now. */
  readonly header: (revision: number) => ReplyHeader;
  /** Points a client at the leader. */
  readonly redirect: (asker: Asker, id: number) => void;
  readonly proposer: Proposer;
  readonly transport: Transport;
  /** What this member speaks. */
  readonly protocolVersion: number;
  readonly upkeep: Upkeep;
  readonly limits: Pick<Limits, 'slowApplyMs' | 'memoryBytes'>;
  readonly space: DiskSpace;
  /** Whether a write has failed for lack of space and is being retried. */
  readonly isDiskFull: () => boolean;
  readonly log: Log;
  /** A configuration was applied. */
  readonly onConfiguration: (entry: Entry, configuration: Configuration) => void;
  /** Says who the members are. */
  readonly answerMembers: (asker: Asker, id: number) => void;
  /** Raised when the state is another one. */
  readonly mark: StateMark;
  /** Asks for another pump. */
  readonly schedulePump: () => void;
  readonly onFatal: (cause: unknown) => void;
};

/** Watches that one turn looks at when rights have changed. */
const LOOKS_MAX = 1_000;

/**
 * Milliseconds that a keep-alive waits for a backlog that is being applied. Skipping ahead means
 * decoding that backlog twice, which is not worth it for a short one.
 */
const KEEP_ALIVE_WAIT_MS = 50;

/** The store of a member at work. */
export class Serving {
  readonly #options: ServingOptions;
  readonly #lessor: Lessor;
  readonly #leaseClock: LeaseClock;
  readonly #pendingLeases = new PendingLeaseChanges();
  readonly #applier: Applier;
  readonly #answers: AnswerOptions;
  readonly #upkeep: MemberUpkeep;
  /** What time it is for the tree of v2. */
  readonly v2Clock: V2Clock;
  readonly #v2Expiry: V2Expiry;
  /** What the members speak. */
  readonly versions: Versions;
  readonly #longReads: LongReads;
  /** The state on its way out. */
  readonly snapshots: SnapshotExports;
  /** Reads of a round that is being answered. */
  readonly #answered: Read[] = [];
  #isAnsweringRound = false;
  #rights: AuthStatus | undefined;
  /** Begin to look, when users, roles or whether they count have changed, at who may still what. */
  readonly rightsFollowers: Set<() => Iterator<void>> = new Set();
  /** What they have left to look at. */
  #looks: Iterator<void> | undefined;
  #readsCount = 0;
  /** What the mark was raised for at last. */
  #marked = { index: 0, term: NO_TERM, isCorrupt: false };
  readonly #removal: Removal;

  constructor(options: ServingOptions) {
    this.#options = options;
    const { store, clock, proposals, header, redirect, raft, proposer, metrics, times } = options;
    this.#leaseClock = new LeaseClock(clock);
    const lessor = new Lessor({
      store,
      clock: this.#leaseClock,
      propose: (command) => proposer.propose(command),
    });
    this.#lessor = lessor;
    this.versions = new Versions({ ...options, propose: (command) => proposer.propose(command) });
    const { answerMembers } = options;
    const alarms = (): readonly Alarm[] => this.#upkeep.clusterAlarms;
    const propose = (asker: Asker, id: number, command: InternalCommand): boolean =>
      proposer.proposeFor(asker, id, encodeCommand(command), command);
    const memory = memoryBudget(options.limits);
    const longReads = new LongReads(memory.gatheredBytesMax);
    this.#longReads = longReads;
    const { isOpen, onFatal } = options;
    const { quotaBytes } = options.upkeep;
    const throttle = new Throttle(clock, () => store.applied().index + this.#readsCount);
    this.snapshots = new SnapshotExports({ ...options, throttle, quotaBytes });
    this.#upkeep = new MemberUpkeep({ ...options, longReads });
    const isCorrupt = (): boolean => this.isCorrupt;
    const asking = { header, redirect, propose, answerMembers, isCorrupt, alarms };
    const onAnswered: AnswerOptions['onAnswered'] = (...answered) => this.#onRead(...answered);
    this.v2Clock = new V2Clock(options);
    this.#v2Expiry = new V2Expiry({ ...options, time: this.v2Clock });
    const { v2Clock } = this;
    this.#answers = { store, lessor, longReads, memory, v2Clock, ...asking, onAnswered };
    this.#applier = new Applier({
      slowApplyMs: options.limits.slowApplyMs,
      store,
      clock,
      proposals,
      lessor,
      metrics,
      header,
      onAnswered: (proposal, nowMs, isRefused) => times.wrote(proposal, nowMs, isRefused),
      configurationAt: (index) => core.configurationAt(raft, index),
      onHashCheck: (index) => this.#upkeep.beginCheck(index),
      onConfiguration: options.onConfiguration,
      onLost: ({ asker, id }) => {
        metrics.proposalsFailed += 1;
        redirect(asker, id);
      },
    });
    this.#removal = new Removal({
      ...{ store, clock, throttle, metrics, isOpen, onFatal },
      deleteStep: () => unlessDamaged(() => this.#applier.deleteStep(), false),
      compactStep: () => unlessDamaged(() => this.#applier.compactStep(), false),
      onStep: options.schedulePump,
    });
  }

  /** Committed entries that wait to be applied. */
  get backlog(): number {
    return this.#applier.backlog;
  }

  /** Takes committed entries, in log order. */
  add(entries: readonly Entry[]): void {
    this.#applier.add(entries);
  }

  /** A snapshot takes the place of what waits to be applied. */
  clear(): void {
    this.#applier.clear();
  }

  /** The snapshot is in place. */
  replaced(): void {
    this.#options.store.watches.storeReplaced();
    this.#applier.replaced();
    this.#raiseMark();
  }

  /** The share of a pump: a slice of what there is to do; asks for another pump for the rest. */
  run(): void {
    const { store, reads, clock, schedulePump } = this.#options;
    this.#followTerm();
    unlessDamaged(() => this.#applier.run(), undefined);
    this.#observeStalls();
    this.#raiseMark();
    this.v2Clock.follow();
    const isLooking = this.#followRights();
    // What waits for an entry that is not applied any more is refused.
    const index = store.isHalted() ? Number.POSITIVE_INFINITY : store.applied().index;
    for (;;) {
      const ready = reads.takeReady(index);
      if (ready === undefined) break;
      this.#answerRound(ready);
    }
    const isScanning = unlessDamaged(() => this.#answerKeepAlives(), false);
    const hasRead = this.#longReads.step();
    const hasUntold = this.#tellWatches();
    unlessDamaged(() => this.#flush(clock.nowMs()), undefined);
    if (hasUntold || this.#applier.canRun || hasRead || isLooking || isScanning) schedulePump();
    this.#removal.run();
  }

  /** The ticks until one has something to do, that one included. */
  ticksToDue(): number {
    const v2Ticks = unlessDamaged(() => this.#v2Expiry.ticksToDue(), Number.POSITIVE_INFINITY);
    return Math.min(this.#lessor.ticksToDue(), v2Ticks);
  }

  /** One tick of the clock, or several slept through. */
  tick(): void {
    this.#followTerm();
    this.#observeStalls();
    unlessDamaged(() => this.#lessor.tick(), undefined);
    if (!this.isCorrupt) unlessDamaged(() => this.#v2Expiry.tick(), undefined);
    this.#upkeep.tick();
    this.versions.tick();
    this.snapshots.tick();
  }

  /** Takes what a peer says about itself. */
  hear(from: NodeId, report: MemberReport): void {
    this.#upkeep.hear(from, report);
  }

  /** A peer can be reached again. */
  peerIsBack(): void {
    this.#upkeep.peerIsBack();
  }

  /** Whether what this member holds is known to be wrong: it must not be told to anybody. */
  get isCorrupt(): boolean {
    return this.#upkeep.isCorrupt;
  }

  /** The alarms that are raised, and what this member knows of itself. */
  get alarms(): readonly Alarm[] {
    return this.#upkeep.alarms;
  }

  /** Whether this member and its peers are fit to lead and have space for writes. */
  get fitness(): Fitness {
    return this.#upkeep.fitness;
  }

  /** How far the looks at the store have come. */
  get scrub(): ScrubState {
    return this.#upkeep.scrub;
  }

  /** Tells the watches that asked for it how far they are. */
  tellProgress(): void {
    if (this.#options.isOpen()) this.#options.store.watches.tellProgress();
  }

  /** Reads under way that take several turns. */
  get readingsCount(): number {
    return this.#longReads.count;
  }

  /** Answers a read from the store as it is. */
  answerRead(read: Read): void {
    answerRead(this.#answers, read, undefined);
    if (this.#longReads.count > 0) this.#options.schedulePump();
  }

  /** Hashes the history of keys, and answers when that is done. */
  answerHash(asker: Asker, id: number, revision: number): void {
    const { clock, metrics, schedulePump } = this.#options;
    const beganMs = clock.nowMs();
    answerHash(this.#answers, asker, id, revision, () =>
      metrics.hashesAsked.observe((clock.nowMs() - beganMs) / 1_000),
    );
    schedulePump();
  }

  /** Goes on with something turn by turn for a reader, until `step` says that it is done. */
  addSteps(reader: Reader, id: number, step: () => boolean): void {
    this.#longReads.addSteps(reader, id, step);
    this.#options.schedulePump();
  }

  /** Names all leases. */
  answerLeaseList(asker: Asker, id: number): void {
    answerLeaseList(this.#answers, asker, id);
  }

  #observeStalls(): void {
    const { store, raft, reads } = this.#options;
    this.#leaseClock.observe(store.applied().index, core.lastIndex(raft), reads.askedSinceMs);
  }

  /** Answers keep-alives that only wait for the store. Returns whether it needs another pump. */
  #answerKeepAlives(): boolean {
    const { store, reads, clock } = this.#options;
    const applier = this.#applier;
    if (applier.backlog === 0 || this.#lessor.term === NO_TERM) return false;
    const waitMs = applier.canRun ? KEEP_ALIVE_WAIT_MS : 0;
    if (!reads.hasKeepAlives(clock.nowMs() - waitMs)) return false;
    const pending = this.#pendingLeases;
    const hasMore = pending.scan(store.applied().index, (index) => applier.entryAt(index));
    reads.offerKeepAlives(pending.scannedIndex, (read, round) =>
      answerKeepAliveEarly(this.#answers, read, round, pending),
    );
    return hasMore;
  }

  /** Tells watches what is new, or ends them; returns whether some are left for another pump. */
  #tellWatches(): boolean {
    const { watches } = this.#options.store;
    if (this.isCorrupt) return watches.endAll(ErrorCode.CorruptCluster);
    const tell = (): boolean => {
      watches.notify();
      return watches.catchUp();
    };
    return unlessDamaged(tell, true);
  }

  /**
   * Has all watches looked at when rights have changed; returns whether some are left. A change
   * that comes meanwhile has its turn behind: else many of them would keep the last watches from
   * being looked at.
   */
  #followRights(): boolean {
    const status = this.#options.store.auth.status();
    if (this.#looks === undefined && status !== this.#rights) {
      this.#rights = status;
      this.#looks = lookAll(this.rightsFollowers);
    }
    for (let left = LOOKS_MAX; left > 0 && this.#looks !== undefined; left -= 1) {
      if (this.#looks.next().done === true) this.#looks = undefined;
    }
    return this.#looks !== undefined || status !== this.#rights;
  }

  /** Tells the threads in front of the node when it may answer otherwise than before. */
  #raiseMark(): void {
    const { store, raft, mark } = this.#options;
    const { index } = store.applied();
    const { isCorrupt } = this;
    const { term } = raft;
    const marked = this.#marked;
    if (index === marked.index && term === marked.term && isCorrupt === marked.isCorrupt) return;
    this.#marked = { index, term, isCorrupt };
    mark.raise();
  }

  #flush(nowMs: number): void {
    const { store, clock, metrics, schedulePump, onFatal } = this.#options;
    store.flushIfDue(nowMs)?.then(() => {
      metrics.flushes.observe((clock.nowMs() - nowMs) / 1_000);
      schedulePump();
    }, onFatal);
  }

  /** The answers leave together, so they are timed together: a look at the clock costs as much. */
  #answerRound(round: Round): void {
    const { times, clock } = this.#options;
    const beganMs = clock.nowMs();
    this.#isAnsweringRound = true;
    for (const read of round.reads) answerRead(this.#answers, read, round);
    this.#isAnsweringRound = false;
    times.readTogether(this.#answered, round, beganMs, clock.nowMs());
    this.#answered.length = 0;
  }

  #onRead(read: Read, round: Round | undefined, isRefused: boolean): void {
    const { times, clock, metrics } = this.#options;
    this.#readsCount += 1;
    if (read.request.type === FrameType.Range) metrics.ranges += 1;
    if (this.#isAnsweringRound && !isRefused) this.#answered.push(read);
    else if (read.receivedMs !== UNTIMED) times.read(read, round, clock.nowMs(), isRefused);
  }

  /** Who may hold something wrong ends no leases. */
  #followTerm(): void {
    const { raft } = this.#options;
    const isLeading = raft.role === Role.Leader && !this.isCorrupt;
    unlessDamaged(() => this.#lessor.follow(isLeading ? raft.term : NO_TERM), undefined);
  }
}

function* lookAll(followers: Iterable<() => Iterator<void>>): Generator<void> {
  for (const look of followers) {
    const looks = look();
    while (looks.next().done !== true) yield;
  }
}

/** Does something with the store, or not to its end: the damage it found is known then (Alarms). */
function unlessDamaged<T, E>(run: () => T, otherwise: E): T | E {
  try {
    return run();
  } catch (cause) {
    if (cause instanceof StoreDamage) return otherwise;
    throw cause;
  }
}
