/**
 * Formats keys and values for display. Non-text bytes are shown as `\x` and two hex digits, and a
 * backslash is doubled. Input in this notation is parsed back to the same bytes.
 */

/** `ignoreBOM` keeps a leading byte order mark, so that saving the text keeps it too. */
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Decodes UTF-8. Returns undefined if the bytes are invalid. */
export function decodeText(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Decodes bytes as text. Returns undefined for binary data. */
export function textOf(bytes: Uint8Array): string | undefined {
  const text = decodeText(bytes);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: text has none of these
  return /[\0-\x08\x0e-\x1f\x7f]/.test(text ?? '') ? undefined : text;
}

/** Control, bidirectional and zero-width characters, except for tab and line feed. */
export const HIDDEN = /(?![\t\n])[\p{Cc}\p{Bidi_Control}\u00ad\u200b\u2028\u2029\u2060\ufeff]/gu;

/** Makes the hidden characters of a multi-line text visible, as JSON escapes. */
export function escapeHidden(text: string): string {
  return text.replace(HIDDEN, (character) =>
    character === '\r' ? '\\r' : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Spaces that a page would hide: at either end, beside another, or of an unusual kind. */
const HIDDEN_SPACES = /^ +| {2,}| $|(?! )\p{Zs}/gu;

/** Escapes each byte of the hidden spaces, so that `end` and `end ` look different. */
function escapeSpaces(text: string): string {
  return text.replace(HIDDEN_SPACES, (spaces) =>
    escapeBytes(new TextEncoder().encode(spaces)).replaceAll(' ', '\\x20'),
  );
}

/** Formats a name or other short text from a user on one line, in the notation of keys. */
export function showName(name: string): string {
  const escapeCharacter = (character: string): string =>
    escapeBytes(new TextEncoder().encode(character));
  return escapeSpaces(name.replace(/[\\\t\n]/g, escapeCharacter).replace(HIDDEN, escapeCharacter));
}

/** Formats a key on one line. */
export function showKey(bytes: Uint8Array): string {
  const text = textOf(bytes);
  return text === undefined ? escapeSpaces(escapeBytes(bytes)) : showName(text);
}

/** Returns true if a key contains a text, plain or in the notation of keys, in any case. */
export function keyContains(key: Uint8Array, text: string): boolean {
  const wanted = text.toLowerCase();
  return [textOf(key), showKey(key)].some((name) => name?.toLowerCase().includes(wanted));
}

function escapeBytes(bytes: Uint8Array): string {
  let shown = '';
  for (const byte of bytes) {
    if (byte === 0x5c) shown += '\\\\';
    else if (byte >= 0x20 && byte < 0x7f) shown += String.fromCharCode(byte);
    else shown += `\\x${byte.toString(16).padStart(2, '0')}`;
  }
  return shown;
}

/** Parses a key typed in the notation of `showKey`. */
export function readKey(shown: string): Uint8Array {
  const bytes: number[] = [];
  const parts = shown.match(/\\x[0-9a-f]{2}|\\\\|[^\\]+|\\/gi) ?? [];
  for (const part of parts) {
    if (/^\\x/i.test(part)) bytes.push(Number.parseInt(part.slice(2), 16));
    else if (part === '\\\\') bytes.push(0x5c);
    else for (const byte of new TextEncoder().encode(part)) bytes.push(byte);
  }
  return Uint8Array.from(bytes);
}

/** Formats a hex dump with 16 bytes per line and their ASCII text. */
export function hexLines(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let offset = 0; offset < bytes.length; offset += 16) {
    const part = [...bytes.subarray(offset, offset + 16)];
    const hex = part.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
    const text = part.map((byte) =>
      byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.',
    );
    lines.push(`${offset.toString(16).padStart(8, '0')}  ${hex.padEnd(47)}  ${text.join('')}`);
  }
  return lines.join('\n');
}

/** Returns the range end for a prefix: the first key after all keys with that prefix. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  for (let last = prefix.length - 1; last >= 0; last -= 1) {
    if (prefix[last] === 0xff) continue;
    const end = prefix.slice(0, last + 1);
    end[last]! += 1;
    return end;
  }
  return Uint8Array.of(0);
}

/** Compares keys bytewise, as the store does. */
export function compare(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let offset = 0; offset < length; offset += 1) {
    if (a[offset] !== b[offset]) return a[offset]! - b[offset]!;
  }
  return a.length - b.length;
}

/** Returns true if a key starts with a prefix. */
export function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  return compare(key.subarray(0, prefix.length), prefix) === 0;
}
