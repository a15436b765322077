/**
 * Short texts, such as paths, as UTF-8. Nearly all are ASCII, and for those a loop takes a fraction
 * of the time that a call into Node does.
 */

import { isUtf8 } from 'node:buffer';

/** Characters beyond which the call is the faster one. */
const LOOP_LENGTH_MAX = 64;

const ASCII_MAX = 0x7f;

/** How many bytes a text takes. */
export function bytesOfText(text: string): number {
  return isShortAscii(text) ? text.length : Buffer.byteLength(text);
}

/** Writes a text where there is room for it; returns how many bytes it took. */
export function writeText(bytes: Buffer, offset: number, text: string): number {
  if (!isShortAscii(text)) return bytes.write(text, offset);
  for (let at = 0; at < text.length; at += 1) bytes[offset + at] = text.charCodeAt(at);
  return text.length;
}

/** The text of bytes[start, end); undefined when they are not UTF-8. */
export function readText(bytes: Buffer, start: number, end: number): string | undefined {
  const text = bytes.toString(undefined, start, end);
  // What is not UTF-8 is decoded to that, but so is the character itself.
  return !text.includes('\ufffd') || isUtf8(bytes.subarray(start, end)) ? text : undefined;
}

function isShortAscii(text: string): boolean {
  if (text.length > LOOP_LENGTH_MAX) return false;
  for (let at = 0; at < text.length; at += 1) if (text.charCodeAt(at) > ASCII_MAX) return false;
  return true;
}
