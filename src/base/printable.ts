/**
 * Escapes users' text for a terminal, so that a name cannot move the cursor, start a line of its
 * own or reorder the text around it. The escapes are Go's, which txn scripts accept.
 * Escaping valid JSON text does not change its value.
 */

import { bytesToText, escapedByte } from './byte-text.ts';
import { UNPRINTABLE } from './shell-word.ts';

const SHORT_ESCAPES: ReadonlyMap<string, string> = new Map([
  ['\x07', '\\a'],
  ['\b', '\\b'],
  ['\t', '\\t'],
  ['\n', '\\n'],
  ['\v', '\\v'],
  ['\f', '\\f'],
  ['\r', '\\r'],
]);

/** A message may quote its input, such as a script's line of several megabytes. */
const MESSAGE_LENGTH_MAX = 8_192;

/** Escapes a name or another text that must stay on one line. */
export function printable(text: string | Buffer): string {
  return textOf(text).replaceAll(UNPRINTABLE, escapeUnsafe);
}

/** Returns an error or a warning as one printable line. A very long one loses its middle. */
export function messageLine(text: string): string {
  const half = MESSAGE_LENGTH_MAX / 2;
  const isLong = text.length > MESSAGE_LENGTH_MAX;
  const shown = isLong ? `${text.slice(0, half)} … ${text.slice(-half)}` : text;
  return `${printable(shown)}\n`;
}

/** Like `printable`, but keeps tabs and line ends (LF or CRLF), as for a value or a message. */
export function printableLines(text: string | Buffer): string {
  return textOf(text).replaceAll(UNPRINTABLE, (character, at: number, whole: string) => {
    const isLayout = character === '\n' || character === '\t' || whole.startsWith('\r\n', at);
    return isLayout ? character : escapeUnsafe(character);
  });
}

/** Returns Go's escape sequence for a character, or for an invalid byte (byte-text.ts). */
export function escapeCharacter(character: string): string {
  const short = SHORT_ESCAPES.get(character);
  if (short !== undefined) return short;
  const code = character.codePointAt(0)!;
  const byte = code < 0x80 ? code : escapedByte(character);
  if (byte !== undefined) return `\\x${hex(byte, 2)}`;
  return code < 0x1_0000 ? `\\u${hex(code, 4)}` : `\\U${hex(code, 8)}`;
}

/** JSON leaves DEL unescaped and has no `\x` escapes, so this keeps printed JSON valid. */
function escapeUnsafe(character: string): string {
  return character === '\x7f' ? '\\u007f' : escapeCharacter(character);
}

function textOf(text: string | Buffer): string {
  return typeof text === 'string' ? text : bytesToText(text);
}

function hex(code: number, digits: number): string {
  return code.toString(16).padStart(digits, '0');
}
