/**
 * A cursor over a frame's body. Every read checks bounds and validates the value, so decoders
 * return only valid data. Errors name the bad field.
 */

import { NO_NODE, type NodeId } from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { readText } from '../../base/text.ts';

const NO_BYTES: Buffer = Buffer.alloc(0);

/** The largest high 32 bits of a counter that does not exceed 2^53 - 1. */
const HIGH_MAX = 0x1f_ffff;

/** Creates a FrameMalformed error that names the bad field. */
export function malformed(field: string, reason: string): KvorumError {
  return new KvorumError(ErrorCode.FrameMalformed, `malformed frame: ${field}: ${reason}`);
}

/** A cursor over a frame's body. All reads throw KvorumError FrameMalformed. */
export class BodyReader {
  #buffer: Buffer = NO_BYTES;
  #position = 0;
  #end = 0;

  /**
   * Caches the last id64 read. All replies on a connection carry the same one, and creating a
   * bigint costs 100 ns.
   */
  #idHigh = 0;
  #idLow = 0;
  #id = 0n;

  /** Starts reading the body buffer[start, end), which is borrowed until the next `open`. */
  open(buffer: Buffer, start: number, end: number): void {
    this.#buffer = buffer;
    this.#position = start;
    this.#end = end;
  }

  /** Bytes not read yet. */
  get leftBytes(): number {
    return this.#end - this.#position;
  }

  /**
   * Enters a nested part prefixed by its u32 length. Reads, including `rest`, stop at its end.
   *
   * @returns the value to pass to `leave`
   */
  enter(field: string): number {
    const length = this.u32(field);
    if (length > this.leftBytes)
      throw malformed(field, `${length} bytes declared, ${this.leftBytes} left`);
    const outerEnd = this.#end;
    this.#end = this.#position + length;
    return outerEnd;
  }

  /** Leaves a nested part. Throws if any of its bytes are unread. */
  leave(outerEnd: number): void {
    if (this.leftBytes !== 0) throw malformed('end', `${this.leftBytes} trailing bytes`);
    this.#end = outerEnd;
  }

  /** Finishes the body and releases the buffer. Throws if any bytes are unread. */
  close(): void {
    const left = this.leftBytes;
    this.#buffer = NO_BYTES;
    if (left !== 0) throw malformed('end', `${left} trailing bytes`);
  }

  /** Releases the body without reading the rest. */
  abandon(): void {
    this.#buffer = NO_BYTES;
  }

  u8(field: string): number {
    const at = this.#advance(1, field);
    return this.#buffer[at]!;
  }

  u16(field: string): number {
    return this.#buffer.readUInt16BE(this.#advance(2, field));
  }

  u32(field: string): number {
    return this.#buffer.readUInt32BE(this.#advance(4, field));
  }

  /** Reads a counter from 0 to 2^53 - 1. */
  u64(field: string): number {
    const at = this.#advance(8, field);
    const high = this.#buffer.readUInt32BE(at);
    if (high > HIGH_MAX) throw malformed(field, 'above 2^53 - 1');
    return high * 0x1_0000_0000 + this.#buffer.readUInt32BE(at + 4);
  }

  /** Reads a signed counter from -(2^53 - 1) to 2^53 - 1. */
  i64(field: string): number {
    const at = this.#advance(8, field);
    const high = this.#buffer.readInt32BE(at);
    const value = high * 0x1_0000_0000 + this.#buffer.readUInt32BE(at + 4);
    if (!Number.isSafeInteger(value)) throw malformed(field, 'beyond 2^53 - 1');
    return value;
  }

  /** Reads a finite IEEE 754 double. */
  f64(field: string): number {
    const value = this.#buffer.readDoubleBE(this.#advance(8, field));
    if (!Number.isFinite(value)) throw malformed(field, 'not a finite number');
    return value;
  }

  /** Reads an opaque unsigned 64-bit id. */
  id64(field: string): bigint {
    const at = this.#advance(8, field);
    const high = this.#buffer.readUInt32BE(at);
    const low = this.#buffer.readUInt32BE(at + 4);
    if (high !== this.#idHigh || low !== this.#idLow) {
      this.#idHigh = high;
      this.#idLow = low;
      this.#id = this.#buffer.readBigUInt64BE(at);
    }
    return this.#id;
  }

  /** Reads a lease id: 64 bits, signed as in etcd. */
  lease(field: string): bigint {
    const at = this.#advance(8, field);
    if (this.#buffer.readUInt32BE(at + 4) === 0 && this.#buffer.readUInt32BE(at) === 0) return 0n;
    return this.#buffer.readBigInt64BE(at);
  }

  /** Reads a boolean: one byte, 0 or 1. */
  flag(field: string): boolean {
    const value = this.u8(field);
    if (value > 1) throw malformed(field, `${value} is neither 0 nor 1`);
    return value === 1;
  }

  /** Reads one byte of flags. Bits outside `known` must be 0. */
  bits(field: string, known: number): number {
    const value = this.u8(field);
    if ((value & ~known) !== 0) throw malformed(field, `${value} has unknown bits`);
    return value;
  }

  /** Reads a one-byte enum value from 0 to `max`. */
  choice(field: string, max: number): number {
    const value = this.u8(field);
    if (value > max) throw malformed(field, `${value} exceeds ${max}`);
    return value;
  }

  /** Reads a node id that may be NO_NODE. */
  nodeOrNone(field: string): NodeId {
    const value = this.u32(field);
    return value === 0xffff_ffff ? NO_NODE : value;
  }

  /** Reads a node id that must not be NO_NODE. */
  node(field: string): NodeId {
    const value = this.u32(field);
    if (value === 0xffff_ffff) throw malformed(field, 'a node ID is required');
    return value;
  }

  /** Reads `count` bytes, as a view of the body. */
  bytes(field: string, count: number): Buffer {
    const at = this.#advance(count, field);
    return this.#buffer.subarray(at, at + count);
  }

  /** Reads bytes prefixed by their u32 length, as a view of the body. */
  sized(field: string): Buffer {
    return this.bytes(field, this.u32(field));
  }

  /** Reads all remaining bytes, as a view of the body. */
  rest(): Buffer {
    const at = this.#position;
    this.#position = this.#end;
    return this.#buffer.subarray(at, this.#end);
  }

  /** Reads UTF-8 text prefixed by its u16 length in bytes. */
  text(field: string): string {
    const length = this.u16(field);
    return this.textOf(field, length);
  }

  /** Reads `count` bytes of UTF-8 text. */
  textOf(field: string, count: number): string {
    const at = this.#advance(count, field);
    const text = readText(this.#buffer, at, at + count);
    if (text === undefined) throw malformed(field, 'not UTF-8');
    return text;
  }

  /**
   * Reads a u32 element count. Throws if the remaining bytes cannot hold that many elements of at
   * least `elementBytes` each.
   */
  count(field: string, elementBytes: number): number {
    const count = this.u32(field);
    if (count * elementBytes > this.leftBytes) {
      throw malformed(field, `${count} declared, ${this.leftBytes} bytes left`);
    }
    return count;
  }

  #advance(count: number, field: string): number {
    const at = this.#position;
    if (count > this.#end - at) {
      throw malformed(field, `${count} bytes needed, ${this.#end - at} left`);
    }
    this.#position = at + count;
    return at;
  }
}
