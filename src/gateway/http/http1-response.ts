/**
 * Serializes an HTTP/1.1 response. A response of known length is sent in one write. Any other uses
 * chunked encoding, and each chunk is sent immediately.
 */

import { STATUS_CODES } from 'node:http';
import type { Clock } from '../../base/clock.ts';
import type { HttpHeaders } from './exchange.ts';

/** The cached Date header and the second for which it is valid. */
const date = { second: Number.NaN, line: '' };

/** A response being written. */
export class Http1Response {
  /** Whether the connection closes after this response. */
  isLast = false;
  /** Whether the response uses chunked encoding. */
  isStream = false;
  /** The Date header line. */
  date = '';
  readonly #isHeadOnly: boolean;
  readonly #clock: Pick<Clock, 'wallMs'>;
  #unsent = '';

  /** @param isHeadOnly whether this is the response to a HEAD request */
  constructor(isHeadOnly: boolean, clock: Pick<Clock, 'wallMs'>) {
    this.#isHeadOnly = isHeadOnly;
    this.#clock = clock;
  }

  /** Buffers the status line and headers. */
  begin(status: number, headers: HttpHeaders): void {
    let text = `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? 'Unknown'}\r\n`;
    let hasLength = false;
    for (const name in headers) {
      if (name === 'content-length') hasLength = true;
      else if (name === 'connection') this.isLast = headers[name] === 'close';
      text += `${name}: ${headers[name]}\r\n`;
    }
    this.isStream = !hasLength && !this.#isHeadOnly;
    if (this.isStream) text += 'transfer-encoding: chunked\r\n';
    this.date = dateHeader(this.#clock.wallMs());
    this.#unsent = `${text}${this.date}\r\n`;
  }

  /** Appends to the body. @returns the text to send now */
  add(text: string): string {
    if (this.#isHeadOnly) return '';
    if (!this.isStream) {
      this.#unsent += text;
      return '';
    }
    return this.take() + chunkOf(text);
  }

  /** Returns the unsent text and clears it. */
  take(): string {
    const text = this.#unsent;
    this.#unsent = '';
    return text;
  }

  /** Returns the remaining text, including the final chunk of a chunked response. */
  end(): string {
    return this.isStream ? `${this.take()}0\r\n\r\n` : this.take();
  }
}

/** Frames text as a chunk. Skips empty text, since an empty chunk would end the response. */
function chunkOf(text: string): string {
  return text === '' ? '' : `${Buffer.byteLength(text).toString(16)}\r\n${text}\r\n`;
}

/** Returns the Date header line, including its CRLF. */
export function dateHeader(wallMs: number): string {
  const second = Math.floor(wallMs / 1_000);
  if (second !== date.second) {
    date.second = second;
    date.line = `date: ${new Date(wallMs).toUTCString()}\r\n`;
  }
  return date.line;
}
