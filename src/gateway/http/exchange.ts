/**
 * A request over HTTP and its answer, whichever version carries it: what the JSON gateway and the
 * pages for operators are written against.
 */

import type { Outbox } from '../calls/outbox.ts';

/** What an exchange is told. */
export type ExchangeListener = {
  readonly onBody: (chunk: Buffer) => void;
  /** The request is whole. */
  readonly onEnd: () => void;
  /** The client is gone before the answer was whole. */
  readonly onClosed: () => void;
  /** What waited to be sent has left. */
  readonly onDrain: () => void;
  /** Whether the request's body may stay unfinished without a timeout; false when left out. */
  readonly mayBodyPause?: () => boolean;
};

/** Headers of an answer, names in lower case. */
export type HttpHeaders = Readonly<Record<string, string>>;

/** A request and its answer. */
export type Exchange = {
  readonly method: string;
  /** Without the query. */
  readonly path: string;
  /** The query as it came, without its question mark. */
  readonly search: string;
  /** The address of the client's machine. */
  readonly origin: string;
  /** A header of the request by its name in lower case. */
  readonly header: (name: string) => string | undefined;
  /** Bytes of the answer that wait to be sent. */
  readonly queuedBytes: number;
  /** What its connection leaves unread. */
  readonly outbox: Outbox;
  listener: ExchangeListener | undefined;
  /**
   * Gives the answer that follows again to who asks the same, as long as the mark of the node
   * (StateMark) is what it was before the node was asked. Absent where nothing is kept.
   * @param onAgain called each time
   */
  readonly keep?: (asOf: number, onAgain: () => void) => void;
  /** Begins the answer. */
  readonly respond: (status: number, headers: HttpHeaders) => void;
  readonly write: (text: string) => void;
  /** Writes part of a body that has a content-length, without copying it. Absent if unsupported. */
  readonly writeBytes?: (bytes: Buffer) => void;
  readonly end: () => void;
};

/** The content type of plain text. */
export const TEXT_TYPE = 'text/plain; charset=utf-8';

/** Where browsers from elsewhere may ask, as etcd says it. */
export const CORS_HEADERS: HttpHeaders = {
  'access-control-allow-headers': 'accept, content-type, authorization',
  'access-control-allow-methods': 'POST, GET, OPTIONS, PUT, DELETE',
  'access-control-allow-origin': '*',
};

/** Answers with all there is to say. */
export function answerWith(
  exchange: Exchange,
  status: number,
  headers: HttpHeaders,
  body: string | readonly Buffer[],
): void {
  const isText = typeof body === 'string';
  const sizeBytes = isText
    ? Buffer.byteLength(body)
    : body.reduce((sum, { length }) => sum + length, 0);
  exchange.respond(status, { ...CORS_HEADERS, ...headers, 'content-length': String(sizeBytes) });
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

/** Answers with a plain text. */
export function answerText(
  exchange: Exchange,
  status: number,
  text: string,
  more: HttpHeaders = {},
): void {
  const headers = {
    'content-type': TEXT_TYPE,
    'x-content-type-options': 'nosniff',
  };
  answerWith(exchange, status, { ...headers, ...more }, text);
}

/** Cuts a request's target into path and query. */
export function splitTarget(target: string): { path: string; search: string } {
  const at = target.indexOf('?');
  if (at < 0) return { path: target, search: '' };
  return { path: target.slice(0, at), search: target.slice(at + 1) };
}
