/** What a connection may cost, by what is on its other side. The numbers are in include/rpc.ts. */

import { REQUEST_BYTES_MAX } from '../../../include/kvstore.ts';
import { ENVELOPE_BYTES, LIMITS, type Limits } from '../../../include/limits.ts';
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
  REPLY_BELIEVED_BYTES,
  REPLY_FRAME_LENGTH_MAX,
  SNAPSHOT_SILENCE_MAX_MS,
  WATCHER_STALL_MAX_MS,
} from '../../../include/rpc.ts';
import { BELIEVED_BYTES_MIN } from '../frames/reader.ts';

/** What a connection may cost, and when it is given up. Ticks are those of Connection.tick. */
export type ConnectionLimits = {
  /** Largest length the other side's frames may announce. */
  readonly readLengthMax: number;
  /** Bytes of such a frame for which there is memory before they have come. */
  readonly believedBytes: number;
  /** Largest length of this side's frames. */
  readonly writeLengthMax: number;
  /** Thrown when a frame of this side is larger. */
  readonly tooLong: ErrorCode;
  /** Bytes waiting to be sent above which nothing more is read. */
  readonly queuedBytesPause: number;
  /** Bytes waiting to be sent above which the connection is cut. */
  readonly queuedBytesMax: number;
  /** Requests handed over and not answered from which on nothing more is read. */
  readonly inflightMax: number;
  /**
   * Ticks without a batch written, while one is with the socket, at which the connection is cut.
   */
  readonly stallTicksMax: number;
  /** Ticks without a byte read at which the connection is cut. */
  readonly silenceTicksMax: number;
};

/** Milliseconds between two calls of Connection.tick. */
export const CONNECTION_TICK_MS = PING_INTERVAL_MS;

const NEVER = Number.POSITIVE_INFINITY;

/** A node's limits on a client. */
export const CLIENT_LIMITS: ConnectionLimits = {
  readLengthMax: CLIENT_FRAME_LENGTH_MAX,
  believedBytes: BELIEVED_BYTES_MIN,
  writeLengthMax: REPLY_FRAME_LENGTH_MAX,
  tooLong: ErrorCode.ReplyTooLarge,
  queuedBytesPause: CLIENT_QUEUED_BYTES_PAUSE,
  queuedBytesMax: CLIENT_QUEUED_BYTES_MAX,
  inflightMax: CLIENT_INFLIGHT_MAX,
  stallTicksMax: CLIENT_STALL_MAX_MS / CONNECTION_TICK_MS,
  silenceTicksMax: NEVER,
};

/** A node's limits on a client that watches. */
export const WATCHER_LIMITS: ConnectionLimits = {
  ...CLIENT_LIMITS,
  stallTicksMax: WATCHER_STALL_MAX_MS / CONNECTION_TICK_MS,
};

/**
 * The same limits, with frames that hold a request of so many bytes. Requests other than writes may
 * be as long as ever.
 */
export function takingRequests(limits: ConnectionLimits, bytesMax: number): ConnectionLimits {
  const readLengthMax = Math.max(CLIENT_FRAME_LENGTH_MAX, bytesMax + ENVELOPE_BYTES);
  return { ...limits, readLengthMax };
}

/** A node's limits on whoever has not said HELLO: nothing but a HELLO fits. */
export const STRANGER_LIMITS: ConnectionLimits = {
  ...CLIENT_LIMITS,
  readLengthMax: HELLO_LENGTH_MAX,
};

/** What holds between members whatever their flags say. */
const MEMBER_LIMITS: Omit<ConnectionLimits, 'stallTicksMax' | 'silenceTicksMax'> = {
  readLengthMax: PEER_FRAME_LENGTH_MAX,
  believedBytes: BELIEVED_BYTES_MIN,
  writeLengthMax: PEER_FRAME_LENGTH_MAX,
  tooLong: ErrorCode.FrameTooLong,
  queuedBytesPause: PEER_QUEUED_BYTES_MAX,
  queuedBytesMax: PEER_QUEUED_BYTES_MAX,
  inflightMax: NEVER,
};

/** A node's limits on a peer, on both links between them. */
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

/** The same where no flags say anything. */
export const PEER_LIMITS: ConnectionLimits = peerLimits(LIMITS);

const SNAPSHOT_TICKS_MAX = SNAPSHOT_SILENCE_MAX_MS / CONNECTION_TICK_MS;

/** The limits of whoever streams a snapshot: the receiver says nothing until the end. */
export const SNAPSHOT_SENDER_LIMITS: ConnectionLimits = {
  ...MEMBER_LIMITS,
  stallTicksMax: SNAPSHOT_TICKS_MAX,
  silenceTicksMax: NEVER,
};

/** The limits of whoever receives a snapshot. */
export const SNAPSHOT_RECEIVER_LIMITS: ConnectionLimits = {
  ...MEMBER_LIMITS,
  stallTicksMax: NEVER,
  silenceTicksMax: SNAPSHOT_TICKS_MAX,
};

/** A client's limits on a node: what it asks is bounded by whoever asks. */
export const NODE_LIMITS: ConnectionLimits = {
  readLengthMax: REPLY_FRAME_LENGTH_MAX,
  believedBytes: REPLY_BELIEVED_BYTES,
  writeLengthMax: CLIENT_FRAME_LENGTH_MAX,
  tooLong: ErrorCode.RequestTooLarge,
  queuedBytesPause: NEVER,
  queuedBytesMax: NEVER,
  inflightMax: NEVER,
  stallTicksMax: NEVER,
  silenceTicksMax: NEVER,
};

/**
 * The same on one that has to show now and then that it is there.
 *
 * @param bytesMax most bytes of a write that it takes
 */
export function makingRequests(bytesMax: number = REQUEST_BYTES_MAX): ConnectionLimits {
  const writeLengthMax = Math.max(CLIENT_FRAME_LENGTH_MAX, bytesMax + ENVELOPE_BYTES);
  const silenceTicksMax = PEER_SILENCE_MAX_MS / CONNECTION_TICK_MS;
  return { ...NODE_LIMITS, writeLengthMax, silenceTicksMax };
}
