/**
 * Paces the writes that return stored data, on the client port and on the native port. Such a
 * response cannot be read again later, as a read's is, so its write waits before it begins: until
 * its client has room for the response (unread-budget.ts), and few others are being built.
 *
 * The size is known only once the write is applied. A connection's first response counts as the
 * largest that its request can have, and later ones as those before them. A connection whose
 * responses have been small therefore never waits. In a burst of new connections, a first response
 * with an unbounded number of pairs counts as a second one, if the last such response was small.
 *
 * Invariants: a connection's waiting writes begin in order, and connections take turns. The timer
 * runs while a write waits. Only a limited amount passes a write that waits for other turns to end.
 */

import { TXN_RESULT_BYTES_MAX } from '../../../include/kvstore.ts';
import { SMALL_MESSAGE_BYTES } from '../../../include/memory.ts';
import type { Clock, Timer } from '../../base/clock.ts';

/** Milliseconds between checks whether clients have read their responses. */
const POLL_MS = 20;

/** The factor by which each small response lowers the size that is expected of the next. */
const FORGET_FACTOR = 4;

/** The responses in progress, as a multiple of the largest. Smaller ones fit beside that one. */
const RESERVED_MULTIPLE = 3 / 2;

/** A write's permission to begin. */
export type Turn = { readonly boundBytes: number; readonly reservedBytes: number };

/** A write that waits for its turn. */
export type WaitingWrite = {
  /** The most pairs that it can return (returned-data.ts). */
  readonly pairsMax: number;
  /** The memory of its request. */
  readonly work: number;
  readonly dueMs: number;
  /** Begins the write. The caller must end the turn. */
  readonly begin: (turn: Turn) => void;
  /** Called instead of `begin` once `dueMs` has passed. */
  readonly expire: () => void;
};

/** One connection's writes. */
export class TurnAccount {
  readonly hasRoom: (sizeBytes: number) => boolean;
  /** The expected sizes of responses with a bounded and with an unbounded number of pairs. */
  readonly expectedBytes: [number, number] = [Infinity, Infinity];

  /** @param hasRoom returns whether the client may be sent a response of this size now */
  constructor(hasRoom: (sizeBytes: number) => boolean) {
    this.hasRoom = hasRoom;
  }
}

/** The turns of one node or one gateway thread. */
export class ResponseTurns {
  /** The memory of the waiting requests. */
  waitingWork = 0;
  readonly #clock: Pick<Clock, 'nowMs' | 'every' | 'soon'>;
  readonly #responseBytesMax: number;
  readonly #pairBytesMax: number;
  /** The connection that began a write longest ago is first. No set is empty. */
  readonly #waiting: Map<TurnAccount, Set<WaitingWrite>> = new Map();
  #reservedBytes = 0;
  /** In the current burst, the last response with an unbounded number of pairs was small. */
  #wasSmall = false;
  /** The first write that waits for other turns to end, and the bytes that have passed it. */
  #blocked: WaitingWrite | undefined;
  #passedBytes = 0;
  #timer: Timer | undefined;
  #isScheduled = false;

  constructor(
    clock: Pick<Clock, 'nowMs' | 'every' | 'soon'>,
    limits: { readonly responseBytesMax: number; readonly requestBytesMax: number },
  ) {
    this.#clock = clock;
    this.#responseBytesMax = Math.min(limits.responseBytesMax, TXN_RESULT_BYTES_MAX);
    this.#pairBytesMax = limits.requestBytesMax;
  }

  /** Returns whether a connection has waiting writes. */
  has(account: TurnAccount): boolean {
    return this.#waiting.size > 0 && this.#waiting.has(account);
  }

  /** Returns the turn of a write that need not wait, or undefined. */
  take(account: TurnAccount, pairsMax: number): Turn | undefined {
    const turn = this.#turnOf(account, pairsMax);
    if (turn.reservedBytes === 0) return turn;
    return !this.has(account) && this.#reserve(account, turn) ? turn : undefined;
  }

  /** Makes a write wait behind its connection's others. */
  wait(account: TurnAccount, write: WaitingWrite): void {
    this.#waiting.getOrInsertComputed(account, () => new Set()).add(write);
    this.waitingWork += write.work;
    this.#timer ??= this.#clock.every(POLL_MS, this.#run);
    this.#schedule();
  }

  /** Removes a write, if it still waits. */
  cancel(account: TurnAccount, write: WaitingWrite): void {
    const writes = this.#waiting.get(account);
    if (writes?.delete(write) !== true) return;
    this.waitingWork -= write.work;
    if (write === this.#blocked) this.#blocked = undefined;
    if (writes.size === 0) this.#waiting.delete(account);
    if (this.#waiting.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Ends a turn. @param sizeBytes of its response; undefined if the write has failed */
  end(account: TurnAccount, { boundBytes, reservedBytes }: Turn, sizeBytes?: number): void {
    if (sizeBytes !== undefined) {
      const slot = this.#slotOf(boundBytes);
      const formerBytes = Math.min(account.expectedBytes[slot], boundBytes);
      account.expectedBytes[slot] = Math.max(sizeBytes, Math.floor(formerBytes / FORGET_FACTOR));
      if (slot === 1) this.#wasSmall = sizeBytes <= SMALL_MESSAGE_BYTES;
    }
    this.#reservedBytes -= reservedBytes;
    if (this.#waiting.size > 0) this.#schedule();
    else if (this.#reservedBytes === 0) this.#wasSmall = false;
  }

  /** Expires all waiting writes. */
  close(): void {
    for (const [account, writes] of this.#waiting) this.#expire(account, writes, Infinity);
  }

  #slotOf(boundBytes: number): 0 | 1 {
    return boundBytes < this.#responseBytesMax ? 0 : 1;
  }

  #turnOf({ expectedBytes }: TurnAccount, pairsMax: number): Turn {
    const boundBytes = Math.min(pairsMax * this.#pairBytesMax, this.#responseBytesMax);
    const slot = this.#slotOf(boundBytes);
    const knownBytes = expectedBytes[slot];
    const isAsSecond = slot === 1 && knownBytes === Infinity && this.#wasSmall;
    const asSecondBytes = Math.floor(boundBytes / FORGET_FACTOR);
    const sizeBytes = isAsSecond ? asSecondBytes : Math.min(boundBytes, knownBytes);
    return { boundBytes, reservedBytes: sizeBytes > SMALL_MESSAGE_BYTES ? sizeBytes : 0 };
  }

  /** @param write undefined if it has not waited */
  #reserve(account: TurnAccount, { reservedBytes }: Turn, write?: WaitingWrite): boolean {
    if (reservedBytes === 0) return true;
    // A client that does not read must not hold back others.
    if (write === this.#blocked) this.#blocked = undefined;
    if (!account.hasRoom(reservedBytes)) return false;
    const bytesMax = RESERVED_MULTIPLE * this.#responseBytesMax;
    if (this.#reservedBytes + reservedBytes > bytesMax) {
      this.#blocked ??= write;
      return false;
    }
    if (this.#blocked === undefined) this.#passedBytes = 0;
    else if (this.#passedBytes + reservedBytes > bytesMax - this.#responseBytesMax) return false;
    else this.#passedBytes += reservedBytes;
    this.#reservedBytes += reservedBytes;
    return true;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(this.#run);
  }

  readonly #run = (): void => {
    this.#isScheduled = false;
    const nowMs = this.#clock.nowMs();
    // A connection that is served moves to the end of the map, where this loop meets it again.
    for (const [account, writes] of this.#waiting) {
      const [oldest] = writes;
      const turn = this.#turnOf(account, oldest!.pairsMax);
      if (!this.#reserve(account, turn, oldest)) {
        this.#expire(account, writes, nowMs);
        continue;
      }
      this.cancel(account, oldest!);
      if (this.#waiting.delete(account)) this.#waiting.set(account, writes);
      oldest!.begin(turn);
    }
  };

  #expire(account: TurnAccount, writes: Set<WaitingWrite>, nowMs: number): void {
    for (const write of writes) {
      if (write.dueMs > nowMs) return;
      this.cancel(account, write);
      write.expire();
    }
  }
}
