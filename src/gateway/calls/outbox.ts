/**
 * Applies backpressure to reads, based on the response bytes that clients have not consumed.
 *
 * A read starts only while its connection has less than OUTBOX_BYTES_MAX unread. If the backlog
 * reaches that size, in-flight reads are cancelled and restarted later. A connection therefore
 * holds at most that limit plus one maximum-size response, however many requests it sends. After a
 * stall, it resumes with a window of one read, which grows by one per completed read.
 *
 * All connections together may hold UNREAD_BYTES_MAX plus one maximum-size response. Beyond that,
 * the connection that has gone longest without reading is closed.
 *
 *   add --> waiting --begin--> in flight --settled--> done
 *              ^-----hold back-----'
 */

import { OUTBOX_BYTES_MAX, UNREAD_BYTES_MAX } from '../../../include/gateway.ts';
import { Bag, type BagItem } from '../../base/bag.ts';
import type { Clock } from '../../base/clock.ts';
import type { Accounts } from '../fairness/scheduler.ts';

/** A read request that is subject to backpressure. */
export type Read = BagItem & {
  /** Starts the read. Returns a function that cancels it silently. */
  readonly begin: () => () => void;
  /** The cancel function, while the read is in flight. */
  abort: () => void;
};

/** The response backlog and pending reads of one client connection. */
export class Outbox {
  /** The id under which the node knows the connection (client-notices.ts). */
  readonly connectionId: number | undefined;
  /** The connection's accounts in the fair queues. */
  readonly accounts: Accounts = new Map();
  readonly #all: Outboxes;
  readonly #disconnect: () => void;
  readonly #inFlight: Bag<Read> = new Bag();
  #waiting: Set<Read> = new Set();
  #window = Number.POSITIVE_INFINITY;
  #queuedBytes = 0;
  #isClosed = false;
  /** When the client last consumed bytes or last had no backlog. */
  readMs = 0;

  /** @param disconnect closes the connection */
  constructor(all: Outboxes, disconnect: () => void, socket?: object) {
    this.connectionId = socket && all.idOf?.(socket);
    this.#all = all;
    this.#disconnect = disconnect;
  }

  /** Response bytes waiting for the client. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Sets the size of the backlog, and pauses or resumes reads accordingly. */
  setQueuedBytes(bytes: number): void {
    if (this.#isClosed || bytes === this.#queuedBytes) return;
    const deltaBytes = bytes - this.#queuedBytes;
    if (deltaBytes < 0 || this.#queuedBytes === 0) this.readMs = this.#all.clock.nowMs();
    this.#queuedBytes = bytes;
    this.#all.changed(this, deltaBytes);
    if (this.#isFull) this.#pause();
    else if (deltaBytes < 0) this.#resume();
  }

  /** Adds a read. It starts immediately unless backpressure applies. */
  add(read: Read): void {
    if (this.#waiting.size === 0 && this.#mayBegin) return this.#begin(read);
    this.#waiting.add(read);
  }

  /** Completes a read. @param deliver delivers its result to the client */
  settled(read: Read, deliver: () => void): void {
    this.#inFlight.delete(read);
    this.#window += 1;
    deliver(); // may fill the outbox, which resets the window
    this.#resume();
  }

  /** Cancels a read whose call has ended. */
  drop(read: Read): void {
    if (this.#inFlight.delete(read)) read.abort();
    else this.#waiting.delete(read);
    this.#resume();
  }

  /** Releases the backlog after the connection has closed. */
  close(): void {
    this.#waiting.clear();
    this.setQueuedBytes(0);
    this.#isClosed = true;
  }

  /** Closes the connection to free memory for others. */
  disconnect(): void {
    this.close();
    this.#disconnect();
  }

  get #isFull(): boolean {
    return this.#queuedBytes >= OUTBOX_BYTES_MAX;
  }

  get #mayBegin(): boolean {
    return !this.#isClosed && !this.#isFull && this.#inFlight.size < this.#window;
  }

  #begin(read: Read): void {
    this.#inFlight.add(read);
    read.abort = read.begin();
  }

  #resume(): void {
    if (this.#waiting.size === 0) return;
    for (const read of this.#waiting) {
      if (!this.#mayBegin) return;
      this.#waiting.delete(read);
      this.#begin(read);
    }
  }

  #pause(): void {
    this.#window = 1;
    if (this.#inFlight.size === 0) return;
    const inFlight = this.#inFlight.all();
    for (const read of inFlight) {
      this.#inFlight.delete(read);
      read.abort();
    }
    this.#waiting = new Set([...inFlight, ...this.#waiting]);
  }
}

/** Enforces the limit on unread bytes across a gateway's connections. */
export class Outboxes {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly idOf: ((socket: object) => number | undefined) | undefined;
  readonly #nonEmpty: Set<Outbox> = new Set();
  readonly #unreadBytesMax: number;
  #queuedBytes = 0;

  constructor(
    clock: Pick<Clock, 'nowMs'>,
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

  /** Records that an outbox's backlog changed by `deltaBytes`, which may be negative. */
  changed(outbox: Outbox, deltaBytes: number): void {
    this.#queuedBytes += deltaBytes;
    if (outbox.queuedBytes === 0) this.#nonEmpty.delete(outbox);
    else this.#nonEmpty.add(outbox);
    if (deltaBytes > 0 && this.#queuedBytes > this.#unreadBytesMax) this.#disconnectSlowest();
  }

  #disconnectSlowest(): void {
    let mostBytes = 0;
    let slowest: Outbox | undefined;
    for (const each of this.#nonEmpty) {
      mostBytes = Math.max(mostBytes, each.queuedBytes);
      if (slowest === undefined || each.readMs < slowest.readMs) slowest = each;
    }
    if (this.#queuedBytes - mostBytes > this.#unreadBytesMax) slowest?.disconnect();
  }
}
