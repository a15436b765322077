/**
 * Bounds the replies and events that a node's native clients leave unread. A large message is
 * produced only while there is room for it, and otherwise waits. Small ones never wait for other
 * clients. A client that reads nothing loses its connection (CLIENT_STALL_MAX_MS).
 *
 * The reply to a write cannot wait, so `findSlowest` is the last resort against those.
 */

import { SMALL_MESSAGE_BYTES } from '../../../include/memory.ts';
import {
  CLIENT_QUEUED_BYTES_PAUSE,
  ConnectionRole,
  WRITE_BATCH_BYTES,
} from '../../../include/rpc.ts';
import type { Connection } from './connection.ts';
import { CLIENT_LIMITS } from './limits.ts';

/** The connection fields that findSlowest uses. */
export type Unread = Pick<Connection, 'hello' | 'isClosed' | 'queuedBytes' | 'stalledTicks'>;

/** Decides whether there is room for a message to a native client. */
export class UnreadReplies {
  readonly #bytesMax: number;
  /** The connections that may have more than a small message queued, with their counted bytes. */
  readonly #holders = new Map<Connection, number>();
  #sumBytes = 0;
  /** The connection that asked last. Its message is counted before the next one. */
  #last: Connection | undefined;
  #isAwaited = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Counts a connection's current backlog. Each tick counts it again, until it has been read. */
  track(connection: Connection): void {
    const bytes = connection.isClosed ? 0 : connection.queuedBytes;
    this.#sumBytes += bytes - (this.#holders.get(connection) ?? 0);
    if (bytes > 0) this.#holders.set(connection, bytes);
    else this.#holders.delete(connection);
  }

  /** Returns whether a message may be written now, and counts it if the caller then does so. */
  hasRoom(connection: Connection, sizeBytes: number): boolean {
    const { queuedBytes } = connection;
    if (queuedBytes + sizeBytes <= SMALL_MESSAGE_BYTES) return true;
    if (this.#last !== undefined) this.track(this.#last);
    this.#last = connection;
    this.track(connection);
    // Clients that are behind, and then huge replies, leave room for the others.
    if (queuedBytes > WRITE_BATCH_BYTES) return this.#sumBytes < this.#bytesMax / 2;
    const multiple = sizeBytes > CLIENT_QUEUED_BYTES_PAUSE ? 3 / 4 : 3 / 2;
    const hasRoom = this.#sumBytes < multiple * this.#bytesMax;
    this.#isAwaited ||= !hasRoom;
    return hasRoom;
  }

  /**
   * Disconnects stalled clients if others wait for room. A watcher may otherwise stall for long.
   */
  tick(): void {
    for (const each of this.#holders.keys()) {
      if (this.#isAwaited && each.stalledTicks >= CLIENT_LIMITS.stallTicksMax)
        each.dropSlowReader();
      this.track(each);
    }
    this.#isAwaited = false;
  }
}

/**
 * Returns the client to disconnect, or undefined if the total is within the limit.
 *
 * @param bytesMax the limit on queued bytes. The largest queue is not counted, so that one reply of
 *   the maximum size always fits
 */
export function findSlowest<Each extends Unread>(
  connections: Iterable<Each>,
  bytesMax: number,
): Each | undefined {
  let sumBytes = 0;
  let mostBytes = 0;
  let slowest: Each | undefined;
  for (const each of connections) {
    const { queuedBytes } = each;
    const isClient = each.hello?.role === ConnectionRole.Client && !each.isClosed;
    if (queuedBytes === 0 || !isClient) continue;
    sumBytes += queuedBytes;
    mostBytes = Math.max(mostBytes, queuedBytes);
    if (slowest === undefined || isSlower(each, slowest)) slowest = each;
  }
  return sumBytes - mostBytes > bytesMax ? slowest : undefined;
}

function isSlower(a: Unread, b: Unread): boolean {
  if (a.stalledTicks !== b.stalledTicks) return a.stalledTicks > b.stalledTicks;
  return a.queuedBytes > b.queuedBytes;
}
