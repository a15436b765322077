/**
 * Encodes protobuf messages using the schema tables. Fields are in ascending order of number, and
 * zero values are omitted.
 *
 * The encoder writes backwards, so a message's length is known by the time its prefix is written.
 * This needs no sizing pass and moves no bytes.
 */

import { assert } from '../../base/assert.ts';
import { type Field, Kind, type Message, type MessageType } from './schema.ts';
import { HIGH_WORD, WireType } from './wire.ts';

const START_BYTES = 1024;

/** For a message of at least this size, the caller gets the write buffer instead of a copy. */
const ZERO_COPY_BYTES_MIN = 256 * 1024;

/** Maximum size of the buffer that is kept for the next message. It still grows on demand. */
const RETAINED_BYTES_MAX = 4 * 1024 * 1024;

/** Up to this size, a loop copies faster than a call into the engine. */
const COPY_LOOP_BYTES_MAX = 24;

/** Splits a bigint into words. Arithmetic would allocate three more bigints. */
const wide = new DataView(new ArrayBuffer(8));

/** A buffer that is filled from the end to the start and reused between messages. */
class ReverseWriter {
  #bytes: Buffer = Buffer.allocUnsafeSlow(START_BYTES);
  /** Offset at which the written bytes start. */
  #start = START_BYTES;

  /** Bytes written. */
  get count(): number {
    return this.#bytes.length - this.#start;
  }

  /** Discards the written bytes, releases an oversized buffer, and makes room for a message. */
  clear(expectedBytes: number = 0): void {
    if (this.#bytes.length > RETAINED_BYTES_MAX) this.#bytes = Buffer.allocUnsafeSlow(START_BYTES);
    this.#start = this.#bytes.length;
    this.#reserve(expectedBytes);
  }

  /**
   * Returns the written bytes, preceded by `headroomBytes` of free space, in a buffer that the
   * caller owns. Large messages tend to come in similar sizes, so the replacement buffer is as
   * large.
   */
  take(headroomBytes: number): Buffer {
    this.#reserve(headroomBytes);
    const bytes = this.#bytes.subarray(this.#start - headroomBytes);
    const { length } = bytes;
    if (length < ZERO_COPY_BYTES_MIN || 2 * length < this.#bytes.length) {
      const copy = Buffer.allocUnsafe(length);
      copy.set(bytes);
      return copy;
    }
    this.#bytes = Buffer.allocUnsafeSlow(Math.min(length + (length >> 3), RETAINED_BYTES_MAX));
    this.#start = this.#bytes.length;
    return bytes;
  }

  /** Returns a view of the written bytes, valid until the next write. */
  view(): Buffer {
    return this.#bytes.subarray(this.#start);
  }

  bytes(source: Uint8Array): void {
    const count = source.length;
    this.#reserve(count);
    const at = this.#start - count;
    if (count <= COPY_LOOP_BYTES_MAX) {
      const target = this.#bytes;
      for (let i = 0; i < count; i += 1) target[at + i] = source[i]!;
    } else {
      this.#bytes.set(source, at);
    }
    this.#start = at;
  }

  text(value: string): void {
    const count = Buffer.byteLength(value);
    this.#reserve(count);
    this.#start -= count;
    this.#bytes.write(value, this.#start, count, 'utf8');
  }

  /** Writes an unsigned varint from 0 to 2^53 - 1. */
  varint(value: number): void {
    if (value < 0x80) {
      this.#reserve(1);
      this.#start -= 1;
      this.#bytes[this.#start] = value;
      return;
    }
    this.#words(Math.floor(value / HIGH_WORD), value >>> 0);
  }

  /** Writes a 64-bit varint given as two 32-bit words. */
  #words(high: number, low: number): void {
    const bits = high === 0 ? 32 - Math.clz32(low) : 64 - Math.clz32(high);
    const count = Math.max(1, Math.ceil(bits / 7));
    this.#reserve(count);
    let at = this.#start - count;
    this.#start = at;
    const bytes = this.#bytes;
    for (let slot = 1; slot < count; slot += 1) {
      bytes[at] = (low & 0x7f) | 0x80;
      at += 1;
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    bytes[at] = low & 0x7f;
  }

  /** Writes a signed integer as a varint. Negative values take ten bytes. */
  signed(value: number): void {
    if (value >= 0) this.varint(value);
    else this.big(BigInt(value));
  }

  /** Writes a signed or unsigned bigint as a varint. */
  big(value: bigint): void {
    wide.setBigInt64(0, value);
    this.#words(wide.getUint32(0), wide.getUint32(4));
  }

  #reserve(count: number): void {
    if (count <= this.#start) return;
    const used = this.count;
    const grown = Buffer.allocUnsafeSlow(Math.max(this.#bytes.length * 2, used + count));
    this.#bytes.copy(grown, grown.length - used, this.#start);
    this.#bytes = grown;
    this.#start = grown.length - used;
  }
}

const writer = new ReverseWriter();

/** Encodes a message. @returns a view that is valid until the next call */
export function encodeBorrowed<T>(type: MessageType<T>, message: T): Buffer {
  writer.clear();
  writeMessage(type, message as Message);
  return writer.view();
}

/**
 * Encodes a message. @returns a caller-owned buffer that starts with `headroomBytes` of free space
 */
export function encode<T>(type: MessageType<T>, message: T, headroomBytes = 0): Buffer {
  writer.clear();
  writeMessage(type, message as Message);
  return writer.take(headroomBytes);
}

/**
 * Encodes one repeated field on its own. Protobuf allows fields in any order, so the result can be
 * appended to any number of messages that omit the field.
 *
 * @param expectedBytes an estimate of the size. Without it, the buffer doubles as it fills,
 *   and leaves garbage of up to twice the result's size.
 */
export function encodeField<T>(
  type: MessageType<T>,
  name: keyof T,
  values: readonly unknown[],
  expectedBytes: number = 0,
): Buffer {
  const field = type.fields.find((each) => each.name === name);
  assert(
    field?.isRepeated === true,
    'a field that is encoded separately is a repeated field',
    name,
  );
  writer.clear(expectedBytes);
  writeRepeated(field, values);
  return writer.take(0);
}

/**
 * Encodes the start of a field that holds a message. The caller appends `restBytes` of further
 * fields of that inner message, which the length prefix includes.
 */
export function encodeFieldHead<T, Name extends keyof T>(
  type: MessageType<T>,
  name: Name,
  value: NonNullable<T[Name]>,
  restBytes: number,
): Buffer {
  const field = type.fields.find((each) => each.name === name);
  assert(field?.message !== undefined, 'a field that is encoded in parts is a message', name);
  writer.clear();
  writeMessage(field.message, value as Message);
  writer.varint(writer.count + restBytes);
  writer.varint((field.number << 3) | WireType.Sized);
  return writer.take(0);
}

function writeMessage(type: MessageType, message: Message): void {
  const { fields } = type;
  for (let slot = fields.length - 1; slot >= 0; slot -= 1) {
    const field = fields[slot]!;
    const value = message[field.name];
    if (value === undefined) continue;
    if (!field.isRepeated) writeField(field, value, field.oneof !== undefined);
    else writeRepeated(field, value as readonly unknown[]);
  }
}

function writeRepeated(field: Field, values: readonly unknown[]): void {
  if (values.length === 0) return;
  if (field.kind >= Kind.String) {
    for (let slot = values.length - 1; slot >= 0; slot -= 1) writeField(field, values[slot], true);
    return;
  }
  const before = writer.count;
  for (let slot = values.length - 1; slot >= 0; slot -= 1) writeScalar(field.kind, values[slot]);
  writer.varint(writer.count - before);
  writer.varint((field.number << 3) | WireType.Sized);
}

function writeField(field: Field, value: unknown, isZeroWritten: boolean): void {
  const { kind, number } = field;
  if (kind < Kind.String) {
    if (!isZeroWritten && (value === 0 || value === false || value === 0n)) return;
    writeScalar(kind, value);
    writer.varint((number << 3) | WireType.Varint);
    return;
  }
  const before = writer.count;
  if (kind === Kind.Message) writeMessage(field.message!, value as Message);
  else {
    if (!isZeroWritten && (value as Uint8Array | string).length === 0) return;
    if (kind === Kind.Bytes) writer.bytes(value as Uint8Array);
    else writer.text(value as string);
  }
  writer.varint(writer.count - before);
  writer.varint((number << 3) | WireType.Sized);
}

function writeScalar(kind: Kind, value: unknown): void {
  switch (kind) {
    case Kind.Bool:
      return writer.varint(value === true ? 1 : 0);
    case Kind.Int32:
    case Kind.Uint32:
    case Kind.Int64Number:
    case Kind.Uint64Number:
      return writer.signed(value as number);
    case Kind.Int64:
    case Kind.Uint64:
      return writer.big(value as bigint);
    default:
      assert(false, 'a scalar field is a number or a boolean', kind);
  }
}
