/**
 * Sends one Range or read-only Txn response of any size, from one revision, in bounded memory and
 * at the client's pace.
 *
 * A gRPC message begins with its length, so the pages are read twice: to measure them, and to send
 * them. The node holds the revision meanwhile (RangeHold). A page is in memory only during the
 * response's turn (page-turns.ts). It goes to the transport in small copies, so that a client that
 * stops reading keeps only one of those.
 *
 * Invariant: a page is sent only if it equals the page that was measured.
 */

import { randomInt } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { GrpcCode, PAGED_RESPONSE_BYTES, STREAM_PAGE_BYTES } from '../../../../include/gateway.ts';
import {
  OpKind,
  type RangeHold,
  type RangeRequest,
  SortTarget,
  type TxnOp,
  type TxnRequest,
} from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType, KvorumError, type RangeReply } from '../../../../include/rpc.ts';
import { hasCode } from '../../../base/errors.ts';
import { healthProbe } from '../../../base/health-probe.ts';
import { rangeAfter } from '../../../client/operations/pages.ts';
import type { RangeResponse } from '../../../etcd/schema/kv.ts';
import { type Call, failCall, OK, RpcError } from '../../calls/call.ts';
import type { NodeClient } from '../../calls/node-client.ts';
import { type Caller, GATEWAY_CALLER } from '../../calls/principal.ts';
import { lastingPrincipal } from '../../calls/token-user.ts';
import { extentOf, rangeResponse, txnResponse } from '../kv-responses.ts';
import {
  encodePage,
  type Gap,
  jsonParts,
  lengthOf,
  type Outline,
  protobufParts,
} from './layout.ts';
import type { PageTurns, Turn } from './page-turns.ts';

/** Milliseconds that a page may wait to begin. A timeout would waste all the pages before it. */
const PAGE_TIMEOUT_MS = 60_000;

/**
 * The size of the copies that the transport gets. A slow client may cost one read of a page for
 * each.
 */
const SLICE_BYTES = 64 * 1024;

/** The most that the length of a gRPC message can express. */
const RESPONSE_BYTES_MAX = 2 ** 32 - 1;

const OVERTAKEN = 'kvorum: a compaction or a change of permissions interrupted the response; retry';

/** A page in memory. `next` is the request for the page after it, if the response has one. */
type Page = {
  readonly request: RangeRequest;
  readonly bytes: Buffer;
  readonly checksum: number;
  readonly more: boolean;
  readonly next: RangeRequest | undefined;
};

/** One response that is read in pages. Its call must have `respondInParts`. */
export class PagedResponse {
  readonly #node: NodeClient;
  readonly #turns: PageTurns;
  readonly #call: Call<never>;
  readonly #isProtobuf: boolean;
  readonly #hold: RangeHold = {
    id: randomInt(2 ** 48 - 1),
    skipCount: 0,
    isRepeated: false,
    isReleased: false,
  };
  readonly #gaps = new Map<RangeResponse, Gap>();
  #caller: Caller;
  #turn: Turn | undefined;
  /** The only reference to the page that outlives a wait. */
  #page: Page | undefined;
  #wake = (): void => {};

  constructor(node: NodeClient, turns: PageTurns, call: Call<never>) {
    this.#node = node;
    this.#turns = turns;
    this.#call = call;
    this.#caller = call;
    this.#isProtobuf = call.sendEncoded !== undefined;
    call.onDrain = () => this.#wake();
  }

  /** Serves the request once there is room, and ends the call. */
  serve(request: RangeRequest | TxnRequest): void {
    const call = this.#call;
    const { origin, outbox, pendingRequests } = call;
    const principal = lastingPrincipal(this.#node, call);
    const run = async (): Promise<void> => {
      try {
        this.#caller = { principal: await principal, origin, outbox, pendingRequests };
        await this.#send(await ('key' in request ? this.#range(request) : this.#txn(request)));
        call.end(OK);
      } catch (error) {
        failCall(call, error);
      } finally {
        this.#endTurn();
        // If the node cannot be reached, the hold expires.
        await this.#sendHold({ ...this.#hold, isReleased: true }).catch(() => {});
      }
    };
    const shed = (): void => failCall(call, new KvorumError(ErrorCode.TooManyRequests));
    pendingRequests.add(outbox.reserve(PAGED_RESPONSE_BYTES, run, shed));
    pendingRequests.add(() => this.#wake());
  }

  // ---- measuring ----

  async #range(range: RangeRequest): Promise<Outline> {
    const reply = await this.#read({ ...range, countOnly: true, hold: this.#hold });
    const outline = rangeResponse(this.#node.header(reply), reply);
    await this.#measure(range, outline, reply.revision);
    return outline;
  }

  async #txn(txn: TxnRequest): Promise<Outline> {
    await this.#sendHold(this.#hold);
    const reply = await this.#node.request(
      { type: FrameType.Txn, body: counting(txn) },
      this.#caller,
    );
    const outline = txnResponse(this.#node.header(reply), reply);
    for (const [slot, op] of (reply.succeeded ? txn.success : txn.failure).entries()) {
      const range = outline.responses[slot]!.response_range!;
      if (op.kind === OpKind.Range) await this.#measure(op.request, range, reply.revision);
    }
    return outline;
  }

  /** Finds a range's gap and its `more`. */
  async #measure(range: RangeRequest, outline: RangeResponse, current: number): Promise<void> {
    const firstPage = {
      ...range,
      revision: range.revision > 0 ? range.revision : current,
      // The node has applied that revision, so the pages need no ReadIndex round.
      serializable: true,
      uncounted: true,
      pageBytes: STREAM_PAGE_BYTES,
      asMessages: this.#isProtobuf,
      hold: this.#hold,
    };
    const checksums: number[] = [];
    let length = 0;
    for (let request: RangeRequest | undefined = firstPage; request; request = this.#page!.next) {
      await this.#load(request, false);
      checksums.push(this.#page!.checksum);
      length += this.#page!.bytes.length;
      outline.more = this.#page!.more;
    }
    if (length > 0) this.#gaps.set(outline, { firstPage, checksums, length });
  }

  // ---- sending ----

  async #send(outline: Outline): Promise<void> {
    const parts = (this.#isProtobuf ? protobufParts : jsonParts)(outline, this.#gaps);
    const sizeBytes = lengthOf(parts);
    if (sizeBytes > RESPONSE_BYTES_MAX) throw new KvorumError(ErrorCode.ReplyTooLarge);
    if (this.#call.isEnded) return;
    const write = this.#call.respondInParts!(sizeBytes);
    for (const part of parts) {
      if (Buffer.isBuffer(part)) write(part);
      else await this.#fill(part, write);
    }
  }

  async #fill({ firstPage, checksums }: Gap, write: (bytes: Buffer) => void): Promise<void> {
    let request = firstPage;
    for (const checksum of checksums) {
      let offset = 0;
      do {
        await this.#drained();
        await this.#load(request, true).catch((error) => {
          throw hasCode(error, ErrorCode.Compacted) ? overtaken() : error;
        });
        if (this.#page!.checksum !== checksum) throw overtaken();
        offset = this.#writeFrom(offset, write);
      } while (offset < this.#page!.bytes.length);
      request = this.#page!.next ?? request;
    }
  }

  /** Writes as much of the page as the transport takes, and returns the new offset. */
  #writeFrom(start: number, write: (bytes: Buffer) => void): number {
    const { bytes } = this.#page!;
    let offset = start;
    for (; offset < bytes.length && this.#call.queuedBytes === 0; offset += SLICE_BYTES) {
      write(Buffer.from(bytes.subarray(offset, offset + SLICE_BYTES)));
    }
    return offset;
  }

  /** Waits for the client to read, and gives the page up if the turn ends meanwhile. */
  async #drained(): Promise<void> {
    if (this.#turn) this.#turn.blockedTicks = 0;
    while (this.#call.queuedBytes > 0 && !this.#call.isEnded) {
      if (this.#turn?.isOver()) this.#endTurn();
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#turn) this.#turn.blockedTicks = undefined;
    if (this.#call.isEnded) throw new KvorumError(ErrorCode.Cancelled);
  }

  // ---- pages ----

  /** Brings a page into memory, unless it is there. */
  async #load(request: RangeRequest, isRepeated: boolean): Promise<void> {
    if (this.#page?.request === request) return;
    this.#page = undefined;
    if (this.#turn?.isOver()) this.#endTurn();
    this.#turn ??= await this.#turns.take();
    this.#turn.onOver = () => this.#wake();
    const reply = await this.#read({ ...request, hold: { ...request.hold!, isRepeated } });
    const next = nextPage(request, reply);
    const bytes = encodePage(reply, next === undefined);
    this.#page = { request, bytes, checksum: crc32(bytes), more: reply.more, next };
  }

  #endTurn(): void {
    this.#turn?.end();
    this.#turn = undefined;
    this.#page = undefined;
  }

  #read(body: RangeRequest, caller: Caller = this.#caller): Promise<RangeReply> {
    return this.#node.request({ type: FrameType.Range, body }, caller, PAGE_TIMEOUT_MS);
  }

  /** Takes or releases the hold with a read that needs none of the client's permissions. */
  #sendHold(hold: RangeHold): Promise<RangeReply> {
    return this.#read({ ...healthProbe(true), hold }, GATEWAY_CALLER);
  }
}

function overtaken(): RpcError {
  return new RpcError(GrpcCode.Unavailable, OVERTAKEN);
}

/** Returns the request for the next page, or undefined if the range or its limit has ended. */
function nextPage(request: RangeRequest, page: RangeReply): RangeRequest | undefined {
  if (!page.more) return undefined;
  const { pairCount, lastKey } = extentOf(page);
  const { limit, hold, sortTarget } = request;
  const skipCount = hold!.skipCount + pairCount;
  if (skipCount === limit) return undefined;
  if (sortTarget !== SortTarget.Key) return { ...request, hold: { ...hold!, skipCount } };
  return { ...rangeAfter(request, lastKey!), limit: limit > 0 ? limit - pairCount : 0 };
}

/** Returns a transaction whose ranges only count their keys. */
function counting(txn: TxnRequest): TxnRequest {
  const count = (op: TxnOp): TxnOp =>
    op.kind === OpKind.Range ? { ...op, request: { ...op.request, countOnly: true } } : op;
  return { ...txn, success: txn.success.map(count), failure: txn.failure.map(count) };
}
