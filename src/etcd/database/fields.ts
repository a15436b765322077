/**
 * An in-place protobuf field reader for etcd's files. Every database record passes through it, so
 * it allocates nothing for a field unless the caller requests the value.
 */

import { corruptFileError } from '../corruption.ts';

/** Protobuf wire types. */
export const Wire = { Varint: 0, Fixed64: 1, Bytes: 2, Fixed32: 5 } as const;

const EMPTY = Buffer.alloc(0);

/** Iterates over the fields of a protobuf message. */
export class FieldReader {
  /** The field number and wire type of the current field. */
  field = 0;
  wire = 0;
  /** The current varint, as two 32-bit halves. */
  #low = 0;
  #high = 0;
  #bytes: Buffer = EMPTY;
  /** Offset of the current field's bytes, which end where the next field starts. */
  #start = 0;
  #offset = 0;
  /** Where the message ends. */
  #messageEnd = 0;

  /** Start offset of the current field's bytes in the buffer passed to `open`. */
  get start(): number {
    return this.#start;
  }

  /** End offset of the current field's bytes. */
  get end(): number {
    return this.#offset;
  }

  /** Starts reading the message in `bytes` from `start` to `end`. The buffer is borrowed. */
  open(bytes: Buffer, start = 0, end: number = bytes.length): this {
    this.#bytes = bytes;
    this.#offset = start;
    this.#messageEnd = end;
    return this;
  }

  /** Advances to the next field; returns false at the end. @throws KvorumError FrameMalformed */
  next(): boolean {
    if (this.#offset === this.#messageEnd) return false;
    this.#varint();
    this.field = this.#low >>> 3;
    this.wire = this.#low & 7;
    if (this.wire === Wire.Varint) this.#varint();
    else if (this.wire === Wire.Bytes) {
      this.#varint();
      this.#skip(this.number);
    } else if (this.wire === Wire.Fixed64) this.#skip(8);
    else if (this.wire === Wire.Fixed32) this.#skip(4);
    else throw corruptFileError(`a field travels in way ${this.wire}`);
    return true;
  }

  /** The varint as an unsigned number. Values above 2^53 are inexact. */
  get number(): number {
    return this.#high * 0x1_0000_0000 + this.#low;
  }

  /** The varint as an int64. */
  get int64(): bigint {
    // Most values are small, and combining two halves into a bigint is slow.
    if (this.#high === 0) return BigInt(this.#low);
    return BigInt.asIntN(64, (BigInt(this.#high) << 32n) | BigInt(this.#low));
  }

  /** The field's bytes, as a view. */
  get bytes(): Buffer {
    if (this.wire !== Wire.Bytes) throw corruptFileError(`field ${this.field} has no bytes`);
    return this.#bytes.subarray(this.#start, this.#offset);
  }

  #skip(sizeBytes: number): void {
    this.#start = this.#offset;
    this.#offset += sizeBytes;
    if (this.#offset > this.#messageEnd) throw corruptFileError(`field ${this.field} is cut short`);
  }

  #varint(): void {
    const bytes = this.#bytes;
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      if (this.#offset === this.#messageEnd) throw corruptFileError('a message is cut short');
      const byte = bytes[this.#offset]!;
      this.#offset += 1;
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >> 4;
      } else high |= bits << (shift - 32);
      if (byte < 0x80) {
        this.#low = low >>> 0;
        this.#high = high >>> 0;
        return;
      }
    }
    throw corruptFileError('a number has more than 10 bytes');
  }
}
