/**
 * Converts protobuf messages to and from JSON as etcd does: proto field names, 64-bit integers as
 * decimal strings, bytes as base64 and enums by name. Zero values, empty lists and absent fields
 * are omitted. Requests may also use lowerCamelCase names and numeric integers and enums. Unknown
 * fields are ignored.
 */

import { messageOf } from '../../base/errors.ts';
import {
  type EnumType,
  type Field,
  Kind,
  type Message,
  type MessageType,
  TooManyPartsError,
} from './schema.ts';
import { MESSAGE_DEPTH_MAX } from './wire.ts';

/** The least and the greatest value of each integer type. */
type Bounds = readonly [min: bigint, max: bigint];
const INT32: Bounds = [-(2n ** 31n), 2n ** 31n - 1n];
const UINT32: Bounds = [0n, 2n ** 32n - 1n];
const INT64: Bounds = [-(2n ** 63n), 2n ** 63n - 1n];
const UINT64: Bounds = [0n, 2n ** 64n - 1n];

/** Matches an integer long enough to lose precision as a JavaScript number. */
const LONG_NUMBER = /\d{16}/;

/** Matches an integer that may fit into 64 bits. A much longer one takes seconds to convert. */
const INTEGER = /^-?\d{1,20}$/;

/** Avoids a repeated group, which would overflow the stack on a few MiB of input. */
const BASE64 = /^[A-Za-z0-9+/_-]*(={0,2})$/;

/** Length in characters after which a piece ends at the next list element. */
const PIECE_LENGTH = 64 * 1024;

/** JSON being written: the finished pieces, followed by `text`. */
type Output = { text: string; readonly pieces: Buffer[]; readonly pieceLengthMax: number };

/** The list elements read so far, and their limit. */
type Elements = { count: number; readonly countMax: number };

/** The characters of an unknown enum value that an error repeats. */
const SHOWN_LENGTH_MAX = 100;

/** An error for JSON that is malformed or does not match the message type. */
export class JsonError extends Error {
  override readonly name = 'JsonError';
}

/** Writes a message as JSON. */
export function toJson<T>(type: MessageType<T>, message: T): string {
  const out: Output = { text: '', pieces: [], pieceLengthMax: Number.POSITIVE_INFINITY };
  writeMessage(out, type, message as Message);
  return out.text;
}

/**
 * Like toJson, but returns a large message as pieces of UTF-8. One long string would be copied
 * several times on its way to the socket.
 */
export function toJsonPieces<T>(type: MessageType<T>, message: T): string | readonly Buffer[] {
  const out: Output = { text: '', pieces: [], pieceLengthMax: PIECE_LENGTH };
  writeMessage(out, type, message as Message);
  return out.pieces.length === 0 ? out.text : [...out.pieces, Buffer.from(out.text)];
}

/**
 * Reads a message from JSON; empty text is an empty message.
 * @param elementsMax limits the elements of all its lists together
 * @throws JsonError, TooManyPartsError
 */
export function fromJson<T>(
  type: MessageType<T>,
  text: string,
  elementsMax: number = text.length,
): T {
  if (text.trim() === '') return type.create();
  return readMessage(type, parse(text), 1, { count: 0, countMax: elementsMax }) as T;
}

// ---- encoding ----

function writeMessage(out: Output, type: MessageType, message: Message): void {
  let separator = '';
  out.text += '{';
  for (const field of type.fields) {
    const value = message[field.name];
    if (value === undefined) continue;
    if (field.isRepeated) {
      const values = value as readonly unknown[];
      if (values.length === 0) continue;
      out.text += `${separator}"${field.name}":[`;
      writeList(out, field, values);
      out.text += ']';
      separator = ',';
    } else if (field.oneof !== undefined || !isZero(value)) {
      out.text += `${separator}"${field.name}":`;
      writeValue(out, field, value);
      separator = ',';
    }
  }
  out.text += '}';
}

function writeList(out: Output, field: Field, values: readonly unknown[]): void {
  for (let slot = 0; slot < values.length; slot += 1) {
    if (slot > 0) out.text += ',';
    writeValue(out, field, values[slot]);
    if (out.text.length < out.pieceLengthMax) continue;
    out.pieces.push(Buffer.from(out.text));
    out.text = '';
  }
}

function writeValue(out: Output, field: Field, value: unknown): void {
  if (field.kind === Kind.Message) writeMessage(out, field.message!, value as Message);
  else out.text += scalarText(field, value);
}

function scalarText(field: Field, value: unknown): string {
  switch (field.kind) {
    case Kind.Bytes:
      return `"${(value as Buffer).toString('base64')}"`;
    case Kind.String:
      return JSON.stringify(value);
    case Kind.Int32: {
      const name = field.values?.values[value as number];
      return name === undefined ? String(value) : `"${name}"`;
    }
    case Kind.Bool:
    case Kind.Uint32:
      return String(value);
    default:
      return `"${value}"`;
  }
}

function isZero(value: unknown): boolean {
  if (value === 0 || value === 0n || value === false || value === '') return true;
  return Buffer.isBuffer(value) && value.length === 0;
}

// ---- decoding ----

/** Parses JSON. Integers outside the safe range become bigints. */
function parse(text: string): unknown {
  try {
    if (!LONG_NUMBER.test(text)) return JSON.parse(text);
    return JSON.parse(text, (_name, value: unknown, context?: { source?: string }) => {
      const source = context?.source;
      const isInexact = typeof value === 'number' && !Number.isSafeInteger(value);
      return isInexact && source !== undefined && INTEGER.test(source) ? BigInt(source) : value;
    });
  } catch (error) {
    throw new JsonError(messageOf(error));
  }
}

function readMessage(
  type: MessageType,
  value: unknown,
  depth: number,
  elements: Elements,
): Message {
  if (depth > MESSAGE_DEPTH_MAX)
    throw new JsonError(`messages are nested more than ${MESSAGE_DEPTH_MAX} levels deep`);
  const message = type.create() as Message;
  if (value === null) return message;
  if (typeof value !== 'object' || Array.isArray(value)) {
    throw new JsonError(
      `json: cannot unmarshal ${kindOf(value)} into Go value of type ${type.name}`,
    );
  }
  const given = value as { readonly [name: string]: unknown };
  for (const field of type.fields) {
    const found = given[field.name] ?? given[camelCase(field.name)];
    if (found === undefined || found === null) continue;
    if (!field.isRepeated) message[field.name] = readValue(type, field, found, depth, elements);
    else if (Array.isArray(found)) {
      elements.count += found.length;
      if (elements.count > elements.countMax) throw new TooManyPartsError(elements.countMax);
      message[field.name] = found.map((each: unknown) =>
        readValue(type, field, each, depth, elements),
      );
    } else throw wrongType(type, field, found);
  }
  return message;
}

function readValue(
  type: MessageType,
  field: Field,
  value: unknown,
  depth: number,
  elements: Elements,
): unknown {
  switch (field.kind) {
    case Kind.Message:
      return readMessage(field.message!, value, depth + 1, elements);
    case Kind.Bytes:
      return readBytes(type, field, value);
    case Kind.String:
      if (typeof value === 'string') return value;
      throw wrongType(type, field, value);
    case Kind.Bool:
      if (typeof value === 'boolean') return value;
      throw wrongType(type, field, value);
    case Kind.Int32:
      if (field.values !== undefined) return readEnum(field, field.values, value);
      return Number(readInteger(type, field, value, INT32));
    case Kind.Uint32:
      return Number(readInteger(type, field, value, UINT32));
    case Kind.Int64:
      return readInteger(type, field, value, INT64);
    case Kind.Uint64:
      return readInteger(type, field, value, UINT64);
    case Kind.Int64Number:
      return clampToSafe(readInteger(type, field, value, INT64));
    case Kind.Uint64Number:
      return clampToSafe(readInteger(type, field, value, UINT64));
  }
}

function readBytes(type: MessageType, field: Field, value: unknown): Buffer {
  if (typeof value !== 'string') throw wrongType(type, field, value);
  if (!isBase64(value)) throw new JsonError(`illegal base64 data in ${field.name}`);
  return Buffer.from(value, 'base64');
}

/** Checks for groups of four characters, then optionally two or three with optional padding. */
function isBase64(text: string): boolean {
  const padding = BASE64.exec(text)?.[1]?.length;
  if (padding === undefined) return false;
  const rest = (text.length - padding) % 4;
  return rest === 0 ? padding === 0 : rest !== 1;
}

function readEnum(field: Field, { name, values }: EnumType, value: unknown): number {
  if (typeof value === 'number' && Number.isInteger(value)) return value | 0;
  const found = typeof value === 'string' ? values.indexOf(value) : -1;
  if (found >= 0) return found;
  // JSON.stringify would throw on a bigint, and on deep nesting.
  const plain =
    typeof value === 'object' ? kindOf(value) : String(value).slice(0, SHOWN_LENGTH_MAX);
  const shown = typeof value === 'string' ? JSON.stringify(plain) : plain;
  throw new JsonError(`unknown value ${shown} for enum ${name} in ${field.name}`);
}

function readInteger(type: MessageType, field: Field, value: unknown, [min, max]: Bounds): bigint {
  const isInteger =
    typeof value === 'bigint' ||
    (typeof value === 'number' && Number.isSafeInteger(value)) ||
    (typeof value === 'string' && INTEGER.test(value));
  if (!isInteger) throw wrongType(type, field, value);
  const integer = BigInt(value as bigint | number | string);
  if (integer >= min && integer <= max) return integer;
  throw new JsonError(`json: number ${integer} is out of the range of ${field.name}`);
}

/** Converts a bigint to a number, clamped to the safe integer range. */
function clampToSafe(value: bigint): number {
  return Math.max(Math.min(Number(value), Number.MAX_SAFE_INTEGER), Number.MIN_SAFE_INTEGER);
}

function wrongType(type: MessageType, field: Field, value: unknown): JsonError {
  const where = `${type.name}.${field.name}`;
  return new JsonError(`json: cannot unmarshal ${kindOf(value)} into Go struct field ${where}`);
}

function kindOf(value: unknown): string {
  if (Array.isArray(value)) return 'array';
  return typeof value === 'bigint' ? 'number' : typeof value;
}

function camelCase(name: string): string {
  return name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
