/**
 * Builds JSON lines directly in a byte buffer. Every write produces a line, and concatenating
 * strings would cost ten times as much.
 */

import { isUtf8 } from 'node:buffer';

/** Initial buffer size in bytes. */
const INITIAL_BYTES = 64 * 1024;

const ZERO = 0x30;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** Control and format characters, which terminals do not display. */
const HIDDEN = /[\p{Cc}\p{Cf}]/u;

/** An append-only text buffer. */
export class AuditBuffer {
  #bytes = Buffer.allocUnsafeSlow(INITIAL_BYTES);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** A view of the content, valid until the next append. */
  get bytes(): Buffer {
    return this.#bytes.subarray(0, this.#length);
  }

  clear(): void {
    this.#length = 0;
    // Shrink the buffer after a large transaction has grown it.
    if (this.#bytes.length > 16 * INITIAL_BYTES) {
      this.#bytes = Buffer.allocUnsafeSlow(INITIAL_BYTES);
    }
  }

  /** Appends ASCII text without escaping. Use it only for literals and numbers. */
  ascii(text: string): void {
    const bytes = this.#reserve(text.length);
    const start = this.#length;
    for (let at = 0; at < text.length; at += 1) bytes[start + at] = text.charCodeAt(at);
    this.#length = start + text.length;
  }

  /** Appends a non-negative integer digit by digit, to avoid allocating a string. */
  count(number: number): void {
    let digits = 1;
    for (let rest = number; rest >= 10; rest /= 10) digits += 1;
    const bytes = this.#reserve(digits);
    this.#length += digits;
    let rest = number;
    for (let at = this.#length - 1; digits > 0; at -= 1, digits -= 1) {
      bytes[at] = ZERO + (rest % 10);
      rest = Math.floor(rest / 10);
    }
  }

  /** Appends text that is already encoded. */
  copy(text: Buffer): void {
    const bytes = this.#reserve(text.length);
    bytes.set(text, this.#length);
    this.#length += text.length;
  }

  /** Appends text as a JSON string. */
  string(text: string): void {
    const json = JSON.stringify(text);
    // A UTF-16 code unit takes at most three bytes in UTF-8.
    const bytes = this.#reserve(json.length * 3);
    this.#length += bytes.write(json, this.#length);
  }

  /** Appends a comma and a JSON member with a string value. Does nothing if the value is empty. */
  member(name: string, text: string): void {
    if (text === '') return;
    this.ascii(`,"${name}":`);
    this.string(text);
  }

  /** Appends a key as a JSON member: as text if it is printable, otherwise in base64. */
  key(name: 'key' | 'range_end', key: Buffer): void {
    const start = this.#length;
    this.ascii(name === 'key' ? ',"key":"' : ',"range_end":"');
    if (this.#plain(key)) return this.ascii('"');
    this.#length = start;
    const text = isUtf8(key) ? key.toString() : undefined;
    if (text !== undefined && !HIDDEN.test(text)) return this.member(name, text);
    this.ascii(`,"${name}_base64":"`);
    this.ascii(key.toString('base64'));
    this.ascii('"');
  }

  /** Appends the key if no byte needs JSON escaping, and returns whether it did. */
  #plain(key: Buffer): boolean {
    const bytes = this.#reserve(key.length);
    const start = this.#length;
    for (let at = 0; at < key.length; at += 1) {
      const byte = key[at]!;
      if (byte < 0x20 || byte > 0x7e || byte === QUOTE || byte === BACKSLASH) return false;
      bytes[start + at] = byte;
    }
    this.#length = start + key.length;
    return true;
  }

  #reserve(count: number): Buffer {
    const least = this.#length + count;
    if (least > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(least, 2 * this.#bytes.length));
      this.#bytes.copy(larger, 0, 0, this.#length);
      this.#bytes = larger;
    }
    return this.#bytes;
  }
}
