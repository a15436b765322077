/**
 * Bounds the replies and events that a node's native clients leave unread. A large message is
 * produced only while there is room for it, and otherwise waits. Small ones never wait for other
 * clients. A client that reads nothing loses its connection (CLIENT_STALL_MAX_MS).
 *
 * The reply to a write cannot wait, so `findSlowest` is the last resort against those.
 */

import { SMALL_MESSAGE_BYTES } from '../../../include/memory.ts';
import { CLIENT_QUEUED_BYTES_PAUSE, ConnectionRole } from '../../../include/rpc.ts';
import type { Connection } from './connection.ts';

/** The connection fields that this file uses. */
export type Unread = Pick<Connection, 'hello' | 'isClosed' | 'queuedBytes' | 'stalledTicks'>;

/** Decides whether there is room for a message to a native client. */
export class UnreadReplies {
  readonly #bytesMax: number;
  /** The connections that may have more than a small message queued. */
  readonly #holders = new Set<Unread>();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Counts a connection's backlog until it has been read. */
  track(connection: Unread): void {
    this.#holders.add(connection);
  }

  /** Returns whether a message may be written now, and counts it if the caller then does so. */
  hasRoom(connection: Unread, sizeBytes: number): boolean {
    const { queuedBytes } = connection;
    if (queuedBytes + sizeBytes <= SMALL_MESSAGE_BYTES) return true;
    let sumBytes = 0;
    for (const each of this.#holders) {
      if (each.isClosed || each.queuedBytes === 0) this.#holders.delete(each);
      else sumBytes += each.queuedBytes;
    }
    this.track(connection);
    // Half of the room is kept from huge replies and from clients that are behind already.
    const isModest = queuedBytes === 0 && sizeBytes <= CLIENT_QUEUED_BYTES_PAUSE;
    return sumBytes < (isModest ? this.#bytesMax : this.#bytesMax / 2);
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
