/**
 * Takes a client's request from its frame to its handler, in three steps:
 *
 *   1. decode   parse the frame, and tell the audit log
 *   2. admit    ClientGate applies the operator's blocks and rate limits, and may delay or reject.
 *               A request without a caller (client-accounting.ts) skips this step
 *   3. route    a write                        -> handleWrite, which proposes it to Raft
 *               a read, or a read-only txn     -> handleRead, which may wait for a ReadIndex round
 *               a watch, status, login, etc.   -> handleDirect
 *
 * Writes take these steps in functions of their own, because their bytes become the log entry.
 *
 * There are two responders. `client.responder` belongs to the connection, and holds its login. The
 * `responder` argument belongs to the request, and names its user. They are the same object unless
 * a gateway or another member sent the request on a user's behalf (envelope.ts).
 *
 * This is the hot path. It defers a call with `bind`, because V8 would allocate the context of an
 * arrow function for every request, even for those that are not deferred.
 */

import { CLUSTER } from '../../../include/kvstore.ts';
import { type Command, ErrorCode, FrameType, type OnceCommand } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { isReadOnly } from '../../kvstore/writes/check-request.ts';
import { commandFromFrame, decodeWrite, isWriteType } from '../../rpc/codecs/command.ts';
import { decodeRequest } from '../../rpc/codecs/request.ts';
import { REQUESTS, type RequestWith } from '../../rpc/codecs/request-table.ts';
import { WATCHER_LIMITS, withRequestLimit } from '../../rpc/connections/limits.ts';
import type { Responder } from '../respond/responder.ts';
import { AWAITS_ROOT_DETAIL } from '../standing/standing.ts';
import { type DirectRequest, isAnonymous, rejectIfDenied, rejectIfUnavailable } from './checks.ts';
import type { Arrival } from './client-gate.ts';
import { type Client, handleDirect } from './direct-handlers.ts';
import { handleRead, handleWrite } from './handlers.ts';
import { needsNoUsers } from './unknown-users.ts';

type Read = RequestWith<{ admission: 'read' }>;
type NonWrite = Read | DirectRequest;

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
  const { connection, audit } = client.responder;
  const sizeBytes = end - start;
  if (isWriteType(type)) {
    const entryData = commandFromFrame(type, buffer, start, end);
    const command = decodeWrite(entryData);
    audit?.begin(id, command, responder.principal, responder.from);
    return admitWrite(client, responder, id, command, entryData, sizeBytes);
  }
  if (type === FrameType.WatchCreate || type === FrameType.V2Wait) {
    // A client with watches may stop reading for longer before it is disconnected.
    const { requestBytesMax } = client.member.options.limits;
    connection.setLimits(withRequestLimit(WATCHER_LIMITS, requestBytesMax));
  }
  // The request outlives the frame, so copy its bytes.
  const body = Buffer.from(buffer.subarray(start, end));
  const request = decodeRequest(type, body, 0, body.length) as NonWrite;
  audit?.begin(id, request, responder.principal, responder.from);
  admitNonWrite(client, responder, id, request, sizeBytes);
}

function admitWrite(
  client: Client,
  responder: Responder,
  id: number,
  command: Command | OnceCommand,
  entryData: Buffer,
  sizeBytes: number,
): void {
  const { gate } = client;
  const caller = client.responder.accounting.callerOf(id);
  // Every Txn has a write's frame type. routeWrite serves a read-only one as a read, unless it
  // is wrapped in Once.
  const isReadOnlyTxn = command.type === FrameType.Txn && isReadOnly(command.body);
  // Once wraps a write in a session header, which makes it safe to retry.
  const request = command.type === FrameType.Once ? command.command : command;
  const kind = isReadOnlyTxn ? 'reads' : 'writes';
  const arrival: Arrival | undefined = caller && { id, caller, request, kind, sizeBytes };
  // If nothing can restrict the request, `admitFreely` counts it and returns true. Otherwise
  // `restrict` rejects the request, or calls `route` as soon as the limits allow.
  if (arrival === undefined || gate.admitFreely(arrival)) {
    return routeWrite(client, id, command, entryData, isReadOnlyTxn, responder);
  }
  const route = routeWrite.bind(null, client, id, command, entryData, isReadOnlyTxn);
  gate.restrict(responder, arrival, route);
}

function admitNonWrite(
  client: Client,
  responder: Responder,
  id: number,
  request: NonWrite,
  sizeBytes: number,
): void {
  const { gate } = client;
  const caller = client.responder.accounting.callerOf(id);
  const arrival: Arrival | undefined = caller && { id, caller, request, kind: 'reads', sizeBytes };
  if (arrival === undefined || gate.admitFreely(arrival)) {
    return routeNonWrite(client, id, request, sizeBytes, responder);
  }
  gate.restrict(responder, arrival, routeNonWrite.bind(null, client, id, request, sizeBytes));
}

/**
 * @param responder comes last, because the gate supplies it. For a delayed request it supplies
 *   another one, which keeps the user who sent the request even if the connection's user changes.
 */
function routeWrite(
  client: Client,
  id: number,
  command: Command | OnceCommand,
  entryData: Buffer,
  isReadOnlyTxn: boolean,
  responder: Responder,
): void {
  const { member } = client;
  // This responder does not forward, so the client gets a redirect or NoLeader, and retries.
  const mayPass = command.type === FrameType.Once && !client.responder.admitInOrder(command);
  // An anonymous caller is rejected below, and must not learn the leader's address.
  if (mayPass && !isAnonymous(member, responder)) return member.redirect(responder, id);
  // The write would be applied before the entry that enables authentication. Its client retries.
  if (client.standing.awaitsRoot && responder.principal !== CLUSTER) {
    return responder.reject(id, ErrorCode.NoLeader, AWAITS_ROOT_DETAIL);
  }
  // The second condition only narrows the type.
  if (isReadOnlyTxn && command.type === FrameType.Txn) {
    return handleRead(member, responder, id, command);
  }
  // On a follower, this responder can forward the write to the leader instead of redirecting it.
  const forwarding = client.responder.forwarding(responder, command, entryData.length);
  handleWrite(member, forwarding, id, entryData, command);
}

/** @param responder comes last, as in routeWrite */
function routeNonWrite(
  client: Client,
  id: number,
  request: NonWrite,
  sizeBytes: number,
  responder: Responder,
): void {
  // A follower forwards the requests that only the leader serves, such as a lease keep-alive. A
  // login belongs to its connection, so it is not forwarded.
  const isForwardable =
    REQUESTS[request.type].servedBy !== 'any' && request.type !== FrameType.Login;
  const forwarding = isForwardable
    ? client.responder.forwarding(responder, request, sizeBytes)
    : responder;
  callHandler(client, forwarding, id, request);
}

function callHandler(client: Client, responder: Responder, id: number, request: NonWrite): void {
  const { member, standing } = client;
  const awaitsUsers = !standing.knowsUsers && !needsNoUsers(client, responder, request);
  // A member that is behind may lack writes that clients have seen.
  if (awaitsUsers || (standing.isBehind && mustAwaitCatchUp(client, request))) {
    return standing.hold(responder, id, callHandler.bind(null, client, responder, id, request));
  }
  // A joining server has no credentials yet. It may read only its own member record (joiner.ts).
  const { joiner } = client.responder;
  if (joiner && request.type === FrameType.MemberList && isAnonymous(member, responder)) {
    return client.authenticator.listJoiner(responder, id, joiner);
  }
  if (isRead(request)) return handleRead(member, responder, id, request);

  const { type } = request;
  // WatchCancel also ends a v2 wait, which needs neither a permission nor the store.
  if (type === FrameType.WatchCancel) client.streams.v2Waits.cancel(request.body.watchId);
  // A gateway manages the watches of its users in its own name, without a user to authorize.
  const isGatewayManagingWatch =
    client.responder.isGateway &&
    (type === FrameType.WatchCancel || type === FrameType.WatchProgress);
  if (!isGatewayManagingWatch && rejectIfDenied(member, responder, id, request)) return;
  if (rejectIfUnavailable(member, responder, id, type)) return;
  handleDirect(client, responder, id, request);
}

function isRead(request: NonWrite): request is Read {
  return REQUESTS[request.type].admission === 'read';
}

/** Returns whether a request must wait while the member is behind. handleRead decides for reads. */
function mustAwaitCatchUp({ member, streams }: Client, request: NonWrite): boolean {
  // It may never catch up, and its clients should learn why.
  if (member.isCorrupt) return false;
  if (request.type === FrameType.WatchCancel) {
    // If the watch is unknown, its WatchCreate may be waiting, and the cancel must not overtake it.
    return streams.keysOf(request.body.watchId) === undefined;
  }
  return REQUESTS[request.type].admission === 'current-store';
}
