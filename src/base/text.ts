/**
 * UTF-8 encoding and decoding of short strings, such as paths. Nearly all are ASCII, for which a
 * JavaScript loop is much faster than a native Node.js call.
 */

import { isUtf8 } from 'node:buffer';

/** The string length above which the native call is faster. */
const LOOP_LENGTH_MAX = 64;

const ASCII_MAX = 0x7f;

/** Returns the length of a string in UTF-8 bytes. */
export function utf8Length(text: string): number {
  return isShortAscii(text) ? text.length : Buffer.byteLength(text);
}

/** Writes a string as UTF-8 and returns the bytes written. The buffer must have enough space. */
export function writeText(bytes: Buffer, offset: number, text: string): number {
  if (!isShortAscii(text)) return bytes.write(text, offset);
  for (let at = 0; at < text.length; at += 1) bytes[offset + at] = text.charCodeAt(at);
  return text.length;
}

/** Decodes bytes[start, end). Returns undefined if they are not valid UTF-8. */
export function readText(bytes: Buffer, start: number, end: number): string | undefined {
  const text = bytes.toString(undefined, start, end);
  // Invalid UTF-8 decodes to U+FFFD, but valid input can contain that character too.
  return !text.includes('\ufffd') || isUtf8(bytes.subarray(start, end)) ? text : undefined;
}

function isShortAscii(text: string): boolean {
  if (text.length > LOOP_LENGTH_MAX) return false;
  for (let at = 0; at < text.length; at += 1) if (text.charCodeAt(at) > ASCII_MAX) return false;
  return true;
}
