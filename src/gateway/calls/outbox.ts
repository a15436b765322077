/**
 * Bounds the response bytes that clients have not consumed, so that a stream that waits for its
 * client delays no other stream.
 *
 * Watches and other open-ended streams pause themselves, at `streamBytesMax`. Reads cannot, because
 * the size of a response is not known in advance. A connection's Outbox paces them:
 *
 * - Congested: OUTBOX_BYTES_MAX of its reads' responses wait for the connection itself, not for a
 *   stream's window. No further response could be sent, so reads in flight are cancelled and all
 *   wait. They resume with a window of one read, which grows by one per completed read.
 * - Rationed: that many bytes wait for any reason, and the gateway is short of memory. Reads still
 *   run, and responses up to `rationBytes` are sent. A larger one is dropped and read again later.
 * - Otherwise every read starts at once.
 *
 *   add --> waiting --begin--> in flight --settled--> done
 *            ^   ^---congested---'   | rationed
 *            '------- oversized <----'
 *
 * All streams together may hold UNREAD_BYTES_MAX plus one maximum-size response. Beyond that, the
 * stream that has gone longest without reading is ended.
 */

import {
  OUTBOX_BYTES_MAX,
  OUTBOX_WAIT_MS_MAX,
  STREAM_QUEUED_BYTES_MAX,
  UNREAD_BYTES_MAX,
} from '../../../include/gateway.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { Bag, type BagItem } from '../../base/bag.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Accounts } from '../fairness/scheduler.ts';

/** Milliseconds between checks of the waiting reads. Other connections may have freed memory. */
const TICK_MS = 500;

/** Only a backlog above this fraction of the gateway's limit can be exempt as the largest. */
const LARGE_FRACTION = 1 / 64;

/** The fraction of the remaining memory that one stream may take once memory is short. */
const RATION_FRACTION = 1 / 64;

/** Bytes that an object of a reply counts for, in addition to its keys and values. */
const OBJECT_BYTES = 32;

const NOT_READING =
  `kvorum: the request waited ${OUTBOX_WAIT_MS_MAX / 1_000} s for the client to read earlier ` +
  'responses on this connection; read or cancel those calls, then retry';

/** A read request that is subject to backpressure. */
export type Read = BagItem & {
  /** Starts the read. Returns a function that cancels it silently. */
  readonly begin: () => () => void;
  /** The cancel function, while the read is in flight. */
  abort: () => void;
  /** Ends a read that has waited too long. */
  readonly fail: (error: KvorumError) => void;
};

/** A holder of unread bytes: an HTTP/2 stream, or the Outbox of a connection without streams. */
export type Unread = {
  readonly queuedBytes: number;
  /** Discards the bytes and ends the calls that they belong to. */
  readonly evict: () => void;
};

/** The unread responses and pending reads of one client connection. */
export class Outbox implements Unread {
  /** The id under which the node knows the connection (client-notices.ts). */
  readonly connectionId: number | undefined;
  /** The connection's accounts in the fair queues. */
  readonly accounts: Accounts = new Map();
  readonly #all: Outboxes;
  readonly #disconnect: () => void;
  readonly #inFlight: Bag<Read> = new Bag();
  #waiting: Set<Read> = new Set();
  /** Reads whose response was dropped while the connection was rationed. */
  readonly #oversized: Set<Read> = new Set();
  #window = Number.POSITIVE_INFINITY;
  /** Unread bytes of reads' responses, and the part of them that waits for the connection. */
  #responseBytes = 0;
  #congestedBytes = 0;
  /** Runs while reads wait. */
  #ticker: Timer | undefined = undefined;
  #stalledMs = 0;
  #isClosed = false;
  /** The backlog of a connection without streams. */
  queuedBytes = 0;

  /** @param disconnect closes the connection */
  constructor(all: Outboxes, disconnect: () => void, socket?: object) {
    this.connectionId = socket && all.idOf?.(socket);
    this.#all = all;
    this.#disconnect = disconnect;
  }

  /** The backlog at which an open-ended stream must pause. */
  get streamBytesMax(): number {
    return this.#all.isShortOfMemory ? this.#all.rationBytes : STREAM_QUEUED_BYTES_MAX;
  }

  /** Sets the backlog of a connection without streams, where every byte delays all later ones. */
  setQueuedBytes(bytes: number): void {
    if (this.#isClosed || bytes === this.queuedBytes) return;
    const deltaBytes = bytes - this.queuedBytes;
    this.queuedBytes = bytes;
    this.changed(this, deltaBytes, deltaBytes, deltaBytes);
  }

  /**
   * Records a change in a backlog, and pauses or resumes reads accordingly. Counts may be negative.
   *
   * @param responseBytes the part of `deltaBytes` that belongs to responses of reads
   * @param congestedBytes the change in such bytes that wait only for the connection
   */
  changed(holder: Unread, deltaBytes: number, responseBytes: number, congestedBytes: number): void {
    this.#responseBytes += responseBytes;
    this.#congestedBytes += congestedBytes;
    if (deltaBytes !== 0) this.#all.changed(holder, deltaBytes);
    // A client on a slow link is reading, and its backlog will end.
    if (congestedBytes < 0 && responseBytes < 0 && !this.#isRationed) this.#stalledMs = 0;
    if (this.#isCongested) this.#pause();
    else if (responseBytes < 0 || congestedBytes < 0) this.#resume();
  }

  /** Adds a read. It starts immediately unless backpressure applies. */
  add(read: Read): void {
    if (this.#isClosed) return;
    const hasTurn = this.#waiting.size === 0 && this.#inFlight.size < this.#window;
    // A small read must not queue behind large ones whose responses will be dropped.
    if (!this.#isCongested && (hasTurn || this.#isRationed)) return this.#begin(read);
    this.#waiting.add(read);
    this.#startTicker();
  }

  /**
   * Completes a read, unless it must be repeated later.
   *
   * @param deliver delivers its result to the client
   * @param reply the node's reply; undefined for an error
   */
  settled(read: Read, deliver: () => void, reply?: object): void {
    this.#inFlight.delete(read);
    const isRationed = this.#isRationed;
    if (isRationed && bytesLeft(reply, this.#all.rationBytes) < 0) {
      this.#oversized.add(read);
      this.#startTicker();
      this.#pause();
    } else {
      if (!isRationed) this.#stalledMs = 0;
      this.#window += 1;
      deliver(); // may congest the connection, which resets the window
    }
    this.#resume();
  }

  /** Cancels a read whose call has ended. */
  drop(read: Read): void {
    if (this.#inFlight.delete(read)) read.abort();
    else if (!this.#waiting.delete(read)) this.#oversized.delete(read);
    this.#resume();
  }

  /** Releases the backlog after the connection has closed. */
  close(): void {
    this.#takeWaiting();
    this.setQueuedBytes(0);
    this.#isClosed = true;
  }

  /** Closes the connection to free memory for others. */
  evict(): void {
    this.close();
    this.#disconnect();
  }

  get #isCongested(): boolean {
    return this.#congestedBytes >= OUTBOX_BYTES_MAX;
  }

  get #isRationed(): boolean {
    return this.#responseBytes >= OUTBOX_BYTES_MAX && this.#all.isShortOfMemory;
  }

  #begin(read: Read): void {
    this.#inFlight.add(read);
    read.abort = read.begin();
  }

  #resume(): void {
    if (this.#oversized.size > 0 && !this.#isRationed) this.#beginSome(this.#oversized);
    if (this.#waiting.size > 0) this.#beginSome(this.#waiting);
  }

  #beginSome(reads: Set<Read>): void {
    for (const read of reads) {
      if (this.#isClosed || this.#isCongested || this.#inFlight.size >= this.#window) return;
      reads.delete(read);
      this.#begin(read);
    }
  }

  #pause(): void {
    this.#window = 1;
    if (this.#inFlight.size === 0 || this.#isClosed) return;
    const inFlight = this.#inFlight.all();
    for (const read of inFlight) {
      this.#inFlight.delete(read);
      read.abort();
    }
    this.#waiting = new Set([...inFlight, ...this.#waiting]);
    this.#startTicker();
  }

  #startTicker(): void {
    this.#ticker ??= this.#all.clock.every(TICK_MS, () => this.#tick());
  }

  /** Fails the waiting reads after OUTBOX_WAIT_MS_MAX without progress. */
  #tick(): void {
    this.#resume();
    this.#stalledMs += TICK_MS;
    const isWaiting = this.#waiting.size + this.#oversized.size > 0;
    if (isWaiting && this.#stalledMs < OUTBOX_WAIT_MS_MAX) return;
    for (const read of this.#takeWaiting()) {
      read.fail(new KvorumError(ErrorCode.SlowReader, NOT_READING));
    }
  }

  #takeWaiting(): Read[] {
    const reads = [...this.#oversized, ...this.#waiting];
    this.#oversized.clear();
    this.#waiting.clear();
    this.#ticker?.cancel();
    this.#ticker = undefined;
    this.#stalledMs = 0;
    return reads;
  }
}

/** Subtracts the approximate size of a reply from `bytes`. Stops once the result is negative. */
function bytesLeft(value: unknown, bytes: number): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return bytes - value.length;
  if (typeof value !== 'object' || value === null) return bytes;
  let left = bytes - OBJECT_BYTES;
  for (const part of Array.isArray(value) ? value : Object.values(value)) {
    if (left < 0) break;
    left = bytesLeft(part, left);
  }
  return left;
}

/** Enforces the limit on unread bytes across a gateway's connections. */
export class Outboxes {
  readonly clock: Pick<Clock, 'every'>;
  readonly idOf: ((socket: object) => number | undefined) | undefined;
  /** Ordered by when the client last read from them, oldest first. */
  readonly #holders: Set<Unread> = new Set();
  /** The few holders among which to look for the largest. */
  readonly #large: Set<Unread> = new Set();
  readonly #unreadBytesMax: number;
  #queuedBytes = 0;

  constructor(
    clock: Pick<Clock, 'every'>,
    unreadBytesMax: number = UNREAD_BYTES_MAX,
    idOf?: Outboxes['idOf'],
  ) {
    this.idOf = idOf;
    this.clock = clock;
    this.#unreadBytesMax = unreadBytesMax;
  }

  /** Response bytes waiting for all clients. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Whether half of the limit is used. The other half gives streams room to pause. */
  get isShortOfMemory(): boolean {
    const halfBytes = this.#unreadBytesMax / 2;
    return this.#queuedBytes > halfBytes && this.#freeBytes < halfBytes;
  }

  /** What one stream may add once memory is short. It shrinks, so that smaller responses fit. */
  get rationBytes(): number {
    return Math.max(0, this.#freeBytes) * RATION_FRACTION;
  }

  /** Records that a backlog changed by `deltaBytes`, which may be negative. */
  changed(holder: Unread, deltaBytes: number): void {
    this.#queuedBytes += deltaBytes;
    if (deltaBytes < 0) this.#holders.delete(holder);
    if (holder.queuedBytes > 0) this.#holders.add(holder);
    if (holder.queuedBytes > this.#unreadBytesMax * LARGE_FRACTION) this.#large.add(holder);
    else this.#large.delete(holder);
    if (deltaBytes < 0 || this.#queuedBytes <= this.#unreadBytesMax) return;
    for (const slowest of this.#holders) {
      if (this.#freeBytes >= 0) return;
      slowest.evict();
    }
  }

  /** What is left of the limit, not counting the largest backlog. */
  get #freeBytes(): number {
    let mostBytes = 0;
    for (const { queuedBytes } of this.#large) mostBytes = Math.max(mostBytes, queuedBytes);
    return this.#unreadBytesMax - this.#queuedBytes + mostBytes;
  }
}
