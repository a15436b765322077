/**
 * The responder interface (Asker): the member's view of a client, independent of the transport.
 *
 * The server implements it on a connection, and tests and the simulator on an array. Every request
 * gets exactly one call of `answer`, `refuse` or `redirect`, with its id. A cancelled request gets
 * `refuse`.
 */

import type { Asker as Who } from '../../../include/kvstore.ts';
import type { ErrorCode, Redirect, Reply } from '../../../include/rpc.ts';

/** The responder for a request, with the principal that made it. */
export type Asker = Reader & {
  /** The authenticated principal, or undefined if anonymous. Ignored while auth is disabled. */
  readonly who?: Who;
  /** The client's address as reported by a gateway, if it differs from the connection's. */
  readonly from?: string | undefined;
  /** Sends the response to a successful request. */
  readonly answer: (id: number, reply: Reply) => void;
  /** Sends an error. `code` shows whether the request failed or its outcome is unknown. */
  readonly refuse: (id: number, code: ErrorCode, detail: string | undefined) => void;
  /** Redirects the client to another node. */
  readonly redirect: (id: number, to: Redirect) => void;
};

/** The cancellation and backpressure state of a read's client. */
export type Reader = {
  /** Returns whether the request was cancelled or the connection has closed. */
  readonly isGone: (id: number) => boolean;
  /** Returns whether the client has so much unread output that its reads must pause. */
  readonly isFull: () => boolean;
};

/** A Reader that never cancels and never applies backpressure. */
export const PATIENT: Reader = { isGone: () => false, isFull: () => false };
