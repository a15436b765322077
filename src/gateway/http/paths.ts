/** Decodes and normalizes request paths as Go's HTTP server does. */

const BAD_ESCAPE = /%(?![0-9a-fA-F]{2})/;

const PERCENT = 0x25;
const PLUS = 0x2b;
const DIGIT_MAX = 0x39;

/** Matches a percent escape or a non-ASCII byte. */
const ENCODED = /[%\x80-\xff]/;

/** Characters that Go escapes in a path but encodeURI does not. */
const NOT_IN_LOCATION = /[?#!'()*]/g;

/** Percent-decodes a path. Returns undefined if it has an invalid escape. */
export function decodePath(path: string): string | undefined {
  if (!ENCODED.test(path)) return path;
  return BAD_ESCAPE.test(path) ? undefined : unescapeBytes(path).toString();
}

/** Percent-decodes Latin-1 text into bytes. @param plus the byte that `+` stands for */
export function unescapeBytes(text: string, plus: number = PLUS): Buffer {
  const bytes = Buffer.allocUnsafe(text.length);
  let length = 0;
  for (let at = 0; at < text.length; at += 1) {
    let byte = text.charCodeAt(at);
    if (byte === PERCENT) {
      byte = (digitOf(text.charCodeAt(at + 1)) << 4) | digitOf(text.charCodeAt(at + 2));
      at += 2;
    } else if (byte === PLUS) byte = plus;
    bytes[length] = byte;
    length += 1;
  }
  return bytes.subarray(0, length);
}

/** Returns a hexadecimal digit's value. For a letter, that is its low four bits plus 9. */
function digitOf(character: number): number {
  return (character & 15) + (character > DIGIT_MAX ? 9 : 0);
}

/** Removes empty and `.` segments from a path and resolves `..`. */
export function cleanPath(path: string): string {
  if (!path.startsWith('/')) return path;
  if (!path.includes('//') && !path.includes('/.')) return path;
  const parts: string[] = [];
  for (const part of path.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  return `/${parts.join('/')}${path.endsWith('/') && parts.length > 0 ? '/' : ''}`;
}

/** Encodes a path for the `location` header. */
export function encodePath(path: string): string {
  const escapeOne = (character: string): string =>
    `%${character.charCodeAt(0).toString(16).toUpperCase()}`;
  return encodeURI(path).replace(NOT_IN_LOCATION, escapeOne);
}
