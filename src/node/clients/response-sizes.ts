/**
 * Estimates the size of a response before its request is admitted, from the stored keys that the
 * request names. It reads at most one step of each range, and remembers the result for a second,
 * because a request that waits for a rate limit is tried many times.
 *
 * An estimate may be too low, as for an old revision or a v2 key. The response is charged in full.
 */

import { SMALL_REQUEST_BYTES_MAX } from '../../../include/clients.ts';
import type { RangeRequest, Store } from '../../../include/kvstore.ts';
import { FrameType, type OwnRequest } from '../../../include/rpc.ts';
import { healthProbe } from '../../model/health-probe.ts';
import { someRange } from '../../rpc/codecs/request-keys.ts';

/** A range with more keys than this is large, and is not read further. */
const KEYS_MAX = 1_000;

/** Bytes of a pair in a response, apart from its key and value. */
const PAIR_BYTES = 40;

/** Milliseconds for which the size of a range is remembered. */
const REMEMBERED_MS = 1_000;

/** Bytes of remembered ranges at which they are all forgotten. */
const REMEMBERED_BYTES_MAX = 256 * 1024;

/** The memory of a remembered range, apart from its name. */
const ENTRY_BYTES = 64;

type Span = Pick<RangeRequest, 'key' | 'rangeEnd' | 'limit' | 'keysOnly'>;

/** One member's estimates. */
export class ResponseSizes {
  readonly #store: Pick<Store, 'beginRange'>;
  readonly #sizes: Map<string, number> = new Map();
  #heldBytes = 0;
  #forgetsAtMs = 0;

  constructor(store: Pick<Store, 'beginRange'>) {
    this.#store = store;
  }

  /** Returns the bytes, or any larger number if they exceed SMALL_REQUEST_BYTES_MAX. */
  estimate(request: OwnRequest, nowMs: number): number {
    if (request.type === FrameType.Put && !request.body.prevKv) return 0;
    if (request.type === FrameType.V2Read && request.body.isRecursive) return Infinity;
    if (request.type === FrameType.Range) {
      return request.body.countOnly ? 0 : this.#sizeOf(request.body, nowMs);
    }
    let sizeBytes = 0;
    someRange(request, (key, rangeEnd) => {
      sizeBytes += this.#sizeOf({ key, rangeEnd, limit: 0, keysOnly: false }, nowMs);
      return sizeBytes > SMALL_REQUEST_BYTES_MAX;
    });
    return sizeBytes;
  }

  #sizeOf(span: Span, nowMs: number): number {
    if (nowMs >= this.#forgetsAtMs || this.#heldBytes >= REMEMBERED_BYTES_MAX) {
      this.#sizes.clear();
      this.#heldBytes = 0;
      this.#forgetsAtMs = nowMs + REMEMBERED_MS;
    }
    const { key, rangeEnd, limit, keysOnly } = span;
    const bounds = key.toString('latin1') + rangeEnd.toString('latin1');
    const name = `${limit} ${keysOnly} ${key.length} ${bounds}`;
    let sizeBytes = this.#sizes.get(name);
    if (sizeBytes === undefined) {
      sizeBytes = this.#read(span);
      this.#sizes.set(name, sizeBytes);
      this.#heldBytes += ENTRY_BYTES + name.length;
    }
    return sizeBytes;
  }

  #read({ key, rangeEnd, limit, keysOnly }: Span): number {
    const result = this.#store.beginRange({
      ...healthProbe(true),
      key,
      rangeEnd,
      keysOnly,
      limit: Math.min(limit > 0 ? limit : KEYS_MAX, KEYS_MAX),
      pageBytes: SMALL_REQUEST_BYTES_MAX,
    });
    if (typeof result === 'number') return 0;
    if ('step' in result || (result.more && result.kvs.length !== limit)) return Infinity;
    return result.kvs.reduce((sum, kv) => sum + PAIR_BYTES + kv.key.length + kv.value.length, 0);
  }
}
