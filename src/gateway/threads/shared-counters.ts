/**
 * Counters shared by a gateway's threads, because the limits apply per node: total connections,
 * connections per address, and calls in flight.
 *
 *   thread 0: connections | calls | connections by address     thread 1: ...
 *
 * Each thread writes only its own row of shared memory, and a total is the sum over all rows. A
 * thread clears its row on start-up, since a thread that died may have left counts in it.
 *
 * Addresses are bucketed by a keyed hash, so a client cannot choose whose counter it shares.
 */

import { createHash } from 'node:crypto';
import { UNARY_CALLS_MAX } from '../../../include/gateway.ts';
import type { ConnectionCounts } from '../../rpc/connections/quota.ts';

/** Word offsets in a row. The call count changes often, so each count has its own cache line. */
const CONNECTIONS = 0;
const CALLS = 16;
const ADDRESSES = 32;

/** Address buckets per row. Colliding addresses count as one, which matters only near a limit. */
const ADDRESS_COUNTS = 16_384;

const ROW_WORDS = ADDRESSES + ADDRESS_COUNTS;

/** A thread's position among the threads of its gateway. */
export type ThreadSlot = {
  /** Zero-based thread number. */
  readonly number: number;
  /** Total number of threads. */
  readonly count: number;
  /** Shared memory that holds the counters. */
  readonly memory: SharedArrayBuffer;
  /** A secret name unique to this gateway. */
  readonly name: string;
};

/** Creates the places of `count` threads. @param name a secret unique to this gateway */
export function createThreadSlots(count: number, name: string): readonly ThreadSlot[] {
  const memory = new SharedArrayBuffer(count * ROW_WORDS * Int32Array.BYTES_PER_ELEMENT);
  return Array.from({ length: count }, (_, number) => ({ number, count, memory, name }));
}

/** Returns the place of a single-threaded gateway. */
export function singleThreadSlot(): ThreadSlot {
  return createThreadSlots(1, '')[0]!;
}

/** One thread's view of the shared counters. */
export class SharedCounters implements ConnectionCounts {
  readonly #words: Int32Array;
  readonly #row: number;
  readonly #callsShare: number;
  readonly #secret: string;
  #callCount = 0;

  constructor({ number, count, memory, name }: ThreadSlot) {
    this.#words = new Int32Array(memory);
    this.#row = number * ROW_WORDS;
    this.#callsShare = UNARY_CALLS_MAX / count;
    this.#secret = name;
    this.#words.fill(0, this.#row, this.#row + ROW_WORDS);
  }

  add(address: string, more: 1 | -1): { readonly inAll: number; readonly fromAddress: number } {
    const hash = createHash('sha256').update(`${this.#secret} ${address}`).digest();
    const word = ADDRESSES + (hash.readUInt32BE() % ADDRESS_COUNTS);
    // Add before summing, so that of two racing threads at least one sees the other's increment.
    Atomics.add(this.#words, this.#row + CONNECTIONS, more);
    Atomics.add(this.#words, this.#row + word, more);
    return { inAll: this.#sum(CONNECTIONS), fromAddress: this.#sum(word) };
  }

  /** Number of calls in flight on this thread. */
  get callCount(): number {
    return this.#callCount;
  }

  set callCount(count: number) {
    this.#callCount = count;
    this.#words[this.#row + CALLS] = count;
  }

  /**
   * Whether calls in flight exceed UNARY_CALLS_MAX. Each thread can always use its own share of the
   * limit, so a client that floods one thread cannot lock clients out of the others.
   */
  get hasTooManyCalls(): boolean {
    return this.#callCount > this.#callsShare && this.#sum(CALLS) > UNARY_CALLS_MAX;
  }

  #sum(word: number): number {
    let sum = 0;
    for (let at = word; at < this.#words.length; at += ROW_WORDS) {
      sum += Atomics.load(this.#words, at);
    }
    return sum;
  }
}
