/**
 * Queues linearizable reads (ReadIndex, Raft thesis 6.4). Each waits for a read index, and then for
 * the store to apply it. Lease keep-alive and time-to-live requests count as reads, because only a
 * freshly confirmed leader may state how long a lease lives.
 *
 * A keep-alive may leave its round once that is granted, without waiting for the store.
 *
 * Reads that arrive during a round share the next one. A node thus has at most one round in flight,
 * and its cost is spread over all of those reads.
 *
 *   gathering --readIndex--> asked --grant--> granted, in order of index --applied--> answered
 */

import {
  type LogIndex,
  MEMBER_TIMEOUT_MS,
  type ReadGrant,
  type Term,
} from '../../../include/node.ts';
import { ErrorCode, FrameType, type Requests } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { Ring } from '../../base/ring.ts';
import type { RequestWith } from '../../rpc/codecs/request-table.ts';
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
};

/** When a read's index was requested and granted, if it has reached those stages. */
export type ReadStage = { readonly requestedMs?: number; readonly grantedMs?: number };

/** Reads that share a read index. */
export type Round = Required<ReadStage> & {
  readonly index: LogIndex;
  readonly reads: readonly Read[];
};

/** A granted round that waits for the store. */
type Granted = Omit<Round, 'reads'> & {
  reads: readonly Read[];
  /** It has keep-alives that `offerKeepAlives` has not offered yet. Undefined until checked. */
  hasKeepAlives?: boolean;
};

/** The waiting reads of a member. */
export class ReadIndexQueue {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #queued: Read[] = [];
  #inFlight: Read[] = [];
  #round = 0;
  #isInFlight = false;
  #requestedMs = 0;
  readonly #granted = new Ring<Granted>();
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

  /** Whether reads are waiting for a round and none is in flight. */
  get isRoundDue(): boolean {
    return !this.#isInFlight && this.#queued.length > 0;
  }

  /** When the round in flight began, or infinity if there is none. */
  get inFlightSinceMs(): number {
    return this.#isInFlight ? this.#requestedMs : Number.POSITIVE_INFINITY;
  }

  /** Begins a round when one is due; returns its number, or 0 for none. */
  beginRound(): number {
    if (!this.isRoundDue) return 0;
    this.#round += 1;
    this.#isInFlight = true;
    this.#requestedMs = this.#clock.nowMs();
    this.#inFlight = this.#queued;
    this.#queued = [];
    return this.#round;
  }

  /** Records a round's read index. Ignores grants for abandoned rounds. */
  grant(grant: ReadGrant): void {
    if (!this.#isInFlight || grant.id !== this.#round) return;
    this.#granted.push({
      index: grant.index,
      requestedMs: this.#requestedMs,
      grantedMs: this.#clock.nowMs(),
      reads: this.#inFlight,
    });
    this.#endRound();
  }

  /** Moves the reads of a failed round into the next one. */
  requeue(round: number): void {
    if (!this.#isInFlight || round !== this.#round) return;
    this.#queued = this.#inFlight.concat(this.#queued);
    this.#endRound();
  }

  /** Removes and returns the reads that are not in a round yet. */
  takeQueued(): readonly Read[] {
    const taken = this.#queued;
    this.#queued = [];
    this.#count -= taken.length;
    return taken;
  }

  /** Removes and returns the oldest round whose index has been applied, if there is one. */
  takeReady(applied: LogIndex): Round | undefined {
    const oldest = this.#granted.peek();
    if (oldest === undefined || oldest.index > applied) return undefined;
    this.#granted.shift();
    this.#count -= oldest.reads.length;
    return oldest;
  }

  /** Returns whether keep-alives granted by `grantedByMs` are waiting and not yet offered. */
  hasKeepAlives(grantedByMs: number): boolean {
    for (let slot = 0; slot < this.#granted.count; slot += 1) {
      const round = this.#granted.at(slot)!;
      if (round.grantedMs > grantedByMs) break;
      round.hasKeepAlives ??= round.reads.some(isKeepAlive);
      if (round.hasKeepAlives) return true;
    }
    return false;
  }

  /**
   * Offers each keep-alive of the granted rounds up to `index` once.
   * @param respond returns whether it answered the keep-alive; if not, that stays in its round
   */
  offerKeepAlives(index: LogIndex, respond: (read: Read, round: Round) => boolean): void {
    for (let slot = 0; slot < this.#granted.count; slot += 1) {
      const round = this.#granted.at(slot)!;
      if (round.index > index) return;
      if (round.hasKeepAlives === false) continue;
      round.hasKeepAlives = false;
      const kept = round.reads.filter((read) => !isKeepAlive(read) || !respond(read, round));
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
    this.#inFlight = removeExpired(
      this.#inFlight,
      nowMs,
      expireAt({ requestedMs: this.#requestedMs }),
    );
    for (let count = this.#granted.count; count > 0; count -= 1) {
      const granted = this.#granted.shift();
      assert(granted !== undefined, 'the queue holds every element that it counts');
      const reads = removeExpired(granted.reads, nowMs, expireAt(granted));
      if (reads.length > 0) this.#granted.push({ ...granted, reads });
    }
    // Abandon a round that has no reads left, because its grant may have been lost.
    if (this.#isInFlight && this.#inFlight.length === 0) this.#endRound();
  }

  #endRound(): void {
    this.#inFlight = [];
    this.#isInFlight = false;
  }
}

function isKeepAlive({ request }: Read): boolean {
  return request.type === FrameType.LeaseKeepAlive;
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
