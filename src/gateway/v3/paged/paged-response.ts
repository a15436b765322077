/**
 * Sends one Range or read-only Txn response of any size, from one revision, in bounded memory and
 * at the client's pace.
 *
 * A gRPC message begins with its length, so all pages are measured first. Those that fit into
 * read-ahead memory are kept, until the client stalls. The others are read again when the client is
 * ready for them, and the node holds the revision meanwhile (RangeHold). Responses take turns at
 * being measured, so that a burst of them finishes in order. Sending needs no turn, so a slow
 * client never has one.
 *
 * Invariants: a page is sent only if it equals the page that was measured. The response owns the
 * buffers of its pages (page-pool.ts), and the transport gets only copies.
 */

import { randomInt } from 'node:crypto';
import { GrpcCode, PAGED_RESPONSE_BYTES } from '../../../../include/gateway.ts';
import {
  OpKind,
  type RangeHold,
  type RangeRequest,
  type TxnOp,
  type TxnRequest,
} from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType, KvorumError, type RangeReply } from '../../../../include/rpc.ts';
import { crc32 } from '../../../base/crc32.ts';
import { hasCode } from '../../../base/errors.ts';
import { rangeAfter } from '../../../client/requests/range-cursor.ts';
import type { RangeResponse } from '../../../etcd/schema/kv.ts';
import { healthProbe } from '../../../model/health-probe.ts';
import { type Call, drained, OK, RpcError } from '../../calls/call.ts';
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
  type Page,
  protobufParts,
} from './layout.ts';

/** Milliseconds that a page may wait to begin. A timeout would waste all the pages before it. */
const PAGE_TIMEOUT_MS = 60_000;

/** Bytes after which a huge response passes its turn on, and continues without one. */
const TURN_BYTES = 8 * 1024 * 1024;

/** The size of the parts that the transport gets. Without read-ahead memory, a client keeps one. */
export const SLICE_BYTES: number = 2 * PAGED_RESPONSE_BYTES;

/** Milliseconds for which a response keeps its pages while its client reads nothing. */
export const KEPT_IDLE_MS = 1_000;

/** The most that the length of a gRPC message can express. */
const RESPONSE_BYTES_MAX = 2 ** 32 - 1;

const OVERTAKEN = 'kvorum: a compaction or a change of permissions interrupted the response; retry';

/** One response that is read in pages. Its call must have `respondInParts`. */
export class PagedResponse {
  readonly #node: NodeClient;
  readonly #call: Call<never>;
  readonly #isProtobuf: boolean;
  readonly #hold: RangeHold = {
    id: randomInt(2 ** 48 - 1),
    skipCount: 0,
    isRepeated: false,
    isReleased: false,
  };
  readonly #gaps = new Map<RangeResponse, Gap>();
  /** The only references to pages' bytes that outlive a wait. They count as unread. */
  readonly #kept = new Map<Page, Buffer>();
  #measuredBytes = 0;
  #filterChecksum: number | undefined;
  readonly #principal: Promise<Caller['principal']>;
  #caller: Caller;
  #endClaim = (): void => {};

  constructor(node: NodeClient, call: Call<never>) {
    this.#node = node;
    this.#call = call;
    this.#caller = call;
    this.#principal = lastingPrincipal(node, call);
    this.#isProtobuf = call.sendEncoded !== undefined;
  }

  /** Serves a request in its turn. Ends the call, or rejects with the error that must end it. */
  async serve(request: RangeRequest | TxnRequest): Promise<void> {
    await this.#claim(true);
    await this.#run(() => ('key' in request ? this.#range(request) : this.#txn(request)));
  }

  /** Like `serve`, for a range whose first page has been read into read-ahead memory. */
  resume(range: RangeRequest, first: RangeReply): Promise<void> {
    const outline = rangeResponse(this.#node.header(first), { ...first, kvs: [] });
    const pages: Page[] = [];
    const rest = this.#addPage(pages, this.#pinned(range, first.revision), first, true);
    return this.#run(() => this.#measure(rest, outline, pages));
  }

  async #run(measure: () => Promise<Outline>): Promise<void> {
    const { origin, outbox, pendingRequests } = this.#call;
    try {
      this.#caller = { principal: await this.#principal, origin, outbox, pendingRequests };
      await this.#send(await measure());
      this.#call.end(OK);
    } finally {
      this.#endClaim();
      for (const page of this.#kept.keys()) this.#drop(page);
      // If the node cannot be reached, the hold expires.
      this.#sendHold({ ...this.#hold, isReleased: true }).catch(() => {});
    }
  }

  // ---- measuring ----

  async #range(range: RangeRequest): Promise<Outline> {
    // The call's first read has had its ReadIndex round.
    const count = { ...range, countOnly: true, serializable: true, hold: this.#hold };
    const reply = await this.#read(count);
    const outline = rangeResponse(this.#node.header(reply), reply);
    return this.#measure(this.#pinned(range, reply.revision), outline);
  }

  async #txn(txn: TxnRequest): Promise<Outline> {
    await this.#sendHold(this.#hold);
    const body = counting(txn);
    const reply = await this.#node.request({ type: FrameType.Txn, body }, this.#caller);
    const outline = txnResponse(this.#node.header(reply), reply);
    for (const [slot, op] of (reply.succeeded ? txn.success : txn.failure).entries()) {
      if (op.kind !== OpKind.Range) continue;
      const range = this.#pinned(op.request, reply.revision);
      await this.#measure(range, outline.responses[slot]!.response_range!);
    }
    return outline;
  }

  /** Fixes a range's revision. The node has applied it, so the pages need no ReadIndex round. */
  #pinned(range: RangeRequest, current: number): RangeRequest {
    const revision = range.revision > 0 ? range.revision : current;
    const paging = { serializable: true, uncounted: true, asMessages: this.#isProtobuf };
    return { ...range, ...paging, revision, hold: this.#hold };
  }

  /** Finds a range's gap and its `more`. @param pages those that precede `range` */
  async #measure(
    range: RangeRequest | undefined,
    outline: RangeResponse,
    pages: Page[] = [],
  ): Promise<Outline> {
    const { all } = this.#call.outbox;
    for (let rest = range; rest !== undefined;) {
      const request = { ...rest, pageBytes: all.pageBytes() };
      rest = await this.#read(request).then((reply) => {
        outline.more = reply.more;
        return this.#addPage(pages, request, reply, this.#measuredBytes < all.readAheadBytes);
      });
    }
    if (this.#caller.principal !== undefined) {
      // The permissions may also have changed between the count and the first page.
      const recount = { ...repeated(pages[0]!.request), countOnly: true, uncounted: false };
      const reply = await this.#read(recount);
      this.#checkFilter(recount, reply);
      if (reply.count !== outline.count) throw overtaken();
    }
    if (lengthOf(pages) > 0) this.#gaps.set(outline, { pages, length: lengthOf(pages) });
    return outline;
  }

  /** Measures a page, and returns the rest of its range. */
  #addPage(
    pages: Page[],
    request: RangeRequest,
    reply: RangeReply,
    keeps: boolean,
  ): RangeRequest | undefined {
    this.#checkFilter(request, reply);
    const rest = rangeAfter(request, reply, extentOf(reply));
    const bytes = encodePage(reply, rest === undefined);
    pages.push({ request, length: bytes.length, checksum: keeps ? 0 : crc32(bytes) });
    if (keeps) this.#keep(pages.at(-1)!, bytes);
    else this.#node.pages.release(bytes);
    this.#measuredBytes += bytes.length;
    if (this.#measuredBytes > TURN_BYTES) this.#endClaim();
    return rest;
  }

  /** A filtered range omits keys by the permissions at the time of each page. A get never does. */
  #checkFilter({ rangeEnd }: RangeRequest, { filterChecksum = 0 }: RangeReply): void {
    if (rangeEnd.length === 0) return;
    this.#filterChecksum ??= filterChecksum;
    if (filterChecksum !== this.#filterChecksum) throw overtaken();
  }

  // ---- sending ----

  async #send(outline: Outline): Promise<void> {
    this.#endClaim();
    const parts = (this.#isProtobuf ? protobufParts : jsonParts)(outline, this.#gaps);
    const sizeBytes = lengthOf(parts);
    if (sizeBytes > RESPONSE_BYTES_MAX) throw new KvorumError(ErrorCode.ReplyTooLarge);
    if (this.#call.isEnded) return;
    const write = this.#call.respondInParts!(sizeBytes);
    for (const part of parts) {
      if (Buffer.isBuffer(part)) write(part);
      else for (const page of part.pages) await this.#sendPage(page, write);
    }
  }

  /** @param sentBytes the part of the page that has been sent */
  async #sendPage(page: Page, write: (bytes: Buffer) => void, sentBytes = 0): Promise<void> {
    const call = this.#call;
    for (let offset = sentBytes; offset < page.length; await this.#drained()) {
      if (!this.#kept.has(page) && page.request.pageBytes === 0) {
        for (const piece of await this.#split(page)) {
          await this.#sendPage(piece, write, offset);
          offset = Math.max(0, offset - piece.length);
        }
        return;
      }
      const mayStay = this.#kept.has(page) || (await this.#keepAgain(page));
      if (call.isEnded) throw new KvorumError(ErrorCode.Cancelled);
      do {
        // A view would keep the whole page in memory, even after the call has ended.
        const slice = this.#node.pages.take(Math.min(SLICE_BYTES, page.length - offset));
        this.#kept.get(page)!.copy(slice, 0, offset);
        write(slice);
        this.#node.releaseAfterSent(call, slice);
        offset += SLICE_BYTES;
      } while (offset < page.length && call.queuedBytes === 0);
      if (!mayStay) this.#drop(page);
    }
    this.#drop(page);
  }

  /** Waits for the client to read its queue. If it stalls, others get the read-ahead memory. */
  async #drained(): Promise<void> {
    const call = this.#call;
    let { queuedBytes } = call;
    if (queuedBytes === 0) return;
    const timer = this.#node.clock.every(KEPT_IDLE_MS, () => {
      for (const [page, bytes] of call.queuedBytes === queuedBytes ? this.#kept : []) {
        page.checksum = crc32(bytes);
        this.#drop(page);
      }
      ({ queuedBytes } = call);
    });
    await drained(call);
    timer.cancel();
  }

  /** Brings a page into memory, and returns whether it may stay there until it has been sent. */
  async #keepAgain(page: Page): Promise<boolean> {
    const bytes = encodePage(await this.#readAgain(page.request), false).subarray(0, page.length);
    if (crc32(bytes) !== page.checksum) throw overtaken();
    this.#keep(page, bytes);
    return this.#call.outbox.all.canReadAhead;
  }

  /** Measures the first page of `resume` in ordinary pages. It is too large to read per slice. */
  async #split(page: Page): Promise<Page[]> {
    const pieces: Page[] = [];
    let checksum = 0;
    let rest: RangeRequest | undefined = page.request;
    while (rest !== undefined && lengthOf(pieces) < page.length) {
      const request: RangeRequest = { ...rest, pageBytes: this.#call.outbox.all.pageBytes() };
      const reply = await this.#readAgain(request);
      const bytes = encodePage(reply, false).subarray(0, page.length - lengthOf(pieces));
      pieces.push({ request, length: bytes.length, checksum: crc32(bytes) });
      checksum = crc32(bytes, checksum);
      rest = rangeAfter(request, reply, extentOf(reply));
      this.#node.pages.release(bytes);
    }
    if (checksum !== page.checksum) throw overtaken();
    return pieces;
  }

  async #readAgain(request: RangeRequest): Promise<RangeReply> {
    await this.#claim(false);
    const reply = await this.#read(repeated(request)).catch((error) => {
      throw hasCode(error, ErrorCode.Compacted) ? overtaken() : error;
    });
    this.#endClaim();
    return reply;
  }

  // ---- memory and the node ----

  /** Waits until room for one part is reserved, which lasts until `#endClaim`. */
  #claim(isTurn: boolean): Promise<void> {
    const call = this.#call;
    return new Promise((resolve, reject) => {
      const fail = (code: ErrorCode): void => {
        this.#endClaim();
        reject(new KvorumError(code));
      };
      const shed = isTurn ? () => fail(ErrorCode.TooManyRequests) : undefined;
      this.#endClaim = call.outbox.reserve(SLICE_BYTES, resolve, shed, isTurn);
      call.onEnded = () => fail(ErrorCode.Cancelled);
      if (call.isEnded) call.onEnded();
    });
  }

  #keep(page: Page, bytes: Buffer): void {
    this.#kept.set(page, bytes);
    this.#call.outbox.all.charge(page.length);
  }

  #drop(page: Page): void {
    const bytes = this.#kept.get(page);
    if (bytes === undefined) return;
    this.#kept.delete(page);
    this.#node.pages.release(bytes);
    this.#call.outbox.all.charge(-page.length);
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

function repeated(request: RangeRequest): RangeRequest {
  return { ...request, hold: { ...request.hold!, isRepeated: true } };
}

/** Returns a transaction whose ranges only count their keys. */
function counting(txn: TxnRequest): TxnRequest {
  const count = (op: TxnOp): TxnOp =>
    op.kind === OpKind.Range ? { ...op, request: { ...op.request, countOnly: true } } : op;
  return { ...txn, success: txn.success.map(count), failure: txn.failure.map(count) };
}
