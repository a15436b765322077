/**
 * An HTTP request and its response, independent of the HTTP version. The JSON gateway and the
 * operator endpoints are written against this interface.
 */

import type { Writable } from 'node:stream';
import type { Outbox } from '../calls/outbox.ts';
import type { OnCacheHit } from './response-cache.ts';

/** Receives an exchange's events. */
export type ExchangeListener = {
  readonly onBody: (chunk: Buffer) => void;
  /** Called with the number of body bytes that the transport holds and has not passed on yet. */
  readonly onBuffered?: (bytes: number) => void;
  /** Called when the request is complete. */
  readonly onEnd: () => void;
  /** Called if the client disconnects before the response is complete. */
  readonly onClosed: () => void;
  /** Called when all queued bytes have been sent. */
  readonly onDrain: () => void;
  /** Returns whether the request body is exempt from timeouts. Defaults to false. */
  readonly mayBodyPause?: () => boolean;
};

const ignore = (): void => {};

/** Ignores every event. A handler overrides the callbacks that it needs. */
export const IDLE_LISTENER: ExchangeListener = {
  onBody: ignore,
  onEnd: ignore,
  onClosed: ignore,
  onDrain: ignore,
};

/** Response headers, with lower-case names. */
export type HttpHeaders = Readonly<Record<string, string>>;

/** An HTTP request and its response. */
export type Exchange = {
  readonly method: string;
  /** The path, without the query string. */
  readonly path: string;
  /** The raw query string, without the question mark. */
  readonly search: string;
  /** The client's IP address. */
  readonly origin: string;
  /** Returns a request header by its lower-case name. */
  readonly header: (name: string) => string | undefined;
  /** Response bytes waiting to be sent. */
  readonly queuedBytes: number;
  /** Tracks the unread responses of this connection. */
  readonly outbox: Outbox;
  listener: ExchangeListener | undefined;
  /**
   * Caches the coming response for identical requests, for as long as the node's StateVersion is
   * unchanged. Absent if the transport has no cache.
   * @param asOf the state version before the request was sent to the node
   * @param onHit called on each cache hit
   */
  readonly cacheResponse?: (asOf: number, onHit: OnCacheHit) => void;
  /** Starts the response. */
  readonly respond: (status: number, headers: HttpHeaders) => void;
  readonly write: (text: string) => void;
  /** Writes part of a body that has a content-length, without copying it. Absent if unsupported. */
  readonly writeBytes?: (bytes: Buffer) => void;
  readonly end: () => void;
  /** Ends an incomplete response with an error. Absent if only closing the connection can. */
  readonly abort?: () => void;
};

/** The content type of plain text. */
export const TEXT_TYPE = 'text/plain; charset=utf-8';

/** A rate limit admits requests again within a second, unless a large response holds it back. */
const TOO_MANY_HEADERS: HttpHeaders = { 'retry-after': '1' };

/** Returns the headers that every response with this status has. */
export function headersOfStatus(status: number): HttpHeaders {
  return status === 429 ? TOO_MANY_HEADERS : {};
}

/** Sends a complete response. */
export function respondWith(
  exchange: Exchange,
  status: number,
  headers: HttpHeaders,
  body: string | readonly Buffer[],
): void {
  const isText = typeof body === 'string';
  const sizeBytes = isText
    ? Buffer.byteLength(body)
    : body.reduce((sum, { length }) => sum + length, 0);
  exchange.respond(status, {
    ...headersOfStatus(status),
    ...headers,
    'content-length': String(sizeBytes),
  });
  if (isText) {
    if (body !== '') exchange.write(body);
  } else {
    for (const piece of body) {
      if (exchange.writeBytes === undefined) exchange.write(piece.toString());
      else exchange.writeBytes(piece);
    }
  }
  exchange.end();
}

/** Sends a plain-text response. */
export function respondText(
  exchange: Exchange,
  status: number,
  text: string,
  more: HttpHeaders = {},
): void {
  const headers = {
    'content-type': TEXT_TYPE,
    'x-content-type-options': 'nosniff',
  };
  respondWith(exchange, status, { ...headers, ...more }, text);
}

/** Returns the bytes that wait in a stream, or 0 if they are too few for it to emit 'drain'. */
export function backlogOf({ writableLength, writableNeedDrain, writableEnded }: Writable): number {
  return writableNeedDrain || writableEnded ? writableLength : 0;
}

/** Splits a request target into its path and query string. */
export function splitTarget(target: string): { path: string; search: string } {
  const at = target.indexOf('?');
  if (at < 0) return { path: target, search: '' };
  return { path: target.slice(0, at), search: target.slice(at + 1) };
}
