/**
 * Decides when a member's reads are served, and measures them. serve-read.ts builds the responses.
 *
 * A linearizable read is served once the store has applied its round's read index. A keep-alive or
 * a list of alarms may be served earlier (pending-changes.ts). A serializable read never waits.
 */

import type { Entry, LogIndex, ReadPosition } from '../../../include/node.ts';
import { ErrorCode, FrameType } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { unlessCorrupt } from '../../kvstore/halt-on-corruption.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import { announcedEntryAt } from '../raft/follower-commit.ts';
import type { Raft } from '../raft/raft.ts';
import type { FlowControl, Responder } from '../respond/responder.ts';
import { ClientHashes } from './client-hashes.ts';
import { type ColdRead, ColdReads } from './cold-reads.ts';
import { PendingChanges } from './pending-changes.ts';
import { type Read, type ReadIndexQueue, type Round, UNTIMED } from './read-index-queue.ts';
import { type ReadContext, serveEarly, serveLeaseList, serveRead } from './serve-read.ts';

/** The committed entries that wait to be applied (apply/applier.ts). */
type ApplyBacklog = {
  readonly canRun: boolean;
  entryAt(index: LogIndex): Entry | undefined;
};

/** Records how long reads took (member/request-latency.ts). */
type ReadLatency = {
  read(read: Read, round: Round | undefined, nowMs: number, isRejected: boolean): void;
  recordReadBatch(reads: readonly Read[], round: Round, beganMs: number, nowMs: number): void;
};

/** What a ReadServer needs from its member. */
export type ReadServerOptions = {
  readonly context: Omit<ReadContext, 'onResponded' | 'onTxn'>;
  readonly queue: ReadIndexQueue;
  readonly raft: Raft;
  readonly applier: ApplyBacklog;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly metrics: NodeMetrics;
  readonly latency: ReadLatency;
  /** Returns whether the store may be used now. */
  readonly isOpen: () => boolean;
  /** Schedules another pass of the member loop. */
  readonly schedulePump: () => void;
  readonly onFatal: (cause: unknown) => void;
};

/**
 * Milliseconds that an early read waits for a backlog that is being applied. Skipping ahead means
 * decoding that backlog twice, which is not worth it for a short one.
 */
const EARLY_WAIT_MS = 50;

const END_OF_LOG: ReadPosition = { index: Number.POSITIVE_INFINITY, term: 0 };

/** Serves the reads of one member. */
export class ReadServer {
  readonly hashes: ClientHashes;
  readonly #options: ReadServerOptions;
  readonly #context: ReadContext;
  readonly #cold: ColdReads;
  readonly #pending = new PendingChanges();
  /** The completed reads of the round that is being served. */
  readonly #completedReads: Read[] = [];
  #isServingRound = false;
  #servedCount = 0;

  constructor(options: ReadServerOptions) {
    this.#options = options;
    this.hashes = new ClientHashes({ ...options, ...options.context });
    this.#cold = new ColdReads({ ...options, store: options.context.store });
    this.#context = {
      ...options.context,
      onResponded: (read, round, isRejected) => this.#record(read, round, isRejected),
      onTxn: (request, result) => options.metrics.writes.addTxn(request, result, true),
    };
  }

  /** The number of reads served so far. */
  get servedCount(): number {
    return this.#servedCount;
  }

  /** The number of multi-step reads in progress. */
  get longReadCount(): number {
    return this.#context.longReads.count;
  }

  /** Serves a read from the current state, without a ReadIndex round. */
  serveLocal(read: Read): void {
    if (!this.#cold.hold(read, undefined)) serveRead(this.#context, read, undefined);
    if (this.longReadCount > 0) this.#options.schedulePump();
  }

  /** Responds with the ids of the leases that the principal may see. */
  serveLeaseList(responder: Responder, id: number): void {
    serveLeaseList(this.#context, responder, id);
    if (this.longReadCount > 0) this.#options.schedulePump();
  }

  /** Calls back with 0 once a client can take a response, as for a short read, or with an error. */
  awaitTurn(flow: FlowControl, id: number, onTurn: (rejection: ErrorCode | 0) => void): void {
    const onEnd = (result: object | ErrorCode): void =>
      onTurn(typeof result === 'number' ? result : 0);
    this.#context.longReads.add(flow, id, () => ({}), onEnd);
  }

  /** Schedules `step` like a long read, one call at a time, until it returns true. */
  addSteps(flow: FlowControl, id: number, step: () => boolean): void {
    this.#context.longReads.addSteps(flow, id, step);
    this.#options.schedulePump();
  }

  /** Serves the reads that are due, and steps the long ones. Returns whether work remains. */
  run(): boolean {
    const { store, longReads } = this.#context;
    const { queue } = this.#options;
    // A halted store applies no more entries, so release all granted reads to be rejected.
    const applied = store.isHalted() ? END_OF_LOG : store.applied();
    queue.grantConfirmed();
    for (;;) {
      const round = queue.takeReady(applied);
      if (round === undefined) break;
      this.#serveRound(round);
    }
    this.#cold.run(this.#serveCold);
    const isScanning = unlessCorrupt(() => this.#serveEarly(), false);
    return longReads.step() || isScanning;
  }

  /** Fails the reads that wait for the disk. */
  stop(): void {
    this.#cold.drain(({ read }) => read.responder.reject(read.id, ErrorCode.Stopped, undefined));
  }

  readonly #serveCold = ({ read, round }: ColdRead): void => serveRead(this.#context, read, round);

  /** Serves a round's reads. They are timed together: a clock reading costs as much as a read. */
  #serveRound(round: Round): void {
    const { latency, clock } = this.#options;
    const beganMs = clock.nowMs();
    this.#isServingRound = true;
    for (const read of round.reads) {
      if (!this.#cold.hold(read, round)) serveRead(this.#context, read, round);
    }
    this.#isServingRound = false;
    latency.recordReadBatch(this.#completedReads, round, beganMs, clock.nowMs());
    this.#completedReads.length = 0;
  }

  /** Serves the early reads of granted rounds. Returns whether it needs another pump. */
  #serveEarly(): boolean {
    const { queue, raft, applier, clock } = this.#options;
    const waitMs = applier.canRun ? EARLY_WAIT_MS : 0;
    if (!queue.hasEarly(clock.nowMs() - waitMs)) return false;
    const pending = this.#pending;
    const hasMore = pending.scan(
      raft.term,
      this.#context.store.applied().index,
      (index) => applier.entryAt(index) ?? announcedEntryAt(raft, index),
    );
    queue.offerEarly(pending.scannedIndex, (read, round) =>
      serveEarly(this.#context, read, round, pending),
    );
    return hasMore;
  }

  #record(read: Read, round: Round | undefined, isRejected: boolean): void {
    const { latency, clock, metrics } = this.#options;
    this.#servedCount += 1;
    if (read.request.type === FrameType.Range) metrics.ranges += 1;
    if (this.#isServingRound && !isRejected) this.#completedReads.push(read);
    else if (read.receivedMs !== UNTIMED) latency.read(read, round, clock.nowMs(), isRejected);
  }
}
