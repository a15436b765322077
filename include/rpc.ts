/**
 * The native wire protocol: frames, limits and error codes. Request and reply types are in
 * messages.ts. docs/internals/protocol.md is the byte-level specification.
 *
 * A frame is `length u32 | type u8 | flags u8 | id u32 | body`, big-endian; `length` counts the
 * bytes after it. Both sides open a connection with HELLO. Requests are multiplexed and pipelined:
 * the sender chooses an `id` that is unique among its requests in flight, and the reply echoes it.
 * Replies may arrive in any order. Frames that a node pushes for a watch carry the watch's id.
 */

import type { Introduction } from './incarnation.ts';
import type { NodeId } from './node.ts';

export * from './errors.ts';
export * from './features.ts';
export * from './login.ts';
export * from './members.ts';
export * from './messages.ts';
export * from './observation.ts';

/** First bytes of a HELLO's body: 'KVRM'. */
export const HELLO_MAGIC = 0x4b56_524d;

/**
 * The current protocol version. A connection uses the lower of its two sides' versions, which
 * allows rolling upgrades between adjacent releases. features.ts lists the differences.
 */
export const PROTOCOL_VERSION = 15;

/**
 * The oldest protocol version that the other side of a connection may have: that of the previous
 * release. A leader raises a lower cluster version to it (src/node/peers/versions.ts).
 */
export const WIRE_VERSION_MIN = 14;

/** The cluster version of a store in which no leader has recorded one. */
export const PROTOCOL_VERSION_MIN = 1;

/** Bytes of the length field. */
export const FRAME_LENGTH_BYTES = 4;

/** Bytes of a frame before its body: length, type, flags, id. */
export const FRAME_HEADER_BYTES = 10;

/** Minimum value of the length field: type, flags and id. */
export const FRAME_LENGTH_MIN = 6;

/** Maximum length of a frame from a client: a 1.5 MiB request plus its envelope. */
export const CLIENT_FRAME_LENGTH_MAX = 2 * 1024 * 1024;

/** Maximum length of a frame from a peer, sized for an Append with many entries. */
export const PEER_FRAME_LENGTH_MAX = 16 * 1024 * 1024;

/** Maximum length of a frame from a node to a client, sized for a range response. */
export const REPLY_FRAME_LENGTH_MAX = 1024 * 1024 * 1024;

/**
 * Maximum bytes that a client preallocates from a reply's announced length, so that a range result
 * is copied only once. For larger replies, and on nodes, the buffer grows as data arrives.
 */
export const REPLY_PREALLOCATED_BYTES = 8 * 1024 * 1024;

/** Maximum length of a connection's first frame: a HELLO, or an ERROR with its message. */
export const HELLO_LENGTH_MAX = 2_048;

/** Maximum bytes of an ERROR frame's message; longer messages are truncated. */
export const ERROR_TEXT_BYTES_MAX = 1_024;

/** Milliseconds within which a new connection must send HELLO, or it is closed. */
export const HELLO_TIMEOUT_MS = 5_000;

/** Milliseconds between PINGs on a link. */
export const PING_INTERVAL_MS = 500;

/** Milliseconds of silence after which a peer is disconnected and considered offline. */
export const PEER_SILENCE_MAX_MS = 2_000;

/** Milliseconds that a closing connection waits for the other side to read the reason. */
export const CLOSE_LINGER_MS = 1_000;

/** Initial backoff for reconnecting to a peer, in milliseconds. Doubles each time, with jitter. */
export const RECONNECT_MIN_MS = 20;

/** Maximum backoff for reconnecting to a peer, in milliseconds. */
export const RECONNECT_MAX_MS = 1_000;

/**
 * Milliseconds before a member warns about a missing peer, counted from its own start or from when
 * the peer went offline (which is logged separately). Members are started one by one, manually or
 * in a rolling restart, so a shorter absence is normal.
 */
export const PEER_ARRIVAL_MAX_MS = 10_000;

/** Milliseconds without progress or a response after which a snapshot stream is aborted. */
export const SNAPSHOT_SILENCE_MAX_MS = 60_000;

/** Queued snapshot bytes at which the sender stops reading further chunks. */
export const SNAPSHOT_QUEUED_BYTES = 1024 * 1024;

/**
 * Maximum concurrent snapshot streams to clients. Each pins space in the store's file. Further
 * requests are rejected.
 */
export const SNAPSHOT_STREAMS_MAX = 4;

/** Maximum bytes queued for a peer that is not reading; beyond it, the peer is disconnected. */
export const PEER_QUEUED_BYTES_MAX = 64 * 1024 * 1024;

/** Bytes of queued replies at which the node stops reading from a client (backpressure). */
export const CLIENT_QUEUED_BYTES_PAUSE = 4 * 1024 * 1024;

/**
 * Bytes of queued replies at which a client that is not reading is disconnected. The largest reply
 * fits.
 */
export const CLIENT_QUEUED_BYTES_MAX = REPLY_FRAME_LENGTH_MAX + CLIENT_QUEUED_BYTES_PAUSE;

/**
 * Bytes of unread replies across a node's clients at which large reads and events wait. At twice as
 * many, without the largest backlog, the client that has gone longest without reading is
 * disconnected. Scales with memory.
 */
export const CLIENTS_QUEUED_BYTES_MAX = 512 * 1024 * 1024;

/** Milliseconds for which a client may leave replies unread before it is disconnected. */
export const CLIENT_STALL_MAX_MS = 30_000;

/**
 * Replaces CLIENT_STALL_MAX_MS for a client with watches. Such a client may read slowly
 * indefinitely, because its queue is bounded (WATCH_QUEUED_BYTES_MAX). The kernel accepts more data
 * only after much of its buffer, perhaps 1 MiB, has been read.
 */
export const WATCHER_STALL_MAX_MS = 600_000;

/**
 * Bytes passed to a socket per write. The next batch follows when the write completes, which lets
 * the sender detect progress.
 */
export const WRITE_BATCH_BYTES = 256 * 1024;

/** Requests in flight on one connection beyond which the node stops reading from it. */
export const CLIENT_INFLIGHT_MAX = 4_096;

/**
 * Default maximum of native client connections per node; further ones get an ERROR frame. Together
 * with CONNECTIONS_RESERVED and GATEWAY_CONNECTIONS_MAX, it stays below the service unit's limit of
 * 65,536 open files. Each gateway thread counts as one client.
 */
export const CONNECTIONS_MAX = 50_000;

/**
 * Default maximum of native client connections from one address, so that a runaway host cannot lock
 * out others. Further ones are refused.
 */
export const CONNECTIONS_PER_ADDRESS_MAX = 20_000;

/** Extra connection slots for peers and for connections that have not sent HELLO yet. */
export const CONNECTIONS_RESERVED = 1_000;

/**
 * File descriptors that client connections leave free for the WAL, the store and the peers, but at
 * most a quarter of the limit on open files. Further client connections are refused. Linux only.
 */
export const DESCRIPTORS_RESERVED = 256;

/**
 * Maximum connections from peers that this node does not know as members: they are joining, or were
 * added by entries that this node lacks. Equals the maximum cluster size. Further ones are refused.
 */
export const UNKNOWN_PEER_CONNECTIONS_MAX = 64;

/** Default client request timeout in milliseconds (etcdctl --command-timeout). */
export const REQUEST_TIMEOUT_MS = 5_000;

/** The role that the initiator of a connection declares in its HELLO. */
export const ConnectionRole = {
  Client: 0,
  /** A member's link: liveness, Raft messages. */
  Peer: 1,
  /** A member that streams a snapshot. */
  Snapshot: 2,
  /** A member, or a joining server, that makes requests over the peer transport. */
  Member: 3,
} as const;
/** One of the values of ConnectionRole. */
export type ConnectionRole = (typeof ConnectionRole)[keyof typeof ConnectionRole];

/** Why a connection ended. */
export const CloseReason = {
  /** This side closed it. */
  Local: 0,
  /** The other side closed it cleanly. */
  Remote: 1,
  /** It broke: a reset, a network failure, or a crash of the other process. */
  Lost: 2,
  /** It was never established: connection refused, unknown host, or timeout. */
  Unreachable: 3,
  /** The other side refused this one with an ERROR frame. */
  Refused: 4,
  /** This side rejected the other for an invalid HELLO or frame. */
  Protocol: 5,
  /** The other side did not read what it was sent. */
  SlowReader: 6,
  /** Nothing was received for too long. */
  Silence: 7,
} as const;
/** One of the values of CloseReason. */
export type CloseReason = (typeof CloseReason)[keyof typeof CloseReason];

/** The handshake message that each side sends first. */
export type Hello = {
  readonly version: number;
  readonly role: ConnectionRole;
  /** 0n from a client that accepts any cluster. */
  readonly clusterId: bigint;
  /** The sender; NO_NODE for a client. */
  readonly nodeId: NodeId;
  /** The intended receiver; NO_NODE for any node. */
  readonly targetId: NodeId;
  /** Only in the response to a peer. */
  readonly introduction?: Introduction;
  /** Only in the response to a client. */
  readonly lineage?: Lineage;
};

/** A node's history and its origin, from which a client recognizes a restore or a force. */
export type Lineage = {
  /** NO_INCARNATION while the node has none. */
  readonly history: number;
  /** The cluster has run without a history number, so its history may have been renumbered. */
  readonly isUpgraded: boolean;
  /** The histories from which this one was forced or restored, oldest first. */
  readonly ancestors: readonly number[];
};

/** A native client that connected to the client port, and whose bytes the gateway relays. */
export type RelayedClient = {
  /** The client's `address:port`. */
  readonly remote: string;
  /** The common name of its verified certificate; empty if it presented none. */
  readonly user: string;
};

/** The target of a REDIRECT frame. */
export type Redirect = {
  readonly leaderId: NodeId;
  readonly address: string;
  readonly port: number;
};
