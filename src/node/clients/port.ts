/**
 * Serves native clients: decodes their frames into requests and encodes the member's responses.
 *
 * Bad input can at worst close the sender's own connection. The connection turns a KvorumError
 * thrown here into an error response or a disconnect.
 */

import { CLUSTER, WATCH_QUEUED_BYTES_MAX, type WatchSink } from '../../../include/kvstore.ts';
import {
  ErrorCode,
  FrameType,
  KvorumError,
  type OwnRequest,
  type Request,
  sinceVersion,
} from '../../../include/rpc.ts';
import { assert } from '../../assert.ts';
import { isReadOnly } from '../../kvstore/writes/check-request.ts';
import { commandFromFrame, decodeWrite, isWriteType } from '../../rpc/codecs/command.ts';
import { decodeCancel } from '../../rpc/codecs/connection.ts';
import { openEnvelope } from '../../rpc/codecs/login.ts';
import { decodeRequest } from '../../rpc/codecs/request.ts';
import { writeSnapshotChunk, writeSnapshotSizes } from '../../rpc/codecs/snapshot.ts';
import { writeV2Told } from '../../rpc/codecs/v2.ts';
import {
  tellWatch,
  writeWatchCancelled,
  writeWatchEvents,
  writeWatchNote,
} from '../../rpc/codecs/watch.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import { takingRequests, WATCHER_LIMITS } from '../../rpc/connections/limits.ts';
import type { Member } from '../member/member.ts';
import type { Asker } from '../requests/asker.ts';
import type { SnapshotSink } from '../serving/snapshot-exports.ts';
import { ClientAsker } from './connection-asker.ts';
import { Gate } from './gate.ts';
import { requestObserve } from './observe.ts';
import {
  isNobody,
  isRefused,
  refuseWhileInstalling,
  requestAuth,
  requestHash,
  requestLeaseList,
  requestLogLevel,
  requestLogTail,
  requestMemberChange,
  requestMetrics,
  requestMoveLeader,
  requestRead,
  requestSessionList,
  requestStatus,
  requestWrite,
} from './requests.ts';
import { ClientV2Waits } from './v2-waits.ts';
import { ClientWatches } from './watches.ts';

/** The state needed to serve one client connection. */
type Client = {
  readonly member: Member;
  readonly gate: Gate;
  readonly connection: Connection;
  readonly asker: ClientAsker;
  readonly watches: ClientWatches;
  readonly v2Waits: ClientV2Waits;
};

/** Starts serving a client connection. */
export function serveClient(member: Member, connection: Connection, gate = new Gate(member)): void {
  const asker = new ClientAsker(member, connection, gate.audit);
  const v2Waits = serveV2Waits(member, connection);
  const watches = serveWatches(member, connection, v2Waits);
  const client = { member, gate, connection, asker, watches, v2Waits };
  connection.onFrame = (_connection, type, id, buffer, start, end) => {
    if (type === FrameType.Cancel) {
      decodeCancel(buffer, start, end);
      return asker.cancel(id);
    }
    asker.begin(id);
    if (type !== FrameType.Login && !gate.mayGoOn(asker)) {
      const unseen = { type, buffer, start, end };
      return refuseUnseen(asker, id, ErrorCode.InvalidAuthToken, unseen, undefined);
    }
    if (type === FrameType.As) serveEnvelope(client, id, buffer, start, end);
    else serveFrame(client, asker, type, id, buffer, start, end);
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
  const { member, asker, gate } = client;
  const { asker: said, origin, type, start: bodyStart } = openEnvelope(buffer, start, end);
  const isFit = type !== FrameType.As && type !== FrameType.Login;
  if (!isFit) throw new KvorumError(ErrorCode.FrameUnknown, 'an envelope has a request in it');
  if (!member.store.auth.status().isEnabled) {
    const party = origin === undefined ? asker : asker.as(undefined, origin);
    return serveFrame(client, party, type, id, buffer, bodyStart, end);
  }
  // The gateway must log in first, whatever principal and origin the envelope claims.
  if (!asker.isGateway) {
    const unseen = { type, buffer, start: bodyStart, end };
    return refuseUnseen(asker, id, ErrorCode.UserEmpty, unseen, undefined);
  }
  if (said === CLUSTER || !('token' in said)) {
    return serveFrame(client, asker.as(gate.whoIs(said), origin), type, id, buffer, bodyStart, end);
  }
  let body: Buffer | undefined;
  let isKnown = false;
  gate.whoHas(
    said.token,
    (identity) => {
      isKnown = true;
      const as = asker.as({ ...identity, isVouchedFor: true }, origin);
      if (body === undefined) serveFrame(client, as, type, id, buffer, bodyStart, end);
      else serveFrame(client, as, type, id, body, 0, body.length);
    },
    (code) => {
      const kept = body && { type, buffer: body, start: 0, end: body.length };
      refuseUnseen(asker, id, code, kept ?? { type, buffer, start: bodyStart, end }, origin);
    },
  );
  // Copy the body, because the frame's buffer is invalid by the time this member has caught up.
  if (!isKnown) body = Buffer.from(buffer.subarray(bodyStart, end));
}

/** A request that has not been decoded. */
type Unseen = {
  readonly type: number;
  readonly buffer: Buffer;
  readonly start: number;
  readonly end: number;
};

/** Rejects a request that failed authentication. Decodes it only for the audit log. */
function refuseUnseen(
  asker: ClientAsker,
  id: number,
  code: ErrorCode,
  { type, buffer, start, end }: Unseen,
  from: string | undefined,
): void {
  const request = asker.notes && readUnseen(type, buffer, start, end);
  if (request !== undefined) asker.notes?.begin(id, request, asker.who, from);
  asker.refuse(id, code, undefined);
}

/** Decodes a rejected request for the audit log. Returns undefined if it is malformed. */
function readUnseen(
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

/** Decodes and serves one request, authenticated or anonymous. */
function serveFrame(
  client: Client,
  asker: Asker,
  type: number,
  id: number,
  buffer: Buffer,
  start: number,
  end: number,
): void {
  const { member, connection } = client;
  if (isWriteType(type)) {
    const data = commandFromFrame(type, buffer, start, end);
    const command = decodeWrite(data);
    client.asker.notes?.begin(id, command, asker.who, asker.from);
    const isRead = command.type === FrameType.Txn && isReadOnly(command.body);
    if (isRead) requestRead(member, asker, id, command);
    else requestWrite(member, asker, id, data, command);
  } else {
    const isWatch = type === FrameType.WatchCreate || type === FrameType.V2Wait;
    const { requestBytesMax } = member.options.limits;
    if (isWatch) connection.setLimits(takingRequests(WATCHER_LIMITS, requestBytesMax));
    // The request outlives the frame, so copy its bytes.
    const body = Buffer.from(buffer.subarray(start, end));
    const request = decodeRequest(type, body, 0, body.length);
    if (request.type !== FrameType.As)
      client.asker.notes?.begin(id, request, asker.who, asker.from);
    serveRequest(client, asker, id, request);
  }
}

/** Serves a request that is not a write. */
function serveRequest(client: Client, asker: Asker, id: number, request: Request): void {
  const { member, watches, v2Waits } = client;
  const { joiner } = client.asker;
  if (joiner !== undefined && request.type === FrameType.MemberList && isNobody(member, asker)) {
    return client.gate.listJoiner(asker, id, joiner);
  }
  switch (request.type) {
    case FrameType.Login:
      return client.gate.logIn(client.asker, id, request.body);
    case FrameType.Range:
    case FrameType.LeaseKeepAlive:
    case FrameType.LeaseTimeToLive:
    case FrameType.AlarmList:
    case FrameType.MemberList:
    case FrameType.V2Read:
      return requestRead(member, asker, id, request);
    case FrameType.WatchCancel:
      v2Waits.cancel(request.body.watchId);
      if (client.asker.isGateway) return watches.request(asker, id, request);
      break;
    case FrameType.WatchProgress:
      // A gateway requests progress for watches that it holds on behalf of users.
      if (client.asker.isGateway) return watches.request(asker, id, request);
  }
  if (isRefused(member, asker, id, request)) return;
  switch (request.type) {
    case FrameType.AuthAsk:
      return requestAuth(member, asker, id, request.body);
    case FrameType.WatchCreate:
    case FrameType.WatchCancel:
    case FrameType.WatchProgress:
      return watches.request(asker, id, request);
    case FrameType.V2Wait:
      return v2Waits.request(asker, id, request.body);
    case FrameType.LeaseList:
      return requestLeaseList(member, asker, id);
    case FrameType.SessionList:
      return requestSessionList(member, asker, id, request.body.from);
    case FrameType.HashKv:
      return requestHash(member, asker, id, request.body.revision);
    case FrameType.Status:
      return requestStatus(member, asker, id);
    case FrameType.SnapshotSave:
      return serveSnapshot(member, client.connection, asker, id);
    case FrameType.Metrics:
      return requestMetrics(member, asker, id);
    case FrameType.Observe:
      return requestObserve(member, asker, id);
    case FrameType.LogLevel:
      return requestLogLevel(member, asker, id, request.body.level);
    case FrameType.LogTail:
      return requestLogTail(member, asker, id);
    case FrameType.MoveLeader:
      return requestMoveLeader(member, asker, id, request.body.target);
    case FrameType.MemberChange:
      return requestMemberChange(member, asker, id, request.body);
    default:
      assert(false, 'a write is not served here', request.type);
  }
}

/** Streams a snapshot as frames with the request's id, followed by the reply. */
function serveSnapshot(member: Member, connection: Connection, asker: Asker, id: number): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  const sink: SnapshotSink = {
    isClosed: () => asker.isGone(id),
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
      asker.answer(id, { type: FrameType.SnapshotSave, body });
    },
  };
  const isTakenBack = (): void => {
    if (asker.isGone(id)) asker.refuse(id, ErrorCode.Cancelled, undefined);
  };
  member.serving.snapshots.stream(sink).then(isTakenBack, (cause: unknown) => {
    if (!(cause instanceof KvorumError)) return connection.close();
    if (cause.code === ErrorCode.SnapshotFailed) {
      member.options.log.warn('backup failed', { reason: cause.message });
    }
    asker.refuse(id, cause.code, cause.message);
  });
}

/** Creates the connection's v2 waits, which deliver events subject to backpressure. */
function serveV2Waits(member: Member, connection: Connection): ClientV2Waits {
  const { writer } = connection;
  return new ClientV2Waits(member, {
    isFull: () => connection.queuedBytes >= WATCH_QUEUED_BYTES_MAX,
    told: (watchId, answer) => writeV2Told(writer, watchId, answer),
    cancelled: (watchId, code) =>
      writeWatchCancelled(writer, watchId, { code, compactRevision: 0 }),
  });
}

/** Creates the connection's watches, which deliver events subject to backpressure. */
function serveWatches(
  member: Member,
  connection: Connection,
  v2Waits: ClientV2Waits,
): ClientWatches {
  const { writer } = connection;
  let isHeldBack = false;
  let toldNumber = 0;
  const sink: WatchSink = {
    isFull: () => {
      if (connection.queuedBytes < WATCH_QUEUED_BYTES_MAX) return false;
      isHeldBack = true;
      return true;
    },
    events: (watchId, batch) => {
      member.metrics.watchEvents += batch.events.length;
      const version = connection.hello?.version ?? 0;
      if (version < sinceVersion(FrameType.WatchAgain)) writeWatchEvents(writer, watchId, batch);
      else toldNumber = tellWatch(writer, watchId, batch, toldNumber);
    },
    progress: (watchId, revision) => writeWatchNote(writer, watchId, revision),
    cancelled: (watchId, code, compactRevision) =>
      writeWatchCancelled(writer, watchId, { code, compactRevision }),
  };
  const watches = new ClientWatches(member, sink);
  // Long reads resume when the connection drains, and end when it closes.
  const goOn = (): void => {
    if (member.serving.readingsCount > 0) member.schedulePump();
  };
  connection.onDrain = () => {
    if (isHeldBack) watches.drained();
    isHeldBack = false;
    v2Waits.drained();
    goOn();
  };
  connection.onClose = () => {
    watches.close();
    v2Waits.close();
    goOn();
  };
  return watches;
}
