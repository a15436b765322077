/** Decodes a request, passes it through the client's gate, and hands it to its handler. */

import { type Command, FrameType, type OnceCommand } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { isReadOnly } from '../../kvstore/writes/check-request.ts';
import { commandFromFrame, decodeWrite, isWriteType } from '../../rpc/codecs/command.ts';
import { decodeRequest } from '../../rpc/codecs/request.ts';
import { REQUESTS, type RequestWith } from '../../rpc/codecs/request-table.ts';
import { WATCHER_LIMITS, withRequestLimit } from '../../rpc/connections/limits.ts';
import type { Responder } from '../respond/responder.ts';
import { type DirectRequest, isAnonymous, rejectIfDenied, rejectIfUnavailable } from './checks.ts';
import type { Arrival } from './client-gate.ts';
import { type Client, handleDirect } from './direct-handlers.ts';
import { handleRead, handleWrite } from './handlers.ts';

type QueuedRead = RequestWith<{ admission: 'read' }>;

/** Any request but a write or an envelope. */
type UnloggedRequest = DirectRequest | QueuedRead;

/**
 * Decodes and serves one request, authenticated or anonymous. It has no closure, whose context
 * every request would have to allocate.
 */
export function serveFrame(
  client: Client,
  responder: Responder,
  type: number,
  id: number,
  buffer: Buffer,
  start: number,
  end: number,
): void {
  const { member, gate } = client;
  const { connection, account, audit } = client.responder;
  const caller = account.callerOf(id);
  const sizeBytes = end - start;
  if (isWriteType(type)) {
    const data = commandFromFrame(type, buffer, start, end);
    const command = decodeWrite(data);
    audit?.begin(id, command, responder.principal, responder.from);
    const isRead = command.type === FrameType.Txn && isReadOnly(command.body);
    const request = command.type === FrameType.Once ? command.command : command;
    const kind = isRead ? 'reads' : 'writes';
    const arrival: Arrival | undefined = caller && { id, caller, request, kind, sizeBytes };
    if (!arrival || gate.admitFreely(arrival))
      serveWrite(client, id, data, command, isRead, responder);
    else
      gate.restrict(responder, arrival, serveWrite.bind(null, client, id, data, command, isRead));
  } else {
    const isWatch = type === FrameType.WatchCreate || type === FrameType.V2Wait;
    const { requestBytesMax } = member.options.limits;
    if (isWatch) connection.setLimits(withRequestLimit(WATCHER_LIMITS, requestBytesMax));
    // The request outlives the frame, so copy its bytes.
    const body = Buffer.from(buffer.subarray(start, end));
    assert(type !== FrameType.As, 'an envelope is opened before its request is served');
    const request = decodeRequest(type, body, 0, body.length) as UnloggedRequest;
    audit?.begin(id, request, responder.principal, responder.from);
    const arrival: Arrival | undefined = caller && {
      id,
      caller,
      request,
      kind: 'reads',
      sizeBytes,
    };
    if (!arrival || gate.admitFreely(arrival))
      serveUnlogged(client, id, request, sizeBytes, responder);
    else
      gate.restrict(responder, arrival, serveUnlogged.bind(null, client, id, request, sizeBytes));
  }
}

/** @param isRead the command is a transaction that only reads */
function serveWrite(
  { member, responder: own }: Client,
  id: number,
  data: Buffer,
  command: Command | OnceCommand,
  isRead: boolean,
  responder: Responder,
): void {
  if (isRead && command.type === FrameType.Txn) handleRead(member, responder, id, command);
  else handleWrite(member, own.forwarding(responder, command, data.length), id, data, command);
}

function serveUnlogged(
  client: Client,
  id: number,
  request: UnloggedRequest,
  sizeBytes: number,
  responder: Responder,
): void {
  const isRedirectable =
    REQUESTS[request.type].servedBy !== 'any' && request.type !== FrameType.Login;
  const forwarding = isRedirectable
    ? client.responder.forwarding(responder, request, sizeBytes)
    : responder;
  serveRequest(client, forwarding, id, request);
}

/** Serves a request that is not a write. */
function serveRequest(
  client: Client,
  responder: Responder,
  id: number,
  request: UnloggedRequest,
): void {
  const { member, standing } = client;
  if (standing.isBehind && needsCurrentState(client, request)) {
    return standing.hold(responder, id, () => serveRequest(client, responder, id, request));
  }
  const { joiner } = client.responder;
  if (joiner && request.type === FrameType.MemberList && isAnonymous(member, responder)) {
    return client.authenticator.listJoiner(responder, id, joiner);
  }
  if (isQueuedRead(request)) return handleRead(member, responder, id, request);
  const { type } = request;
  if (type === FrameType.WatchCancel) client.streams.v2Waits.cancel(request.body.watchId);
  // A gateway manages the watches that it holds on behalf of users.
  const isExempt =
    client.responder.isGateway &&
    (type === FrameType.WatchCancel || type === FrameType.WatchProgress);
  if (!isExempt && rejectIfDenied(member, responder, id, request)) return;
  if (rejectIfUnavailable(member, responder, id, type)) return;
  handleDirect(client, responder, id, request);
}

function isQueuedRead(request: UnloggedRequest): request is QueuedRead {
  return REQUESTS[request.type].admission === 'read';
}

/** Returns whether a request must wait while the member is behind. */
function needsCurrentState({ streams }: Client, request: UnloggedRequest): boolean {
  if (request.type !== FrameType.WatchCancel)
    return REQUESTS[request.type].admission === 'current-store';
  // The request that creates an unknown watch may be waiting, and must not be overtaken.
  return streams.keysOf(request.body.watchId) === undefined;
}
