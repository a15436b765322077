/**
 * A JSON gateway call: a POST with a JSON request body and a JSON response. A streaming method
 * accepts a sequence of objects and responds with `{"result":…}` lines. For other methods, input
 * after the first request is ignored.
 */

import {
  type EtcdRelease,
  GrpcCode,
  JSON_PARTS_MAX,
  type RpcStatus,
} from '../../../include/gateway.ts';
import { TXN_PARTS_MAX } from '../../../include/kvstore.ts';
import type { ForwardedPrincipal } from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { countPassedBytes } from '../../base/garbage.ts';
import { hasMoreParts } from '../../base/json-parts.ts';
import { encodeBorrowed } from '../../etcd/protobuf/encode.ts';
import { fromJson, JsonError, toJson, toJsonPieces } from '../../etcd/protobuf/json.ts';
import { TooManyPartsError } from '../../etcd/protobuf/schema.ts';
import { BacklogGuard, UNREAD } from '../calls/backlog-guard.ts';
import { type Budget, BudgetShare } from '../calls/budget.ts';
import { type Call, type Receiver, RpcError, statusOfParts } from '../calls/call.ts';
import type { CallSpan } from '../calls/call-span.ts';
import { CLIENT_VERSION_HEADER } from '../calls/client-versions.ts';
import type { MethodEntry } from '../calls/methods.ts';
import type { Outbox } from '../calls/outbox.ts';
import { PendingRequests } from '../calls/pending-requests.ts';
import { principalFromToken } from '../calls/principal.ts';
import { deadlineMs } from '../grpc/timeout.ts';
import { cookieToken } from '../http/cookie.ts';
import {
  type Exchange,
  type ExchangeListener,
  type HttpHeaders,
  headersOfStatus,
  respondText,
  respondWith,
} from '../http/exchange.ts';
import { errorLine, httpStatusOf, respondError } from './json-errors.ts';
import { JsonSplitter } from './json-splitter.ts';

/**
 * Maximum size of a JSON body, or of one object in it, as a multiple of the maximum message size.
 * The factor allows for base64, plus headroom. A larger body is rejected.
 */
export const BODY_FACTOR_MAX = 4;

const JSON_HEADERS = {
  'content-type': 'application/json',
  'grpc-metadata-content-type': 'application/grpc',
};

/** Dependencies of a JSON call. */
export type JsonCallOptions = {
  readonly budget: Budget;
  readonly clock: Pick<Clock, 'after'>;
  /** The etcd release whose error format is used. */
  readonly release: EtcdRelease;
};

/** A call received through the JSON gateway. */
export class JsonCall implements Call, ExchangeListener {
  onEnded: (() => void) | undefined = undefined;
  onDrain: () => void = () => {};
  readonly pendingRequests: PendingRequests = new PendingRequests();
  readonly principal: ForwardedPrincipal | undefined;

  readonly #exchange: Exchange;
  readonly #entry: MethodEntry;
  readonly #splitter: JsonSplitter = new JsonSplitter();
  readonly #receiver: Receiver | undefined;
  readonly #release: EtcdRelease;
  readonly #share: BudgetShare;
  readonly #backlogGuard: BacklogGuard = new BacklogGuard();
  /** Body bytes received so far. Counted only for single-request methods. */
  #bodyBytes = 0;
  #timer: Timer | undefined = undefined;
  #hasRequest = false;
  /** Set after a malformed request in a stream. All further input is ignored. */
  #ignoresInput = false;
  #hasHead = false;
  #isEnded = false;
  readonly #startedMs: number;
  readonly #span: CallSpan | undefined;

  constructor(exchange: Exchange, entry: MethodEntry, { budget, clock, release }: JsonCallOptions) {
    this.#exchange = exchange;
    this.#release = release;
    // Unlike `authorization`, `token` counts as metadata only with the `grpc-metadata-` prefix.
    const token = exchange.header('grpc-metadata-token') ?? cookieToken(exchange);
    this.principal = principalFromToken(token, this.metadata('authorization'));
    this.#entry = entry;
    this.#share = new BudgetShare(budget);
    this.#startedMs = entry.meter.started(this.metadata(CLIENT_VERSION_HEADER));
    this.#span = entry.trace?.(this);
    const timeoutMs = deadlineMs(exchange.header('grpc-timeout'));
    if (timeoutMs !== undefined) {
      const status = { code: GrpcCode.DeadlineExceeded, message: 'context deadline exceeded' };
      this.#timer = clock.after(timeoutMs, () => this.#fail(status));
    }
    this.#receiver = entry.open?.(this);
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  get origin(): string {
    return this.#exchange.origin;
  }

  get outbox(): Outbox {
    return this.#exchange.outbox;
  }

  get queuedBytes(): number {
    return this.#exchange.queuedBytes;
  }

  metadata(name: string): string | undefined {
    return this.#exchange.header(`grpc-metadata-${name}`) ?? this.#exchange.header(name);
  }

  respond(response: unknown): void {
    if (this.#isEnded) return;
    this.#entry.meter.sentCount += 1;
    this.#settle(GrpcCode.Ok);
    const body = toJsonPieces(this.#entry.method.response, response);
    respondWith(this.#exchange, 200, JSON_HEADERS, body);
  }

  get respondInParts(): Call['respondInParts'] {
    const exchange = this.#exchange;
    if (exchange.writeBytes === undefined) return undefined;
    return (sizeBytes) => {
      this.#entry.meter.sentCount += 1;
      this.#begin(200, { 'content-length': String(sizeBytes) });
      return (bytes) => {
        if (!this.#isEnded) exchange.writeBytes!(bytes);
      };
    };
  }

  send(response: unknown): void {
    if (this.#isEnded) return;
    this.#begin(200);
    this.#entry.meter.sentCount += 1;
    const line = `{"result":${toJson(this.#entry.method.response, response)}}\n`;
    this.#exchange.write(line);
    // Every watcher of an event gets a text of its own.
    countPassedBytes(line.length);
  }

  end(status: RpcStatus): void {
    if (this.#isEnded) return;
    const { code } = status;
    this.#settle(code);
    if (code === GrpcCode.Ok) {
      this.#begin(200);
      this.#exchange.end();
    } else if (this.#entry.method.streamsResponses) {
      this.#begin(httpStatusOf(code, this.#release));
      this.#exchange.write(errorLine(status, this.#release));
      this.#exchange.end();
    } else if (this.#hasHead) {
      if (this.#exchange.abort === undefined) this.outbox.evict();
      else this.#exchange.abort();
    } else respondError(this.#exchange, this.#release, status);
  }

  // ---- exchange events ----

  onBody(chunk: Buffer): void {
    if (this.#isDone()) return;
    if (this.#receiver === undefined) this.#bodyBytes += chunk.length;
    this.#splitter.push(chunk, (text) => {
      this.#dispatch(text);
      return !this.#isDone();
    });
    if (this.#isDone()) this.#share.hold(0);
    else this.#checkBuffered(0);
  }

  onBuffered(bytes: number): void {
    if (!this.#isEnded) this.#checkBuffered(bytes);
  }

  onEnd(): void {
    if (this.#isDone()) return;
    const rest = this.#splitter.rest();
    // An empty body is an empty request, except for a stream, which may have no requests.
    if (rest !== undefined || this.#receiver === undefined) this.#dispatch(rest ?? '');
    if (!this.#isDone()) this.#receiver?.onHalfClose();
  }

  /** A call in progress needs no more input, and a stream may wait before its first message. */
  mayBodyPause(): boolean {
    if (this.#isEnded) return false;
    return this.#hasRequest || (this.#receiver !== undefined && this.#splitter.bufferedBytes === 0);
  }

  /** Returns true if further input is ignored, as after the end or a method's only request. */
  #isDone(): boolean {
    return (
      this.#isEnded || this.#ignoresInput || (this.#receiver === undefined && this.#hasRequest)
    );
  }

  onClosed(): void {
    if (this.#isEnded) return;
    this.#settle(GrpcCode.Canceled);
    this.onEnded?.();
  }

  /**
   * Checks a partial body against the size limit and the memory budget.
   * @param transportBytes bytes that the transport holds, which count even if input is ignored
   */
  #checkBuffered(transportBytes: number): void {
    const isDone = this.#isDone();
    const bufferedBytes = transportBytes + (isDone ? 0 : this.#splitter.bufferedBytes);
    const bodyBytes = isDone ? 0 : this.#bodyBytes;
    if (Math.max(bufferedBytes, bodyBytes) > BODY_FACTOR_MAX * this.#share.messageBytesMax) {
      this.#rejectTooLarge();
      return;
    }
    try {
      this.#share.hold(bufferedBytes);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      this.#fail(error.status);
    }
  }

  /** Parses and dispatches one request. */
  #dispatch(text: string): void {
    if (this.#isEnded) return;
    const { method, handle } = this.#entry;
    let request: unknown;
    try {
      if (hasMoreParts(text, JSON_PARTS_MAX))
        throw new TooManyPartsError(JSON_PARTS_MAX, 'JSON values');
      request = fromJson(method.request, text, TXN_PARTS_MAX);
    } catch (error) {
      if (error instanceof TooManyPartsError) return this.#fail(statusOfParts(method, error));
      if (!(error instanceof JsonError)) throw error;
      this.#rejectMalformed(error.message);
      return;
    }
    const { messageBytesMax } = this.#share;
    if (text.length > messageBytesMax) {
      const { length } = encodeBorrowed(method.request, request);
      if (length > messageBytesMax) {
        const reason = `larger than max (${length} vs. ${messageBytesMax})`;
        const message = `trying to send message ${reason}`;
        this.#fail({ code: GrpcCode.ResourceExhausted, message });
        return;
      }
    }
    this.#hasRequest = true;
    this.#entry.meter.receivedCount += 1;
    this.#span?.onRequest(request);
    if (this.#receiver === undefined) handle?.(request, this, text.length);
    else if (this.#backlogGuard.isTooFast(this.queuedBytes)) this.#fail(UNREAD);
    else this.#receiver.onMessage(request);
  }

  /**
   * Handles a malformed request. As in etcd, a stream's first request fails with Unknown (a server
   * error), and a later one ends the request stream.
   */
  #rejectMalformed(message: string): void {
    if (this.#receiver === undefined) {
      this.#fail({ code: GrpcCode.InvalidArgument, message });
      return;
    }
    if (this.#hasRequest || this.#hasHead) {
      this.#ignoresInput = true;
      this.#share.hold(0);
      this.#receiver.onHalfClose();
      return;
    }
    this.#settle(GrpcCode.Unknown);
    this.onEnded?.();
    respondError(this.#exchange, this.#release, { code: GrpcCode.Unknown, message });
  }

  #rejectTooLarge(): void {
    this.#settle(GrpcCode.ResourceExhausted);
    this.onEnded?.();
    respondText(this.#exchange, 413, 'Request Entity Too Large\n');
  }

  #fail(status: RpcStatus): void {
    if (this.#isEnded) return;
    this.end(status);
    this.onEnded?.();
  }

  #begin(status: number, more?: HttpHeaders): void {
    if (this.#hasHead) return;
    this.#hasHead = true;
    this.#exchange.respond(status, { ...headersOfStatus(status), ...JSON_HEADERS, ...more });
  }

  #settle(code: GrpcCode): void {
    this.#isEnded = true;
    this.pendingRequests.end();
    this.#entry.meter.handled(code, this.#startedMs);
    this.#span?.onEnd(code);
    this.#share.hold(0);
    this.#timer?.cancel();
  }
}
