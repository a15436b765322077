/**
 * Encodes arbitrary bytes in strings, such as command-line arguments. Bytes that are not valid
 * UTF-8 become lone surrogates, U+DC80 to U+DCFF. No UTF-8 decodes to those, so the encoding is
 * lossless and unambiguous (Python's surrogateescape, PEP 383).
 */

import { isUtf8 } from 'node:buffer';

const SURROGATE_BASE = 0xdc00;

/** Encodes bytes as a string, with surrogate escapes if they are not valid UTF-8. */
export function bytesToText(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  let text = '';
  for (const byte of bytes) {
    text += String.fromCharCode(byte < 0x80 ? byte : SURROGATE_BASE + byte);
  }
  return text;
}

/** Reverses `bytesToText`. Ordinary strings are encoded as UTF-8. */
export function textToBytes(text: string): Buffer {
  if (text.isWellFormed()) return Buffer.from(text);
  const parts: Buffer[] = [];
  for (const character of text) {
    const byte = character.charCodeAt(0) - SURROGATE_BASE;
    const isCarried = character.length === 1 && byte >= 0x80 && byte <= 0xff;
    parts.push(isCarried ? Buffer.from([byte]) : Buffer.from(character));
  }
  return Buffer.concat(parts);
}
