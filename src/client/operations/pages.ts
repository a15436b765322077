/**
 * Paginated range reads. Each page starts after the last key of the previous page, reads at the
 * first page's revision and has a size limit, which bounds memory on both client and server.
 */

import {
  type Bytes,
  PAGE_BYTES,
  type Page,
  type PageOptions,
  type RangeOptions,
} from '../../../include/client.ts';
import {
  type KeyValue,
  type RangeRequest,
  SortOrder,
  SortTarget,
} from '../../../include/kvstore.ts';
import { ErrorCode, FrameType, type RangeReply } from '../../../include/rpc.ts';
import { hasCode } from '../../base/errors.ts';
import { keyAfter } from '../../base/key-prefix.ts';
import { rangeRequest } from '../requests/key-requests.ts';
import type { SendRequest } from '../routing/send-request.ts';
import { outwaitRateLimit } from './retry.ts';

/** Pairs per page of a range that is too large for one response. Every member allows this many. */
const PAGE_PAIRS_MAX = 10_000;

/** Reads a range. One in key order that is too large for one response is assembled from pages. */
export async function readRange(
  client: { readonly send: SendRequest },
  key: Bytes,
  options: RangeOptions,
): Promise<RangeReply> {
  const read = (body: () => RangeRequest): Promise<RangeReply> =>
    client.send(options, () => ({ type: FrameType.Range, body: body() }));
  let whole: RangeRequest;
  try {
    return await read(() => rangeRequest(key, options));
  } catch (error) {
    if (!hasCode(error, ErrorCode.ReplyTooLarge)) throw error;
    whole = rangeRequest(key, options);
    if (whole.sortTarget !== SortTarget.Key || whole.pageBytes > 0) throw error;
  }
  const kvs: KeyValue[] = [];
  const wantedCount = whole.limit > 0 ? whole.limit : Number.POSITIVE_INFINITY;
  let first: RangeReply | undefined;
  for (let rest = whole; ; ) {
    const limit = Math.min(wantedCount - kvs.length, PAGE_PAIRS_MAX);
    const body = { ...rest, limit, pageBytes: PAGE_BYTES };
    const page = await read(() => body);
    first ??= page;
    kvs.push(...page.kvs);
    if (!page.more || kvs.length === wantedCount) return { ...first, kvs, more: page.more };
    const revision = whole.revision > 0 ? whole.revision : first.revision;
    rest = { ...rangeAfter(whole, kvs.at(-1)!.key), revision, uncounted: true };
  }
}

/** Returns the part of a range in key order that follows a key, in the range's direction. */
export function rangeAfter(range: RangeRequest, lastKey: Buffer): RangeRequest {
  if (range.sortOrder === SortOrder.Descend) return { ...range, rangeEnd: Buffer.from(lastKey) };
  return { ...range, key: keyAfter(lastKey) };
}

/** Reads a range page by page. A rate limit can reject the first page, and delays the others. */
export async function* readPages(
  client: { readonly send: SendRequest },
  key: Bytes,
  options: PageOptions,
): AsyncGenerator<Page> {
  const paging = { pageBytes: PAGE_BYTES, uncounted: true };
  const first = rangeRequest(key, { ...options, ...paging });
  const readPage = (request: RangeRequest) =>
    client.send(options, () => ({ type: FrameType.Range, body: request }));

  let reply = await readPage(first);
  const revision = first.revision > 0 ? first.revision : reply.revision;
  let left = first.limit - reply.kvs.length;
  yield { revision, kvs: reply.kvs };
  for (let last = reply.kvs.at(-1); last !== undefined && reply.more; last = reply.kvs.at(-1)) {
    if (first.limit > 0 && left <= 0) return;
    const limit = first.limit > 0 ? left : 0;
    const next = { ...first, key: keyAfter(last.key), limit, revision };
    reply = await outwaitRateLimit(client, options.signal, () => readPage(next));
    left -= reply.kvs.length;
    yield { revision, kvs: reply.kvs };
  }
}
