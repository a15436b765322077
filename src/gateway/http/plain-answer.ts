/**
 * The bytes of an answer over HTTP/1.1. One whose length is known leaves whole, in one piece; any
 * other is a stream, of which each part leaves at once.
 */

import { STATUS_CODES } from 'node:http';
import type { Clock } from '../../clock.ts';
import type { HttpHeaders } from './exchange.ts';

/** The header that was made last, and the second that it is of. */
const date = { second: Number.NaN, line: '' };

/** An answer that is being written. */
export class PlainAnswer {
  /** Whether its connection ends with it. */
  isLast = false;
  /** Whether its length is not known. */
  isStream = false;
  readonly #isHeadOnly: boolean;
  readonly #clock: Pick<Clock, 'wallMs'>;
  /** What is to leave with the next part: before the header with the time, that, and behind it. */
  #before = '';
  #date = '';
  #after = '';

  /** @param isHeadOnly it answers a HEAD */
  constructor(isHeadOnly: boolean, clock: Pick<Clock, 'wallMs'>) {
    this.#isHeadOnly = isHeadOnly;
    this.#clock = clock;
  }

  /** Begins with the head. */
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
    this.#before = text;
    this.#date = dateHeader(this.#clock.wallMs());
    this.#after = '\r\n';
  }

  /** Adds to the body. @returns what is to be sent now */
  add(text: string): string {
    if (this.#isHeadOnly) return '';
    if (!this.isStream) {
      this.#after += text;
      return '';
    }
    return this.take() + chunkOf(text);
  }

  /** Returns what has not been sent yet, and forgets it. */
  take(): string {
    const rest = this.#rest;
    this.#before = '';
    this.#date = '';
    this.#after = '';
    return rest;
  }

  /** @returns the rest */
  end(): string {
    return this.isStream ? `${this.#rest}0\r\n\r\n` : this.#rest;
  }

  /** What is to be sent, but for the header with the time. */
  get timeless(): { readonly before: string; readonly after: string } {
    return { before: this.#before, after: this.#after };
  }

  get #rest(): string {
    return this.#before + this.#date + this.#after;
  }
}

/** A part of a stream. An empty one would be its end. */
function chunkOf(text: string): string {
  return text === '' ? '' : `${Buffer.byteLength(text).toString(16)}\r\n${text}\r\n`;
}

/** The header with the time, and the end of its line. */
export function dateHeader(wallMs: number): string {
  const second = Math.floor(wallMs / 1_000);
  if (second !== date.second) {
    date.second = second;
    date.line = `date: ${new Date(wallMs).toUTCString()}\r\n`;
  }
  return date.line;
}
