/**
 * Builds the errors of requests that fail in the client. They name the nodes tried, why each one
 * failed, and whether a write may have taken effect.
 */

import { ErrorCode, FrameType, KvorumError, Retry } from '../../../include/rpc.ts';
import { CallKind, CallState, mayHaveTakenEffect } from './call.ts';
import type { Link, LinkCall } from './link.ts';

/** Maximum number of nodes named in one error. */
const NAMED_MAX = 16;

/**
 * Returns the error for a call whose deadline has passed.
 *
 * @param inFlight the request in flight: the call itself, or the session open that it waited for
 * @param links the nodes that may have been tried
 * @returns DeadlineExceeded, or Unreachable if no node was connected, so nothing took effect
 */
export function deadlineError(
  call: LinkCall,
  inFlight: LinkCall,
  links: readonly Link[],
): KvorumError {
  const tried = call.only === undefined ? links : [call.only];
  const sinceMs = call.startedMs;
  const reasons = tried
    .map((link) => reasonOf(link, inFlight, sinceMs))
    .filter((each) => each !== '');
  const named = reasons.slice(0, NAMED_MAX).join('; ');
  const more = reasons.length > NAMED_MAX ? ` and ${reasons.length - NAMED_MAX} more` : '';
  // A node that is disconnected now may have been connected when the request was sent.
  const hasResponded = tried.some(
    (link) => link.isConnected || link.lastResponseMs >= call.startedMs,
  );
  const isReached = hasResponded || mayHaveTakenEffect(call);

  const head = isReached
    ? 'context deadline exceeded'
    : 'context deadline exceeded: no endpoint could be reached';
  const detail = named === '' ? '' : `: ${named}${more}`;
  const code = isReached ? ErrorCode.DeadlineExceeded : ErrorCode.Unreachable;
  return new KvorumError(code, `${head}${detail}${outcomeOf(call)}`);
}

/** Returns the error for a write that has waited behind a reservation until its deadline. */
export function unpreparedError(): KvorumError {
  const reason =
    'context deadline exceeded: an earlier write of this client is still waiting for its codec, ' +
    'its schema, a password hash or the read of a value that it compares; it did not take effect';
  return new KvorumError(ErrorCode.DeadlineExceeded, reason);
}

/** Returns the error for a comparison that has waited for earlier writes until its deadline. */
export function unreadError(): KvorumError {
  const reason =
    'context deadline exceeded: the transaction compares a value, and an earlier write of this ' +
    'client is still in progress; it did not take effect';
  return new KvorumError(ErrorCode.DeadlineExceeded, reason);
}

/** Returns the error for a call whose connection broke before the response arrived. */
export function lostError(call: LinkCall, reason: string): KvorumError {
  const where = call.link?.endpoint.name ?? '';
  const detail = reason.startsWith(where) ? reason : `${where}: ${reason}`;
  return new KvorumError(ErrorCode.ConnectionLost, `connection lost: ${detail}${outcomeOf(call)}`);
}

/** Returns the node's error, extended with the outcome if a write may have taken effect. */
export function rejectedError(call: LinkCall, error: KvorumError): KvorumError {
  if (call.kind !== CallKind.Write) return error;
  if (error.retry !== Retry.Unknown && error.code !== ErrorCode.SessionExpired) return error;
  return withOutcome(call, error);
}

/** Returns a copy of an error that also states whether a write took effect. */
export function withOutcome(call: LinkCall, error: KvorumError): KvorumError {
  return new KvorumError(error.code, `${error.message}${outcomeOf(call)}`, { cause: error });
}

/** Returns the message suffix that states whether a write took effect. */
function outcomeOf(call: LinkCall): string {
  if (call.kind !== CallKind.Write) return '';
  return mayHaveTakenEffect(call)
    ? '; the write may or may not have taken effect'
    : '; it did not take effect';
}

/** Describes why a link did not serve the call; empty if unknown. */
function reasonOf(link: Link, inFlight: LinkCall, sinceMs: number): string {
  const { name } = link.endpoint;
  // A side link has the endpoint of its main link.
  const isHere = inFlight.link?.endpoint === link.endpoint;
  if (isHere && inFlight.state === CallState.Sent) {
    const isKnown = link.unreachable !== '' && link.unreachableMs >= sinceMs;
    const unreachable = isKnown ? `, it cannot reach ${link.unreachable}` : '';
    const before = failureOf(link, sinceMs) === '' ? '' : `, previous error: ${link.failure}`;
    return `${name}: no response to ${requestName(inFlight)}${unreachable}${before}`;
  }
  const failure = failureOf(link, sinceMs);
  if (failure !== '') return failure.startsWith(name) ? failure : `${name}: ${failure}`;
  if (!isHere) return '';
  const cause = link.inflightCount > 0 ? 'no response to earlier requests' : 'no connection yet';
  return `${name}: ${cause}`;
}

/** Returns the node's last failure since `sinceMs`; empty if there was none. */
function failureOf(link: Link, sinceMs: number): string {
  return link.failureMs < sinceMs ? '' : link.failure;
}

function requestName(call: LinkCall): string {
  return call.request.type === FrameType.Range ? 'the read' : 'the request';
}
