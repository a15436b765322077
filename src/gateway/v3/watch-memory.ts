/**
 * Decides whether the gateway has the memory for a large revision, or for a further watch.
 *
 * The node sends a large revision in fragments, at the gateway's pace. etcd's API delivers it
 * atomically, so the gateway collects all its events and then encodes them. A watch takes several
 * times more in the gateway than the node counts for it, and before the node can reject it.
 *
 * Both may exceed their term in include/memory.ts. They are then checked against the memory that is
 * really free, which also accounts for other watches and threads that grow at the same time.
 */

import { constants } from 'node:buffer';
import { getHeapStatistics } from 'node:v8';
import type { WatchEvent } from '../../../include/kvstore.ts';
import {
  GATEWAY_WATCH_BYTES,
  type MemoryBudget,
  REVISION_FREE_BYTES_MIN,
  REVISION_UNCHECKED_BYTES,
  WATCHES_FREE_BYTES_MIN,
} from '../../../include/memory.ts';
import { checkMemory, collectGarbage } from '../../base/garbage.ts';
import { freeMemoryBytes } from '../../base/memory.ts';
import { anonymousBytes } from '../../base/memory-use.ts';
import { payloadBytes } from '../../model/event-size.ts';

/** The objects and field names with which one event is encoded. */
const EVENT_BYTES = 384;

/** JSON is held as base64 in pieces, as one string, and as the bytes for the socket. */
const JSON_COPIES = 3;

/** No gRPC client accepts a longer message. */
const GRPC_BYTES_MAX = 2 ** 31 - 1;

/** Watches that are created between two measurements. */
const CHECK_WATCHES = 256;

/** The memory in use, measured once for all watches that share a fragment. */
type Usage = { readonly usedBytes: number; readonly heapFreeBytes: number };
const usages = new WeakMap<object, Usage>();

/** The part of a revision that one watch has collected. */
export class LargeRevision {
  /** The size of its keys and values. */
  sizeBytes = 0;
  #eventCount = 0;
  readonly #memory: MemoryBudget;
  readonly #isJson: boolean;

  constructor(memory: MemoryBudget, isJson: boolean) {
    this.#memory = memory;
    this.#isJson = isJson;
  }

  /**
   * Adds a fragment, and returns whether the events so far can be encoded.
   * @param isLast they are encoded next, perhaps right after another watch's
   */
  add(events: readonly WatchEvent[], isLast: boolean): boolean {
    for (const event of events) this.sizeBytes += payloadBytes(event);
    this.#eventCount += events.length;
    const objectBytes = this.#eventCount * EVENT_BYTES;
    const encodedBytes = objectBytes + (this.#isJson ? 4 / 3 : 1) * this.sizeBytes;
    if (encodedBytes <= REVISION_UNCHECKED_BYTES) return true;
    if (encodedBytes > (this.#isJson ? constants.MAX_STRING_LENGTH : GRPC_BYTES_MAX)) return false;

    const measured = usages.get(events);
    // The other threads have garbage too, and need time to release it before the last fragment.
    if (measured === undefined) checkMemory(this.#neededBytes(encodedBytes));
    let usage = (isLast ? undefined : measured) ?? measure();
    // Garbage counts as used, and an earlier revision leaves twice its size. The check may rest, so
    // this thread also collects before a cancellation, but at most once per fragment.
    if (
      measured === undefined &&
      events.length > 0 &&
      !this.#fits(encodedBytes, objectBytes, usage)
    ) {
      collectGarbage();
      usage = measure();
    }
    usages.set(events, usage);
    return this.#fits(encodedBytes, objectBytes, usage);
  }

  #fits(encodedBytes: number, objectBytes: number, usage: Usage): boolean {
    const neededBytes = this.#neededBytes(encodedBytes);
    const freeBytes = freeMemoryBytes(this.#limitBytes(encodedBytes), usage.usedBytes);
    return (
      neededBytes + REVISION_FREE_BYTES_MIN <= freeBytes &&
      (this.#isJson ? neededBytes : objectBytes) + REVISION_FREE_BYTES_MIN <= usage.heapFreeBytes
    );
  }

  #neededBytes(encodedBytes: number): number {
    return this.#isJson ? JSON_COPIES * encodedBytes : encodedBytes;
  }

  /** A process may exceed --memory-limit-bytes, which always leaves room for one response. */
  #limitBytes(encodedBytes: number): number {
    const { memoryBytes, responseBytesMax } = this.#memory;
    return encodedBytes <= responseBytesMax ? Number.POSITIVE_INFINITY : memoryBytes;
  }
}

/** The limit on the watches, or on the v2 waits, of one gateway thread. */
export class WatchLimit {
  /** Whether a further watch must be rejected, as of the last `update`. */
  isReached = false;
  #uncheckedCount = 0;
  readonly #memory: MemoryBudget;
  readonly #countWatches: () => number;

  constructor(memory: MemoryBudget, countWatches: () => number) {
    this.#memory = memory;
    this.#countWatches = countWatches;
  }

  /** Call it before each watch is created. */
  update(): void {
    this.#uncheckedCount += 1;
    if (!this.isReached && this.#uncheckedCount < CHECK_WATCHES) return;
    this.#uncheckedCount = 0;
    this.isReached = false;
    const { memoryBytes, watchesBytesMax } = this.#memory;
    if (this.#countWatches() * GATEWAY_WATCH_BYTES <= watchesBytesMax) return;
    const { usedBytes, heapFreeBytes } = measure();
    const freeBytes = freeMemoryBytes(memoryBytes, usedBytes);
    this.isReached = Math.min(freeBytes, heapFreeBytes) < WATCHES_FREE_BYTES_MIN;
  }
}

function measure(): Usage {
  return { usedBytes: anonymousBytes(), heapFreeBytes: getHeapStatistics().total_available_size };
}
