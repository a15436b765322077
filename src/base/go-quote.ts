/**
 * Formats byte strings like Go's %q and etcdctl's --hex. Unprintable characters are escaped, so
 * that any key is readable on screen.
 *
 * Source: strconv.Quote of the Go library.
 */

import { bytesToText } from './byte-text.ts';
import { escapeCharacter } from './printable.ts';

/** Go prints only letters, marks, numbers, punctuation, symbols and the ASCII space. */
const UNPRINTABLE = /[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu;

/**
 * Quotes bytes as Go's %q does: double quotes, escapes for unprintable characters, and `\xNN` for
 * each byte that is not valid UTF-8.
 *
 * @param bytes borrowed
 */
export function goQuote(bytes: Buffer): string {
  const text = bytesToText(bytes).replaceAll(/["\\]/g, '\\$&');
  return `"${text.replaceAll(UNPRINTABLE, escapeCharacter)}"`;
}

/** Formats every byte as `\xNN`, like etcdctl --hex. */
export function hexString(bytes: Buffer): string {
  let text = '';
  for (const byte of bytes) text += `\\x${byte.toString(16).padStart(2, '0')}`;
  return text;
}
