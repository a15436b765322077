/**
 * Counts the replies and events that a node's native clients leave unread (unread-budget.ts).
 */

import { type MemoryBudget, SMALL_MESSAGE_BYTES } from '../../../include/memory.ts';
import { ConnectionRole } from '../../../include/rpc.ts';
import { hardMemoryBudget } from '../../base/memory.ts';
import type { Connection } from './connection.ts';
import { CLIENT_LIMITS } from './limits.ts';
import { LARGE_FRACTION, OVERFULL_MULTIPLE, UnreadBudget } from './unread-budget.ts';

/** The connection fields that findSlowest uses. */
export type Unread = Pick<Connection, 'hello' | 'isClosed' | 'queuedBytes' | 'stalledTicks'>;

/** Decides whether there is room for a message to a native client. */
export class UnreadReplies extends UnreadBudget {
  largestBytes = 0;
  /** The connections that may have more than a small message queued, with their counted bytes. */
  readonly #holders = new Map<Connection, number>();
  /** The connection that asked last. Its message is counted before the next one. */
  #last: Connection | undefined;
  #isAwaited = false;
  readonly #hard: MemoryBudget;

  constructor(memory: MemoryBudget) {
    super(memory.clientsQueuedBytesMax);
    this.#hard = hardMemoryBudget(memory);
  }

  /** Counts a connection's current backlog. Each tick counts it again, until it has been read. */
  track(connection: Connection): void {
    const bytes = connection.isClosed ? 0 : connection.queuedBytes;
    this.usedBytes += bytes - (this.#holders.get(connection) ?? 0);
    if (bytes > Math.max(this.largestBytes, this.bytesMax * LARGE_FRACTION))
      this.largestBytes = bytes;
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
    // A native connection is one stream.
    if (!this.canReadAhead && queuedBytes > this.streamBytesMax) return false;
    const hasRoom = this.admits(queuedBytes, sizeBytes);
    this.#isAwaited ||= !hasRoom;
    return hasRoom;
  }

  /**
   * Returns whether a connection may get no further large response, because it or all others have
   * twice the limit unread. One response, and the largest backlog, are not counted.
   *
   * @param isCounted false for a gateway or a member, which the clients' backlogs do not affect
   */
  isOverfull({ queuedBytes }: Connection, isCounted: boolean): boolean {
    const { clientsQueuedBytesMax, responseBytesMax } = this.#hard;
    const allBytes = isCounted ? this.usedBytes - this.largestBytes : 0;
    const bytes = Math.max(queuedBytes - responseBytesMax, allBytes);
    return bytes >= OVERFULL_MULTIPLE * clientsQueuedBytesMax;
  }

  /**
   * Disconnects stalled clients if others wait for room. A watcher may otherwise stall for long.
   */
  tick(): void {
    this.largestBytes = 0;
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
