/**
 * Turns query bytes into response bytes. Responses are cached until the name table changes.
 *
 *   query --parse--> question --cached?--> next ordering --within rate limit?--> send
 *                       '--no: look up, encode--^              '--no: truncate--> send
 *
 * A response with several records rotates through up to DNS_ROTATIONS_MAX orderings (round-robin).
 */

import {
  DNS_CACHE_BYTES_MAX,
  DNS_LARGE_BYTES_PER_SECOND,
  DNS_UDP_BYTES_PLAIN,
} from '../../include/dns.ts';
import type { Clock } from '../base/clock.ts';
import { countServed } from '../base/served-count.ts';
import { type LookupResult, lookUp, type Names, Rcode } from './lookup.ts';
import {
  adaptCachedResponse,
  keyOf,
  type Query,
  readQuery,
  readQuestion,
  truncatedResponse,
  writeResponse,
} from './message.ts';

/** Approximate memory overhead per cached response. */
const CACHE_ENTRY_BYTES = 500;

/** Number of rate-limit buckets. Several networks can share one. */
const NETWORKS_MAX = 4_096;

/** The cached responses to one question. */
type CacheEntry = {
  /** Indexed by round-robin ordering (`rotation`). */
  readonly answers: Buffer[];
  rotationCount: number;
  rotation: number;
};

/** Dependencies of a responder. */
export type ResponderOptions = {
  readonly names: Names;
  /** Returns whether the name table is recent enough to serve. */
  readonly isFresh: () => boolean;
  readonly clock: Pick<Clock, 'nowMs'>;
};

/** Answers queries. */
export class Responder {
  readonly #options: ResponderOptions;
  readonly #cache: Map<string, CacheEntry> = new Map();
  #cacheBytes = 0;
  /** Bytes of large UDP responses sent to each network bucket in the current second. */
  readonly #sentBytes: Uint32Array = new Uint32Array(NETWORKS_MAX);
  #second = 0;

  constructor(options: ResponderOptions) {
    this.#options = options;
  }

  /** Clears the response cache after a change. */
  clearCache(): void {
    this.#cache.clear();
    this.#cacheBytes = 0;
  }

  /**
   * Answers a UDP query.
   *
   * @param address the source address, which may be spoofed
   * @returns undefined if the message gets no response
   */
  respondUdp(bytes: Buffer, address: string): Buffer | undefined {
    const query = readQuery(bytes, false);
    if (query === undefined) return undefined;
    const response = this.#respond(bytes, query);
    const isAllowed =
      response.length <= DNS_UDP_BYTES_PLAIN || this.#chargeRateLimit(address, response.length);
    return isAllowed ? response : truncatedResponse(bytes, query.questionEnd);
  }

  /** Answers a TCP query. Returns undefined if the message gets no response. */
  respondTcp(bytes: Buffer): Buffer | undefined {
    const query = readQuery(bytes, true);
    return query && this.#respond(bytes, query);
  }

  #respond(bytes: Buffer, query: Query): Buffer {
    countServed();
    const rcode =
      query.rcode === Rcode.Ok && !this.#options.isFresh() ? Rcode.ServerFailure : query.rcode;
    if (rcode !== Rcode.Ok) return writeResponse(bytes, query, '', errorResult(rcode));
    const key = keyOf(bytes, query);
    const entry = this.#cache.get(key) ?? { answers: [], rotationCount: 1, rotation: 0 };
    const { rotation } = entry;
    const cached = entry.answers[rotation];
    if (cached !== undefined) {
      entry.rotation = (rotation + 1) % entry.rotationCount;
      return adaptCachedResponse(cached, bytes, query.questionEnd);
    }

    const { name, type } = readQuestion(bytes, query);
    const found = lookUp(this.#options.names, name, type, rotation);
    const response = writeResponse(bytes, query, name, found);
    entry.rotationCount = found.rotationCount;
    entry.rotation = (rotation + 1) % entry.rotationCount;
    entry.answers[rotation] = response;
    this.#store(key, entry, response.length + CACHE_ENTRY_BYTES);
    return response;
  }

  #store(question: string, entry: CacheEntry, sizeBytes: number): void {
    if (this.#cacheBytes + sizeBytes > DNS_CACHE_BYTES_MAX) this.clearCache();
    this.#cacheBytes += sizeBytes;
    this.#cache.set(question, entry);
  }

  /** Charges a large UDP response to its network's rate limit. Returns false if over it. */
  #chargeRateLimit(address: string, sizeBytes: number): boolean {
    const second = Math.floor(this.#options.clock.nowMs() / 1_000);
    if (second !== this.#second) this.#sentBytes.fill(0);
    this.#second = second;
    const bucket = bucketOf(address);
    const sentBytes = this.#sentBytes[bucket]! + sizeBytes;
    if (sentBytes > DNS_LARGE_BYTES_PER_SECOND) return false;
    this.#sentBytes[bucket] = sentBytes;
    return true;
  }
}

function errorResult(rcode: Rcode): LookupResult {
  return { rcode, answers: [], authorities: [], additionals: [], rotationCount: 1 };
}

/** Returns the bucket of an address's network: a /24 for IPv4, or roughly a /56 for IPv6. */
function bucketOf(address: string): number {
  const isV4 = address.includes('.');
  const network = isV4 ? address.slice(0, address.lastIndexOf('.')) : address.slice(0, 17);
  let hash = 0;
  for (let at = 0; at < network.length; at += 1) {
    hash = (Math.imul(hash, 31) + network.charCodeAt(at)) >>> 0;
  }
  return hash % NETWORKS_MAX;
}
