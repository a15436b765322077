/**
 * Paginated range reads. Each page starts after the last key of the previous page, reads at the
 * first page's revision and has a size limit, which bounds memory on both client and server.
 */

import { type Bytes, PAGE_BYTES, type Page, type PageOptions } from '../../../include/client.ts';
import type { RangeRequest } from '../../../include/kvstore.ts';
import { FrameType } from '../../../include/rpc.ts';
import { keyAfter } from '../../base/key-prefix.ts';
import { rangeRequest } from '../requests/key-requests.ts';
import type { SendRequest } from '../routing/send-request.ts';
import { outwaitRateLimit } from './retry.ts';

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
