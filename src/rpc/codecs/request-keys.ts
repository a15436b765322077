/** Finds the keys that a request names, by its row in the request table. */

import { REPORTED_KEY_BYTES_MAX } from '../../../include/clients.ts';
import { type KeySpan, NO_RANGE_END } from '../../../include/kvstore.ts';
import type { InternalCommand, OwnRequest } from '../../../include/rpc.ts';
import type { Keys, Visit } from './request-columns.ts';
import { rowOf } from './request-table.ts';

/** The range of a request that names no key. */
export const NO_KEYS: KeySpan = { key: NO_RANGE_END, rangeEnd: NO_RANGE_END };

/** Returns whether `visit` is true for one of the ranges that a request names. */
export function someRange(request: OwnRequest | InternalCommand, visit: Visit): boolean {
  const keys = rowOf(request.type)?.keys as Keys<typeof request> | undefined;
  return keys?.(request, visit) ?? false;
}

/** Returns a view of a request's first range, or NO_KEYS. */
export function firstRange(request: OwnRequest | InternalCommand): KeySpan {
  let first = NO_KEYS;
  someRange(request, (key, rangeEnd) => {
    first = { key, rangeEnd };
    return true;
  });
  return first;
}

/** Copies as much of a range as a report shows. */
export function reportedRange({ key, rangeEnd }: KeySpan): KeySpan {
  const copy = (bytes: Buffer): Buffer => Buffer.from(bytes.subarray(0, REPORTED_KEY_BYTES_MAX));
  return { key: copy(key), rangeEnd: copy(rangeEnd) };
}
