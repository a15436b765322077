/** Best-effort decoding of protobuf messages without a schema. */

import { textOf } from '../key-text.ts';

/** A field: a number, or bytes that may be a string or a nested message. */
export type Field = { readonly number: number; readonly value: bigint | Uint8Array };

/** Maximum nesting depth that is decoded. */
const DEPTH_MAX = 16;

/** Returns a message's fields in order, or undefined if the bytes are not a valid message. */
export function readFields(bytes: Uint8Array): readonly Field[] | undefined {
  const fields: Field[] = [];
  const reader = { bytes, offset: 0 };
  while (reader.offset < bytes.length) {
    const tag = readVarint(reader);
    if (tag === undefined || tag < 8n || tag > 0xffff_ffffn) return undefined;
    const value = readValue(reader, Number(tag & 7n));
    if (value === undefined) return undefined;
    fields.push({ number: Number(tag >> 3n), value });
  }
  return fields;
}

type Reader = { readonly bytes: Uint8Array; offset: number };

function readValue(reader: Reader, kind: number): bigint | Uint8Array | undefined {
  if (kind === 0) return readVarint(reader);
  if (kind === 1) return readFixed(reader, 8);
  if (kind === 5) return readFixed(reader, 4);
  const length = kind === 2 ? readVarint(reader) : undefined;
  return length === undefined ? undefined : take(reader, Number(length));
}

function take(reader: Reader, count: number): Uint8Array | undefined {
  const end = reader.offset + count;
  if (end > reader.bytes.length) return undefined;
  const taken = reader.bytes.subarray(reader.offset, end);
  reader.offset = end;
  return taken;
}

function readFixed(reader: Reader, count: number): bigint | undefined {
  return take(reader, count)?.reduceRight((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
}

function readVarint(reader: Reader): bigint | undefined {
  let value = 0n;
  for (let shift = 0n; shift < 70n; shift += 7n) {
    const byte = reader.bytes[reader.offset];
    if (byte === undefined) return undefined;
    reader.offset += 1;
    value |= BigInt(byte & 0x7f) << shift;
    if (byte < 0x80) return value;
  }
  return undefined;
}

/** Guesses a field's type. Returns a number, a string, fields by number, or its size in bytes. */
export function guess(value: bigint | Uint8Array, depth = 0): unknown {
  if (!(value instanceof Uint8Array)) return Number(value);
  const fields = depth < DEPTH_MAX ? readFields(value) : undefined;
  // Text rarely parses as a message that starts with bytes, but digits often parse as numbers.
  if (fields?.[0]?.value instanceof Uint8Array) return byNumber(fields, depth + 1);
  const text = textOf(value);
  if (text !== undefined) return text;
  return fields === undefined ? `(${value.length} bytes)` : byNumber(fields, depth + 1);
}

/** Converts fields to an object keyed by field number. A repeated field becomes an array. */
export function byNumber(fields: readonly Field[], depth = 0): Readonly<Record<string, unknown>> {
  const found = new Map<string, unknown[]>();
  for (const { number, value } of fields) {
    const values = found.get(String(number)) ?? [];
    found.set(String(number), values);
    values.push(guess(value, depth));
  }
  const pairs = [...found].map(([name, values]) => [name, values.length > 1 ? values : values[0]]);
  return Object.fromEntries(pairs);
}
