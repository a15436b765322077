/**
 * Codecs for lease requests and replies, and for the entries that the leader itself proposes about
 * leases and sessions. Byte tables: docs/internals/protocol.md#requests, #replies, #log-entries.
 */

import type {
  ExpireRequest,
  LeaseCheckpoint,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
} from '../../../include/kvstore.ts';
import type {
  LeaseGrantReply,
  LeaseKeepAliveReply,
  LeaseKeepAliveRequest,
  LeaseListReply,
  LeaseTimeToLiveReply,
  LeaseTimeToLiveRequest,
  ReplyHeader,
} from '../../../include/rpc.ts';
import type { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';

const LEASE_ID_BYTES = 8;

/** Minimum bytes of an encoded key: its length prefix. */
const SIZED_BYTES_MIN = 4;

/** Bytes of one expired item: a lease or session id, and a log index. */
const EXPIRED_BYTES = 16;

/** Bytes of one checkpoint: a lease id and its remaining TTL. */
const CHECKPOINT_BYTES = 16;

// ---- requests ----

/** Encodes the body of a LEASE_GRANT. A negative TTL is sent as 0; both mean the minimum TTL. */
export function putLeaseGrantRequest(writer: FrameWriter, grant: LeaseGrantRequest): void {
  writer.lease(grant.id);
  writer.u64(Math.max(grant.ttlSeconds, 0));
}

/** Reads the body of a LEASE_GRANT. @throws KvorumError FrameMalformed */
export function readLeaseGrantRequest(body: BodyReader): LeaseGrantRequest {
  const id = body.lease('lease');
  const ttlSeconds = body.u64('seconds');
  return { id, ttlSeconds };
}

/** Encodes the body of a LEASE_REVOKE or LEASE_KEEP_ALIVE: the lease id. */
export function putLeaseId(
  writer: FrameWriter,
  request: LeaseRevokeRequest | LeaseKeepAliveRequest,
): void {
  writer.lease(request.id);
}

/** Reads the body of a LEASE_REVOKE or LEASE_KEEP_ALIVE. @throws KvorumError FrameMalformed */
export function readLeaseId(body: BodyReader): LeaseRevokeRequest & LeaseKeepAliveRequest {
  return { id: body.lease('lease') };
}

/** Encodes the body of a LEASE_TIME_TO_LIVE. */
export function putTimeToLiveRequest(writer: FrameWriter, request: LeaseTimeToLiveRequest): void {
  writer.lease(request.id);
  writer.flag(request.keys);
}

/** Reads the body of a LEASE_TIME_TO_LIVE. @throws KvorumError FrameMalformed */
export function readTimeToLiveRequest(body: BodyReader): LeaseTimeToLiveRequest {
  const id = body.lease('lease');
  const keys = body.flag('keys');
  return { id, keys };
}

// ---- entries that the leader proposes ----

/** Encodes the data of an Expire entry after its type. */
export function putExpireRequest(writer: FrameWriter, expire: ExpireRequest): void {
  writer.u32(expire.leases.length);
  for (const { id, grantIndex } of expire.leases) {
    writer.lease(id);
    writer.u64(grantIndex);
  }
  writer.u32(expire.sessions.length);
  for (const { session, lastIndex } of expire.sessions) {
    writer.u64(session);
    writer.u64(lastIndex);
  }
}

/** Reads the data of an Expire entry after its type. @throws KvorumError FrameMalformed */
export function readExpireRequest(body: BodyReader): ExpireRequest {
  const leases = readMany(body, 'leases', EXPIRED_BYTES, () => {
    const id = body.lease('lease');
    const grantIndex = body.u64('grant index');
    return { id, grantIndex };
  });
  const sessions = readMany(body, 'sessions', EXPIRED_BYTES, () => {
    const session = body.u64('session');
    const lastIndex = body.u64('last index');
    return { session, lastIndex };
  });
  return { leases, sessions };
}

/** Encodes the data of a LeaseCheckpoint entry after its type. */
export function putCheckpointRequest(writer: FrameWriter, request: LeaseCheckpointRequest): void {
  writer.u32(request.checkpoints.length);
  for (const { id, remainingSeconds } of request.checkpoints) {
    writer.lease(id);
    writer.u64(remainingSeconds);
  }
}

/**
 * Reads the data of a LeaseCheckpoint entry after its type.
 *
 * @throws KvorumError FrameMalformed
 */
export function readCheckpointRequest(body: BodyReader): LeaseCheckpointRequest {
  const checkpoints = readMany(body, 'checkpoints', CHECKPOINT_BYTES, (): LeaseCheckpoint => {
    const id = body.lease('lease');
    const remainingSeconds = body.u64('seconds left');
    return { id, remainingSeconds };
  });
  return { checkpoints };
}

// ---- replies, after their header ----

/** Encodes the reply to a LEASE_GRANT. */
export function putLeaseGrantReply(writer: FrameWriter, reply: LeaseGrantReply): void {
  writer.lease(reply.id);
  writer.u64(reply.ttlSeconds);
}

/** Reads the reply to a LEASE_GRANT. @throws KvorumError FrameMalformed */
export function readLeaseGrantReply(body: BodyReader, header: ReplyHeader): LeaseGrantReply {
  const id = body.lease('lease');
  const ttlSeconds = body.u64('seconds');
  return { ...header, id, ttlSeconds };
}

/** Encodes the reply to a LEASE_KEEP_ALIVE. */
export function putKeepAliveReply(writer: FrameWriter, reply: LeaseKeepAliveReply): void {
  writer.lease(reply.id);
  writer.u64(reply.ttlSeconds);
}

/** Reads the reply to a LEASE_KEEP_ALIVE. @throws KvorumError FrameMalformed */
export function readKeepAliveReply(body: BodyReader, header: ReplyHeader): LeaseKeepAliveReply {
  return readLeaseGrantReply(body, header);
}

/** Encodes the reply to a LEASE_TIME_TO_LIVE. */
export function putTimeToLiveReply(writer: FrameWriter, reply: LeaseTimeToLiveReply): void {
  writer.lease(reply.id);
  writer.i64(reply.ttlSeconds);
  writer.u64(reply.grantedTtlSeconds);
  writer.u32(reply.keys.length);
  for (let slot = 0; slot < reply.keys.length; slot += 1) writer.sized(reply.keys[slot]!);
}

/**
 * Reads the reply to a LEASE_TIME_TO_LIVE. The keys share the frame's buffer and are not copied.
 *
 * @throws KvorumError FrameMalformed
 */
export function readTimeToLiveReply(body: BodyReader, header: ReplyHeader): LeaseTimeToLiveReply {
  const id = body.lease('lease');
  const ttlSeconds = body.i64('seconds left');
  const grantedTtlSeconds = body.u64('seconds granted');
  const keys = readMany(body, 'keys', SIZED_BYTES_MIN, () => body.sized('key'));
  return { ...header, id, ttlSeconds, grantedTtlSeconds, keys };
}

/** Encodes the reply to a LEASE_LIST. */
export function putLeaseListReply(writer: FrameWriter, reply: LeaseListReply): void {
  writer.u32(reply.ids.length);
  for (let slot = 0; slot < reply.ids.length; slot += 1) writer.lease(reply.ids[slot]!);
}

/** Reads the reply to a LEASE_LIST. @throws KvorumError FrameMalformed */
export function readLeaseListReply(body: BodyReader, header: ReplyHeader): LeaseListReply {
  const ids = readMany(body, 'leases', LEASE_ID_BYTES, () => body.lease('lease'));
  return { ...header, ids };
}

/** Reads a count and that many elements, each of which takes at least `bytesMin` bytes. */
function readMany<T>(body: BodyReader, field: string, bytesMin: number, read: () => T): T[] {
  const count = body.count(field, bytesMin);
  const elements: T[] = [];
  for (let slot = 0; slot < count; slot += 1) elements.push(read());
  return elements;
}
