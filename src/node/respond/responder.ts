/**
 * The responder interface: the member's view of a client, independent of the transport.
 *
 * The server implements it on a connection, and tests and the simulator on an array. Every request
 * gets exactly one call of `respond`, `reject` or `redirect`, with its id. A cancelled request gets
 * `reject`.
 */

import type { Principal } from '../../../include/kvstore.ts';
import type {
  ErrorCode,
  ForwardedPrincipal,
  LoggedCommand,
  Redirect,
  Reply,
} from '../../../include/rpc.ts';
import type { FrameWriter } from '../../rpc/frames/writer.ts';
import type { Caller } from '../clients/caller.ts';

/** The responder for a request, with the principal that made it. */
export type Responder = FlowControl & {
  /** The authenticated principal, or undefined if anonymous. Ignored while auth is disabled. */
  readonly principal?: Principal;
  /** The principal as a gateway named it. The leader resolves it again in a forwarded request. */
  readonly claimed?: ForwardedPrincipal | undefined;
  /** The client's address as reported by a gateway, if it differs from the connection's. */
  readonly from?: string | undefined;
  /** Identifies the connection. Responders without one count as a single client. */
  readonly connection?: object | undefined;
  /** Names the client of a request, if it is connected to this member. */
  readonly accounting?: { readonly callerOf: (id: number) => Caller | undefined } | undefined;
  /** Returns whether the member has memory for a response of this size. Absent if it always has. */
  readonly hasRoom?: ((sizeBytes: number) => boolean) | undefined;
  /** Creates a writer for EncodedPairs. Defined only if `respond` encodes before it returns. */
  readonly sideWriter?: (() => FrameWriter) | undefined;
  /** Called when a write has become the log's last entry. Defined only for a member's request. */
  readonly onProposed?: ((id: number, command: LoggedCommand) => void) | undefined;
  /** Sends the response to a successful request. @param isWrite whether an entry produced it */
  readonly respond: (id: number, reply: Reply, isWrite?: boolean) => void;
  /** Sends an error. `code` shows whether the request failed or its outcome is unknown. */
  readonly reject: (id: number, code: ErrorCode, detail: string | undefined) => void;
  /** Redirects the client to another node. */
  readonly redirect: (id: number, to: Redirect) => void;
};

/** The cancellation and backpressure state of a read's client. */
export type FlowControl = {
  /** Returns whether the request was cancelled or the connection has closed. */
  readonly isGone: (id: number) => boolean;
  /** Returns whether the client has so much unread output that its reads must pause. */
  readonly isFull: () => boolean;
};

/** A FlowControl that never cancels and never applies backpressure. */
export const NO_FLOW_CONTROL: FlowControl = { isGone: () => false, isFull: () => false };

/**
 * Returns a responder whose principal stays fixed, even if its connection logs in again.
 *
 * @param caller who made the request; by default, the responder's current principal
 */
export function withFixedPrincipal(
  responder: Responder,
  caller: Pick<Responder, 'principal' | 'claimed' | 'from'> = responder,
): Responder {
  return {
    principal: caller.principal,
    claimed: caller.claimed,
    from: caller.from,
    connection: responder.connection,
    accounting: responder.accounting,
    hasRoom: responder.hasRoom,
    sideWriter: responder.sideWriter,
    onProposed: responder.onProposed,
    isGone: (id) => responder.isGone(id),
    isFull: () => responder.isFull(),
    respond: (id, reply, isWrite) => responder.respond(id, reply, isWrite),
    reject: (id, code, detail) => responder.reject(id, code, detail),
    redirect: (id, to) => responder.redirect(id, to),
  };
}
