/**
 * Splits a request body into gRPC messages. Each is a compressed flag (1 byte), a length (u32) and
 * the payload.
 *
 * Limits: the budget's message size is checked before the payload is buffered. UNFINISHED_BYTES_MAX
 * bounds the partial messages of all calls that share the budget. Decompression stops at the same
 * message size.
 */

import { gunzipSync } from 'node:zlib';
import { GrpcCode } from '../../../include/gateway.ts';
import { Chunks } from '../../base/chunks.ts';
import { type Budget, BudgetShare } from '../calls/budget.ts';
import { RpcError } from '../calls/call.ts';

/** The size of a message's flag and length. */
export const HEAD_BYTES = 5;

/** Receives a complete message as a view of the pushed bytes. */
type OnMessage = (buffer: Buffer, start: number, end: number, isCompressed: boolean) => void;

/** Reads the messages of one request. */
export class MessageReader {
  readonly #share: BudgetShare;
  readonly #encoding: string;
  /** The partial message. Most calls never have one. */
  #parts: Chunks | undefined = undefined;
  /** Its size when complete, or HEAD_BYTES while that is not known. */
  #neededBytes = 0;

  /** @param encoding the `grpc-encoding` header, which names the compression algorithm */
  constructor(budget: Budget, encoding: string | undefined) {
    this.#share = new BudgetShare(budget);
    this.#encoding = encoding ?? 'identity';
  }

  /** Whether a partial message is buffered. */
  get isUnfinished(): boolean {
    return this.#parts !== undefined;
  }

  /**
   * Consumes the next chunk of the request.
   *
   * @throws RpcError
   */
  push(chunk: Buffer, onMessage: OnMessage): void {
    let buffer = chunk;
    if (this.#parts !== undefined) {
      if (this.#parts.length + chunk.length < this.#neededBytes) return this.#keep(chunk);
      buffer = this.#parts.take(chunk);
      this.clear();
    }
    let at = 0;
    while (at < buffer.length) {
      const hasHead = buffer.length - at >= HEAD_BYTES;
      const end = at + HEAD_BYTES + (hasHead ? this.#lengthAt(buffer, at) : 0);
      if (end > buffer.length) {
        this.#neededBytes = end - at;
        return this.#keep(buffer.subarray(at));
      }
      onMessage(buffer, at + HEAD_BYTES, end, buffer[at] !== 0);
      at = end;
    }
  }

  /** Discards any partial message. */
  clear(): void {
    this.#parts = undefined;
    this.#share.hold(0);
  }

  /** Buffers a copy of the bytes, since a view would pin the whole chunk. */
  #keep(bytes: Buffer): void {
    this.#parts ??= new Chunks();
    this.#parts.push(Buffer.from(bytes));
    this.#share.hold(this.#parts.length);
  }

  /** Returns the validated length from a message prefix. @throws RpcError */
  #lengthAt(buffer: Buffer, at: number): number {
    if (buffer[at] !== 0) checkCompression(buffer[at]!, this.#encoding);
    const length = buffer.readUInt32BE(at + 1);
    const { messageBytesMax } = this.#share;
    if (length <= messageBytesMax) return length;
    const reason = `grpc: received message larger than max (${length} vs. ${messageBytesMax})`;
    throw new RpcError(GrpcCode.ResourceExhausted, reason);
  }
}

/** Returns the contents of a compressed message. @throws RpcError */
export function decompress(message: Buffer, messageBytesMax: number): Buffer {
  try {
    return gunzipSync(message, { maxOutputLength: messageBytesMax });
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    if ('code' in error && error.code === 'ERR_BUFFER_TOO_LARGE') {
      const reason = 'grpc: received message after decompression larger than max';
      throw new RpcError(GrpcCode.ResourceExhausted, `${reason} ${messageBytesMax}`);
    }
    const reason = `grpc: failed to decompress the received message: ${error.message}`;
    throw new RpcError(GrpcCode.Internal, reason);
  }
}

/** Validates a nonzero compressed flag. Like etcd, kvorum accepts only gzip. @throws RpcError */
function checkCompression(flag: number, encoding: string): void {
  if (flag !== 1) {
    throw new RpcError(GrpcCode.Internal, `grpc: received unexpected payload format ${flag}`);
  }
  if (encoding === 'gzip') return;
  if (encoding === 'identity') {
    const reason = 'grpc: compressed flag set with identity or empty encoding';
    throw new RpcError(GrpcCode.Internal, reason);
  }
  const reason = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`;
  throw new RpcError(GrpcCode.Unimplemented, reason);
}
