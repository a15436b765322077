/**
 * The load generator's client for etcd's gRPC API: prebuilt HTTP/2 frames on a raw socket.
 *
 * A request is HEADERS and DATA (the five-byte gRPC prefix, then the protobuf message), with the
 * stream id and key digits patched in. A unary response is HEADERS, DATA, and HEADERS with
 * END_STREAM. A failed call has no DATA (a trailers-only response), so the frame headers are enough
 * to detect success. Only a transaction's response is parsed, to see whether its compares
 * succeeded.
 */

import { ETCD_METHODS, etcdRequestBody } from '../../support/wire/etcd-messages.ts';
import { H2Connection } from '../../support/wire/http2-connection.ts';
import {
  grpcHeaderBlocks,
  H2Flag,
  H2Type,
  h2Frame,
  h2Opening,
} from '../../support/wire/http2-frames.ts';
import { findField, writePaddedVarint } from '../../support/wire/protobuf.ts';
import {
  type Answered,
  KEY_BYTES,
  keyOf,
  keyOffsetsOf,
  Operation,
  patchKey,
  type Wire,
} from '../../support/wire/wire.ts';

/** Size of the table of streams. No load has nearly this many in flight on a connection. */
const STREAMS_REMEMBERED = 1 << 13;

const GRPC_ENVELOPE_BYTES = 5;

/**
 * Code of a reset that follows a complete response (RFC 9113 section 8.1). etcd sometimes sends one
 * when its response is ready before it has seen the end of the request.
 */
const H2_NO_ERROR = 0;

/** The `succeeded` field of TxnResponse. */
const SUCCEEDED_FIELD = 2;

/** Size of the tag between a compare's key and its version. */
const VERSION_TAG_BYTES = 1;

/** A request's bytes before the stream ids, key and numbers are patched in. */
type Template = {
  readonly bytes: Buffer;
  readonly dataOffset: number;
  readonly keyOffsets: readonly number[];
};

/**
 * Creates the client side of one connection.
 *
 * @param value the value of puts; the response to a get must be at least this long
 */
export function createEtcdWire(operation: Operation, value: Buffer, authority: string): Wire {
  const wire = new EtcdWire(operation, value, authority);
  return {
    opening: h2Opening(),
    requestBytesMax: wire.requestBytesMax,
    request: (out, offset, slot, keyNumber, version) =>
      wire.request(out, offset, slot, keyNumber, version),
    read: (bytes, answered) => wire.read(bytes, answered),
    takeOwed: () => wire.connection.takeOwed(),
    lastFailure: () => wire.failure,
  };
}

class EtcdWire {
  readonly requestBytesMax: number;
  readonly connection: H2Connection;
  failure = 'none';
  readonly #operation: Operation;
  readonly #first: Template;
  readonly #next: Template;
  readonly #dataBytesMin: number;
  readonly #requestDataBytes: number;
  readonly #slots = new Uint32Array(STREAMS_REMEMBERED);
  readonly #dataBytes = new Uint32Array(STREAMS_REMEMBERED);
  #stream = 1;
  #answered: Answered = () => undefined;

  constructor(operation: Operation, value: Buffer, authority: string) {
    const body = etcdRequestBody(operation, value);
    const blocks = grpcHeaderBlocks(ETCD_METHODS[operation], authority);
    const isGet =
      operation === Operation.GetLinearizable || operation === Operation.GetSerializable;
    this.#operation = operation;
    this.#first = templateOf(blocks.first, body);
    this.#next = templateOf(blocks.next, body);
    this.#dataBytesMin = isGet ? value.length : 1;
    this.#requestDataBytes = body.length;
    this.requestBytesMax = this.#first.bytes.length;
    this.connection = new H2Connection({
      data: (stream, bytes, start, end) => this.#onData(placeOf(stream), bytes, start, end),
      headers: (stream, isLast, bytes, start, end) => {
        if (isLast) this.#onEnd(placeOf(stream), bytes, start, end);
      },
      reset: (stream, code) => {
        if (code === H2_NO_ERROR) return;
        this.failure = `stream reset, code ${code}`;
        this.#answered(this.#slots[placeOf(stream)]!, false);
      },
    });
  }

  request(out: Buffer, offset: number, slot: number, keyNumber: number, version: number): number {
    const stream = this.#stream;
    const template = stream === 1 ? this.#first : this.#next;
    const end = offset + template.bytes.length;
    template.bytes.copy(out, offset);
    out.writeUInt32BE(stream, offset + 5);
    out.writeUInt32BE(stream, offset + template.dataOffset + 5);
    for (const keyOffset of template.keyOffsets) patchKey(out, offset + keyOffset, keyNumber);
    if (this.#operation === Operation.CompareAndSwap) {
      const keyEnd = offset + template.keyOffsets[0]! + KEY_BYTES;
      writePaddedVarint(out, keyEnd + VERSION_TAG_BYTES, version);
    }
    const place = placeOf(stream);
    this.#slots[place] = slot;
    this.#dataBytes[place] = 0;
    this.#stream += 2;
    this.connection.spend(this.#requestDataBytes);
    return end;
  }

  read(bytes: Buffer, answered: Answered): number {
    this.#answered = answered;
    return this.connection.read(bytes);
  }

  #onData(place: number, bytes: Buffer, start: number, end: number): void {
    if (this.#operation === Operation.CompareAndSwap) {
      const message = start + GRPC_ENVELOPE_BYTES;
      if (findField(bytes, message, end, SUCCEEDED_FIELD) < 0) return;
    }
    this.#dataBytes[place] = this.#dataBytes[place]! + end - start;
  }

  #onEnd(place: number, bytes: Buffer, start: number, end: number): void {
    const isOk = this.#dataBytes[place]! >= this.#dataBytesMin;
    if (!isOk) this.failure = bytes.toString('latin1', start, end);
    this.#answered(this.#slots[place]!, isOk);
  }
}

/** Returns a stream's position in the table of streams. */
function placeOf(stream: number): number {
  return (stream >>> 1) & (STREAMS_REMEMBERED - 1);
}

/** Builds the HEADERS and DATA frames of one call, with stream id 0 as a placeholder. */
function templateOf(block: Buffer, body: Buffer): Template {
  const headers = h2Frame(H2Type.Headers, H2Flag.EndHeaders, 0, block);
  const data = h2Frame(H2Type.Data, H2Flag.EndStream, 0, body);
  const bytes = Buffer.concat([headers, data]);
  return { bytes, dataOffset: headers.length, keyOffsets: keyOffsetsOf(bytes, keyOf(0)) };
}
