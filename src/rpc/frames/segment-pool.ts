/**
 * A pool of output buffers ("segments") for frames, reused once the socket has written them.
 *
 * A connection holds segments only while it has unsent data, so idle connections hold none. There
 * are two sizes: small for a typical event-loop iteration (a few replies), and large for overflow.
 *
 * Invariant: a segment is in the pool, or owned by exactly one writer or socket.
 */

import { assert } from '../../base/assert.ts';
import { Droppable } from '../../base/droppable-memory.ts';

/** A buffer being filled; `view` covers the same memory. */
export type Segment = {
  readonly bytes: Buffer;
  readonly view: DataView;
  /** Bytes filled, set when the segment is sealed. */
  usedBytes: number;
};

/** The size of a writer's first segment: enough for a hundred put replies. */
export const SEGMENT_SMALL_BYTES = 8 * 1024;

/** The size of every further segment: large enough that one MiB needs few writev vectors. */
export const SEGMENT_LARGE_BYTES = 64 * 1024;

/** The most free small segments kept: 8 MiB, for in-flight writes on a thousand connections. */
const FREE_SMALL_MAX = 1_024;

/** The default limit on the free large segments. */
const FREE_LARGE_BYTES = 8 * 1024 * 1024;

/** A pool of reusable segments. There is one per thread, shared by all its connections. */
export class SegmentPool {
  readonly #small: Droppable<Segment[]> = new Droppable(() => []);
  readonly #large: Droppable<Segment[]> = new Droppable(() => []);
  readonly #freeLargeMax: number;

  constructor(freeLargeBytes: number = FREE_LARGE_BYTES) {
    this.#freeLargeMax = freeLargeBytes / SEGMENT_LARGE_BYTES;
  }

  /** Takes a segment of SEGMENT_SMALL_BYTES. */
  takeSmall(): Segment {
    return this.#small.value.pop() ?? createSegment(SEGMENT_SMALL_BYTES);
  }

  /** Takes a segment of SEGMENT_LARGE_BYTES. */
  takeLarge(): Segment {
    return this.#large.value.pop() ?? createSegment(SEGMENT_LARGE_BYTES);
  }

  /** Returns a segment to the pool. Nothing may still be reading it, including the kernel. */
  release(segment: Segment): void {
    segment.usedBytes = 0;
    if (segment.bytes.length === SEGMENT_SMALL_BYTES) {
      const small = this.#small.value;
      if (small.length < FREE_SMALL_MAX) small.push(segment);
      return;
    }
    assert(segment.bytes.length === SEGMENT_LARGE_BYTES, 'the segment belongs to this pool');
    const large = this.#large.value;
    if (large.length < this.#freeLargeMax) large.push(segment);
  }
}

function createSegment(sizeBytes: number): Segment {
  const bytes = Buffer.allocUnsafeSlow(sizeBytes);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return { bytes, view, usedBytes: 0 };
}
