/**
 * Decodes protobuf messages using the schema tables.
 *
 * Unknown fields are skipped, and the last member of a oneof wins. Strings are copied, while bytes
 * fields are views of the input buffer.
 *
 * Limits: messages nest at most MESSAGE_DEPTH_MAX deep, and nothing is allocated for a length that
 * exceeds the buffer. Source: the protobuf encoding specification.
 */

import { keepShape } from '../../base/keep-shape.ts';
import { type Field, Kind, type Message, type MessageType, TooManyPartsError } from './schema.ts';
import { checkDepth, HIGH_WORD, ProtobufError, WireReader, WireType } from './wire.ts';

const NEGATIVE_HIGH_MIN = 0x8000_0000;

/** The list elements of the message being decoded, and their limit. Decoding is synchronous. */
const elements = { count: 0, countMax: 0 };

/**
 * Decodes a message.
 * @param elementsMax limits the elements of all its lists together
 * @throws ProtobufError, TooManyPartsError
 */
export function decode<T>(
  type: MessageType<T>,
  buffer: Buffer,
  start: number,
  end: number,
  elementsMax: number = end - start,
): T {
  elements.count = 0;
  elements.countMax = elementsMax;
  return readMessage(keepShape(new WireReader(buffer, start)), type, end, 1) as T;
}

/** Adds a list element. Two bytes of input can become an object of hundreds. */
function append(list: unknown, value: unknown): void {
  elements.count += 1;
  if (elements.count > elements.countMax) throw new TooManyPartsError(elements.countMax);
  (list as unknown[]).push(value);
}

function readMessage(
  reader: WireReader<Buffer>,
  type: MessageType,
  end: number,
  depth: number,
): Message {
  checkDepth(depth);
  const message = type.create() as Message;
  const { byNumber } = type;
  while (reader.position < end) {
    reader.readTag(end);
    if (reader.field === 0) {
      const number = reader.low >>> 3;
      throw new ProtobufError(`proto: ${shortName(type)}: illegal tag ${number} (wire type)`);
    }
    const field = byNumber[reader.field];
    if (field === undefined) reader.skipValue(end, depth);
    else readField(reader, type, message, field, end, depth);
  }
  return message;
}

function readField(
  reader: WireReader<Buffer>,
  type: MessageType,
  message: Message,
  field: Field,
  end: number,
  depth: number,
): void {
  const { kind, name, isRepeated } = field;
  const { wireType } = reader;
  if (kind >= Kind.String) {
    if (wireType !== WireType.Sized) throw wrongWireType(wireType, name);
    const valueEnd = reader.readSizedEnd(end);
    const value = readSized(reader, field, valueEnd, depth);
    reader.position = valueEnd;
    if (isRepeated) append(message[name], value);
    else setField(type, message, field, value);
  } else if (wireType === WireType.Varint) {
    const value = readScalar(reader, kind, end);
    if (isRepeated) append(message[name], value);
    else setField(type, message, field, value);
  } else if (wireType === WireType.Sized && isRepeated) {
    const valueEnd = reader.readSizedEnd(end);
    const values = message[name];
    while (reader.position < valueEnd) append(values, readScalar(reader, kind, valueEnd));
  } else throw wrongWireType(wireType, name);
}

function readSized(reader: WireReader<Buffer>, field: Field, end: number, depth: number): unknown {
  const { bytes, position } = reader;
  if (field.kind === Kind.Bytes) return bytes.subarray(position, end);
  if (field.kind === Kind.String) return bytes.toString('utf8', position, end);
  return readMessage(reader, field.message!, end, depth + 1);
}

function readScalar(reader: WireReader, kind: Kind, end: number): unknown {
  reader.readVarint(end);
  const { low, high } = reader;
  switch (kind) {
    case Kind.Bool:
      return low !== 0 || high !== 0;
    case Kind.Int32:
      return low | 0;
    case Kind.Uint32:
      return low;
    case Kind.Int64Number:
      return high === 0 ? low : signedNumber(high, low);
    case Kind.Uint64Number:
      return Math.min(reader.number, Number.MAX_SAFE_INTEGER);
    case Kind.Uint64:
      return reader.uint64;
    default:
      return reader.int64;
  }
}

function setField(type: MessageType, message: Message, field: Field, value: unknown): void {
  const { name, oneof } = field;
  if (oneof !== undefined) {
    for (const other of type.fields) {
      if (other.oneof === oneof && other !== field) message[other.name] = undefined;
    }
  }
  message[name] = value;
}

/** Converts a signed 64-bit value to a number, clamped to the safe integer range. */
function signedNumber(high: number, low: number): number {
  if (high < NEGATIVE_HIGH_MIN) return Math.min(high * HIGH_WORD + low, Number.MAX_SAFE_INTEGER);
  return Math.max((high - HIGH_WORD) * HIGH_WORD + low, Number.MIN_SAFE_INTEGER);
}

function shortName(type: MessageType): string {
  return type.name.slice(type.name.lastIndexOf('.') + 1);
}

function wrongWireType(wireType: number, name: string): ProtobufError {
  return new ProtobufError(`proto: wrong wireType = ${wireType} for field ${goName(name)}`);
}

/** Returns a field's name in Go's generated code: `range_end` becomes RangeEnd. */
function goName(name: string): string {
  return name.replace(/(?:^|_)([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
