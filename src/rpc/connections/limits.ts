/** Resource limits for each kind of connection. The values are defined in include/rpc.ts. */

import { REQUEST_BYTES_MAX } from '../../../include/kvstore.ts';
import { ENVELOPE_BYTES, type Limits } from '../../../include/limits.ts';
import {
  CLIENT_FRAME_LENGTH_MAX,
  CLIENT_INFLIGHT_MAX,
  CLIENT_QUEUED_BYTES_MAX,
  CLIENT_QUEUED_BYTES_PAUSE,
  CLIENT_STALL_MAX_MS,
  ErrorCode,
  HELLO_LENGTH_MAX,
  PEER_FRAME_LENGTH_MAX,
  PEER_QUEUED_BYTES_MAX,
  PEER_SILENCE_MAX_MS,
  PING_INTERVAL_MS,
  REPLY_FRAME_LENGTH_MAX,
  REPLY_PREALLOCATED_BYTES,
  SNAPSHOT_SILENCE_MAX_MS,
  WATCHER_STALL_MAX_MS,
} from '../../../include/rpc.ts';
import { PREALLOCATED_BYTES_MIN } from '../frames/reader.ts';

/** A connection's resource limits and timeouts. Ticks are calls of Connection.tick. */
export type ConnectionLimits = {
  /** The maximum length of an incoming frame. */
  readonly readLengthMax: number;
  /** The most bytes to preallocate for an incoming frame before they have arrived. */
  readonly preallocatedBytes: number;
  /** The maximum length of an outgoing frame. */
  readonly writeLengthMax: number;
  /** The error code thrown when an outgoing frame is too long. */
  readonly tooLong: ErrorCode;
  /** Reading pauses while more than this many bytes wait to be sent. */
  readonly queuedBytesPause: number;
  /** The connection is closed when more than this many bytes wait to be sent. */
  readonly queuedBytesMax: number;
  /** Reading pauses once this many requests are in flight. */
  readonly inflightMax: number;
  /** The connection is closed when a write batch has not completed after this many ticks. */
  readonly stallTicksMax: number;
  /** The connection is closed after this many ticks without incoming data. */
  readonly silenceTicksMax: number;
};

/** Milliseconds between two calls of Connection.tick. */
export const CONNECTION_TICK_MS = PING_INTERVAL_MS;

const NEVER = Number.POSITIVE_INFINITY;

/** A node's limits on a client. */
export const CLIENT_LIMITS: ConnectionLimits = {
  readLengthMax: CLIENT_FRAME_LENGTH_MAX,
  preallocatedBytes: PREALLOCATED_BYTES_MIN,
  writeLengthMax: REPLY_FRAME_LENGTH_MAX,
  tooLong: ErrorCode.ReplyTooLarge,
  queuedBytesPause: CLIENT_QUEUED_BYTES_PAUSE,
  queuedBytesMax: CLIENT_QUEUED_BYTES_MAX,
  inflightMax: CLIENT_INFLIGHT_MAX,
  stallTicksMax: CLIENT_STALL_MAX_MS / CONNECTION_TICK_MS,
  silenceTicksMax: NEVER,
};

/** A node's limits on a client that has watches. */
export const WATCHER_LIMITS: ConnectionLimits = {
  ...CLIENT_LIMITS,
  stallTicksMax: WATCHER_STALL_MAX_MS / CONNECTION_TICK_MS,
};

/**
 * Returns `limits` with incoming frames large enough for a request of `bytesMax` bytes. The frame
 * limit never drops below the default, which requests other than writes may still use.
 */
export function withRequestLimit(limits: ConnectionLimits, bytesMax: number): ConnectionLimits {
  const readLengthMax = Math.max(CLIENT_FRAME_LENGTH_MAX, bytesMax + ENVELOPE_BYTES);
  return { ...limits, readLengthMax };
}

/** A node's limits on a connection before its HELLO: no larger frame is accepted. */
export const HANDSHAKE_LIMITS: ConnectionLimits = {
  ...CLIENT_LIMITS,
  readLengthMax: HELLO_LENGTH_MAX,
};

/** The limits between members that no flag changes. */
const MEMBER_LIMITS: Omit<ConnectionLimits, 'stallTicksMax' | 'silenceTicksMax'> = {
  readLengthMax: PEER_FRAME_LENGTH_MAX,
  // Members are few, and a buffer that grows with an Append would copy it several times.
  preallocatedBytes: CLIENT_FRAME_LENGTH_MAX,
  writeLengthMax: PEER_FRAME_LENGTH_MAX,
  tooLong: ErrorCode.FrameTooLong,
  queuedBytesPause: PEER_QUEUED_BYTES_MAX,
  queuedBytesMax: PEER_QUEUED_BYTES_MAX,
  inflightMax: NEVER,
};

/** Returns a node's limits on a peer, for both connections between them. */
export function peerLimits({
  peerReadMs,
  peerWriteMs,
}: Pick<Limits, 'peerReadMs' | 'peerWriteMs'>): ConnectionLimits {
  return {
    ...MEMBER_LIMITS,
    stallTicksMax: Math.ceil(peerWriteMs / CONNECTION_TICK_MS),
    silenceTicksMax: Math.ceil(peerReadMs / CONNECTION_TICK_MS),
  };
}

/** Ticks without progress that end a snapshot, or another pass over a whole store. */
export const SNAPSHOT_TICKS_MAX = SNAPSHOT_SILENCE_MAX_MS / CONNECTION_TICK_MS;

/** The limits of a snapshot's sender. The receiver is silent until the end of the stream. */
export const SNAPSHOT_SENDER_LIMITS: ConnectionLimits = {
  ...MEMBER_LIMITS,
  stallTicksMax: SNAPSHOT_TICKS_MAX,
  silenceTicksMax: NEVER,
};

/** The limits of a snapshot's receiver. */
export const SNAPSHOT_RECEIVER_LIMITS: ConnectionLimits = {
  ...MEMBER_LIMITS,
  stallTicksMax: NEVER,
  silenceTicksMax: SNAPSHOT_TICKS_MAX,
};

/** A client's limits on a node. The application is responsible for limiting its own requests. */
export const NODE_LIMITS: ConnectionLimits = {
  readLengthMax: REPLY_FRAME_LENGTH_MAX,
  preallocatedBytes: REPLY_PREALLOCATED_BYTES,
  writeLengthMax: CLIENT_FRAME_LENGTH_MAX,
  tooLong: ErrorCode.RequestTooLarge,
  queuedBytesPause: NEVER,
  queuedBytesMax: NEVER,
  inflightMax: NEVER,
  stallTicksMax: NEVER,
  silenceTicksMax: NEVER,
};

/** A client's limits on a node that sends it a backup, which a stall should not undo. */
export const DOWNLOAD_LIMITS: ConnectionLimits = {
  ...NODE_LIMITS,
  silenceTicksMax: SNAPSHOT_TICKS_MAX,
};

/**
 * Returns a client's limits on a node that must show regularly that it is alive.
 *
 * @param bytesMax the largest write request that the node accepts, in bytes
 */
export function clientSideLimits(bytesMax: number = REQUEST_BYTES_MAX): ConnectionLimits {
  const writeLengthMax = Math.max(CLIENT_FRAME_LENGTH_MAX, bytesMax + ENVELOPE_BYTES);
  const silenceTicksMax = PEER_SILENCE_MAX_MS / CONNECTION_TICK_MS;
  return { ...NODE_LIMITS, writeLengthMax, silenceTicksMax };
}
