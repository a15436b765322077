/**
 * Client sessions, which deduplicate and order writes (Raft thesis 6.3; include/session.ts).
 *
 * Invariant: for each applied write above `acknowledged`, a session caches the response or a
 * placeholder, so no write of an open session is applied twice.
 *
 * With 'response-limits', the total size of all caches is limited. Eviction depends only
 * on log order.
 */

import {
  ALL_RESPONSES_BYTES_MAX,
  SESSION_CACHE_BYTES_MAX,
  SESSION_LIST_MAX,
  SESSION_RESPONSES_MAX,
  SESSION_TTL_SECONDS_MAX,
  SESSIONS_MAX,
  type Session,
  type SessionEndRequest,
  type SessionEndResult,
  type SessionHeader,
  type SessionInfo,
  type SessionListResult,
  type SessionOpenRequest,
  type SessionOpenResult,
  type Store,
} from '../../../include/kvstore.ts';
import { CACHED_RESPONSE_BYTES, SESSION_BYTES } from '../../../include/memory.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Deletion } from '../records/deletion.ts';
import { hasRule } from '../records/replay-rules.ts';
import { decodeResponse, encodeResponse, type WriteResponse } from '../records/response.ts';
import {
  evictResponse,
  oldestLarge,
  PLACEHOLDER,
  removeResponse,
  sortResponses,
} from '../state/response-order.ts';
import {
  addResponse,
  blockOf,
  createSession,
  dropResponse,
  markChanged,
  type OpenSession,
  type Sessions,
} from '../state/session-table.ts';
import type { StoreState } from '../state/store-state.ts';

/**
 * The highest TTL that is stored, to match older members. The effective TTL is at most
 * SESSION_TTL_SECONDS_MAX.
 */
const KEPT_TTL_SECONDS_MAX = 86_400;

/** Opens a session. An out-of-range TTL is clamped. */
export function openSession(
  state: StoreState,
  request: SessionOpenRequest,
): SessionOpenResult | ErrorCode {
  const { sessions, revision } = state;
  if (sessions.open.size >= SESSIONS_MAX) return ErrorCode.TooManySessions;
  const session = state.applied.index + 1;
  const keptSeconds = Math.min(Math.max(request.ttlSeconds, 1), KEPT_TTL_SECONDS_MAX);
  assert(!sessions.open.has(session), 'an entry opens at most one session', session);
  const opened = createSession(session, keptSeconds, session, 0);
  sessions.open.set(session, opened);
  markChanged(sessions, session);
  return { revision, session, ttlSeconds: describe(opened).ttlSeconds };
}

/** Ends a session and drops its cached responses. Returns whether the session existed. */
export function endSession({ open, order, changed }: Sessions, id: number): boolean {
  const session = open.get(id);
  if (session === undefined) return false;
  for (const response of session.responses.values()) removeResponse(order, response);
  open.delete(id);
  markChanged({ open, order, changed }, id);
  return true;
}

/** Applies a request to end a session. */
export function endNamedSession(
  state: StoreState,
  { session }: SessionEndRequest,
): SessionEndResult {
  const ended = endSession(state.sessions, session);
  return { revision: state.revision, session, ended };
}

/** Creates the methods with which a store's sessions are read. */
export function createSessionReads(
  state: () => StoreState,
): Pick<
  Store,
  | 'session'
  | 'lastSequence'
  | 'responseCount'
  | 'sessionIds'
  | 'sessionsBytes'
  | 'sessionPayloadBytes'
  | 'sessionCount'
  | 'listSessions'
> {
  return {
    session: (id) => findSession(state(), id),
    lastSequence: (id) => state().sessions.open.get(id)?.lastSequence ?? 0,
    responseCount: (id) => state().sessions.open.get(id)?.responses.size ?? 0,
    sessionIds: () => state().sessions.open.keys(),
    sessionsBytes: () => sessionsBytes(state()),
    sessionPayloadBytes: () => state().sessions.order.sizeBytes,
    sessionCount: () => state().sessions.open.size,
    listSessions: (from) => listSessions(state(), from),
  };
}

/** Returns the public description of a session, or undefined if it does not exist. */
function findSession({ sessions }: StoreState, id: number): Session | undefined {
  const session = sessions.open.get(id);
  return session === undefined ? undefined : describe(session);
}

/** Returns the memory of all sessions and their cached responses, in bytes. */
function sessionsBytes({ sessions: { open, order } }: StoreState): number {
  return open.size * SESSION_BYTES + order.count * CACHED_RESPONSE_BYTES + order.sizeBytes;
}

/** Lists up to SESSION_LIST_MAX sessions, starting at the ID `from`. */
function listSessions({ sessions }: StoreState, from: number): SessionListResult {
  const { open, order } = sessions;
  const listed: SessionInfo[] = [];
  for (const [id, session] of open) {
    if (id < from) continue;
    if (listed.length === SESSION_LIST_MAX) break;
    const { responses, responseBytes } = session;
    listed.push({ ...describe(session), answers: responses.size, answerBytes: responseBytes });
  }
  const { count: answers, sizeBytes: answerBytes } = order;
  return { count: open.size, answers, answerBytes, sessions: listed };
}

function describe({ session, ttlSeconds, lastIndex }: OpenSession): Session {
  return { session, ttlSeconds: Math.min(ttlSeconds, SESSION_TTL_SECONDS_MAX), lastIndex };
}

/** Starts limiting cached responses. Call it when the cluster gains 'response-limits'. */
export function startLimitingResponses(state: StoreState): void {
  sortResponses(state.sessions.order);
  enforceResponseLimits(state);
}

/** Applies a session's write, or returns the cached response if it was already applied. */
export function once(
  state: StoreState,
  sessionHeader: SessionHeader,
  apply: () => WriteResponse,
): WriteResponse {
  state.hasOpenEffects = true;
  const session = state.sessions.open.get(sessionHeader.session);
  if (session === undefined) return ErrorCode.SessionExpired;
  session.lastIndex = state.applied.index + 1;
  const changedBlocks = markChanged(state.sessions, sessionHeader.session);
  acknowledge(state.sessions, session, sessionHeader.acknowledged, changedBlocks);

  const { sequence } = sessionHeader;
  if (sequence <= session.acknowledged) return ErrorCode.AnswerGiven;
  const known = session.responses.get(sequence);
  if (known !== undefined) return decodeResponse(known.bytes);
  const disorder = checkOrder(session, sessionHeader);
  if (disorder !== 0) return disorder;
  if (sequence - session.acknowledged > SESSION_RESPONSES_MAX) return ErrorCode.SessionFull;

  const response = apply();
  const isInProgress = typeof response === 'object' && 'isInProgress' in response;
  cacheResponse(
    state,
    session,
    sequence,
    isInProgress ? linkDeletion(state, sessionHeader) : response,
  );
  changedBlocks.add(blockOf(sequence));
  if (limitsResponses(state)) enforceResponseLimits(state);
  return response;
}

/** Returns the error for a new write that is not its session's next, or 0. It uses up no number. */
function checkOrder(
  { lastSequence }: OpenSession,
  { sequence, acknowledged, after }: SessionHeader,
): ErrorCode | 0 {
  if (after === undefined) return 0;
  // A later write has passed this one, so its client had abandoned it.
  if (sequence <= lastSequence) return ErrorCode.AnswerGiven;
  return after <= Math.max(lastSequence, acknowledged) ? 0 : ErrorCode.OutOfOrder;
}

function limitsResponses({ clusterVersion }: StoreState): boolean {
  return hasRule(clusterVersion, 'response-limits');
}

/**
 * Evicts the oldest responses while they exceed the byte limit, and then ends the session with the
 * oldest response while they exceed the count limit.
 */
function enforceResponseLimits({ sessions, limits, clusterVersion }: StoreState): void {
  const { open, order } = sessions;
  const isSmall = hasRule(clusterVersion, 'small-response-cache');
  const bytesMax = Math.min(limits.responsesBytesMax, isSmall ? ALL_RESPONSES_BYTES_MAX : Infinity);
  while (order.sizeBytes > bytesMax) {
    const oldest = oldestLarge(order);
    if (oldest === undefined) break;
    const session = open.get(oldest.session);
    assert(session !== undefined, 'a session with a cached response is open', oldest.session);
    session.responseBytes -= oldest.bytes.length - PLACEHOLDER.length;
    evictResponse(order, oldest);
    markChanged(sessions, oldest.session).add(blockOf(oldest.sequence));
  }
  while (order.count > limits.responsesMax) {
    assert(order.oldest !== undefined, 'the response cache holds every response that it counts');
    endSession(sessions, order.oldest.session);
  }
}

/**
 * Links the deletion that just began to its session. Returns the response to cache until it ends.
 * If the client requested the deleted pairs, which are many, only AnswerForgotten is cached.
 */
function linkDeletion(
  { deletions }: StoreState,
  { session, sequence }: SessionHeader,
): WriteResponse {
  const deletion = deletions.at(-1);
  assert(deletion !== undefined, 'a started deletion is in progress');
  if (deletion.hasPrevKvs) return ErrorCode.AnswerForgotten;
  deletion.session = session;
  deletion.sequence = sequence;
  return { revision: deletion.main, isInProgress: true };
}

/** Returns whether `once` would respond to a write without applying it. */
export function hasCachedResponse({ sessions }: StoreState, sessionHeader: SessionHeader): boolean {
  const session = sessions.open.get(sessionHeader.session);
  if (session === undefined) return true;
  const { sequence } = sessionHeader;
  if (sequence <= session.acknowledged || session.responses.has(sequence)) return true;
  return checkOrder(session, sessionHeader) !== 0;
}

/**
 * Replaces the cached in-progress response of a deletion with its result. Both have the same size,
 * because eviction must not depend on how far a member has progressed with the deletion.
 */
export function cacheDeletionResult({ sessions }: StoreState, deletion: Deletion): void {
  const { session: id, sequence, main: revision, sub: deleted } = deletion;
  const session = sessions.open.get(id);
  const known = session?.responses.get(sequence);
  if (session === undefined || known === undefined) return;
  const first = decodeResponse(known.bytes);
  if (typeof first === 'number') return;
  const bytes = encodeResponse({ revision, deleted, prevKvs: [] });
  assert(
    bytes?.length === known.bytes.length,
    "a deletion's final response fits the space reserved for it",
  );
  known.bytes = bytes;
  markChanged(sessions, id).add(blockOf(sequence));
}

/** Drops the cached responses that the client has acknowledged. */
function acknowledge(
  sessions: Sessions,
  session: OpenSession,
  upTo: number,
  changedBlocks: Set<number>,
): void {
  const { responses, acknowledged } = session;
  if (upTo <= acknowledged) return;
  session.acknowledged = upTo;
  session.lastSequence = Math.max(session.lastSequence, upTo);
  const forget = (sequence: number): void => {
    const response = responses.get(sequence);
    if (response === undefined) return;
    dropResponse(sessions, session, response);
    changedBlocks.add(blockOf(sequence));
  };
  // `upTo` may be far ahead of any write, so iterate over whichever set is smaller.
  if (upTo - acknowledged <= responses.size) {
    for (let sequence = acknowledged + 1; sequence <= upTo; sequence += 1) forget(sequence);
  } else {
    for (const sequence of responses.keys()) if (sequence <= upTo) forget(sequence);
  }
}

/** Caches a response, or the placeholder if it is too large or the session's cache is full. */
function cacheResponse(
  state: StoreState,
  { session, responseBytes }: OpenSession,
  sequence: number,
  response: WriteResponse,
): void {
  const whole = encodeResponse(response);
  const isKept = whole !== undefined && responseBytes + whole.length <= SESSION_CACHE_BYTES_MAX;
  const index = limitsResponses(state) ? state.applied.index + 1 : 0;
  addResponse(state.sessions, { session, sequence, index, bytes: isKept ? whole : PLACEHOLDER });
}
