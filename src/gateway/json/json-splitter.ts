/**
 * Splits a JSON gateway request body into consecutive JSON values. An object ends at its matching
 * brace, ignoring braces in strings. Any other value (of which only null is a valid request) ends
 * at the next whitespace or object. Whitespace between values is skipped.
 *
 * The caller enforces the body size limit on the buffered partial value.
 */

import { Chunks } from '../../base/chunks.ts';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN = 0x7b;
const CLOSE = 0x7d;

/** Splits the body of one HTTP request. */
export class JsonSplitter {
  /** Chunks of the incomplete value. */
  readonly #parts: Chunks = new Chunks();
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  /** Size of the incomplete value. */
  get bufferedBytes(): number {
    return this.#parts.length;
  }

  /**
   * Consumes the next chunk, and passes on the text of each value as soon as it is complete.
   * @param onValue returns false if the rest of the body is not needed
   */
  push(chunk: Buffer, onValue: (text: string) => boolean): void {
    let start = 0;
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at]!;
      if (this.#depth > 0) {
        if (!this.#endsAt(byte)) continue;
        if (!onValue(this.#takeText(chunk.subarray(start, at + 1)))) return;
        start = at + 1;
      } else if (isSpace(byte) || byte === OPEN) {
        const hasValue = at > start || this.#parts.length > 0;
        if (hasValue && !onValue(this.#takeText(chunk.subarray(start, at)))) return;
        start = byte === OPEN ? at : at + 1;
        this.#depth = byte === OPEN ? 1 : 0;
      }
    }
    if (start < chunk.length) this.#parts.push(chunk.subarray(start));
  }

  /** Returns the text left at the end of the body, or undefined if there is only whitespace. */
  rest(): string | undefined {
    return this.#parts.length === 0 ? undefined : this.#parts.take().toString();
  }

  /** Returns the buffered bytes plus `last` as text, and clears the buffer. */
  #takeText(last: Buffer): string {
    return (this.#parts.length === 0 ? last : this.#parts.take(last)).toString();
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
