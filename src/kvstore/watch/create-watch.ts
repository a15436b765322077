/** Validates watch requests, creates watches, and accounts for their memory. */

import { STREAM_WATCHES_MAX, WATCH_BYTES, type WatchRequest } from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { SINGLE_KEY, type StreamState, type Watch, WatchOption } from './watch-state.ts';

/** The smallest key. As a range end, it means that the range is unbounded. */
const ZERO_BYTE = '\0';

/**
 * Creates a watch that is not in any cohort yet.
 * @param revision the store's current revision
 * @returns the watch, or the error that rejects the request
 */
export function createWatch(
  stream: StreamState,
  id: number,
  request: WatchRequest,
  revision: number,
): Watch | ErrorCode {
  const { key, rangeEnd, startRevision } = request;
  const first = key.length === 0 ? ZERO_BYTE : key.toString('latin1');
  const end = endOf(rangeEnd);
  if (end !== undefined && end !== SINGLE_KEY && end <= first) return ErrorCode.WatchRangeEmpty;
  if (stream.watches.has(id)) return ErrorCode.WatchExists;
  if (stream.watches.size >= STREAM_WATCHES_MAX) return ErrorCode.TooManyWatches;
  return {
    id,
    stream,
    key: first,
    end,
    options: optionsOf(request),
    nextMain: startRevision === 0 ? revision + 1 : startRevision,
    nextSub: 0,
    group: undefined,
    slot: 0,
    isMidRevision: false,
    hasRecentEvents: false,
  };
}

function endOf(rangeEnd: Buffer): string | undefined {
  if (rangeEnd.length === 0) return SINGLE_KEY;
  const end = rangeEnd.toString('latin1');
  return end === ZERO_BYTE ? undefined : end;
}

function optionsOf({ prevKv, noPut, noDelete }: WatchRequest): number {
  return (
    (prevKv ? WatchOption.PrevKv : 0) |
    (noPut ? WatchOption.NoPut : 0) |
    (noDelete ? WatchOption.NoDelete : 0)
  );
}

/** Accounts for the memory of all watches. */
export class WatchMemory {
  #usedBytes = 0;

  /** Reserves memory for a watch. Returns false if the total would exceed `bytesMax`. */
  reserve(watch: Watch, bytesMax: number): boolean {
    const sizeBytes = bytesOf(watch);
    if (this.#usedBytes + sizeBytes > bytesMax) return false;
    this.#usedBytes += sizeBytes;
    return true;
  }

  /** Releases the memory reserved for a watch. */
  release(watch: Watch): void {
    this.#usedBytes -= bytesOf(watch);
  }
}

function bytesOf({ key, end }: Watch): number {
  return WATCH_BYTES + key.length + (end?.length ?? 0);
}
