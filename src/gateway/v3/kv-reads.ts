/**
 * Serves Range and read-only Txn. A list waits in its fair queue, and then reads as much as the
 * gateway can spare the memory for. If that is not all of it, it continues in pages (paged/). Other
 * responses wait for room, and are paged only if they exceed the node's limit.
 */

import type { RangeRequest, TxnRequest } from '../../../include/kvstore.ts';
import { ErrorCode, FrameType, type KvorumError, type RangeReply } from '../../../include/rpc.ts';
import type { RangeResponse, TxnResponse } from '../../etcd/schema/kv.ts';
import { listBytes } from '../../rpc/codecs/reply-parts.ts';
import { type Call, failCall, OK } from '../calls/call.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { extentOf, rangeResponse, txnResponse } from './kv-responses.ts';
import { PagedResponse, SLICE_BYTES } from './paged/paged-response.ts';

/** Serves a Range call. */
export function serveRange(node: NodeClient, range: RangeRequest, call: Call<RangeResponse>): void {
  const type = FrameType.Range;
  const { outbox } = call;
  const fail = (error: KvorumError): void => onError(node, range, call, error);
  const send = (reply: RangeReply): void => sendRange(node, call, reply);
  if (call.respondInParts === undefined) return node.read({ type, body: range }, send, fail, call);
  const onReply = (reply: RangeReply): void => {
    const isCut = reply.more && extentOf(reply).pairCount !== range.limit;
    const sizeBytes = listBytes({ type, body: reply });
    const { canReadAhead } = outbox.all;
    if (isCut && canReadAhead) new PagedResponse(node, call).resume(range, reply).catch(fail);
    else if (isCut || (sizeBytes > SLICE_BYTES && !canReadAhead)) inPages(node, range, call);
    else if (outbox.hasRoom(sizeBytes)) send(reply);
    else node.read({ type, body: range }, send, fail, call);
  };
  if (range.rangeEnd.length === 0) return node.send({ type, body: range }, onReply, fail, call);
  const list = {
    type,
    // The size is decided when the list leaves its queue. Four such reads fill read-ahead memory.
    get body(): RangeRequest {
      return { ...range, pageBytes: outbox.all.pageBytes(Math.floor(outbox.all.bytesMax / 8)) };
    },
  };
  node.send(list, onReply, fail, call);
}

/** Serves a Txn call that writes nothing. */
export function serveReadTxn(node: NodeClient, txn: TxnRequest, call: Call<TxnResponse>): void {
  node.read(
    { type: FrameType.Txn, body: txn },
    (reply) => call.respond(txnResponse(node.header(reply), reply)),
    (error) => onError(node, txn, call, error),
    call,
  );
}

type Read = RangeRequest | TxnRequest;

function onError(node: NodeClient, request: Read, call: Call<never>, error: KvorumError): void {
  // A compaction can overtake a read until it has a hold.
  const isLatest = !('key' in request) || request.revision <= 0;
  const { code } = error;
  const needsPages = code === ErrorCode.ReplyTooLarge || (code === ErrorCode.Compacted && isLatest);
  if (needsPages && call.respondInParts !== undefined) inPages(node, request, call);
  else failCall(call, error);
}

function inPages(node: NodeClient, request: Read, call: Call<never>): void {
  new PagedResponse(node, call).serve(request).catch((error) => failCall(call, error));
}

function sendRange(node: NodeClient, call: Call<RangeResponse>, reply: RangeReply): void {
  const response = rangeResponse(node.header(reply), reply);
  if (reply.messages === undefined) return call.respond(response);
  call.sendEncoded?.(response, reply.messages);
  node.releaseAfterSent(call, reply.messages);
  call.end(OK);
}
