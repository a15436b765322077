/**
 * What a connection has to say to its socket: frames gathered in pooled segments, so that a turn of
 * the event loop costs one write. Large payloads are not copied but written beside them.
 *
 * Invariant: segments go back to their pool with each flush. Of what the kernel has not taken by
 * then the socket gets a copy: who does not read holds no more than what is counted for him.
 */

import type { Duplex } from 'node:stream';
import { writeAtOnce, writeRest } from '../../rpc/connections/write-socket.ts';
import type { Segment, SegmentPool } from '../../rpc/frames/segment-pool.ts';
import { FRAME_HEAD_BYTES } from './frames.ts';

/** Payloads above this are written beside the segments; others fit into any. */
const COPY_BYTES_MAX = 4 * 1024;

const NO_BYTES: Buffer = Buffer.alloc(0);

/** Frames on their way to a socket. */
export class Output {
  readonly #socket: Duplex;
  readonly #pool: SegmentPool;
  readonly #segments: Segment[] = [];
  /** The last of them, filled up to `#position`; from `#start` on that is in no part yet. */
  #bytes: Buffer = NO_BYTES;
  #start = 0;
  #position = 0;
  /** What comes before, and which of it lies in segments. */
  #parts: Buffer[] = [];
  #pooledSlots: number[] = [];
  #partBytes = 0;

  constructor(socket: Duplex, pool: SegmentPool) {
    this.#socket = socket;
    this.#pool = pool;
  }

  /** Bytes that were not given to the socket yet. */
  get pendingBytes(): number {
    return this.#partBytes + this.#position - this.#start;
  }

  /** Begins a frame whose payload of `count` bytes follows. */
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

  /** Adds bytes. @param source large ones are kept until they are written: they may not change */
  bytes(source: Buffer): void {
    const count = source.length;
    if (count > COPY_BYTES_MAX) {
      this.#seal();
      this.#parts.push(source);
      this.#partBytes += count;
      return;
    }
    this.#reserve(count);
    this.#bytes.set(source, this.#position);
    this.#position += count;
  }

  /** Gives all of it to the socket. */
  flush(): void {
    const count = this.pendingBytes;
    if (count === 0) return;
    this.#seal();
    const parts = this.#parts;
    const taken = writeAtOnce(this.#socket, parts);
    if (taken < count)
      for (const slot of this.#pooledSlots) parts[slot] = Buffer.from(parts[slot]!);
    while (this.#segments.length > 0) this.#pool.give(this.#segments.pop()!);
    this.#goOnIn(NO_BYTES);
    this.#parts = [];
    this.#pooledSlots = [];
    this.#partBytes = 0;
    if (taken < count) writeRest(this.#socket, parts, taken);
  }

  #seal(): void {
    if (this.#position === this.#start) return;
    this.#pooledSlots.push(this.#parts.length);
    this.#parts.push(this.#bytes.subarray(this.#start, this.#position));
    this.#partBytes += this.#position - this.#start;
    this.#start = this.#position;
  }

  #reserve(count: number): void {
    if (this.#position + count <= this.#bytes.length) return;
    this.#seal();
    const segment = this.#segments.length === 0 ? this.#pool.takeSmall() : this.#pool.takeLarge();
    this.#segments.push(segment);
    this.#goOnIn(segment.bytes);
  }

  #goOnIn(bytes: Buffer): void {
    this.#bytes = bytes;
    this.#start = 0;
    this.#position = 0;
  }
}
