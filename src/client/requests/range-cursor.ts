/** The cursor of a range that is read in pages. It is the request for the rest of that range. */

import {
  type RangeRequest,
  type RangeResult,
  SortOrder,
  SortTarget,
} from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError, type RangeReply } from '../../../include/rpc.ts';
import { keyAfter } from '../../base/key-prefix.ts';

/** The number of pairs in a page, and the key of the last one. */
export type Extent = { readonly pairCount: number; readonly lastKey: Buffer | undefined };

/**
 * Returns the rest of a range after a page, at that page's revision, or undefined if the range or
 * its limit has ended. A range that is not sorted by key needs a hold.
 *
 * @throws KvorumError AuthOldRevision if a role filtered the page differently from the earlier ones
 */
export function rangeAfter(
  range: RangeRequest,
  page: RangeResult & Pick<RangeReply, 'filterChecksum'>,
  { pairCount, lastKey }: Extent = { pairCount: page.kvs.length, lastKey: page.kvs.at(-1)?.key },
): RangeRequest | undefined {
  const { hold, sortTarget, sortOrder } = range;
  const { filterChecksum = 0 } = page;
  if ((range.filterChecksum ?? filterChecksum) !== filterChecksum) {
    const message = "kvorum: the user's permissions changed during a filtered range; read it again";
    throw new KvorumError(ErrorCode.AuthOldRevision, message);
  }
  const skipCount = (hold?.skipCount ?? 0) + pairCount;
  if (!page.more || lastKey === undefined || skipCount === range.limit) return undefined;
  const revision = range.revision > 0 ? range.revision : page.revision;
  const rest = { ...range, revision, uncounted: true, filterChecksum };
  if (hold && sortTarget !== SortTarget.Key) return { ...rest, hold: { ...hold, skipCount } };
  const limit = Math.max(0, range.limit - pairCount);
  if (sortOrder === SortOrder.Descend) return { ...rest, limit, rangeEnd: Buffer.from(lastKey) };
  return { ...rest, limit, key: keyAfter(lastKey) };
}

/** Returns the request for a range's first page. */
export function pageOf(range: RangeRequest, pageBytes: number, pairsMax: number): RangeRequest {
  const limit = range.limit > 0 ? Math.min(range.limit, pairsMax) : pairsMax;
  return { ...range, limit, pageBytes };
}
