/**
 * Queues linearizable reads (ReadIndex, Raft thesis 6.4). Each waits for a read index, and then for
 * the store to apply it. Lease keep-alive and time-to-live requests count as reads, because only a
 * freshly confirmed leader may state how long a lease lives.
 *
 * An early read may leave its round once that is granted, without waiting for the store.
 *
 * Reads that arrive between the starts of two rounds share the second one, and so its cost. The
 * Raft core decides when a round may start (raft/read-index.ts). A read that a follower has
 * forwarded needs none, if that follower's request confirms the leader.
 *
 *   gathering --readIndex--> asked --grant--> granted, in order of index --applied--> answered
 */

import {
  type LogIndex,
  MEMBER_TIMEOUT_MS,
  type ReadGrant,
  type ReadPosition,
  type Term,
} from '../../../include/node.ts';
import { ErrorCode, type FrameType, type Requests } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { RequestWith } from '../../rpc/codecs/request-table.ts';
import { isReadCovered } from '../raft/read-index.ts';
import type { Responder } from '../respond/responder.ts';

/** A request that is served from the store, after a ReadIndex round or immediately. */
export type ReadRequest = RequestWith<{ admission: 'read' }> | Requests[typeof FrameType.Txn];

/** The `receivedMs` of a read that is not timed. */
export const UNTIMED = -1;

/** One waiting read. */
export type Read = {
  readonly responder: Responder;
  readonly id: number;
  readonly request: ReadRequest;
  /** The member's term at arrival. A lease request is served only in that term. */
  readonly term: Term;
  /** When it was received, on the member's clock. It times out MEMBER_TIMEOUT_MS later. */
  readonly receivedMs: number;
  /** It waits only for the entries that change its result (pending-changes.ts). */
  readonly isEarly?: boolean;
};

/** When a read's index was requested and granted, if it has reached those stages. */
export type ReadStage = { readonly requestedMs?: number; readonly grantedMs?: number };

/** Reads that share a read index. */
export type Round = Required<ReadStage> & ReadPosition & { readonly reads: readonly Read[] };

/** A round that waits for its read index. The core grants it in its term, or not at all. */
type InFlight = { readonly term: Term; readonly requestedMs: number; reads: Read[] };

/** A granted round that waits for the store. */
type Granted = Omit<Round, 'reads'> & {
  reads: readonly Read[];
  /** It has early reads that `offerEarly` has not offered yet. Undefined until checked. */
  hasEarly?: boolean;
};

/** The waiting reads of a member. */
export class ReadIndexQueue {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #queued: Read[] = [];
  /** By their numbers, oldest first. */
  readonly #inFlight = new Map<number, InFlight>();
  #round = 0;
  /** The forwarded reads of this event-loop iteration, which share the latest of their indexes. */
  #confirmed: Read[] = [];
  #confirmedAt: ReadPosition = { index: 0, term: 0 };
  /** In order of index. */
  #granted: Granted[] = [];
  #count = 0;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** The number of waiting reads, in any stage. */
  get count(): number {
    return this.#count;
  }

  /** Adds a read to the next round. */
  add(read: Read): void {
    this.#count += 1;
    this.#queued.push(read);
  }

  /** Adds a read that has its index already. Call `grantConfirmed` before reads are served. */
  addConfirmed(read: Read, index: LogIndex): void {
    this.#count += 1;
    this.#confirmed.push(read);
    this.#confirmedAt = { index, term: read.term };
  }

  /** Grants the reads of `addConfirmed` as one round. */
  grantConfirmed(): void {
    if (this.#confirmed.length === 0) return;
    const { index, term } = this.#confirmedAt;
    this.#grant(index, { term, requestedMs: this.#clock.nowMs(), reads: this.#confirmed });
    this.#confirmed = [];
  }

  /** Whether reads are waiting for a round to start. */
  get hasQueued(): boolean {
    return this.#queued.length > 0;
  }

  /** Whether reads are waiting for a round and none is in flight. */
  get isRoundDue(): boolean {
    return this.hasQueued && this.#inFlight.size === 0;
  }

  /** When the oldest round in flight began, or infinity if there is none. */
  get inFlightSinceMs(): number {
    if (this.#inFlight.size === 0) return Number.POSITIVE_INFINITY;
    return this.#inFlight.values().next().value!.requestedMs;
  }

  /** Begins a round in the member's current term. Returns its number, or 0 if no read waits. */
  beginRound(term: Term): number {
    if (!this.hasQueued) return 0;
    this.#round += 1;
    this.#inFlight.set(this.#round, {
      term,
      requestedMs: this.#clock.nowMs(),
      reads: this.#queued,
    });
    this.#queued = [];
    return this.#round;
  }

  /** Records a round's read index. Ignores grants for abandoned rounds. */
  grant({ id, index }: ReadGrant): void {
    const round = this.#inFlight.get(id);
    if (round === undefined) return;
    this.#inFlight.delete(id);
    this.#grant(index, round);
  }

  /** Moves the reads of a failed round into the next one. */
  requeue(id: number): void {
    const round = this.#inFlight.get(id);
    if (round === undefined) return;
    this.#inFlight.delete(id);
    this.#queued = round.reads.concat(this.#queued);
  }

  /** Removes and returns the reads that are not in a round yet. */
  takeQueued(): readonly Read[] {
    const taken = this.#queued;
    this.#queued = [];
    this.#count -= taken.length;
    return taken;
  }

  /** Removes and returns the first round that the applied entries cover, if there is one. */
  takeReady(applied: ReadPosition): Round | undefined {
    const oldest = this.#granted[0];
    if (oldest === undefined || !isReadCovered(oldest, applied)) return undefined;
    this.#granted.shift();
    this.#count -= oldest.reads.length;
    return oldest;
  }

  /** Returns whether early reads granted by `grantedByMs` are waiting and not yet offered. */
  hasEarly(grantedByMs: number): boolean {
    for (const round of this.#granted) {
      if (round.grantedMs > grantedByMs) break;
      round.hasEarly ??= round.reads.some((read) => read.isEarly);
      if (round.hasEarly) return true;
    }
    return false;
  }

  /**
   * Offers each early read of the granted rounds up to `index` once.
   * @param respond returns whether it answered the read; if not, that stays in its round
   */
  offerEarly(index: LogIndex, respond: (read: Read, round: Round) => boolean): void {
    for (const round of this.#granted) {
      if (round.index > index) return;
      if (round.hasEarly === false) continue;
      round.hasEarly = false;
      const kept = round.reads.filter((read) => !read.isEarly || !respond(read, round));
      this.#count -= round.reads.length - kept.length;
      round.reads = kept;
    }
  }

  /**
   * Removes the reads that have timed out or were cancelled.
   * @param onExpired receives each timed-out read and the stage that it had reached
   */
  expire(nowMs: number, onExpired: (read: Read, stage: ReadStage) => void): void {
    const expireAt =
      (stage: ReadStage) =>
      (read: Read): void => {
        this.#count -= 1;
        const { responder, id } = read;
        if (responder.isGone(id)) responder.reject(id, ErrorCode.Cancelled, undefined);
        else onExpired(read, stage);
      };
    this.#queued = removeExpired(this.#queued, nowMs, expireAt({}));
    this.#confirmed = removeExpired(this.#confirmed, nowMs, expireAt({}));
    for (const [id, round] of this.#inFlight) {
      round.reads = removeExpired(round.reads, nowMs, expireAt({ requestedMs: round.requestedMs }));
      // Abandon a round that has no reads left, because its grant may have been lost.
      if (round.reads.length === 0) this.#inFlight.delete(id);
    }
    for (const round of this.#granted) {
      round.reads = removeExpired(round.reads, nowMs, expireAt(round));
    }
    this.#granted = this.#granted.filter(({ reads }) => reads.length > 0);
  }

  #grant(index: LogIndex, { term, requestedMs, reads }: InFlight): void {
    const round = { index, term, requestedMs, grantedMs: this.#clock.nowMs(), reads };
    // A forwarded read's index may be later than that of a round that was still in flight.
    const slot = this.#granted.findLastIndex((earlier) => earlier.index <= index) + 1;
    this.#granted.splice(slot, 0, round);
  }
}

function removeExpired(
  reads: readonly Read[],
  nowMs: number,
  onExpired: (read: Read) => void,
): Read[] {
  const kept: Read[] = [];
  for (const read of reads) {
    const isDue = nowMs - read.receivedMs >= MEMBER_TIMEOUT_MS;
    if (isDue || read.responder.isGone(read.id)) onExpired(read);
    else kept.push(read);
  }
  return kept;
}
