/**
 * Reads protobuf's wire format: tags, varints and length-delimited values. decode.ts builds
 * messages on it. Code without a schema, or that must not allocate, iterates with `nextField`.
 *
 * The web UI bundles this file, so it uses none of Node's APIs.
 * Source: the protobuf encoding specification.
 */

/** Maximum nesting depth: far more than any request needs, far less than the stack allows. */
export const MESSAGE_DEPTH_MAX = 100;

/** How a field's value is encoded. */
export const WireType = {
  Varint: 0,
  Fixed64: 1,
  Sized: 2,
  GroupStart: 3,
  GroupEnd: 4,
  Fixed32: 5,
} as const;

/** The weight of the upper 32 bits of a 64-bit value. */
export const HIGH_WORD = 0x1_0000_0000;

const VARINT_BYTES_MAX = 10;

/** A malformed message. The error text matches that of Go's protobuf. */
export class ProtobufError extends Error {
  override readonly name = 'ProtobufError';
}

/**
 * A cursor over borrowed bytes. Each method takes the offset at which the enclosing message ends,
 * and throws ProtobufError instead of reading beyond it.
 */
export class WireReader<Bytes extends Uint8Array = Uint8Array> {
  bytes: Bytes;
  /** Offset of the next byte to read. */
  position: number;
  /** The low and high 32 bits of the last varint read, both unsigned. */
  low = 0;
  high = 0;
  /** The field number and wire type of the last tag read. The number of an invalid tag is 0. */
  field = 0;
  wireType = 0;
  /** After `nextField`, the offset of a value that is not a varint. It ends at `position`. */
  valueStart = 0;

  constructor(bytes: Bytes, position = 0) {
    this.bytes = bytes;
    this.position = position;
  }

  /** The last varint as an unsigned number. Values above 2^53 are inexact. */
  get number(): number {
    return this.high * HIGH_WORD + this.low;
  }

  /** The last varint as a uint64. */
  get uint64(): bigint {
    // Most values are small, and combining two halves into a bigint is slow.
    if (this.high === 0) return this.low === 0 ? 0n : BigInt(this.low);
    return (BigInt(this.high) << 32n) | BigInt(this.low);
  }

  /** The last varint as an int64. */
  get int64(): bigint {
    return this.high === 0 ? this.uint64 : BigInt.asIntN(64, this.uint64);
  }

  /** Reads the next field's tag and value. Rejects groups. @returns false at `end` */
  nextField(end: number): boolean {
    if (this.position >= end) return false;
    this.readTag(end);
    if (this.field === 0) throw new ProtobufError('proto: illegal tag');
    this.#readValue(this.wireType, end);
    return true;
  }

  /** Reads a tag into `field` and `wireType`. */
  readTag(end: number): void {
    this.readVarint(end);
    this.field = this.high === 0 ? this.low >>> 3 : 0;
    this.wireType = this.low & 7;
  }

  /** Reads a length prefix and returns the offset at which the value ends. */
  readSizedEnd(end: number): number {
    this.readVarint(end);
    if (this.high !== 0)
      throw new ProtobufError('proto: negative length found during unmarshaling');
    const sizedEnd = this.position + this.low;
    if (sizedEnd > end) throw truncated();
    return sizedEnd;
  }

  /** Reads a varint into `low` and `high`. */
  readVarint(end: number): void {
    const { bytes } = this;
    let at = this.position;
    if (at >= end) throw truncated();
    const first = bytes[at]!;
    if (first < 0x80) {
      this.low = first;
      this.high = 0;
      this.position = at + 1;
      return;
    }
    let low = 0;
    let high = 0;
    for (let slot = 0; slot < VARINT_BYTES_MAX; slot += 1) {
      if (at >= end) throw truncated();
      const byte = bytes[at]!;
      at += 1;
      const bits = byte & 0x7f;
      if (slot < 4) low |= bits << (7 * slot);
      else if (slot === 4) {
        low |= bits << 28;
        high = bits >>> 4;
      } else high |= bits << (7 * slot - 32);
      if (byte < 0x80) {
        this.low = low >>> 0;
        this.high = high >>> 0;
        this.position = at;
        return;
      }
    }
    throw new ProtobufError('proto: integer overflow');
  }

  /** Skips the value of the last tag read. @param depth nesting depth of the enclosing message */
  skipValue(end: number, depth: number): void {
    if (this.wireType !== WireType.GroupStart) return this.#readValue(this.wireType, end);
    checkDepth(depth + 1);
    for (;;) {
      this.readTag(end);
      if ((this.wireType as number) === WireType.GroupEnd) return;
      this.skipValue(end, depth + 1);
    }
  }

  #readValue(wireType: number, end: number): void {
    switch (wireType) {
      case WireType.Varint:
        return this.readVarint(end);
      case WireType.Sized:
        return this.#advanceTo(this.readSizedEnd(end), end);
      case WireType.Fixed64:
        return this.#advanceTo(this.position + 8, end);
      case WireType.Fixed32:
        return this.#advanceTo(this.position + 4, end);
      default:
        throw new ProtobufError(`proto: illegal wireType ${wireType}`);
    }
  }

  #advanceTo(valueEnd: number, end: number): void {
    if (valueEnd > end) throw truncated();
    this.valueStart = this.position;
    this.position = valueEnd;
  }
}

/** @throws ProtobufError if messages or groups nest deeper than MESSAGE_DEPTH_MAX */
export function checkDepth(depth: number): void {
  if (depth > MESSAGE_DEPTH_MAX) throw new ProtobufError('proto: exceeded max recursion depth');
}

function truncated(): ProtobufError {
  return new ProtobufError('unexpected EOF');
}
