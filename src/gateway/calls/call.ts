/**
 * A call is one invocation of a method, with its requests and responses, independent of the
 * transport. The gRPC server and the JSON gateway create calls, and services handle them.
 */

import { GrpcCode, type RpcStatus, statusOf } from '../../../include/gateway.ts';
import { ErrorCode, type ForwardedPrincipal, KvorumError } from '../../../include/rpc.ts';
import type { Method, TooManyPartsError } from '../../etcd/protobuf/schema.ts';
import { TxnRequest } from '../../etcd/schema/kv.ts';
import type { Outbox } from './outbox.ts';
import type { PendingRequests } from './pending-requests.ts';

/** A call as its service sees it. */
export type Call<Response = unknown> = {
  /** Returns a request header or metadata value, or undefined if it is absent. */
  readonly metadata: (name: string) => string | undefined;
  /** The principal that the caller claims to be. The node verifies it. */
  readonly principal: ForwardedPrincipal | undefined;
  /** The client's IP address. */
  readonly origin: string;
  /** Whether the call has completed, been cancelled, timed out or lost its connection. */
  readonly isEnded: boolean;
  /** Response bytes waiting to be sent. */
  readonly queuedBytes: number;
  /** Tracks the unread responses of all calls on this connection. */
  readonly outbox: Outbox;
  /** The node requests pending for this call. */
  readonly pendingRequests: PendingRequests;
  /** Sends a response and ends the call with OK. */
  readonly respond: (response: Response) => void;
  /** Sends one response of a stream. */
  readonly send: (response: Response) => void;
  /**
   * Like `send`, but appends fields already encoded as protobuf, which several calls can share.
   * Undefined if the transport does not use protobuf.
   */
  readonly sendEncoded?: (response: Response, ...fields: Buffer[]) => void;
  /**
   * Begins a response that the caller encodes, and returns the function that writes its bytes. A
   * client sees an error if the call ends without all of them. Undefined for a WebSocket.
   */
  readonly respondInParts?: ((sizeBytes: number) => (bytes: Buffer) => void) | undefined;
  /** Calls back once the transport has let go of all bytes so far. Defined with `sendEncoded`. */
  readonly afterSent?: (onDone: () => void) => void;
  /** Ends the call after any queued responses. */
  readonly end: (status: RpcStatus) => void;
  /** Called once if the call ends before its service completes it. */
  onEnded: (() => void) | undefined;
  /** Called when all queued responses have been sent. */
  onDrain: (() => void) | undefined;
};

/** Handles the requests of a client-streaming call. */
export type Receiver<Request = unknown> = {
  readonly onMessage: (request: Request) => void;
  /** Called when the client has finished sending. Responses may still follow. */
  readonly onHalfClose: () => void;
};

/** The status of a successful call. */
export const OK: RpcStatus = { code: GrpcCode.Ok, message: '' };

/** An error raised by the gateway rather than the node. */
export class RpcError extends Error {
  override readonly name = 'RpcError';
  readonly status: RpcStatus;

  constructor(code: GrpcCode, message: string) {
    super(message);
    this.status = { code, message };
  }
}

/** Converts an error to a gRPC status. Rethrows unexpected errors. */
export function statusOfError(error: unknown): RpcStatus {
  if (error instanceof RpcError) return error.status;
  if (error instanceof KvorumError) return statusOf(error.code, error.message);
  throw error;
}

/** Returns the status for a request that its decoder gave up on. etcd has one for transactions. */
export function statusOfParts({ request }: Method, error: TooManyPartsError): RpcStatus {
  if (request !== TxnRequest)
    return { code: GrpcCode.InvalidArgument, message: `kvorum: ${error.message}` };
  return statusOfError(new KvorumError(ErrorCode.TooManyOperations));
}

/** Resolves when the queued responses have been sent, or the call has ended. */
export async function drained(call: Call<never>): Promise<void> {
  if (call.queuedBytes === 0 || call.isEnded) return;
  await new Promise<void>((resolve) => {
    call.onDrain = resolve;
    call.onEnded = resolve;
  });
}

/** Ends a call with the status for `error`. */
export function failCall(call: Call<never>, error: unknown): void {
  call.end(statusOfError(error));
}
