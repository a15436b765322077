/**
 * The rule that bounds unread responses, on the client port and on the native port: a message
 * enters memory only if there is room for it. In multiples of the limit, and without one large
 * backlog, there is room
 *
 *   up to 1/2    for data that is read ahead of its client (read-ahead memory);
 *   up to 1      for a large message on a connection that holds others;
 *   up to 5/4    for a message that takes its connection beyond STREAM_QUEUED_BYTES_MAX;
 *   up to 3/2    for any other message;
 *   always       for a small message on a connection that holds nothing.
 *
 * So a slow connection waits before it can delay another one, and its small messages pass its large
 * ones. While work waits, a client that has read nothing for CLIENT_STALL_MAX_MS is cut off.
 */

import { STREAM_QUEUED_BYTES_MAX } from '../../../include/gateway.ts';
import { SMALL_MESSAGE_BYTES } from '../../../include/memory.ts';

/** The multiple of a limit at which work that could not wait is dropped. */
export const OVERFULL_MULTIPLE = 2;

/** A new message counts as at most this fraction of the limit, so that one of any size fits. */
export const LARGE_FRACTION: number = 1 / 4;

/** Without read-ahead memory, a stream runs ahead by this fraction of what is left of the limit. */
const STREAM_FRACTION = 1 / 32;

/** The unread bytes of one port's clients. A subclass counts them. */
export abstract class UnreadBudget {
  readonly bytesMax: number;
  usedBytes = 0;
  /** The largest backlog above LARGE_FRACTION, or 0. */
  abstract readonly largestBytes: number;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** The memory in which data may be read ahead of clients. It may be negative. */
  get readAheadBytes(): number {
    return this.bytesMax / 2 - this.usedBytes;
  }

  get canReadAhead(): boolean {
    return this.readAheadBytes >= 0;
  }

  /** The backlog at which an open-ended stream must pause. */
  get streamBytesMax(): number {
    if (this.canReadAhead) return STREAM_QUEUED_BYTES_MAX;
    const shareBytes = (this.bytesMax - this.usedBytes) * STREAM_FRACTION;
    return Math.min(STREAM_QUEUED_BYTES_MAX, Math.max(SMALL_MESSAGE_BYTES, shareBytes));
  }

  /** Returns whether a message may be sent on a connection that holds `heldBytes`. */
  admits(heldBytes: number, sizeBytes: number): boolean {
    const isSmall = sizeBytes <= SMALL_MESSAGE_BYTES;
    if (isSmall && heldBytes === 0) return true;
    const isHeavy = heldBytes + sizeBytes > STREAM_QUEUED_BYTES_MAX;
    const multiple = !isSmall && heldBytes > 0 ? 1 : isHeavy ? 5 / 4 : 3 / 2;
    const addedBytes = Math.min(sizeBytes - this.largestBytes, this.bytesMax * LARGE_FRACTION);
    return this.usedBytes + addedBytes <= multiple * this.bytesMax;
  }
}
