/**
 * Serves native clients: decodes their frames into requests and encodes the member's responses.
 *
 * Bad input can at worst close the sender's own connection. The connection turns a KvorumError
 * thrown here into an error response or a disconnect.
 */

import { CLUSTER, WATCH_QUEUED_BYTES_MAX, type WatchSink } from '../../../include/kvstore.ts';
import { NO_NODE, Role } from '../../../include/node.ts';
import {
  ANONYMOUS,
  type Command,
  ConnectionRole,
  ErrorCode,
  FrameType,
  KvorumError,
  type OnceCommand,
  type OwnRequest,
  type Requests,
  sinceVersion,
  type TokenBearer,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { isReadOnly } from '../../kvstore/writes/check-request.ts';
import { decodeClientNotice } from '../../rpc/codecs/clients.ts';
import { commandFromFrame, decodeWrite, isWriteType } from '../../rpc/codecs/command.ts';
import { decodeCancel, decodeForward } from '../../rpc/codecs/connection.ts';
import { type Envelope, openEnvelope } from '../../rpc/codecs/login.ts';
import { decodeRequest } from '../../rpc/codecs/request.ts';
import { REQUESTS, type RequestWith } from '../../rpc/codecs/request-table.ts';
import { writeSnapshotChunk, writeSnapshotSizes } from '../../rpc/codecs/snapshot.ts';
import { writeV2WaitResult } from '../../rpc/codecs/v2.ts';
import {
  sendWatchBatch,
  writeWatchCancelled,
  writeWatchEvents,
  writeWatchNote,
} from '../../rpc/codecs/watch.ts';
import { bypassesClientTls } from '../../rpc/connections/check-tls-role.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import { WATCHER_LIMITS, withRequestLimit } from '../../rpc/connections/limits.ts';
import type { Member } from '../member/member.ts';
import type { Responder } from '../respond/responder.ts';
import type { SnapshotSink } from '../snapshots/snapshot-exports.ts';
import type { DialPeer } from './ask-peers.ts';
import { Authenticator } from './authenticator.ts';
import { type DirectRequest, isAnonymous, rejectIfDenied, rejectIfUnavailable } from './checks.ts';
import { handleClientControl, handleClients } from './client-admin.ts';
import { type Arrival, ClientGate } from './client-gate.ts';
import { ClientResponder } from './client-responder.ts';
import type { Forwarder } from './forwarder.ts';
import {
  handleAuthQuery,
  handleDefragment,
  handleLogLevel,
  handleLogTail,
  handleMemberChange,
  handleMetrics,
  handleMoveLeader,
  handleRead,
  handleSessionList,
  handleStatus,
  handleWrite,
} from './handlers.ts';
import { handleObserve } from './observe.ts';
import { handleStanding } from './standing.ts';
import { ClientV2Waits } from './v2-waits.ts';
import { ClientWatches } from './watches.ts';

/** The state needed to serve one client connection. */
type Client = {
  readonly member: Member;
  readonly authenticator: Authenticator;
  readonly connection: Connection;
  readonly responder: ClientResponder;
  readonly watches: ClientWatches;
  readonly v2Waits: ClientV2Waits;
  readonly gate: ClientGate;
  readonly dial: DialPeer | undefined;
};

type Handler<Each> = (client: Client, responder: Responder, id: number, request: Each) => void;

/** The handler of each direct request. It runs once the checks in the request's row have passed. */
const HANDLERS: { readonly [Each in DirectRequest as Each['type']]: Handler<Each> } = {
  [FrameType.Login]: ({ authenticator, responder }, _responder, id, { body }) =>
    authenticator.logIn(responder, id, body),
  [FrameType.AuthQuery]: ({ member }, responder, id, { body }) =>
    handleAuthQuery(member, responder, id, body),
  [FrameType.WatchCreate]: openWatch,
  [FrameType.WatchCancel]: (client, responder, id, request) => {
    client.responder.account.watches?.ended(request.body.watchId);
    client.watches.request(responder, id, request);
  },
  [FrameType.WatchProgress]: ({ watches }, responder, id, request) =>
    watches.request(responder, id, request),
  [FrameType.V2Wait]: openWatch,
  [FrameType.Clients]: ({ member, dial }, responder, id, { body }) =>
    void handleClients(member, dial, responder, id, body),
  [FrameType.ClientControl]: ({ member, dial }, responder, id, { body }) =>
    void handleClientControl(member, dial, responder, id, body),
  [FrameType.LeaseList]: ({ member }, responder, id) =>
    member.readServer.serveLeaseList(responder, id),
  [FrameType.SessionList]: ({ member }, responder, id, { body }) =>
    handleSessionList(member, responder, id, body.from),
  [FrameType.HashKv]: ({ member }, responder, id, { body }) =>
    member.readServer.serveHash(responder, id, body.revision),
  [FrameType.SnapshotSave]: ({ member, connection }, responder, id) =>
    serveSnapshot(member, connection, responder, id),
  [FrameType.Defragment]: ({ member }, responder, id) => handleDefragment(member, responder, id),
  [FrameType.Status]: ({ member }, responder, id) => handleStatus(member, responder, id),
  [FrameType.Standing]: ({ member }, responder, id) => handleStanding(member, responder, id),
  [FrameType.Metrics]: ({ member }, responder, id) => handleMetrics(member, responder, id),
  [FrameType.Observe]: ({ member }, responder, id) => handleObserve(member, responder, id),
  [FrameType.LogTail]: ({ member }, responder, id) => handleLogTail(member, responder, id),
  [FrameType.LogLevel]: ({ member }, responder, id, { body }) =>
    handleLogLevel(member, responder, id, body.level),
  [FrameType.MoveLeader]: ({ member }, responder, id, { body }) =>
    handleMoveLeader(member, responder, id, body.target),
  [FrameType.MemberChange]: ({ member }, responder, id, { body }) =>
    handleMemberChange(member, responder, id, body),
};

type QueuedRead = RequestWith<{ admission: 'read' }>;

/** Any request but a write or an envelope. */
type UnloggedRequest = DirectRequest | QueuedRead;

/** Starts serving a client connection. Without a forwarder, the client is always redirected. */
export function serveClient(
  member: Member,
  connection: Connection,
  authenticator = new Authenticator(member),
  forwarder?: Forwarder,
): void {
  const responder = new ClientResponder(member, connection, authenticator.audit, forwarder);
  const v2Waits = serveV2Waits(member, responder);
  const watches = serveWatches(member, responder, v2Waits);
  const gate = new ClientGate(member, responder);
  const dial = forwarder?.dial;
  const client = { member, authenticator, connection, responder, watches, v2Waits, gate, dial };
  connection.onFrame = (_connection, type, id, buffer, start, end) => {
    if (type === FrameType.Cancel) {
      decodeCancel(buffer, start, end);
      return responder.cancel(id);
    }
    if (type === FrameType.Forward) {
      responder.wantsForwarding = decodeForward(buffer, start, end);
      return;
    }
    if (type === FrameType.ClientNotice) {
      if (responder.account.handleNotice(id, decodeClientNotice(buffer, start, end))) return;
      throw new KvorumError(ErrorCode.FrameUnknown, 'only a gateway can send a client notice');
    }
    responder.begin(id);
    if (type !== FrameType.Login && !authenticator.isLoginValid(responder)) {
      const raw = { type, buffer, start, end };
      return rejectUnauthenticated(responder, id, ErrorCode.InvalidAuthToken, raw, undefined);
    }
    if (type === FrameType.As) return serveEnvelope(client, id, buffer, start, end);
    responder.account.identify(id, responder.user, undefined);
    serveFrame(client, responder, type, id, buffer, start, end);
  };
  restrictUnverifiedJoiner(connection);
}

/** Lets a joining server that has avoided the port's client TLS do nothing but list the members. */
function restrictUnverifiedJoiner(connection: Connection): void {
  const { hello, accepted, portTls, onFrame } = connection;
  if (hello?.role !== ConnectionRole.Member || hello.nodeId !== NO_NODE) return;
  if (!bypassesClientTls(accepted, portTls)) return;
  connection.onFrame = (own, type, ...frame) => {
    if (type === FrameType.Login || type === FrameType.MemberList || type === FrameType.Cancel) {
      return onFrame(own, type, ...frame);
    }
    const reason = 'kvorum: a joining server without a peer certificate can only list the members';
    throw new KvorumError(ErrorCode.PermissionDenied, reason);
  };
}

/** Serves an As envelope: a request that a gateway makes on behalf of a principal. */
function serveEnvelope(
  client: Client,
  id: number,
  buffer: Buffer,
  start: number,
  end: number,
): void {
  const { member, responder, authenticator } = client;
  const envelope = openEnvelope(buffer, start, end);
  const { principal: claimed, origin, connectionId, type, start: bodyStart } = envelope;
  const isAllowedType = type !== FrameType.As && type !== FrameType.Login;
  if (!isAllowedType)
    throw new KvorumError(
      ErrorCode.FrameUnknown,
      'kvorum: an As frame cannot contain an As or Login frame',
    );
  const isEnabled = member.store.auth.status().isEnabled;
  if (isEnabled && responder.isGateway && claimed !== CLUSTER && 'token' in claimed) {
    return serveTokenBearer(client, id, envelope, claimed, buffer, end);
  }
  const named = claimed === CLUSTER || 'token' in claimed ? undefined : claimed;
  const user = responder.isGateway ? (named?.user ?? '') : responder.user;
  responder.account.identify(id, user, connectionId);
  if (!isEnabled) {
    // A follower keeps the claim, because the leader may have enabled authentication already.
    const isPlain =
      origin === undefined && (claimed === ANONYMOUS || member.raft.role === Role.Leader);
    const anonymous = isPlain ? responder : responder.onBehalfOf(undefined, origin, claimed);
    return serveFrame(client, anonymous, type, id, buffer, bodyStart, end);
  }
  // The gateway must log in first, whatever principal and origin the envelope claims.
  if (!responder.isGateway) {
    const raw = { type, buffer, start: bodyStart, end };
    return rejectUnauthenticated(responder, id, ErrorCode.UserEmpty, raw, undefined);
  }
  const principal = claimed === CLUSTER ? CLUSTER : named && authenticator.resolvePrincipal(named);
  const as = responder.onBehalfOf(principal, origin, claimed);
  serveFrame(client, as, type, id, buffer, bodyStart, end);
}

/** Serves a gateway's request on behalf of a token's owner, once the token is resolved. */
function serveTokenBearer(
  client: Client,
  id: number,
  { origin, connectionId, type, start: bodyStart }: Envelope,
  claimed: TokenBearer,
  buffer: Buffer,
  end: number,
): void {
  const { responder, authenticator } = client;
  let body: Buffer | undefined;
  let isKnown = false;
  authenticator.resolveToken(
    claimed.token,
    (identity) => {
      isKnown = true;
      responder.account.identify(id, identity.user, connectionId);
      const as = responder.onBehalfOf({ ...identity, isVouchedFor: true }, origin, claimed);
      if (body === undefined) serveFrame(client, as, type, id, buffer, bodyStart, end);
      else serveFrame(client, as, type, id, body, 0, body.length);
    },
    (code) => {
      const kept = body && { type, buffer: body, start: 0, end: body.length };
      rejectUnauthenticated(
        responder,
        id,
        code,
        kept ?? { type, buffer, start: bodyStart, end },
        origin,
      );
    },
  );
  // Copy the body, because the frame's buffer is invalid by the time this member has caught up.
  if (!isKnown) body = Buffer.from(buffer.subarray(bodyStart, end));
}

/** A request that has not been decoded. */
type RawRequest = {
  readonly type: number;
  readonly buffer: Buffer;
  readonly start: number;
  readonly end: number;
};

/** Rejects a request that failed authentication. Decodes it only for the audit log. */
function rejectUnauthenticated(
  responder: ClientResponder,
  id: number,
  code: ErrorCode,
  { type, buffer, start, end }: RawRequest,
  from: string | undefined,
): void {
  const request = responder.audit && decodeForAudit(type, buffer, start, end);
  if (request !== undefined) responder.audit?.begin(id, request, responder.principal, from);
  responder.reject(id, code, undefined);
}

/** Decodes a rejected request for the audit log. Returns undefined if it is malformed. */
function decodeForAudit(
  type: number,
  buffer: Buffer,
  start: number,
  end: number,
): OwnRequest | undefined {
  try {
    if (isWriteType(type)) return decodeWrite(commandFromFrame(type, buffer, start, end));
    const request = decodeRequest(type, buffer, start, end);
    return request.type === FrameType.As ? undefined : request;
  } catch (error) {
    if (error instanceof KvorumError) return undefined;
    throw error;
  }
}

/**
 * Decodes and serves one request, authenticated or anonymous. It has no closure, whose context
 * every request would have to allocate.
 */
function serveFrame(
  client: Client,
  responder: Responder,
  type: number,
  id: number,
  buffer: Buffer,
  start: number,
  end: number,
): void {
  const { member, connection, gate } = client;
  const caller = client.responder.account.callerOf(id);
  const sizeBytes = end - start;
  if (isWriteType(type)) {
    const data = commandFromFrame(type, buffer, start, end);
    const command = decodeWrite(data);
    client.responder.audit?.begin(id, command, responder.principal, responder.from);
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
    client.responder.audit?.begin(id, request, responder.principal, responder.from);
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

/** Creates a watch or a v2 wait, and tracks it under its caller if it stays open. */
function openWatch(
  { watches, v2Waits, gate, responder: { account, connection } }: Client,
  responder: Responder,
  id: number,
  request: Requests[typeof FrameType.WatchCreate | typeof FrameType.V2Wait],
): void {
  const caller = account.callerOf(id);
  if (caller !== undefined && gate.rejectIfTooManyWatches(id, caller, request)) return;
  const count = watches.count + v2Waits.count;
  if (request.type === FrameType.WatchCreate) watches.request(responder, id, request);
  else v2Waits.request(responder, id, request.body);
  if (caller === undefined || connection.isClosed || watches.count + v2Waits.count === count)
    return;
  const tracked = account.trackWatches({
    keysOf: (watchId) => watches.keysOf(watchId) ?? v2Waits.keysOf(watchId),
    lagOf: (watchId) => watches.lagOf(watchId),
  });
  tracked.add(request.body.watchId, caller);
}

/** Serves a request that is not a write. */
function serveRequest(
  client: Client,
  responder: Responder,
  id: number,
  request: UnloggedRequest,
): void {
  const { member, v2Waits } = client;
  if (member.cluster.standing.isBehind && needsCurrentState(client, request)) {
    return member.cluster.standing.hold(responder, id, () =>
      serveRequest(client, responder, id, request),
    );
  }
  const { joiner } = client.responder;
  if (joiner && request.type === FrameType.MemberList && isAnonymous(member, responder)) {
    return client.authenticator.listJoiner(responder, id, joiner);
  }
  if (isQueuedRead(request)) return handleRead(member, responder, id, request);
  const { type } = request;
  if (type === FrameType.WatchCancel) v2Waits.cancel(request.body.watchId);
  // A gateway manages the watches that it holds on behalf of users.
  const isExempt =
    client.responder.isGateway &&
    (type === FrameType.WatchCancel || type === FrameType.WatchProgress);
  if (!isExempt && rejectIfDenied(member, responder, id, request)) return;
  if (rejectIfUnavailable(member, responder, id, type)) return;
  (HANDLERS[type] as Handler<DirectRequest>)(client, responder, id, request);
}

function isQueuedRead(request: UnloggedRequest): request is QueuedRead {
  return REQUESTS[request.type].admission === 'read';
}

/** Returns whether a request must wait while the member is behind. */
function needsCurrentState({ watches, v2Waits }: Client, request: UnloggedRequest): boolean {
  if (request.type !== FrameType.WatchCancel)
    return REQUESTS[request.type].admission === 'current-store';
  // The request that creates an unknown watch may be waiting, and must not be overtaken.
  const { watchId } = request.body;
  return !watches.has(watchId) && !v2Waits.has(watchId);
}

/** Streams a snapshot as frames with the request's id, followed by the reply. */
function serveSnapshot(
  member: Member,
  connection: Connection,
  responder: Responder,
  id: number,
): void {
  const sink: SnapshotSink = {
    isClosed: () => responder.isGone(id),
    queuedBytes: () => connection.queuedBytes,
    sizes: (sizes) => {
      const version = connection.hello?.version ?? 0;
      if (version < sinceVersion(FrameType.SnapshotSizes)) return;
      writeSnapshotSizes(connection.writer, id, sizes);
    },
    chunk: (chunk) => writeSnapshotChunk(connection.writer, id, chunk),
    end: (totals, revision) => {
      const body = { ...member.header(revision), ...totals };
      member.options.log.info('backup sent', { revision, bytes: totals.bytes });
      responder.respond(id, { type: FrameType.SnapshotSave, body });
    },
  };
  const rejectIfCancelled = (): void => {
    if (responder.isGone(id)) responder.reject(id, ErrorCode.Cancelled, undefined);
  };
  member.background.snapshots.stream(sink).then(rejectIfCancelled, (cause: unknown) => {
    if (!(cause instanceof KvorumError)) return connection.close();
    if (cause.code === ErrorCode.SnapshotFailed) {
      member.options.log.warn('backup failed', { reason: cause.message });
    }
    responder.reject(id, cause.code, cause.message);
  });
}

/** Creates the connection's v2 waits, which deliver events subject to backpressure. */
function serveV2Waits(member: Member, { connection, account }: ClientResponder): ClientV2Waits {
  const { writer } = connection;
  return new ClientV2Waits(member, {
    isFull: () => connection.queuedBytes >= WATCH_QUEUED_BYTES_MAX,
    deliver: (watchId, result) => {
      const caller = account.watches?.callers.get(watchId);
      for (const {
        node: { key, value },
      } of result.events) {
        const sizeBytes = key.length + (value?.length ?? 0);
        if (caller) member.clients.load.recordPath(caller, 'events', key, 1, sizeBytes);
      }
      account.watches?.ended(watchId);
      writeV2WaitResult(writer, watchId, result);
    },
    cancelled: (watchId, code) => {
      account.watches?.ended(watchId);
      writeWatchCancelled(writer, watchId, { code, compactRevision: 0 });
    },
  });
}

/** Creates the connection's watches, which deliver events subject to backpressure. */
function serveWatches(
  member: Member,
  responder: ClientResponder,
  v2Waits: ClientV2Waits,
): ClientWatches {
  const { connection, account } = responder;
  const { writer } = connection;
  let isPaused = false;
  let sentBatchNumber = 0;
  const sink: WatchSink = {
    isFull: () => {
      if (connection.queuedBytes < WATCH_QUEUED_BYTES_MAX) return false;
      isPaused = true;
      return true;
    },
    events: (watchId, batch) => {
      member.metrics.watchEvents += batch.events.length;
      const callers = account.watches?.callers;
      if (callers) member.clients.load.recordEvents(callers, watchId, batch.events);
      const version = connection.hello?.version ?? 0;
      if (version < sinceVersion(FrameType.WatchRepeat)) writeWatchEvents(writer, watchId, batch);
      else sentBatchNumber = sendWatchBatch(writer, watchId, batch, sentBatchNumber);
    },
    progress: (watchId, revision) => writeWatchNote(writer, watchId, revision),
    cancelled: (watchId, code, compactRevision) => {
      account.watches?.ended(watchId);
      writeWatchCancelled(writer, watchId, { code, compactRevision });
    },
  };
  const watches = new ClientWatches(member, sink, () => responder.isGateway);
  // Long reads resume when the connection drains, and end when it closes.
  const resumeReads = (): void => {
    if (member.readServer.longReadCount > 0) member.schedulePump();
  };
  connection.onDrain = () => {
    if (isPaused) watches.drained();
    isPaused = false;
    v2Waits.drained();
    resumeReads();
  };
  connection.onClose = () => {
    account.close();
    watches.close();
    v2Waits.close();
    resumeReads();
  };
  return watches;
}
