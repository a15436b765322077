/**
 * A response cache for byte-identical requests. Entries are valid while the node's state,
 * permissions and leader are unchanged (StateVersion). A hit saves the request to the node, which
 * is most of the cost of a small read.
 *
 * Invariant: every cached response was requested while the state version was `#asOf`.
 *
 * Limit: an entry that would exceed RESPONSE_CACHE_BYTES_MAX evicts all others.
 */

import { RESPONSE_CACHE_BYTES_MAX } from '../../../include/gateway.ts';
import type { StateVersion } from '../../rpc/connections/state-version.ts';

/** Called on each cache hit, with the client's connection and the length of the response. */
export type OnCacheHit = (connectionId: number | undefined, sizeBytes: number) => void;

/** A response as it was last sent. */
export type CachedResponse = {
  /** The head, and the body unless it has pieces. */
  text: string;
  /** The Date header in that text. */
  date: string;
  readonly pieces: readonly Buffer[];
  readonly onHit: OnCacheHit;
};

/** Overhead per entry, in addition to its strings. */
const ENTRY_BYTES = 200;

/** Caches responses, keyed by request head. */
export class ResponseCache {
  readonly #stateVersion: StateVersion;
  readonly #entries: Map<string, CachedResponse> = new Map();
  #asOf = 0;
  #heldBytes = 0;

  constructor(stateVersion: StateVersion) {
    this.#stateVersion = stateVersion;
  }

  /** Returns the cached response, if any. @param date the current Date header */
  find(head: string, date: string, connectionId?: number): CachedResponse | undefined {
    if (this.#heldBytes === 0) return undefined;
    if (this.#stateVersion.current !== this.#asOf) {
      this.#clear();
      return undefined;
    }
    const response = this.#entries.get(head);
    if (response === undefined) return undefined;
    if (response.date !== date) {
      response.text = response.text.replace(response.date, date);
      response.date = date;
    }
    response.onHit(connectionId, lengthOf(response));
    return response;
  }

  /** Caches a response. @param asOf the state version before the request was sent to the node */
  add(head: string, asOf: number, response: CachedResponse): void {
    if (asOf !== this.#stateVersion.current) return;
    if (asOf === this.#asOf && this.#entries.has(head)) return; // a concurrent duplicate
    // A string takes up to two bytes per character.
    const bytes = ENTRY_BYTES + head.length + lengthOf(response) + response.text.length;
    if (asOf !== this.#asOf || this.#heldBytes + bytes > RESPONSE_CACHE_BYTES_MAX) this.#clear();
    if (bytes > RESPONSE_CACHE_BYTES_MAX) return;
    this.#asOf = asOf;
    this.#heldBytes += bytes;
    this.#entries.set(head, response);
  }

  #clear(): void {
    this.#entries.clear();
    this.#heldBytes = 0;
  }
}

function lengthOf({ text, pieces }: CachedResponse): number {
  let length = text.length;
  for (const piece of pieces) length += piece.length;
  return length;
}
