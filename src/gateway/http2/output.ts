/**
 * Buffers outgoing frames in pooled segments, so that each event-loop iteration costs one socket
 * write. Large payloads are written by reference instead of being copied.
 *
 * Invariant: every flush returns the segments to the pool. The socket gets a copy of any of their
 * bytes that the kernel has not accepted, so a client that does not read pins only the memory that
 * is counted against it. A large payload stays in use until `afterWrite` calls back.
 *
 * What waits in the socket counts as unread, apart from the first SMALL_MESSAGE_BYTES.
 */

import type { Duplex } from 'node:stream';
import { SMALL_MESSAGE_BYTES } from '../../../include/memory.ts';
import { Ring } from '../../base/ring.ts';
import { writeAtOnce, writeRest } from '../../rpc/connections/write-socket.ts';
import type { Segment, SegmentPool } from '../../rpc/frames/segment-pool.ts';
import type { Outbox } from '../calls/outbox.ts';
import { FRAME_HEAD_BYTES } from './frames.ts';

/**
 * Payloads from this size on are written by reference, so that an event for many connections is
 * stored once. Smaller ones fit in any segment.
 */
export const SHARED_BYTES_MIN = 512;

const NO_BYTES: Buffer = Buffer.alloc(0);

/** A buffer of frames for one socket. */
export class Output {
  readonly #socket: Duplex;
  readonly #pool: SegmentPool;
  readonly #outbox: Outbox;
  readonly #segments: Segment[] = [];
  /** The current segment. Bytes from `#start` to `#position` are not yet in `#parts`. */
  #bytes: Buffer = NO_BYTES;
  #start = 0;
  #position = 0;
  /** The buffers to write, in order. `#pooledSlots` lists those that are views of segments. */
  #parts: Buffer[] = [];
  #pooledSlots: number[] = [];
  /** The buffers of which the other parts are views. */
  #wholes: Buffer[] = [];
  #partBytes = 0;
  /** The writes that were passed to the socket's queue, and those of them that have completed. */
  #queuedCount = 0;
  #writtenCount = 0;
  /** The callbacks of `afterWrite` that wait for the next flush, and then for a queued write. */
  readonly #unflushed: (() => void)[] = [];
  readonly #flushed: Ring<{ readonly writeCount: number; readonly onDone: () => void }> =
    new Ring();

  constructor(socket: Duplex, pool: SegmentPool, outbox: Outbox) {
    this.#socket = socket;
    this.#pool = pool;
    this.#outbox = outbox;
  }

  /** Bytes not yet passed to the socket. */
  get pendingBytes(): number {
    return this.#partBytes + this.#position - this.#start;
  }

  /** Writes the header of a frame whose payload of `count` bytes follows. */
  frame(type: number, flags: number, streamId: number, count: number): void {
    this.#reserve(FRAME_HEAD_BYTES);
    const bytes = this.#bytes;
    const at = this.#position;
    bytes[at] = count >>> 16;
    bytes[at + 1] = count >>> 8;
    bytes[at + 2] = count;
    bytes[at + 3] = type;
    bytes[at + 4] = flags;
    bytes[at + 5] = streamId >>> 24;
    bytes[at + 6] = streamId >>> 16;
    bytes[at + 7] = streamId >>> 8;
    bytes[at + 8] = streamId;
    this.#position = at + FRAME_HEAD_BYTES;
  }

  u8(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#position] = value;
    this.#position += 1;
  }

  u32(value: number): void {
    this.#reserve(4);
    this.#bytes.writeUInt32BE(value >>> 0, this.#position);
    this.#position += 4;
  }

  /**
   * Appends bytes.
   *
   * @param source retained if large, so it must not change until written
   * @param whole the buffer that `source` is a part of, which other connections may send too
   */
  bytes(source: Buffer, whole: Buffer = source): void {
    const count = source.length;
    if (count >= SHARED_BYTES_MIN) {
      this.#finishPart();
      this.#parts.push(source);
      if (this.#wholes.at(-1) !== whole) this.#wholes.push(whole);
      this.#partBytes += count;
      return;
    }
    this.#reserve(count);
    this.#bytes.set(source, this.#position);
    this.#position += count;
  }

  /** Calls back once the socket has written all bytes so far. If it fails first, never does. */
  afterWrite(onDone: () => void): void {
    this.#unflushed.push(onDone);
  }

  /** Writes all buffered bytes to the socket. */
  flush(): void {
    if (this.pendingBytes > 0) this.#write();
    if (this.#unflushed.length === 0) return;
    for (const onDone of this.#unflushed.splice(0)) {
      if (this.#writtenCount === this.#queuedCount) onDone();
      else this.#flushed.push({ writeCount: this.#queuedCount, onDone });
    }
  }

  readonly #onWritten = (error: Error | null | undefined): void => {
    if (error) return;
    this.#writtenCount += 1;
    while (this.#flushed.peek()?.writeCount === this.#writtenCount) this.#flushed.shift()!.onDone();
  };

  #write(): void {
    const count = this.pendingBytes;
    this.#finishPart();
    const parts = this.#parts;
    const held = this.#wholes;
    const taken = writeAtOnce(this.#socket, parts);
    let copiedBytes = 0;
    if (taken < count) {
      for (const slot of this.#pooledSlots) {
        parts[slot] = Buffer.from(parts[slot]!);
        copiedBytes += parts[slot].length;
      }
    }
    while (this.#segments.length > 0) this.#pool.release(this.#segments.pop()!);
    this.#switchBuffer(NO_BYTES);
    this.#parts = [];
    this.#pooledSlots = [];
    this.#wholes = [];
    this.#partBytes = 0;
    if (taken === count) return;
    this.#queuedCount += 1;
    const restBytes = count - taken;
    if (this.#socket.writableLength + restBytes <= SMALL_MESSAGE_BYTES) {
      return writeRest(this.#socket, parts, taken, this.#onWritten);
    }
    const release = this.#outbox.hold(restBytes, copiedBytes, held);
    writeRest(this.#socket, parts, taken, (error) => {
      release();
      this.#onWritten(error);
    });
  }

  #finishPart(): void {
    if (this.#position === this.#start) return;
    this.#pooledSlots.push(this.#parts.length);
    this.#parts.push(this.#bytes.subarray(this.#start, this.#position));
    this.#partBytes += this.#position - this.#start;
    this.#start = this.#position;
  }

  #reserve(count: number): void {
    if (this.#position + count <= this.#bytes.length) return;
    this.#finishPart();
    const segment = this.#segments.length === 0 ? this.#pool.takeSmall() : this.#pool.takeLarge();
    this.#segments.push(segment);
    this.#switchBuffer(segment.bytes);
  }

  #switchBuffer(bytes: Buffer): void {
    this.#bytes = bytes;
    this.#start = 0;
    this.#position = 0;
  }
}
