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
import { FrameType, type RangeReply } from '../../../include/rpc.ts';
import { pageOf, rangeAfter } from '../../client/requests/range-cursor.ts';
import { encodeFieldHead } from '../../etcd/protobuf/encode.ts';
import { type RangeResponse, RangeStreamResponse } from '../../etcd/schema/kv.ts';
import { type Call, drained, OK, RpcError } from '../calls/call.ts';
import type { NodeClient, Reader } from '../calls/node-client.ts';
import { lastingPrincipal } from '../calls/token-user.ts';
import { extentOf, rangeResponse } from './kv-responses.ts';

/** Most pairs in a page, so that their other fields keep it below gRPC's default limit of 4 MiB. */
export const STREAM_PAGE_PAIRS_MAX = 4_096;

/** Serves a RangeStream call. Rejects with the error that the call must end with. */
export async function streamRange(
  node: NodeClient,
  whole: NodeRangeRequest,
  call: Call<RangeStreamResponse>,
): Promise<void> {
  checkStreamable(whole);
  const read = (rest: NodeRangeRequest, reader: Reader): Promise<RangeReply> =>
    new Promise((resolve, reject) => {
      const body = pageOf(rest, call.outbox.all.pageBytes(), STREAM_PAGE_PAIRS_MAX);
      node.read({ type: FrameType.Range, body }, resolve, reject, reader);
    });
  const [principal, first] = await Promise.all([lastingPrincipal(node, call), read(whole, call)]);
  const { origin, outbox, pendingRequests } = call;
  const reader = { principal, origin, outbox, pendingRequests };
  for (let [rest, page] = [whole, first]; !call.isEnded;) {
    const { kvs, more, messages } = page;
    const next = rangeAfter(rest, page, extentOf(page));
    if (next === undefined) {
      const { count } = first;
      sendPage(node, call, rangeResponse(node.header(first), { kvs, more, count }), messages);
      return call.end(OK);
    }
    // If the client has taken the earlier pages, the node reads the next while this one is sent.
    const isClientBehind = call.queuedBytes > 0 || !outbox.all.canReadAhead;
    sendPage(node, call, rangeResponse(undefined, { kvs, more: false, count: 0 }), messages);
    if (isClientBehind) await drained(call);
    if (call.isEnded) return;
    rest = { ...next, serializable: true };
    page = await read(rest, reader);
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

/** Sends one response. @param messages the pairs, if the node encoded them as protobuf */
function sendPage(
  node: NodeClient,
  call: Call<RangeStreamResponse>,
  response: RangeResponse,
  messages: Buffer | undefined,
): void {
  if (messages === undefined) return call.send({ range_response: response });
  const head = encodeFieldHead(RangeStreamResponse, 'range_response', response, messages.length);
  call.sendEncoded?.(RangeStreamResponse.create(), head, messages);
  node.releaseAfterSent(call, messages);
}
