/**
 * Counts the response bytes that a gateway's clients have not read (unread-budget.ts). A read or
 * watch without room waits, holding nothing, and gets its data from the store once room has been
 * reserved. A buffer that streams share counts once.
 */

import type { Socket } from 'node:net';
import {
  PAGED_RESPONSE_BYTES,
  STREAM_PAGE_BYTES,
  UNREAD_BYTES_MAX,
} from '../../../include/gateway.ts';
import { CLIENT_STALL_MAX_MS } from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { remoteOf } from '../../rpc/connections/remote-name.ts';
import { TurnAccount } from '../../rpc/connections/response-turns.ts';
import {
  LARGE_FRACTION,
  OVERFULL_MULTIPLE,
  UnreadBudget,
} from '../../rpc/connections/unread-budget.ts';
import type { Accounts } from '../fairness/scheduler.ts';

/** Stalls are counted in ticks, so that a process that was suspended does not blame its clients. */
const TICK_MS = 1_000;

/** Connections that have a turn at once. Two keep both the node and the gateway busy. */
const TURNS_MAX = 2;

/** A holder of unread bytes: an HTTP/2 stream, or the Outbox for what waits in its socket. */
export type Unread = {
  readonly outbox: Outbox;
  readonly queuedBytes: number;
  /** With the part of a buffer that has been sent already. */
  readonly retainedBytes: number;
  /** Whether it waits for its turn on the connection, and not for a window of its own. */
  readonly waitsForConnection: boolean;
  /** Discards the bytes and ends the calls that they belong to. */
  readonly evict: () => void;
};

/** Work that waits for room, and then has that room reserved. */
type Claim = {
  readonly outbox: Outbox;
  readonly sizeBytes: number;
  readonly onRoom: () => void;
  readonly onShed: (() => void) | undefined;
  readonly isTurn: boolean;
  isReserved: boolean;
};

/** One client connection's part of the unread responses. */
export class Outbox implements Unread {
  readonly all: Outboxes;
  /** The id under which the node knows the connection (client-notices.ts). */
  readonly connectionId: number | undefined;
  /** The connection's accounts in the fair queues. */
  readonly accounts: Accounts = new Map();
  readonly turns: TurnAccount = new TurnAccount((bytes) => this.all.admitsWrite(this, bytes));
  readonly outbox: Outbox = this;
  readonly waitsForConnection = true;
  /** The backlog of the socket. */
  queuedBytes = 0;
  /** The backlogs and reservations of all its streams. */
  heldBytes = 0;
  /** When the client last read from any backlog. */
  readTick = 0;
  readonly #disconnect: () => void;
  readonly #socket: object;
  /** Ends each `hold` that is in force. */
  #releases: Set<() => void> | undefined;
  /** The largest buffer of a `hold`, and the last one that refers to a buffer of that size. */
  #largestBytes = 0;
  #largestRelease: (() => void) | undefined;
  #isClosed = false;

  /** @param disconnect closes the connection */
  constructor(all: Outboxes, disconnect: () => void, socket: object = {}) {
    this.all = all;
    this.connectionId = all.options.idOf?.(socket);
    this.#disconnect = disconnect;
    this.#socket = socket;
  }

  get retainedBytes(): number {
    return Math.max(this.queuedBytes, this.#largestBytes);
  }

  /** The client's address and port. */
  get remote(): string {
    return remoteOf(this.#socket as Socket);
  }

  /** Returns whether a message may be sent now. */
  hasRoom(sizeBytes: number): boolean {
    return this.all.admits(this.heldBytes, sizeBytes);
  }

  /**
   * Calls `onRoom` in a later event-loop iteration, once room for a message is reserved.
   *
   * @param onShed ends the call instead, if the gateway has too many
   * @param isTurn also wait, in order of arrival, for one of TURNS_MAX turns; a connection gets one
   * @returns a function that ends the wait or the reservation
   */
  reserve(sizeBytes: number, onRoom: () => void, onShed?: () => void, isTurn = false): () => void {
    return this.all.add({ outbox: this, sizeBytes, onRoom, onShed, isTurn, isReserved: false });
  }

  /** Sets the backlog of a connection without streams. */
  setQueuedBytes(bytes: number): void {
    if (this.#isClosed || bytes === this.queuedBytes) return;
    const deltaBytes = bytes - this.queuedBytes;
    this.#grow(deltaBytes, deltaBytes);
  }

  /**
   * Adds a write to the backlog of a connection with streams, until the result is called.
   *
   * @param copiedBytes the memory that the write has of its own
   * @param shared the buffers that it refers to
   */
  hold(sizeBytes: number, copiedBytes: number, shared: readonly Buffer[]): () => void {
    const { all } = this;
    this.#releases ??= new Set();
    const releases = this.#releases;
    const release = (): void => {
      if (!releases.delete(release)) return;
      for (const buffer of shared) all.release(buffer);
      if (release === this.#largestRelease) {
        this.#largestBytes = 0;
        // This closure refers to the buffers, which an idle connection would otherwise keep.
        this.#largestRelease = undefined;
      }
      this.#grow(-sizeBytes, -copiedBytes);
    };
    if (this.#isClosed) return release;
    releases.add(release);
    for (const buffer of shared) {
      all.retain(buffer);
      if (buffer.length < this.#largestBytes) continue;
      this.#largestBytes = buffer.length;
      this.#largestRelease = release;
    }
    this.#grow(sizeBytes, copiedBytes);
    return release;
  }

  /** Releases the backlog after the connection has closed. */
  close(): void {
    for (const release of this.#releases ?? []) release();
    this.setQueuedBytes(0);
    this.#isClosed = true;
  }

  /** Closes the connection. */
  evict(): void {
    this.close();
    this.#disconnect();
  }

  #grow(backlogBytes: number, memoryBytes: number): void {
    this.queuedBytes += backlogBytes;
    this.all.charge(memoryBytes);
    this.all.changed(this, backlogBytes);
  }
}

/** The settings of a gateway thread's Outboxes. */
export type OutboxesOptions = {
  /** Defaults to UNREAD_BYTES_MAX. */
  readonly unreadBytesMax?: number;
  /** The limit of which OVERFULL_MULTIPLE cuts a client off, if that is higher. */
  readonly hardBytesMax?: number;
  readonly idOf?: ((socket: object) => number | undefined) | undefined;
  /** Called before a stream or connection is ended to free its memory. */
  readonly onEvict?: (remote: string, unreadBytes: number) => void;
};

/**
 * The unread responses of all connections of a gateway thread, and the work that waits for them.
 */
export class Outboxes extends UnreadBudget {
  readonly options: OutboxesOptions;
  #reservedBytes = 0;
  readonly #clock: Pick<Clock, 'every' | 'soon'>;
  readonly #turns: Set<Outbox> = new Set();
  /** When the client last read from each backlog, oldest first. */
  readonly #holders: Map<Unread, number> = new Map();
  /** The few holders among which to look for the largest. */
  readonly #large: Set<Unread> = new Set();
  /** How often each buffer is queued. */
  readonly #buffers: Map<Buffer, number> = new Map();
  readonly #waiting: Set<Claim> = new Set();
  /** Runs while there are holders. */
  #ticker: Timer | undefined = undefined;
  #tick = 0;
  #isScheduled = false;
  /** The largest response for which a write has lacked room since the last tick. */
  #writeWantedBytes = 0;

  constructor(clock: Pick<Clock, 'every' | 'soon'>, options: OutboxesOptions = {}) {
    super(options.unreadBytesMax ?? UNREAD_BYTES_MAX);
    this.options = options;
    this.#clock = clock;
  }

  get largestBytes(): number {
    let mostBytes = 0;
    for (const { retainedBytes } of this.#large) mostBytes = Math.max(mostBytes, retainedBytes);
    return mostBytes;
  }

  /** Returns how much of a range to read now: without read-ahead memory, only a small page. */
  pageBytes(wantedBytes: number = STREAM_PAGE_BYTES): number {
    return this.canReadAhead ? wantedBytes : PAGED_RESPONSE_BYTES;
  }

  /** Returns whether there is room for a write's response. If not, stalled clients make room. */
  admitsWrite(outbox: Outbox, sizeBytes: number): boolean {
    if (outbox.hasRoom(sizeBytes)) return true;
    this.#writeWantedBytes = Math.max(this.#writeWantedBytes, sizeBytes);
    return false;
  }

  /** Returns whether a stream has queued this buffer, so that sending it again costs nothing. */
  has(buffer: Buffer): boolean {
    return this.#buffers.has(buffer);
  }

  /** Counts a buffer that a stream has queued. */
  retain(buffer: Buffer): void {
    const count = this.#buffers.get(buffer) ?? 0;
    this.#buffers.set(buffer, count + 1);
    if (count === 0) this.charge(buffer.length);
  }

  /** Undoes one `retain`. */
  release(buffer: Buffer): void {
    const count = this.#buffers.get(buffer)!;
    if (count > 1) return void this.#buffers.set(buffer, count - 1);
    this.#buffers.delete(buffer);
    this.charge(-buffer.length);
  }

  /** Counts memory, or frees it if `deltaBytes` is negative. */
  charge(deltaBytes: number): void {
    this.usedBytes += deltaBytes;
    if (deltaBytes < 0 ? this.#waiting.size > 0 : this.#isOverfull) this.#schedule();
  }

  /** Records that a backlog has grown, or that its client has read some of it. */
  changed(holder: Unread, deltaBytes: number): void {
    const { outbox, queuedBytes } = holder;
    outbox.heldBytes += deltaBytes;
    if (deltaBytes < 0) {
      outbox.readTick = this.#tick;
      this.#holders.delete(holder);
    }
    if (queuedBytes > 0) this.#holders.getOrInsert(holder, this.#tick);
    if (queuedBytes > 0 && holder.retainedBytes > this.bytesMax * LARGE_FRACTION)
      this.#large.add(holder);
    else this.#large.delete(holder);
    if (this.#holders.size > 0) this.#ticker ??= this.#clock.every(TICK_MS, () => this.#onTick());
    else {
      this.#ticker?.cancel();
      this.#ticker = undefined;
    }
  }

  /** Implements Outbox.reserve. */
  add(claim: Claim): () => void {
    this.#waiting.add(claim);
    this.#schedule();
    return () => {
      this.#waiting.delete(claim);
      if (claim.isReserved) this.#setReserved(claim, false);
    };
  }

  /** Ends the call that has waited longest. Returns false if none waits. */
  shed(): boolean {
    for (const { onShed } of this.#waiting) {
      if (onShed === undefined) continue;
      onShed();
      return true;
    }
    return false;
  }

  get #isOverfull(): boolean {
    const { hardBytesMax = this.bytesMax } = this.options;
    const excessBytes = this.usedBytes - this.#reservedBytes - OVERFULL_MULTIPLE * hardBytesMax;
    return excessBytes > 0 && excessBytes > this.largestBytes;
  }

  #setReserved(claim: Claim, isReserved: boolean): void {
    const deltaBytes = isReserved ? claim.sizeBytes : -claim.sizeBytes;
    claim.isReserved = isReserved;
    claim.outbox.heldBytes += deltaBytes;
    this.#reservedBytes += deltaBytes;
    if (claim.isTurn) this.#turns[isReserved ? 'add' : 'delete'](claim.outbox);
    this.charge(deltaBytes);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(() => {
      this.#isScheduled = false;
      for (const slowest of this.#holders.keys()) {
        if (!this.#isOverfull) break;
        this.#evict(slowest);
      }
      this.#grant();
    });
  }

  #grant(): void {
    for (const claim of this.#waiting) {
      if (claim.isTurn && (this.#turns.size >= TURNS_MAX || this.#turns.has(claim.outbox)))
        continue;
      if (!claim.outbox.hasRoom(claim.sizeBytes)) continue;
      this.#waiting.delete(claim);
      this.#setReserved(claim, true);
      claim.onRoom();
    }
  }

  #onTick(): void {
    this.#tick += 1;
    this.#grant();
    let wantedBytes = this.#writeWantedBytes;
    this.#writeWantedBytes = 0;
    for (const { outbox, sizeBytes } of this.#waiting) {
      if (!outbox.hasRoom(sizeBytes)) wantedBytes += sizeBytes;
    }
    const targetBytes = Math.min(this.usedBytes, this.bytesMax) - wantedBytes;
    for (const [holder, ownTick] of this.#holders) {
      if (wantedBytes === 0 || this.usedBytes <= targetBytes) return;
      const readTick = Math.max(ownTick, holder.waitsForConnection ? holder.outbox.readTick : 0);
      if ((this.#tick - readTick) * TICK_MS > CLIENT_STALL_MAX_MS) this.#evict(holder);
    }
  }

  #evict(holder: Unread): void {
    this.options.onEvict?.(holder.outbox.remote, holder.queuedBytes);
    holder.evict();
  }
}
