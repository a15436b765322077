/**
 * Decides what becomes of a client's request. The first line that applies wins:
 *
 *   serveFrame   reject     there is no memory for it, or an operator has blocked the client
 *                delay      a rate limit is exceeded
 *   pace         delay      there is no memory for a write's response (client-memory.ts)
 *   admit        delay      the member's state holds it (model/admission-table.ts)
 *                reject     a check fails (checks.ts), or the member's state rejects it
 *                serve      this member leads, or any member can serve the request
 *                forward    the client does not follow redirects, and the leader is known
 *                redirect   otherwise, which is NoLeader if no leader is known
 *
 * There are two responders. `client.responder` belongs to the connection, and holds its login. The
 * `responder` argument belongs to the request, and names its user. They are the same object unless
 * a gateway or another member sent the request on a user's behalf (envelope.ts).
 *
 * This is the hot path. It defers a call with `bind`, because V8 would allocate the context of an
 * arrow function for every request, even for those that are not deferred.
 */

import { type RequestKind, Role } from '../../../include/node.ts';
import { type Command, ErrorCode, FrameType, type OnceCommand } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { isReadOnly } from '../../kvstore/writes/check-request.ts';
import { Cell, isHold } from '../../model/admission-table.ts';
import { commandFromFrame, decodeWrite, isWriteType } from '../../rpc/codecs/command.ts';
import { decodeRequest } from '../../rpc/codecs/request.ts';
import { REQUESTS } from '../../rpc/codecs/request-table.ts';
import { WATCHER_LIMITS, withRequestLimit } from '../../rpc/connections/limits.ts';
import type { ReadRequest } from '../read/read-index-queue.ts';
import type { Responder } from '../respond/responder.ts';
import { verdictOf } from '../standing/member-state.ts';
import { checkCommon, checkDirect, checkWrite, type DirectRequest, isAnonymous } from './checks.ts';
import type { Arrival } from './client-gate.ts';
import { type Client, handleDirect } from './direct-handlers.ts';
import { startRead } from './handlers.ts';
import { isServersOwn, kindOfDirect, kindOfRead, kindOfWrite } from './request-kind.ts';

type Write = Command | OnceCommand;
type NonWrite = ReadRequest | DirectRequest;

/** How a request is served: through the log, by the read server, or by a direct handler. */
type Path = 'write' | 'read' | 'direct';

/** Serves the request whose body is `buffer[start, end)`. The buffer is only borrowed. */
export function serveFrame(
  client: Client,
  responder: Responder,
  type: number,
  id: number,
  buffer: Buffer,
  start: number,
  end: number,
): void {
  assert(type !== FrameType.As, 'an envelope is opened before its request is served');
  const { member, gate } = client;
  const { connection, audit, accounting, memory } = client.responder;
  if (type === FrameType.WatchCreate || type === FrameType.V2Wait) {
    // A client with watches may stop reading for longer before it is disconnected.
    connection.setLimits(withRequestLimit(WATCHER_LIMITS, member.options.limits.requestBytesMax));
  }
  // The request outlives its frame. This one copy becomes the log entry, or is forwarded.
  const isWrite = isWriteType(type);
  const copy = isWrite && member.raft.role === Role.Leader ? commandFromFrame : copyFromFrame;
  const data = copy(type, buffer, start, end);
  const request = isWrite
    ? decodeWrite(data)
    : (decodeRequest(type, data, 1, data.length) as NonWrite);
  audit?.begin(id, request, responder.principal, responder.from);
  const path = pathOf(request);
  const own = request.type === FrameType.Once ? request.command : request;
  if (!memory.decoded(id, own, data.length)) {
    return responder.reject(id, ErrorCode.TooManyRequests, undefined);
  }

  // Blocks and rate limits apply only to a request with a caller (client-accounting.ts).
  const caller = accounting.callerOf(id);
  if (caller !== undefined) {
    const sessionHeader = request.type === FrameType.Once ? request.sessionHeader : undefined;
    const kind = path === 'write' ? 'writes' : 'reads';
    const arrival: Arrival = {
      id,
      caller,
      request: own,
      sessionHeader,
      kind,
      sizeBytes: end - start,
    };
    const verdict = gate.check(responder, arrival);
    if (verdict === 'blocked') return gate.rejectAsBlocked(arrival);
    if (verdict === 'limited') {
      return gate.delay(responder, arrival, pace.bind(null, client, id, path, request, data));
    }
  }
  pace(client, id, path, request, data, responder);
}

/** Has the parameters of `admit`, and calls it now or when a write has its turn. */
function pace(
  client: Client,
  id: number,
  path: Path,
  request: Write | NonWrite,
  data: Buffer,
  responder: Responder,
): void {
  const { memory } = client.responder;
  const own = request.type === FrameType.Once ? request.command : request;
  if (path !== 'write' || memory.takeTurn(id, own))
    admit(client, id, path, request, data, responder);
  else memory.awaitTurn(responder, id, own, admit.bind(null, client, id, path, request, data));
}

/**
 * @param data the request's type and body, as they were received
 * @param responder comes last, because the gate supplies another one for a delayed request. That
 *   one keeps the user who sent the request, even if the connection's user changes.
 */
function admit(
  client: Client,
  id: number,
  path: Path,
  request: Write | NonWrite,
  data: Buffer,
  responder: Responder,
): void {
  const { member, standing } = client;
  const { role, leader } = member.raft;
  const isServedHere =
    role === Role.Leader || (path !== 'write' && !needsLeader(request as NonWrite));
  const kind = kindOf(client, path, request, isServedHere);
  const verdict = verdictOf(member.facts, kind, isServersOwn(responder, request, path === 'write'));
  // A check needs the users, and that of a direct request their current permissions too.
  const isCheckable = path === 'direct' ? !isHold(verdict) : verdict !== Cell.HoldForUsers;
  if (isCheckable) {
    // A joining server has no credentials yet. It may read only its own member record (joiner.ts).
    const { joiner } = client.responder;
    if (joiner && request.type === FrameType.MemberList && isAnonymous(member, responder)) {
      return client.authenticator.listJoiner(responder, id, joiner);
    }
    const denial = check(client, responder, path, request);
    if (denial !== 0) return responder.reject(id, denial, undefined);
  }
  if (isHold(verdict)) {
    const retry = admit.bind(null, client, id, path, request, data, responder);
    return standing.hold(responder, id, retry);
  }
  if (verdict !== Cell.Serve) return responder.reject(id, verdict.code, verdict.detail);
  const rejection = path === 'write' ? checkWrite(member, responder, request as Write) : 0;
  if (rejection !== 0) return responder.reject(id, rejection, undefined);

  if (isServedHere) {
    if (path === 'write') return member.writes.queue.add(responder, id, data, request as Write);
    if (path === 'direct') return handleDirect(client, responder, id, request as DirectRequest);
    const { follower, listsAlarmsEarly } = client.responder;
    const read = request as ReadRequest;
    return startRead(member, responder, id, read, follower?.confirmedIndex(), listsAlarmsEarly);
  }
  if (client.responder.forwarderToLeader() && member.cluster.membership.record(leader)) {
    const replyType = request.type === FrameType.Once ? request.command.type : request.type;
    return client.responder.forward(responder, id, replyType, data);
  }
  member.redirect(responder, id);
}

/** Like commandFromFrame, but in ordinary memory, so that the log's slabs hold only entries. */
function copyFromFrame(type: number, buffer: Buffer, start: number, end: number): Buffer {
  const data = Buffer.allocUnsafe(1 + end - start);
  data[0] = type;
  buffer.copy(data, 1, start, end);
  return data;
}

/** A read-only transaction is a read, unless it is sent in a session. */
function pathOf(request: Write | NonWrite): Path {
  if (request.type === FrameType.Once) return 'write';
  if (request.type === FrameType.Txn && isReadOnly(request.body)) return 'read';
  const { admission } = REQUESTS[request.type];
  return admission === 'write' || admission === 'read' ? admission : 'direct';
}

/** The row of Txn describes a transaction that writes. */
function needsLeader({ type }: NonWrite): boolean {
  return REQUESTS[type].servedBy === 'leader' && type !== FrameType.Txn;
}

function kindOf(
  client: Client,
  path: Path,
  request: Write | NonWrite,
  isServedHere: boolean,
): RequestKind {
  if (path === 'write') return kindOfWrite(request as Write);
  if (path === 'direct') return kindOfDirect(client, request as DirectRequest);
  return isServedHere ? kindOfRead(request as ReadRequest) : 'lease';
}

/** Checks a request and its caller, who learns nothing about the member's state if this fails. */
function check(
  { member, streams, responder: { isGateway } }: Client,
  responder: Responder,
  path: Path,
  request: Write | NonWrite,
): ErrorCode | 0 {
  if (path !== 'direct') return checkCommon(member, responder, request);
  const { type } = request;
  // WatchCancel also ends a v2 wait, which needs neither a permission nor the store.
  if (type === FrameType.WatchCancel) streams.v2Waits.cancel(request.body.watchId);
  // A gateway manages the watches of its users in its own name, without a user to authorize.
  if (isGateway && (type === FrameType.WatchCancel || type === FrameType.WatchProgress)) return 0;
  return checkDirect(member, responder, request as DirectRequest);
}
