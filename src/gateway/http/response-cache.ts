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

/** A cached response, split into the text before and after its Date header. */
export type CachedResponse = {
  readonly before: string;
  readonly after: string;
  readonly onHit: OnCacheHit;
};

/** A cache entry, with the Date header and full text that it was last sent with. */
type Entry = { readonly response: CachedResponse; date: string | undefined; text: string };

/** Overhead per entry, in addition to its strings. */
const ENTRY_BYTES = 200;

/** Caches responses, keyed by request head. */
export class ResponseCache {
  readonly #stateVersion: StateVersion;
  readonly #entries: Map<string, Entry> = new Map();
  #asOf = 0;
  #heldBytes = 0;

  constructor(stateVersion: StateVersion) {
    this.#stateVersion = stateVersion;
  }

  /** Returns the complete cached response, if any. @param date the current Date header */
  find(head: string, date: string, connectionId?: number): string | undefined {
    if (this.#heldBytes === 0) return undefined;
    if (this.#stateVersion.current !== this.#asOf) {
      this.#clear();
      return undefined;
    }
    const entry = this.#entries.get(head);
    if (entry === undefined) return undefined;
    if (entry.date !== date) {
      entry.date = date;
      entry.text = entry.response.before + date + entry.response.after;
    }
    entry.response.onHit(connectionId, entry.text.length);
    return entry.text;
  }

  /** Caches a response. @param asOf the state version before the request was sent to the node */
  add(head: string, asOf: number, response: CachedResponse): void {
    if (asOf !== this.#stateVersion.current) return;
    if (asOf === this.#asOf && this.#entries.has(head)) return; // a concurrent duplicate
    // The text is stored twice: without and with the Date header.
    const bytes = ENTRY_BYTES + head.length + 2 * (response.before.length + response.after.length);
    if (asOf !== this.#asOf || this.#heldBytes + bytes > RESPONSE_CACHE_BYTES_MAX) this.#clear();
    if (bytes > RESPONSE_CACHE_BYTES_MAX) return;
    this.#asOf = asOf;
    this.#heldBytes += bytes;
    this.#entries.set(head, { response, date: undefined, text: '' });
  }

  #clear(): void {
    this.#entries.clear();
    this.#heldBytes = 0;
  }
}
