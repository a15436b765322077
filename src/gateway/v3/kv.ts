/** etcd's KV service: maps reads, writes and transactions to native requests. */

import { PHYSICAL_COMPACTION_TIMEOUT_MS } from '../../../include/gateway.ts';
import type { RangeRequest as NodeRangeRequest } from '../../../include/kvstore.ts';
import { FrameType } from '../../../include/rpc.ts';
import { KVService, type RangeRequest } from '../../etcd/schema/kv.ts';
import { isReadTxn } from '../../rpc/codecs/request-columns.ts';
import { type Call, failCall } from '../calls/call.ts';
import type { Methods } from '../calls/methods.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { serveRange, serveReadTxn } from './kv-reads.ts';
import { deleteRequest, putRequest, rangeRequest, txnRequest } from './kv-requests.ts';
import { deleteResponse, putResponse, txnResponse } from './kv-responses.ts';
import { streamRange } from './range-stream.ts';

/** Registers the KV service. */
export function addKv(methods: Methods, node: NodeClient): void {
  methods.unary(KVService.Put, (request, call) => {
    node.send(
      { type: FrameType.Put, body: putRequest(request) },
      (reply) => call.respond(putResponse(node.header(reply), reply)),
      (error) => failCall(call, error),
      call,
    );
  });
  methods.unary(KVService.Range, (request, call) => {
    attempt(call, () => serveRange(node, rangeFor(call, request), call));
  });
  methods.unary(KVService.DeleteRange, (request, call) => {
    node.send(
      { type: FrameType.DeleteRange, body: deleteRequest(request) },
      (reply) => call.respond(deleteResponse(node.header(reply), reply)),
      (error) => failCall(call, error),
      call,
    );
  });
  methods.unary(KVService.Txn, (request, call) => {
    attempt(call, () => {
      const body = txnRequest(request, node.limits.txnOpsMax);
      if (isReadTxn(body)) return serveReadTxn(node, body, call);
      node.send(
        { type: FrameType.Txn, body },
        (reply) => call.respond(txnResponse(node.header(reply), reply)),
        (error) => failCall(call, error),
        call,
      );
    });
  });
  methods.unary(KVService.Compact, ({ revision, physical }, call) => {
    node.send(
      { type: FrameType.Compact, body: { revision, physical } },
      (reply) => call.respond({ header: node.header(reply) }),
      (error) => failCall(call, error),
      call,
      physical ? PHYSICAL_COMPACTION_TIMEOUT_MS : node.timeoutMs,
    );
  });
  methods.unary(KVService.RangeStream, (request, call) => {
    attempt(call, () => {
      streamRange(node, rangeFor(call, request), call).catch((error) => failCall(call, error));
    });
  });
}

/** Converts a range. If it spans keys and the call uses protobuf, the node encodes the pairs. */
function rangeFor(call: Call<never>, request: RangeRequest): NodeRangeRequest {
  const asMessages = request.range_end.length > 0 && call.sendEncoded !== undefined;
  const range = rangeRequest(request);
  return asMessages ? { ...range, asMessages } : range;
}

/** Runs `run` and fails the call if it throws. */
function attempt(call: Call<never>, run: () => void): void {
  try {
    run();
  } catch (error) {
    failCall(call, error);
  }
}
