/** Measures JSON before it is parsed, because three bytes of it can become an object. */

const QUOTE = 0x22;
const COMMA = 0x2c;
const OPEN_ARRAY = 0x5b;
const BACKSLASH = 0x5c;
const OPEN_OBJECT = 0x7b;

/** Returns whether JSON has more than `partsMax` objects, arrays and commas. */
export function hasMoreParts(text: string, partsMax: number): boolean {
  if (text.length <= partsMax) return false;
  let count = 0;
  for (let at = 0; at < text.length && count <= partsMax; at += 1) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) at = stringEnd(text, at);
    else if (code === COMMA || code === OPEN_ARRAY || code === OPEN_OBJECT) count += 1;
  }
  return count > partsMax;
}

/** Returns the offset of the quote that closes the string at `start`, or the text's length. */
function stringEnd(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let escapeCount = 0;
    while (text.charCodeAt(at - escapeCount - 1) === BACKSLASH) escapeCount += 1;
    if (escapeCount % 2 === 0) return at;
  }
  return text.length;
}
