/**
 * A call: one request, from its start until its promise settles.
 *
 *   Waiting --> Parked --> Queued --> Sent --> Done
 *      ^----------^----------+----------'
 *
 * - Held: a write that waits for earlier ones, before or between any of these (write-order.ts).
 * - Waiting: a write that has no sequence number yet, while a session is being opened.
 * - Parked: waiting for its next attempt.
 * - Queued: not yet sent, because its link is connecting or full.
 * - Sent: in a link's in-flight table; it may take effect.
 *
 * A call goes back from Sent only if it is safe to repeat or is known to have had no effect.
 */

import type { SessionHeader } from '../../../include/kvstore.ts';
import {
  type Command,
  ErrorCode,
  FrameType,
  type KvorumError,
  type Reply,
  type Request,
  Retry,
} from '../../../include/rpc.ts';
import { type BagItem, NOT_IN_BAG } from '../../base/bag.ts';
import { isReadTxn } from '../../rpc/codecs/request-columns.ts';
import { REQUESTS } from '../../rpc/codecs/request-table.ts';
import type { Session } from './session.ts';

/** Maximum time before a call's deadline at which an unresponsive node's status is probed. */
export const PROBE_MS_MAX = 500;

/** Fraction of a call's timeout that is reserved for the status probe. */
const PROBE_PART = 0.2;

const PRECEDE_DEDUPLICATION: readonly ErrorCode[] = [
  ErrorCode.NoSpace,
  ErrorCode.RateLimited,
  ErrorCode.ClientBlocked,
];

/** The state of a call. */
export const CallState = { Parked: 0, Queued: 1, Sent: 2, Done: 3, Waiting: 4, Held: 5 } as const;
/** One of the values of CallState. */
export type CallState = (typeof CallState)[keyof typeof CallState];

/**
 * The effect of repeating a request, which determines its target node and whether it gets a session
 * sequence number.
 *
 * - Read: no effect; any node serves it.
 * - Renewal: idempotent; the leader serves it.
 * - Write: applied again unless it has a sequence number; the leader serves it.
 */
export const CallKind = { Read: 0, Renewal: 1, Write: 2 } as const;
/** One of the values of CallKind. */
export type CallKind = (typeof CallKind)[keyof typeof CallKind];

/** A place in the order of a client's writes. */
export type Turn<LinkType> = {
  /** Undefined for a reservation. */
  readonly call: Call<LinkType> | undefined;
  older: Turn<LinkType> | undefined;
  newer: Turn<LinkType> | undefined;
  /** Ascends along the order. Infinity until the write is first sent. */
  position: number;
  /** The keys that a reservation's writes may put. */
  readonly keys: readonly Buffer[] | undefined;
  /** Called once this write and all earlier ones are done. */
  onDrained: (() => void)[] | undefined;
};

/**
 * A request in progress.
 *
 * @typeParam Place the link type. It is a parameter so that links depend on calls, not the reverse.
 */
export type Call<LinkType> = BagItem & {
  /** The wire request. For a write in a session, it includes the sequence number. */
  request: Request;
  /** The write to number in a session; undefined if the request needs no sequence number. */
  write: Command | undefined;
  readonly kind: CallKind;
  /** The only node to use; undefined for any node. */
  readonly only: LinkType | undefined;
  /** When its timeout began. */
  startedMs: number;
  /** The timeout; Infinity for the client's internal calls. */
  timeoutMs: number;
  /** Receives the reply and the link that delivered it. */
  readonly resolve: (reply: Reply, place: LinkType) => void;
  readonly reject: (error: KvorumError) => void;
  state: CallState;
  /** The link on which the call is queued or sent, if any. */
  link: LinkType | undefined;
  /** The session that assigned the call's sequence number, if it has one. */
  session: Session | undefined;
  /** Its sequence number, if it has a session. */
  sequence: number;
  /** Set for a write that keeps its order. */
  turn: Turn<LinkType> | undefined;
  /** An attempt ended without a response, so the call may have taken effect. */
  isOutcomeUnknown: boolean;
  /** Number of consecutive redirects followed. */
  redirectCount: number;
  /** Number of rejections that required a new login. */
  loginCount: number;
  /** Number of failed attempts, which determines the backoff. */
  failedCount: number;
  /** When the next retry, status probe or deadline is due. */
  dueMs: number;
  /** The time for the status probe has passed. */
  isProbed: boolean;
};

/** Classifies a request by the effect of repeating it. */
export function kindOf(request: Request): CallKind {
  if (request.type === FrameType.As) return kindOf(request.request);
  if (request.type === FrameType.Once) return CallKind.Write;
  switch (REQUESTS[request.type].retry) {
    case 'read':
      return CallKind.Read;
    case 'idempotent':
      return CallKind.Renewal;
    case 'session':
      return writeOf(request) === undefined ? CallKind.Read : CallKind.Write;
    case 'never':
      return CallKind.Write;
  }
}

/** Wraps a write with its session sequence number, keeping any on-behalf-of principal. */
export function withSequenceNumber(
  request: Request,
  sessionHeader: SessionHeader,
  command: Command,
): Request {
  const once = { type: FrameType.Once, sessionHeader, command } as const;
  return request.type === FrameType.As ? { ...request, request: once } : once;
}

/** Undoes withSequenceNumber, if it was applied. */
export function withoutSequenceNumber(request: Request): Request {
  if (request.type === FrameType.Once) return request.command;
  if (request.type !== FrameType.As || request.request.type !== FrameType.Once) return request;
  return { ...request, request: request.request.command };
}

/** Returns true if a write was sent with the number of its predecessor. */
export function isPipelined(request: Request): boolean {
  return request.type === FrameType.Once && request.sessionHeader.after !== undefined;
}

/** Returns the type of the reply to a request. */
export function replyTypeOf(request: Request): Reply['type'] {
  const inner = request.type === FrameType.As ? request.request : request;
  return inner.type === FrameType.Once ? inner.command.type : inner.type;
}

/** Returns true if a request renews a lease. */
export function isKeepAlive(request: Request): boolean {
  return replyTypeOf(request) === FrameType.LeaseKeepAlive;
}

/** Returns the write in a request if a session can number it, and otherwise undefined. */
export function writeOf(request: Request): Command | undefined {
  if (request.type === FrameType.As) return writeOf(request.request);
  if (request.type === FrameType.Once || REQUESTS[request.type].retry !== 'session')
    return undefined;
  return request.type === FrameType.Txn && isReadTxn(request.body)
    ? undefined
    : (request as Command);
}

/** Creates an unsent call. */
export function createCall<LinkType>(
  inner: Pick<
    Call<LinkType>,
    'request' | 'write' | 'only' | 'startedMs' | 'timeoutMs' | 'resolve' | 'reject' | 'failedCount'
  >,
): Call<LinkType> {
  return {
    place: NOT_IN_BAG,
    request: inner.request,
    write: inner.write,
    kind: kindOf(inner.request),
    only: inner.only,
    startedMs: inner.startedMs,
    timeoutMs: inner.timeoutMs,
    resolve: inner.resolve,
    reject: inner.reject,
    state: CallState.Parked,
    link: undefined,
    session: undefined,
    sequence: 0,
    turn: undefined,
    isOutcomeUnknown: false,
    redirectCount: 0,
    loginCount: 0,
    failedCount: inner.failedCount,
    dueMs: inner.startedMs,
    isProbed: false,
  };
}

/** Returns when a response is overdue: the time of the status probe, or after it the deadline. */
export function overdueMs<LinkType>(call: Call<LinkType>): number {
  const deadlineMs = call.startedMs + call.timeoutMs;
  if (call.isProbed) return deadlineMs;
  return deadlineMs - Math.min(PROBE_MS_MAX, call.timeoutMs * PROBE_PART);
}

/** Returns true if the call is restricted to this node and gets only one attempt. */
export function isOnlyFor<LinkType>(call: Call<LinkType>, place: LinkType): boolean {
  return call.only === place && call.timeoutMs < Number.POSITIVE_INFINITY;
}

/**
 * Returns true if a node has a Range or read-only Txn that it has never rejected. A node rejects a
 * read that waits too long for a leader, so such a call is late only because of the work.
 */
export function isBeingRead<LinkType>(call: Call<LinkType>): boolean {
  const { kind, state, failedCount, only } = call;
  const type = replyTypeOf(call.request);
  const readsKeys = kind === CallKind.Read && (type === FrameType.Range || type === FrameType.Txn);
  return readsKeys && state === CallState.Sent && failedCount === 0 && only === undefined;
}

/** Returns true if a call is safe to resend when its outcome is unknown. */
export function isRepeatable<LinkType>(call: Call<LinkType>): boolean {
  return call.kind !== CallKind.Write || call.session !== undefined;
}

/** Returns true if a rejected call may be retried. */
export function mayRetry<LinkType>(call: Call<LinkType>, { retry, code }: KvorumError): boolean {
  // These may be checked before deduplication, so an earlier attempt may have taken effect.
  if (call.isOutcomeUnknown && PRECEDE_DEDUPLICATION.includes(code)) return true;
  // The node or the gateway's queue has already done the waiting.
  if (code === ErrorCode.RateLimited) return call.timeoutMs === Number.POSITIVE_INFINITY;
  return retry === Retry.Safe || (retry === Retry.Unknown && isRepeatable(call));
}

/** Returns true if this error means that the client must log in (again). */
export function requiresLogin(code: ErrorCode): boolean {
  return (
    code === ErrorCode.UserEmpty ||
    code === ErrorCode.AuthOldRevision ||
    code === ErrorCode.InvalidAuthToken
  );
}

/** Returns true if the call is a write that may have taken effect. */
export function mayHaveTakenEffect<LinkType>(call: Call<LinkType>): boolean {
  return call.kind === CallKind.Write && (call.isOutcomeUnknown || call.state === CallState.Sent);
}

/**
 * Returns true if a request cancels a watch. These do not count towards CLIENT_CALLS_MAX: there is
 * at most one per watch, and rejecting it would leave the watch running at the node.
 */
export function isWatchCancel(request: Request): boolean {
  const { type } = request.type === FrameType.As ? request.request : request;
  return type === FrameType.WatchCancel;
}
