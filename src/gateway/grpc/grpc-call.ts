/**
 * A gRPC call on an HTTP/2 stream (see the "gRPC over HTTP2" specification).
 *
 * A request is HEADERS, then messages in DATA. A response is HEADERS, messages in DATA, then
 * trailers with the status. A response without messages carries the status in its first HEADERS.
 */

import { GrpcCode, type RpcStatus } from '../../../include/gateway.ts';
import { TXN_PARTS_MAX } from '../../../include/kvstore.ts';
import type { ForwardedPrincipal } from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { decode } from '../../etcd/protobuf/decode.ts';
import { encode } from '../../etcd/protobuf/encode.ts';
import { TooManyPartsError } from '../../etcd/protobuf/schema.ts';
import { ProtobufError } from '../../etcd/protobuf/wire.ts';
import { BacklogGuard, UNREAD } from '../calls/backlog-guard.ts';
import type { Budget } from '../calls/budget.ts';
import { type Call, OK, type Receiver, RpcError, statusOfParts } from '../calls/call.ts';
import type { CallSpan } from '../calls/call-span.ts';
import { CLIENT_VERSION_HEADER } from '../calls/client-versions.ts';
import type { MethodEntry } from '../calls/methods.ts';
import type { Outbox } from '../calls/outbox.ts';
import { PendingRequests } from '../calls/pending-requests.ts';
import type { ConnectionIdentity } from '../calls/principal.ts';
import { type Header, writeHeaderBlock } from '../http2/hpack.ts';
import { SHARED_BYTES_MIN } from '../http2/output.ts';
import type { Http2Stream, StreamListener } from '../http2/stream.ts';
import { type Inflation, MessageInflater } from './inflation.ts';
import { MessageReader } from './message-reader.ts';
import { deadlineMs } from './timeout.ts';

/** Matches gRPC content types, with an optional codec suffix. */
const GRPC_TYPE = /^application\/grpc(?:$|[+;])/;

const GRPC = 'application/grpc';

const RESPONSE_HEAD: Buffer = writeHeaderBlock(responseHeaders(GRPC));
const TRAILER_OK: Buffer = writeHeaderBlock([
  ['grpc-status', '0'],
  ['grpc-message', ''],
]);

const PREFIX_BYTES = 5;

/** Data derived from a call's headers. Most calls on a connection share one instance. */
export type CallHead = {
  readonly metadata: ReadonlyMap<string, string>;
  /** The encoded response header block. */
  readonly responseHead: Buffer;
};

/** What the calls of a gateway thread share. */
export type CallResources = {
  readonly budget: Budget;
  readonly inflation: Inflation;
  readonly clock: Pick<Clock, 'after'>;
};

/** A call received over gRPC. */
export class GrpcCall implements Call, StreamListener {
  onEnded: (() => void) | undefined = undefined;
  onDrain: () => void = () => {};
  readonly pendingRequests: PendingRequests = new PendingRequests();
  readonly principal: ForwardedPrincipal | undefined;
  readonly origin: string;

  readonly #stream: Http2Stream;
  readonly #head: CallHead;
  readonly #entry: MethodEntry;
  readonly #reader: MessageReader;
  /** Set if the request may use gzip. */
  readonly #inflater: MessageInflater | undefined;
  #receiver: Receiver | undefined = undefined;
  #timer: Timer | undefined = undefined;
  readonly #backlogGuard: BacklogGuard = new BacklogGuard();
  #hasRequest = false;
  #hasHead = false;
  #isEnded = false;
  readonly #startedMs: number;
  readonly #span: CallSpan | undefined;

  constructor(
    stream: Http2Stream,
    head: CallHead,
    entry: MethodEntry,
    { principal, origin }: ConnectionIdentity,
    { budget, inflation, clock }: CallResources,
  ) {
    this.principal = principal;
    this.origin = origin;
    this.#stream = stream;
    this.#head = head;
    this.#entry = entry;
    this.#startedMs = entry.meter.started(this.metadata(CLIENT_VERSION_HEADER));
    this.#span = entry.trace?.(this);
    const encoding = this.metadata('grpc-encoding');
    this.#reader = new MessageReader(budget, encoding);
    this.#inflater = encoding === 'gzip' ? this.#createInflater(inflation) : undefined;
    const timeoutMs = deadlineMs(this.metadata('grpc-timeout'));
    if (timeoutMs !== undefined) this.#timer = clock.after(timeoutMs, () => this.#onDeadline());
    this.#receiver = entry.open?.(this);
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  get outbox(): Outbox {
    return this.#stream.outbox;
  }

  get queuedBytes(): number {
    return this.#stream.queuedBytes;
  }

  metadata(name: string): string | undefined {
    return this.#head.metadata.get(name);
  }

  respond(response: unknown): void {
    this.send(response);
    this.end(OK);
  }

  send(response: unknown): void {
    if (this.#isEnded) return;
    this.#begin();
    this.#stream.write(framed(encode(this.#entry.method.response, response, PREFIX_BYTES)));
  }

  sendEncoded(response: unknown, ...fields: Buffer[]): void {
    if (this.#isEnded) return;
    this.#begin();
    const bytes = encode(this.#entry.method.response, response, PREFIX_BYTES);
    let fieldsBytes = 0;
    for (const part of fields) fieldsBytes += part.length;
    const head = framed(bytes, fieldsBytes);
    if (fieldsBytes < SHARED_BYTES_MIN) return this.#stream.write(Buffer.concat([head, ...fields]));
    this.#stream.write(head);
    for (const part of fields) this.#stream.write(part);
  }

  respondInParts(sizeBytes: number): (bytes: Buffer) => void {
    this.#begin();
    this.#stream.write(framed(Buffer.alloc(PREFIX_BYTES), sizeBytes));
    return (bytes) => {
      if (!this.#isEnded) this.#stream.write(bytes);
    };
  }

  afterSent(onDone: () => void): void {
    this.#stream.afterSent(onDone);
  }

  /** Sends the response headers if needed, and counts a response message. */
  #begin(): void {
    if (!this.#hasHead) {
      this.#hasHead = true;
      this.#stream.respond(this.#head.responseHead);
    }
    this.#entry.meter.sentCount += 1;
  }

  end(status: RpcStatus): void {
    if (this.#isEnded) return;
    const { code } = status;
    this.#settle(code);
    if (!this.#hasHead) {
      rejectStream(this.#stream, status);
    } else if (code === GrpcCode.Ok) this.#stream.end(TRAILER_OK);
    else this.#stream.end(writeHeaderBlock(statusHeaders(status)));
  }

  // ---- stream events ----

  onData(chunk: Buffer): void {
    if (this.#isEnded) return;
    try {
      this.#reader.push(chunk, this.#onMessage);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      this.#fail(error.status);
    }
  }

  onEnd(): void {
    if (this.#inflater === undefined) this.#onRequestEnd();
    else this.#inflater.end();
  }

  #onRequestEnd(): void {
    if (this.#isEnded) return;
    if (this.#reader.isUnfinished) {
      this.#fail({ code: GrpcCode.Unknown, message: 'unexpected EOF' });
    } else if (this.#receiver !== undefined) this.#receiver.onHalfClose();
    else if (!this.#hasRequest) {
      this.#fail({ code: GrpcCode.Unknown, message: 'EOF' });
    }
  }

  onClosed(): void {
    if (this.#isEnded) return;
    this.#settle(GrpcCode.Canceled);
    this.onEnded?.();
  }

  #createInflater(inflation: Inflation): MessageInflater {
    return new MessageInflater(inflation, {
      onMessage: (message) => this.#onRequest(message, 0, message.length),
      onEnd: () => this.#onRequestEnd(),
      onError: ({ status }) => this.#fail(status),
    });
  }

  readonly #onMessage = (buffer: Buffer, start: number, end: number, isGzip: boolean): void => {
    // Like grpc-go, ignore further messages on a single-request method.
    if (this.#isEnded || (this.#hasRequest && this.#receiver === undefined)) return;
    this.#hasRequest = true;
    if (this.#inflater === undefined) this.#onRequest(buffer, start, end);
    else this.#inflater.push(buffer.subarray(start, end), isGzip);
  };

  #onRequest(buffer: Buffer, start: number, end: number): void {
    this.#entry.meter.receivedCount += 1;
    let request: unknown;
    try {
      request = decode(this.#entry.method.request, buffer, start, end, TXN_PARTS_MAX);
    } catch (error) {
      if (error instanceof TooManyPartsError)
        return this.#fail(statusOfParts(this.#entry.method, error));
      if (!(error instanceof ProtobufError)) throw error;
      const message = `grpc: error unmarshalling request: ${error.message}`;
      this.#fail({ code: GrpcCode.Internal, message });
      return;
    }
    this.#span?.onRequest(request);
    if (this.#receiver !== undefined) {
      if (this.#backlogGuard.isTooFast(this.queuedBytes)) this.#fail(UNREAD);
      else this.#receiver.onMessage(request);
    } else this.#entry.handle?.(request, this, end - start);
  }

  #onDeadline(): void {
    this.#fail({ code: GrpcCode.DeadlineExceeded, message: 'context deadline exceeded' });
  }

  /** Ends the call for a transport-level reason and notifies its service. */
  #fail(status: RpcStatus): void {
    if (this.#isEnded) return;
    this.end(status);
    this.onEnded?.();
  }

  #settle(code: GrpcCode): void {
    this.#isEnded = true;
    this.pendingRequests.end();
    this.#entry.meter.handled(code, this.#startedMs);
    this.#span?.onEnd(code);
    this.#timer?.cancel();
    this.#reader.clear();
    this.#inflater?.close();
  }
}

/** Returns true for a gRPC content type. */
export function isGrpc(contentType: string): boolean {
  return GRPC_TYPE.test(contentType);
}

/** Returns the response header block, which echoes the request's content type. */
export function responseHeadOf(contentType: string = GRPC): Buffer {
  return contentType === GRPC ? RESPONSE_HEAD : writeHeaderBlock(responseHeaders(contentType));
}

function contentTypeOf(stream: Http2Stream): string {
  for (const [name, value] of stream.headers) if (name === 'content-type') return value;
  return GRPC;
}

function responseHeaders(contentType: string): Header[] {
  return [
    [':status', '200'],
    ['content-type', contentType],
  ];
}

/** Fills in a message's reserved prefix. @param moreBytes message bytes that are sent separately */
function framed(bytes: Buffer, moreBytes = 0): Buffer {
  bytes[0] = 0;
  bytes.writeUInt32BE(bytes.length - PREFIX_BYTES + moreBytes, 1);
  return bytes;
}

/** Ends a stream with a trailers-only response. */
export function rejectStream(stream: Http2Stream, status: RpcStatus): void {
  const headers = [...responseHeaders(contentTypeOf(stream)), ...statusHeaders(status)];
  stream.respond(writeHeaderBlock(headers), true);
}

function statusHeaders({ code, message }: RpcStatus): [name: string, value: string][] {
  return [
    ['grpc-status', String(code)],
    ['grpc-message', encodeMessage(message)],
  ];
}

/** Percent-encodes `%` and every byte that is not printable ASCII, for `grpc-message`. */
function encodeMessage(message: string): string {
  if (/^[ -$&-~]*$/.test(message)) return message;
  let text = '';
  for (const byte of Buffer.from(message)) {
    const isPlain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    text += isPlain
      ? String.fromCharCode(byte)
      : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return text;
}
