/**
 * JSON as etcdctl prints it: one line, 64-bit integers as exact numbers (JSON.stringify rejects a
 * bigint, and a number would lose digits), bytes as base64, and `<`, `>` and `&` escaped as in Go.
 */

/** A printable JSON value. Undefined properties are omitted. */
export type Json =
  | string
  | number
  | bigint
  | boolean
  | null
  | Buffer
  | readonly Json[]
  | { readonly [name: string]: Json | undefined };

/** Serializes a value as one line of JSON, without a line feed. */
export function printJson(value: Json): string {
  let text = '';
  writeJson(value, (piece) => {
    text += piece;
  });
  return text;
}

/** Like `printJson`, but passes the text to `write` in pieces, so it need not be held whole. */
export function writeJson(value: Json, write: (piece: string) => void): void {
  if (typeof value === 'string') write(quote(value));
  else if (value === null || typeof value !== 'object') write(String(value));
  else if (Buffer.isBuffer(value)) write(`"${value.toString('base64')}"`);
  else if (isList(value)) {
    write('[');
    for (let slot = 0; slot < value.length; slot += 1) {
      if (slot > 0) write(',');
      writeJson(value[slot]!, write);
    }
    write(']');
  } else {
    let before = '{';
    for (const name of Object.keys(value)) {
      const member = value[name];
      if (member === undefined) continue;
      write(`${before}${quote(name)}:`);
      writeJson(member, write);
      before = ',';
    }
    write(before === ',' ? '}' : '{}');
  }
}

/** Returns the value, or undefined where Go's omitempty would omit it: 0, false, null or empty. */
export function omitEmpty<T extends Json>(value: T): T | undefined {
  if (value === 0 || value === 0n || value === false || value === '' || value === null) {
    return undefined;
  }
  if (Buffer.isBuffer(value) || Array.isArray(value)) return value.length === 0 ? undefined : value;
  return value;
}

function isList(value: object): value is readonly Json[] {
  return Array.isArray(value);
}

/** Characters that Go escapes differently from JavaScript. */
const GO_ESCAPED = /[<>&\b\f\u2028\u2029]/;
const GO_ESCAPED_GLOBAL = /[<>&\u2028\u2029]|\\b|\\f|\\\\/g;

/** Strings that need no escapes in either: printable ASCII except `"`, `&`, `<`, `>` and `\`. */
const PLAIN = /^[ !#-%'-;=?-[\]-~]*$/;

/** Quotes a string as Go's JSON encoder does. */
export function quote(text: string): string {
  if (PLAIN.test(text)) return `"${text}"`;
  const json = JSON.stringify(text);
  return GO_ESCAPED.test(text) ? json.replace(GO_ESCAPED_GLOBAL, escapeOne) : json;
}

function escapeOne(piece: string): string {
  if (piece === '\\\\') return piece;
  const character = piece === '\\b' ? '\b' : piece === '\\f' ? '\f' : piece;
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Formats a time as Go does: in UTC, without trailing zeros in the fraction. */
export function showTime(wallMs: number): string {
  return new Date(wallMs).toISOString().replace(/\.?0*Z$/, 'Z');
}
