/** etcd's KV service: maps reads, writes and transactions to native requests. */

import { PAGE_BYTES } from '../../../include/client.ts';
import {
  GATEWAY_TIMEOUT_MS,
  GrpcCode,
  PHYSICAL_COMPACTION_TIMEOUT_MS,
} from '../../../include/gateway.ts';
import { SortOrder, SortTarget } from '../../../include/kvstore.ts';
import {
  ErrorCode,
  FrameType,
  KvorumError,
  type RangeReply,
  type TxnReply,
} from '../../../include/rpc.ts';
import { keyAfter } from '../../base/key-prefix.ts';
import {
  KVService,
  type RangeRequest,
  type RangeResponse,
  type RangeStreamResponse,
} from '../../etcd/schema/kv.ts';
import { isReadTxn } from '../../rpc/codecs/request-columns.ts';
import { type Call, failCall, OK, RpcError } from '../calls/call.ts';
import type { Methods } from '../calls/methods.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { deleteRequest, putRequest, rangeRequest, txnRequest } from './kv-requests.ts';
import { deleteResponse, pairOf, putResponse, rangeResponse, txnResponse } from './kv-responses.ts';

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
    attempt(call, () => {
      // For a multi-key range over gRPC, the node encodes the pairs and they pass through as is.
      const asMessages = request.range_end.length > 0 && call.sendEncoded !== undefined;
      const range = rangeRequest(request);
      node.read(
        { type: FrameType.Range, body: asMessages ? { ...range, asMessages } : range },
        (reply) => sendRange(call, rangeResponse(node.header(reply), reply), reply.messages),
        (error) => failCall(call, error),
        call,
      );
    });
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
      const txn = {
        type: FrameType.Txn,
        body: txnRequest(request, node.limits.txnOpsMax),
      } as const;
      const onReply = (reply: TxnReply): void =>
        call.respond(txnResponse(node.header(reply), reply));
      const fail = (error: KvorumError): void => failCall(call, error);
      if (isReadTxn(txn.body)) node.read(txn, onReply, fail, call);
      else node.send(txn, onReply, fail, call);
    });
  });
  methods.unary(KVService.Compact, ({ revision, physical }, call) => {
    node.send(
      { type: FrameType.Compact, body: { revision, physical } },
      (reply) => call.respond({ header: node.header(reply) }),
      (error) => failCall(call, error),
      call,
      physical ? PHYSICAL_COMPACTION_TIMEOUT_MS : GATEWAY_TIMEOUT_MS,
    );
  });
  methods.unary(KVService.RangeStream, (request, call) => {
    streamRange(node, request, call).catch((error) => failCall(call, error));
  });
}

/** Sends a Range response. @param messages the pairs, if the node encoded them as protobuf */
function sendRange(
  call: Call<RangeResponse>,
  response: RangeResponse,
  messages: Buffer | undefined,
): void {
  if (messages === undefined) return call.respond(response);
  call.sendEncoded?.(response, messages);
  call.end(OK);
}

/** Runs `run` and fails the call if it throws. */
function attempt(call: Call<never>, run: () => void): void {
  try {
    run();
  } catch (error) {
    failCall(call, error);
  }
}

/**
 * Streams a range in pages, all at one revision. Only the last has `header`, `more` and `count`.
 */
async function streamRange(
  node: NodeClient,
  request: RangeRequest,
  call: Call<RangeStreamResponse>,
): Promise<void> {
  const whole = rangeRequest(request);
  const isSorted = whole.sortTarget !== SortTarget.Key || whole.sortOrder === SortOrder.Descend;
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = whole;
  const filters = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
  const isFiltered = filters.some((revision) => revision !== 0);
  if (isSorted || isFiltered) {
    const what = isSorted ? 'custom sort orders' : 'revision filters';
    throw new RpcError(GrpcCode.Unimplemented, `RangeStream does not support ${what}`);
  }
  let first: RangeReply | undefined;
  let { key, revision } = whole;
  let left = whole.limit > 0 ? whole.limit : Number.POSITIVE_INFINITY;
  for (;;) {
    const limit = Number.isFinite(left) ? left : 0;
    const body = {
      ...whole,
      key,
      revision,
      limit,
      pageBytes: PAGE_BYTES,
      uncounted: first !== undefined,
    };
    const page = await new Promise<RangeReply>((resolve, reject) => {
      node.read({ type: FrameType.Range, body }, resolve, reject, call);
    });
    if (call.isEnded) return;
    first ??= page;
    left -= page.kvs.length;
    const last = page.kvs.at(-1);
    const isLast = !page.more || last === undefined || left <= 0;
    const kvs = page.kvs.map(pairOf);
    if (isLast) {
      const { count } = first;
      const response: RangeResponse = { header: node.header(first), kvs, more: page.more, count };
      call.send({ range_response: response });
      call.end(OK);
      return;
    }
    call.send({ range_response: { header: undefined, kvs, more: false, count: 0 } });
    await drained(call);
    if (revision <= 0) revision = first.revision;
    key = keyAfter(last.key);
  }
}

/** Resolves when the queued responses have been sent. Rejects if the call ends first. */
async function drained(call: Call<never>): Promise<void> {
  if (call.queuedBytes === 0) return;
  await new Promise<void>((resolve) => {
    call.onDrain = resolve;
    call.onEnded = resolve;
  });
  if (call.isEnded) throw new KvorumError(ErrorCode.Stopped);
}
