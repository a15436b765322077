/**
 * Splits a JSON gateway request body into consecutive JSON values. An object ends at its matching
 * brace, ignoring braces in strings. Any other value (of which only null is a valid request) ends
 * at the next whitespace or object. Whitespace between values is skipped.
 *
 * The caller enforces the body size limit on the buffered partial value.
 */

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN = 0x7b;
const CLOSE = 0x7d;

/** Splits the body of one HTTP request. */
export class JsonSplitter {
  /** Chunks of the incomplete value. */
  #parts: Buffer[] = [];
  #bufferedBytes = 0;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  /** Size of the incomplete value. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  /** Consumes the next chunk and returns the text of each value that it completes. */
  push(chunk: Buffer): string[] {
    const texts: string[] = [];
    let start = 0;
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at]!;
      if (this.#depth > 0) {
        if (!this.#endsAt(byte)) continue;
        texts.push(this.#takeText(chunk.subarray(start, at + 1)));
        start = at + 1;
      } else if (isSpace(byte) || byte === OPEN) {
        const text = this.#takeText(chunk.subarray(start, at));
        if (text !== '') texts.push(text);
        start = byte === OPEN ? at : at + 1;
        this.#depth = byte === OPEN ? 1 : 0;
      }
    }
    if (start < chunk.length) this.#keep(chunk.subarray(start));
    return texts;
  }

  /** Returns the text left at the end of the body, or undefined if there is only whitespace. */
  rest(): string | undefined {
    return this.#bufferedBytes === 0 ? undefined : this.#takeText(Buffer.alloc(0));
  }

  #keep(bytes: Buffer): void {
    this.#parts.push(bytes);
    this.#bufferedBytes += bytes.length;
  }

  /** Returns the buffered bytes plus `last` as text, and clears the buffer. */
  #takeText(last: Buffer): string {
    if (this.#bufferedBytes === 0) return last.toString();
    const bytes = Buffer.concat([...this.#parts, last]);
    this.#parts = [];
    this.#bufferedBytes = 0;
    return bytes.toString();
  }

  /** Scans the next byte of an object. Returns true if it closes the object. */
  #endsAt(byte: number): boolean {
    if (this.#isInString) {
      if (this.#isEscaped) this.#isEscaped = false;
      else if (byte === BACKSLASH) this.#isEscaped = true;
      else if (byte === QUOTE) this.#isInString = false;
      return false;
    }
    if (byte === QUOTE) this.#isInString = true;
    else if (byte === OPEN) this.#depth += 1;
    else if (byte === CLOSE) this.#depth -= 1;
    return this.#depth === 0;
  }
}

/** Returns true for JSON whitespace. */
function isSpace(byte: number): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
}
