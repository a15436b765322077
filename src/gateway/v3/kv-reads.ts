/**
 * Serves Range and read-only Txn. A large range in key order is read again in pages (paged/),
 * unless the gateway can spare the memory for it. Other responses wait for room, and are paged only
 * if they exceed the node's limit.
 */

import {
  PAGED_RESPONSE_BYTES,
  STREAM_PAGE_BYTES,
  WHOLE_RANGE_BYTES_MAX,
} from '../../../include/gateway.ts';
import { type RangeRequest, SortTarget, type TxnRequest } from '../../../include/kvstore.ts';
import { ErrorCode, FrameType, type KvorumError, type RangeReply } from '../../../include/rpc.ts';
import type { RangeResponse, TxnResponse } from '../../etcd/schema/kv.ts';
import { listBytes } from '../../rpc/codecs/reply-parts.ts';
import { type Call, failCall, OK } from '../calls/call.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { extentOf, rangeResponse, txnResponse } from './kv-responses.ts';
import { PageTurns } from './paged/page-turns.ts';
import { PagedResponse } from './paged/paged-response.ts';

/** The reads of one gateway thread. */
export class KvReads {
  readonly #node: NodeClient;
  readonly #turns: PageTurns;
  readonly #wholeBytesMax: number;
  /** The ranges of several keys that are on their first try. */
  #listCount = 0;

  constructor(node: NodeClient, threadCount: number) {
    const { gatheredBytesMax, responseBytesMax } = node.memory;
    this.#node = node;
    const turnCount = Math.ceil(gatheredBytesMax / threadCount / STREAM_PAGE_BYTES);
    this.#turns = new PageTurns(node.clock, turnCount);
    this.#wholeBytesMax = Math.min(WHOLE_RANGE_BYTES_MAX, Math.floor(responseBytesMax / 4));
  }

  range(range: RangeRequest, call: Call<RangeResponse>): void {
    const node = this.#node;
    const type = FrameType.Range;
    // Every page of a sorted range repeats the sort, so such a range is paged only if it must be.
    const isSorted = range.sortTarget !== SortTarget.Key;
    if (isSorted || call.respondInParts === undefined) return this.#whole(range, call);
    const listCount = Number(range.rangeEnd.length > 0);
    this.#listCount += listCount;
    const fail = (error: KvorumError): void => {
      this.#listCount -= listCount;
      this.#onError(range, call, error);
    };
    const onReply = (reply: RangeReply): void => {
      this.#listCount -= listCount;
      const isCut = reply.more && extentOf(reply).pairCount !== range.limit;
      const sizeBytes = listBytes({ type, body: reply });
      const isLarge = sizeBytes > PAGED_RESPONSE_BYTES;
      if (isCut || (isLarge && !call.outbox.all.hasSpare(sizeBytes))) this.#inPages(range, call);
      else if (call.outbox.hasRoom(sizeBytes)) sendRange(node, call, reply);
      else this.#whole(range, call);
    };
    node.send({ type, body: this.#firstTry(range) }, onReply, fail, call);
  }

  txn(txn: TxnRequest, call: Call<TxnResponse>): void {
    this.#node.read(
      { type: FrameType.Txn, body: txn },
      (reply) => call.respond(txnResponse(this.#node.header(reply), reply)),
      (error) => this.#onError(txn, call, error),
      call,
    );
  }

  #whole(range: RangeRequest, call: Call<RangeResponse>): void {
    this.#node.read(
      { type: FrameType.Range, body: range },
      (reply) => sendRange(this.#node, call, reply),
      (error) => this.#onError(range, call, error),
      call,
    );
  }

  /** Has the node stop early in a range that would not be sent whole anyway. */
  #firstTry(range: RangeRequest): RangeRequest {
    if (range.rangeEnd.length === 0) return range;
    const shareBytes = Math.floor(this.#node.memory.gatheredBytesMax / this.#listCount);
    const pageBytes = Math.min(this.#wholeBytesMax, Math.max(STREAM_PAGE_BYTES, shareBytes));
    return { ...range, pageBytes };
  }

  #onError(request: RangeRequest | TxnRequest, call: Call<never>, error: KvorumError): void {
    // A compaction can overtake a read in steps, but not one in pages.
    const isLatest = !('key' in request) || request.revision <= 0;
    const { code } = error;
    const needsPages =
      code === ErrorCode.ReplyTooLarge || (code === ErrorCode.Compacted && isLatest);
    if (needsPages && call.respondInParts !== undefined) this.#inPages(request, call);
    else failCall(call, error);
  }

  #inPages(request: RangeRequest | TxnRequest, call: Call<never>): void {
    new PagedResponse(this.#node, this.#turns, call).serve(request);
  }
}

function sendRange(node: NodeClient, call: Call<RangeResponse>, reply: RangeReply): void {
  const response = rangeResponse(node.header(reply), reply);
  if (reply.messages === undefined) return call.respond(response);
  call.sendEncoded?.(response, reply.messages);
  call.end(OK);
}
