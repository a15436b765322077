/**
 * etcd's RangeStream: sends a range in pages, all at one revision. Only the last response has
 * `header`, `more` and `count`.
 *
 * The first page fixes the revision, and the node has then applied it. The later pages are
 * therefore serializable reads, which need no ReadIndex round.
 */

import { GrpcCode } from '../../../include/gateway.ts';
import {
  type RangeRequest as NodeRangeRequest,
  SortOrder,
  SortTarget,
} from '../../../include/kvstore.ts';
import { ErrorCode, FrameType, type RangeReply } from '../../../include/rpc.ts';
import { hasCode } from '../../base/errors.ts';
import { keyAfter } from '../../base/key-prefix.ts';
import { decode } from '../../etcd/protobuf/decode.ts';
import { encodeFieldHead } from '../../etcd/protobuf/encode.ts';
import { WireReader } from '../../etcd/protobuf/wire.ts';
import { type RangeResponse, RangeStreamResponse } from '../../etcd/schema/kv.ts';
import { KeyValue } from '../../etcd/schema/mvccpb.ts';
import { type Call, drained, OK, RpcError } from '../calls/call.ts';
import type { NodeClient, Reader } from '../calls/node-client.ts';
import { lastingPrincipal } from '../calls/token-user.ts';
import { rangeResponse } from './kv-responses.ts';

/**
 * Bytes of keys and values after which a page ends. Each page costs a round trip to the node, and a
 * client that stops reading leaves two pages in the gateway's memory.
 */
export const STREAM_PAGE_BYTES = 1024 * 1024;

/** Most pairs in a page, so that their other fields keep it below gRPC's default limit of 4 MiB. */
export const STREAM_PAGE_PAIRS_MAX = 4_096;

/** The number of pairs in a page, and the key of the last one. */
type Extent = { readonly pairCount: number; readonly lastKey: Buffer | undefined };

/** Serves a RangeStream call. Rejects with the error that the call must end with. */
export async function streamRange(
  node: NodeClient,
  whole: NodeRangeRequest,
  call: Call<RangeStreamResponse>,
): Promise<void> {
  checkStreamable(whole);
  let left = whole.limit > 0 ? whole.limit : Number.POSITIVE_INFINITY;
  const read = (rest: NodeRangeRequest, reader: Reader): Promise<RangeReply> =>
    new Promise((resolve, reject) => {
      const limit = Math.min(left, STREAM_PAGE_PAIRS_MAX);
      const body = { ...rest, limit, pageBytes: STREAM_PAGE_BYTES };
      node.read({ type: FrameType.Range, body }, resolve, reject, reader);
    });
  const [principal, first] = await Promise.all([lastingPrincipal(node, call), read(whole, call)]);
  const { origin, outbox, pendingRequests } = call;
  const readLater = (rest: NodeRangeRequest): Promise<RangeReply> =>
    read(rest, { principal, origin, outbox, pendingRequests }).catch(async (error) => {
      // The time limit is for a client that waits, not for one that has paused this stream.
      if (!hasCode(error, ErrorCode.SlowReader) || call.queuedBytes === 0) throw error;
      await drained(call);
      return readLater(rest);
    });
  const revision = whole.revision > 0 ? whole.revision : first.revision;
  const later = { ...whole, revision, serializable: true, uncounted: true };
  for (let page = first; !call.isEnded; ) {
    const { kvs, more, messages } = page;
    const { pairCount, lastKey } = extentOf(page);
    left -= pairCount;
    if (!more || lastKey === undefined || left <= 0) {
      const { count } = first;
      sendPage(call, rangeResponse(node.header(first), { kvs, more, count }), messages);
      return call.end(OK);
    }
    // If the client has taken the earlier pages, the node reads the next while this one is sent.
    const isClientBehind = call.queuedBytes > 0;
    sendPage(call, rangeResponse(undefined, { kvs, more: false, count: 0 }), messages);
    if (isClientBehind) await drained(call);
    if (call.isEnded) return;
    page = await readLater({ ...later, key: keyAfter(lastKey) });
  }
}

/** @throws RpcError Unimplemented if the range has a custom sort order or a revision filter */
function checkStreamable(range: NodeRangeRequest): void {
  const isSorted = range.sortTarget !== SortTarget.Key || range.sortOrder === SortOrder.Descend;
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = range;
  const filters = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
  if (!isSorted && filters.every((revision) => revision === 0)) return;
  const what = isSorted ? 'custom sort orders' : 'revision filters';
  throw new RpcError(GrpcCode.Unimplemented, `RangeStream does not support ${what}`);
}

/** Measures a page. Of pairs that the node encoded as protobuf, it decodes only the last. */
function extentOf({ kvs, messages }: RangeReply): Extent {
  if (messages === undefined || messages.length === 0) {
    return { pairCount: kvs.length, lastKey: kvs.at(-1)?.key };
  }
  const reader = new WireReader(messages);
  let pairCount = 0;
  while (reader.nextField(messages.length)) pairCount += 1;
  return { pairCount, lastKey: decode(KeyValue, messages, reader.valueStart, messages.length).key };
}

/** Sends one response. @param messages the pairs, if the node encoded them as protobuf */
function sendPage(
  call: Call<RangeStreamResponse>,
  response: RangeResponse,
  messages: Buffer | undefined,
): void {
  if (messages === undefined) return call.send({ range_response: response });
  const head = encodeFieldHead(RangeStreamResponse, 'range_response', response, messages.length);
  call.sendEncoded?.(RangeStreamResponse.create(), head, messages);
}
