/**
 * Declares the messages of the native protocol: the number of each frame type, and the types of
 * each request and reply. Re-exported by include/rpc.ts.
 */

import type { AlarmReport } from './alarms.ts';
import type {
  ClientControlRequest,
  ClientControlResult,
  ClientName,
  ClientPart,
  ClientsReport,
} from './clients.ts';
import type { Configuration } from './configuration.ts';
import type { DebugReport, DebugRequest } from './debug.ts';
import type { ErrorCode } from './errors.ts';
import type {
  AlarmRequest,
  AuthQuery,
  AuthQueryResult,
  AuthRequest,
  CLUSTER,
  CompactRequest,
  CompactResult,
  CopyRequest,
  CopyResult,
  DeleteRangeRequest,
  DeleteRangeResult,
  DowngradeRequest,
  DowngradeResult,
  ExpireRequest,
  HashResult,
  Identity,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseGrantResult,
  LeaseList,
  LeaseRevokeRequest,
  LeaseRevokeResult,
  PutRequest,
  PutResult,
  QuotaActivation,
  QuotaChange,
  QuotaReport,
  RangeRequest,
  RangeResult,
  SessionEndRequest,
  SessionEndResult,
  SessionHeader,
  SessionListRequest,
  SessionListResult,
  SessionOpenRequest,
  SessionOpenResult,
  TimesRequest,
  TimesResult,
  TxnRequest,
  TxnResult,
  UsagePage,
  UsageRequest,
  V2ExpireRequest,
  V2ReadRequest,
  V2Response,
  V2WaitRequest,
  V2WriteRequest,
  WatchRequest,
} from './kvstore.ts';
import type { LogLevel, LogTailReport } from './log.ts';
import type { ForwardedPrincipal, LoginRequest, LoginResult } from './login.ts';
import type {
  MemberChangeReport,
  MemberChangeRequest,
  MemberListRequest,
  MembersReport,
} from './members.ts';
import type { MetricFamily } from './metrics.ts';
import type { LogIndex, NodeId, NodeStatus } from './node.ts';
import type { Observation } from './observation.ts';
import type { RoomRequest } from './room.ts';
import type { Ancestor, Conflict } from './standing.ts';

/**
 * The number of each frame type. Raft messages use 0x20 to 0x2c (include/raft-message.ts).
 * An InternalCommand occurs only in log entries.
 */
export const FrameType = {
  Hello: 0x01,
  Error: 0x02,
  Ping: 0x03,
  Pong: 0x04,
  /** The response to a request. The request's type determines the body. */
  Reply: 0x05,
  /** Redirects a request to the leader: its id, address and port. */
  Redirect: 0x06,
  /** Cancels the request with the same id. That request still gets a response. */
  Cancel: 0x07,
  /** A member tells a peer which data directory it runs on. */
  Introduce: 0x08,
  /** A client asks the node to forward its requests to the leader, or to redirect them again. */
  Forward: 0x09,
  /** The leader's commit index, sent before its responses to requests that a member forwarded. */
  Committed: 0x0a,
  /** A ClientNotice, which has no response. The frame id is the gateway's connection id. */
  ClientNotice: 0x0b,
  /** The leader names the entry of the forwarded write that has the frame's id. */
  Proposed: 0x0c,
  /** A member names the term in which it follows the leader, before its forwarded requests. */
  Following: 0x0d,
  Put: 0x10,
  Range: 0x11,
  DeleteRange: 0x12,
  Compact: 0x13,
  Status: 0x14,
  MoveLeader: 0x15,
  Txn: 0x16,
  LeaseGrant: 0x17,
  LeaseRevoke: 0x18,
  LeaseKeepAlive: 0x19,
  LeaseTimeToLive: 0x1a,
  LeaseList: 0x1b,
  SessionOpen: 0x1c,
  WatchCreate: 0x1d,
  WatchCancel: 0x1e,
  /** Requests a reply once every watch on the connection is synced. */
  WatchProgress: 0x1f,
  /** The first frame of a snapshot connection: the snapshot's metadata. */
  SnapshotBegin: 0x30,
  SnapshotChunk: 0x31,
  /** The last frame of a snapshot connection: totals and checksum. */
  SnapshotEnd: 0x32,
  /** A client requests a snapshot. The node sends the chunks, then the reply. */
  SnapshotSave: 0x33,
  SessionList: 0x34,
  /** Ends a session. */
  SessionEnd: 0x35,
  /** Changes users or roles, or enables or disables authentication. */
  Auth: 0x36,
  /** Queries users and roles. */
  AuthQuery: 0x37,
  /** Authenticates the sender. */
  Login: 0x38,
  /** Writes to the key space of etcd's v2 API. */
  V2Write: 0x39,
  /** Reads a v2 path. */
  V2Read: 0x3a,
  /** Waits for an event at a v2 path. */
  V2Wait: 0x3b,
  /** Requests the node's recent log events. */
  LogTail: 0x3c,
  /** The table sizes of a snapshot, sent before its first chunk. */
  SnapshotSizes: 0x3d,
  /** Validates, enables or cancels a downgrade. */
  Downgrade: 0x3e,
  /** Returns the free pages of the node's store to the file system. */
  Defragment: 0x3f,
  /** A session write: its SessionHeader, then the write's own type and body. */
  Once: 0x40,
  MemberList: 0x41,
  MemberChange: 0x42,
  AlarmList: 0x43,
  /** Raises or disarms an alarm. Sent by a client, or by a member to the leader. */
  AlarmSet: 0x44,
  HashKv: 0x45,
  /** Requests the node's metrics. */
  Metrics: 0x46,
  /** Sets the node's log level. */
  LogLevel: 0x47,
  /** Pushed by the node, like the next two. The frame id is the watch id. */
  WatchEvents: 0x48,
  WatchNote: 0x49,
  WatchCancelled: 0x4a,
  /** A member reports its store's hash to the leader. */
  HashReport: 0x4b,
  /**
   * A principal, followed by the type and body of its request. Used for requests that a gateway
   * makes on a client's behalf, and in log entries.
   */
  As: 0x4c,
  /** A member reports recently used tokens to the leader. */
  TokenUses: 0x4d,
  /** Pushed by the node: the result of a V2Wait. The frame id is the wait's id. */
  V2WaitResult: 0x4e,
  /** Requests the member's current Raft state (Observation). */
  Observe: 0x4f,
  Expire: 0x50,
  LeaseCheckpoint: 0x51,
  ClusterVersion: 0x52,
  HashCheck: 0x53,
  V2Expire: 0x54,
  /** Pushed by the node: the connection's last WatchEvents frame also applies to this watch. */
  WatchRepeat: 0x55,
  /** Requests the member's history, log position and conflict (StandingReply). */
  Standing: 0x56,
  /** Requests the times of revisions, and the revision at a time. */
  Times: 0x57,
  /** A member tells all peers why it is unfit to lead, or that it is fit again. */
  Fitness: 0x5e,
  /** A member tells all peers the IP addresses of the members that have host names. */
  Locations: 0x5f,
  /** Sets or deletes a quota or a rate limit. */
  QuotaChange: 0x60,
  /** Requests the quotas with their usage, and the rate limits. */
  QuotaList: 0x61,
  /** Starts enforcing a quota. */
  QuotaActivate: 0x62,
  /** Requests one page of usage by prefix. */
  Usage: 0x63,
  /** Requests the load, connections, watches, slow requests and blocks of clients. */
  Clients: 0x68,
  /** Disconnects, blocks or unblocks clients. */
  ClientControl: 0x69,
  /** The leader tells all peers that an operator has chosen the next leader. */
  LeaderHold: 0x70,
  /** A member tells all peers that it is shutting down. */
  Stopping: 0x71,
  /** Changes a copy as its source has changed, or ends the migration. */
  Copy: 0x72,
  /** Requests the metrics from which a MemberActivity is computed. */
  Activity: 0x73,
  /** Requests the server's settings and CPU profiles. */
  Debug: 0x74,
  /** A member asks its leader to discard history, because its store is nearly full. */
  Room: 0x75,
} as const;
/** One of the values of FrameType. */
export type FrameType = (typeof FrameType)[keyof typeof FrameType];

/** The header of every reply (etcd ResponseHeader). */
export type ReplyHeader = {
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
  /** The store's revision. */
  readonly revision: number;
  /**
   * The term of the last applied entry, by which clients such as Patroni recognise a stale member.
   * The replies to Status and Observe have Raft's current term instead.
   */
  readonly term: number;
};

/** Totals of a snapshot stream, over the bytes of its chunks. */
export type SnapshotTotals = {
  readonly bytes: number;
  /** CRC-32 as in zlib. */
  readonly crc32: number;
};

/** Transfers leadership to a voter (etcd MoveLeaderRequest). */
export type MoveLeaderRequest = { readonly target: NodeId };

/**
 * Requests a hash of a node's key history (etcd HashKVRequest). Revision 0 means the current one.
 */
export type HashKvRequest = { readonly revision: number };

/** Renews a lease (etcd LeaseKeepAliveRequest). Not replicated: only the leader tracks the time. */
export type LeaseKeepAliveRequest = { readonly id: bigint };

/** Requests a lease's remaining TTL (etcd LeaseTimeToLiveRequest). */
export type LeaseTimeToLiveRequest = {
  readonly id: bigint;
  /** Also return the keys attached to the lease. */
  readonly keys: boolean;
};

/** Starts a watch; `watchId` is chosen by the client, from 1, unique on the connection. */
export type WatchCreateRequest = WatchRequest & {
  readonly watchId: number;
  /** It continues a watch that was accepted before, so no rate limit on open watches rejects it. */
  readonly isResumed?: boolean;
};

/**
 * Waits for a v2 event. The node replies immediately with any matching events in its history. If
 * there are none and no error, a V2WaitResult or WatchCancelled follows later, unless WatchCancel
 * ends the wait first. `watchId` must be unused on the connection; with 0, no frame follows.
 */
export type V2WatchRequest = V2WaitRequest & { readonly watchId: number };

/** Cancels a watch or a v2 wait. */
export type WatchCancelRequest = { readonly watchId: number };

/** Sets the node's log level until it is set again or the node stops. */
export type LogLevelRequest = { readonly level: LogLevel };

/** The request body and the reply of each write. */
type WriteBodies = {
  [FrameType.Put]: [PutRequest, PutReply];
  [FrameType.DeleteRange]: [DeleteRangeRequest, DeleteRangeReply];
  [FrameType.Compact]: [CompactRequest, CompactReply];
  [FrameType.Txn]: [TxnRequest, TxnReply];
  [FrameType.LeaseGrant]: [LeaseGrantRequest, LeaseGrantReply];
  [FrameType.LeaseRevoke]: [LeaseRevokeRequest, LeaseRevokeReply];
  [FrameType.SessionOpen]: [SessionOpenRequest, ReplyHeader & Omit<SessionOpenResult, 'revision'>];
  [FrameType.SessionEnd]: [SessionEndRequest, SessionEndReply];
  [FrameType.AlarmSet]: [AlarmRequest, AlarmsReply];
  [FrameType.Downgrade]: [DowngradeRequest, DowngradeReply];
  [FrameType.Copy]: [CopyRequest, CopyReply];
  [FrameType.Auth]: [AuthRequest, AuthReply];
  [FrameType.QuotaChange]: [QuotaChange, ReplyHeader];
  [FrameType.V2Write]: [V2WriteRequest, V2Reply];
};

/** The request body, if there is one, and the reply of every request. */
type Bodies = WriteBodies & {
  [FrameType.Login]: [LoginRequest, LoginReply];
  [FrameType.AuthQuery]: [AuthQuery, AuthQueryReply];
  [FrameType.Range]: [RangeRequest, RangeReply];
  [FrameType.Status]: [undefined, StatusReply];
  [FrameType.MoveLeader]: [MoveLeaderRequest, MoveLeaderReply];
  [FrameType.LeaseKeepAlive]: [LeaseKeepAliveRequest, LeaseKeepAliveReply];
  [FrameType.LeaseTimeToLive]: [LeaseTimeToLiveRequest, LeaseTimeToLiveReply];
  [FrameType.LeaseList]: [undefined, LeaseListReply];
  [FrameType.SessionList]: [SessionListRequest, SessionListReply];
  [FrameType.AlarmList]: [undefined, AlarmsReply];
  [FrameType.SnapshotSave]: [SnapshotSaveRequest, SnapshotSaveReply];
  [FrameType.HashKv]: [HashKvRequest, HashKvReply];
  [FrameType.QuotaList]: [undefined, QuotaListReply];
  [FrameType.Usage]: [UsageRequest, ReplyHeader & UsagePage];
  [FrameType.MemberList]: [MemberListRequest, ReplyHeader & MembersReport];
  [FrameType.MemberChange]: [MemberChangeRequest, MemberChangeReply];
  [FrameType.Metrics]: [undefined, MetricsReply];
  [FrameType.Activity]: [undefined, MetricsReply];
  [FrameType.Observe]: [undefined, ObserveReply];
  [FrameType.Times]: [TimesRequest, TimesReply];
  [FrameType.Standing]: [undefined, StandingReply];
  [FrameType.LogLevel]: [LogLevelRequest, LogLevelReply];
  [FrameType.LogTail]: [undefined, LogTailReply];
  [FrameType.Debug]: [DebugRequest, ReplyHeader & DebugReport];
  [FrameType.Clients]: [ClientsRequest, ClientsReply];
  [FrameType.ClientControl]: [ClientControlRequest, ClientControlReply];
  [FrameType.Defragment]: [undefined, DefragmentReply];
  [FrameType.WatchCreate]: [WatchCreateRequest, WatchCreateReply];
  [FrameType.WatchCancel]: [WatchCancelRequest, WatchCancelReply];
  [FrameType.WatchProgress]: [undefined, WatchProgressReply];
  [FrameType.V2Read]: [V2ReadRequest, V2Reply];
  [FrameType.V2Wait]: [V2WatchRequest, V2Reply];
};

type Message<Type, Body> = [Body] extends [undefined]
  ? { readonly type: Type }
  : { readonly type: Type; readonly body: Body };

/** The frame type of a request, other than the envelopes Once and As. */
export type RequestType = keyof Bodies;

type AnyRequest = { [Type in RequestType]: Message<Type, Bodies[Type][0]> }[RequestType];

/** Requests by frame type. */
export type Requests = { readonly [Each in AnyRequest as Each['type']]: Each };

/** Reply bodies by the frame type of their request. */
export type Replies = { readonly [Type in RequestType]: Bodies[Type][1] };

/** A request that changes the store. */
export type Command = Requests[keyof WriteBodies];

/**
 * A session write, which gets the reply of the command that it wraps. SessionOpen is sent without a
 * session, as are SessionEnd, AlarmSet, Copy and Downgrade, which are safe to repeat.
 */
export type OnceCommand = {
  readonly type: typeof FrameType.Once;
  readonly sessionHeader: SessionHeader;
  readonly command: Command;
};

/**
 * A write with its principal, as stored in the log while auth is enabled. Anonymous writes, and all
 * writes while auth is disabled, are stored without this wrapper.
 */
export type AsCommand = {
  readonly type: typeof FrameType.As;
  readonly principal: Identity | typeof CLUSTER;
  readonly command: Command | OnceCommand;
};

/** A message between members that is not part of Raft, and has no response. */
export type MemberReport =
  | { readonly type: typeof FrameType.AlarmSet; readonly body: AlarmRequest }
  | { readonly type: typeof FrameType.HashReport; readonly body: HashReport }
  | { readonly type: typeof FrameType.TokenUses; readonly body: TokenUses }
  | { readonly type: typeof FrameType.Fitness; readonly body: FitnessReport }
  | { readonly type: typeof FrameType.LeaderHold; readonly body: LeaderHold }
  | { readonly type: typeof FrameType.Room; readonly body: RoomRequest }
  | { readonly type: typeof FrameType.Stopping; readonly body: object }
  | {
      readonly type: typeof FrameType.Locations;
      readonly body: { readonly locations: readonly PeerLocation[] };
    };

/** An operator has chosen `target` to lead, in the leader's term `term`. */
export type LeaderHold = { readonly target: NodeId; readonly term: number };

/** The IP address at which a member currently answers. */
export type PeerLocation = { readonly id: NodeId; readonly ip: string };

/** The condition of a member's data and disk, sent to all its peers. */
export type FitnessReport = {
  readonly isCorrupt: boolean;
  /** The member has been waiting for its disk for longer than the stall limit. */
  readonly isStalled: boolean;
  /** A write has failed for lack of space and is being retried. */
  readonly isFull: boolean;
  /** Only the reserve is left on its disk. */
  readonly isLow: boolean;
  /** Sent only to a leader that cannot write: the sender can reach a majority that can write. */
  readonly hasQuorum: boolean;
  /** Its longest recent wait for the disk; 0 if that was below half the stall limit. */
  readonly latencyMs: number;
};

/** The SHA-256 digests of the tokens used at a member since its last report to the leader. */
export type TokenUses = { readonly digests: readonly Buffer[] };

/** The hash of a member's store as of the HashCheck entry at `index`. */
export type HashReport = HashResult & { readonly index: LogIndex };

/** Records that all members support this protocol version. It never lowers the cluster version. */
export type ClusterVersionRequest = { readonly version: number };

/** A command that the leader proposes itself, without a client request. */
export type InternalCommand =
  | { readonly type: typeof FrameType.Expire; readonly body: ExpireRequest }
  | { readonly type: typeof FrameType.LeaseCheckpoint; readonly body: LeaseCheckpointRequest }
  | { readonly type: typeof FrameType.ClusterVersion; readonly body: ClusterVersionRequest }
  | { readonly type: typeof FrameType.V2Expire; readonly body: V2ExpireRequest }
  | { readonly type: typeof FrameType.QuotaActivate; readonly body: QuotaActivation }
  /** Every member hashes its store as of this entry. */
  | { readonly type: typeof FrameType.HashCheck };

/** Any command that a log entry can hold. */
export type LoggedCommand = Command | OnceCommand | AsCommand | InternalCommand;

/** A client request, by frame type. A Txn without writes is a read. */
export type Request = OwnRequest | AsRequest;

/** A request that a gateway makes on a client's behalf. It gets the wrapped request's reply. */
export type AsRequest = {
  readonly type: typeof FrameType.As;
  /** The principal. An empty user name means an anonymous client. */
  readonly principal: ForwardedPrincipal;
  /** The client's address, for logs. A gateway sends it only if there is an audit log. */
  readonly origin?: string;
  /** The id under which the gateway has reported the client's connection (ClientNotice). */
  readonly connectionId?: number;
  readonly request: Exclude<OwnRequest, { type: typeof FrameType.Login }>;
};

/** A request made as the connection's own principal. */
export type OwnRequest = AnyRequest | OnceCommand;

/** The reply to a put. */
export type PutReply = ReplyHeader & Omit<PutResult, 'revision'>;
/** The reply to a range request. */
export type RangeReply = ReplyHeader &
  Omit<RangeResult, 'revision'> & {
    /** When encoding the reply: write the pairs as etcd protobuf messages. */
    readonly asMessages?: boolean;
    /** The pairs as consecutive protobuf `kvs` fields of a RangeResponse. Replaces `kvs`. */
    readonly messages?: Buffer;
    /** Set if a role filtered the range. It changes when the keys that the user may read do. */
    readonly filterChecksum?: number | undefined;
  };
/** The reply to a deletion. */
export type DeleteRangeReply = ReplyHeader & Omit<DeleteRangeResult, 'revision'>;
/** The reply to a compaction. */
export type CompactReply = ReplyHeader & Omit<CompactResult, 'revision'>;
/** The reply to a transaction. */
export type TxnReply = ReplyHeader & Omit<TxnResult, 'revision'>;
/** The reply to a lease grant. */
export type LeaseGrantReply = ReplyHeader & Omit<LeaseGrantResult, 'revision'>;
/** The reply to a lease revocation. */
export type LeaseRevokeReply = ReplyHeader & Omit<LeaseRevokeResult, 'revision'>;
/** The reply to ending a session. */
export type SessionEndReply = ReplyHeader & Omit<SessionEndResult, 'revision'>;
/** The sessions in the responding node's local state. */
export type SessionListReply = ReplyHeader & SessionListResult;

/** The state of the migration after a Copy request. */
export type CopyReply = ReplyHeader & Omit<CopyResult, 'revision'>;

/** The reply to Times. */
export type TimesReply = ReplyHeader & TimesResult;
/** The reply to a status request. */
export type StatusReply = NodeStatus;
/** The reply to a leadership transfer. */
export type MoveLeaderReply = ReplyHeader;

/** The reply to a lease renewal: the new TTL, or 0 if the lease does not exist (as in etcd). */
export type LeaseKeepAliveReply = ReplyHeader & {
  readonly id: bigint;
  readonly ttlSeconds: number;
};

/** A lease's remaining TTL. */
export type LeaseTimeToLiveReply = ReplyHeader & {
  readonly id: bigint;
  /** Whole seconds left; -1 when there is no such lease (etcd). */
  readonly ttlSeconds: number;
  /** The granted TTL; 0 if there is no such lease. */
  readonly grantedTtlSeconds: number;
  /** The attached keys; empty unless requested. */
  readonly keys: readonly Buffer[];
};

/** All leases in the responding node's local state, by ascending id. */
export type LeaseListReply = ReplyHeader & LeaseList;

/** Confirms that an auth change was applied. */
export type AuthReply = ReplyHeader;
/** The reply to a query about users and roles. */
export type AuthQueryReply = ReplyHeader & AuthQueryResult;
/** The reply to a successful login. */
export type LoginReply = ReplyHeader & LoginResult;

/** The quotas with their usage, and the rate limits. */
export type QuotaListReply = ReplyHeader & QuotaReport;

/** The reply to a v2 request. */
export type V2Reply = ReplyHeader & V2Response;

/** Requests a backup stream. With `hasPreview`, its chunks are also sent before its sizes. */
export type SnapshotSaveRequest = { readonly hasPreview?: true };

/** All active alarms, or the one that was raised or disarmed. */
export type AlarmsReply = ReplyHeader & AlarmReport;
/** The reply to a downgrade request, with the cluster version before the request. */
export type DowngradeReply = ReplyHeader & Omit<DowngradeResult, 'revision'>;
/**
 * Confirms that a snapshot was sent completely; `revision` is the snapshot's revision. This reply
 * follows the chunks, which carry the request's id.
 */
export type SnapshotSaveReply = ReplyHeader & SnapshotTotals;

/** The hash of the responding node's key history. `revision` is the node's current revision. */
export type HashKvReply = ReplyHeader &
  Omit<HashResult, 'revision'> & {
    /** The last revision included in the hash. */
    readonly hashRevision: number;
  };

/** Confirms a membership change. Steps that wait for learners to catch up may still be pending. */
export type MemberChangeReply = ReplyHeader & MemberChangeReport;

/** The node's metrics. */
export type MetricsReply = ReplyHeader & { readonly families: readonly MetricFamily[] };

/** The member's current Raft state. */
export type ObserveReply = ReplyHeader & Observation;

/** One member's history and position, from its local state. */
export type StandingReply = ReplyHeader & {
  /** For a restored cluster, the id that its member list implies; otherwise 0. */
  readonly bornId: bigint;
  /** The number of the history that `configuration` names; 0 if none. */
  readonly history: number;
  /** The incarnation of the member's data directory. */
  readonly incarnation: number;
  /** The directory replaces another one, and has not been admitted yet. */
  readonly isRejoining: boolean;
  /** No client has stored anything in the member's log or store. */
  readonly isBlank: boolean;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** Why the member has stopped, if it has. */
  readonly conflict: Conflict | undefined;
  /** Oldest first. */
  readonly ancestors: readonly Ancestor[];
  /** The directory of the WAL and the store. Empty unless the caller has the root role. */
  readonly dataDir: string;
  /** The latest one in the log, committed or not. */
  readonly configuration: Configuration;
};

/** Confirms that the log level was set. */
export type LogLevelReply = ReplyHeader;

/** Requests a report. A user, address or prefix that is not empty restricts it. */
export type ClientsRequest = ClientName & {
  readonly prefix: Buffer;
  readonly parts: Readonly<Record<ClientPart, boolean>>;
  /** Path segments by which keys are grouped. */
  readonly depth: number;
  /** Maximum rows per list. */
  readonly limit: number;
  /** Leave out the other members. */
  readonly isLocal: boolean;
};

/** A report on the clients of all members. */
export type ClientsReply = ReplyHeader & ClientsReport<Buffer>;

/** The result of disconnecting, blocking or unblocking clients. */
export type ClientControlReply = ReplyHeader & ClientControlResult;

/** The node's recent log events. */
export type LogTailReply = ReplyHeader & LogTailReport;

/** The size of a node's store (`dbSizeBytes`) before and after a defragmentation. */
export type DefragmentResult = { readonly beforeBytes: number; readonly afterBytes: number };

/** Confirms that the node's store was defragmented. */
export type DefragmentReply = ReplyHeader & DefragmentResult;

/** Confirms that a watch was created; its events follow. `revision` is the current revision. */
export type WatchCreateReply = ReplyHeader;

/** Confirms that no more frames follow for the watch. Also sent if the watch did not exist. */
export type WatchCancelReply = ReplyHeader;

/** Confirms that all events up to `revision` were sent, for every watch on the connection. */
export type WatchProgressReply = ReplyHeader;

/** A reply, tagged with the frame type of its request. */
export type Reply = { [Type in RequestType]: Message<Type, Replies[Type]> }[RequestType];

/** Notifies a client that the node cancelled a watch. */
export type WatchCancellation = {
  readonly code: ErrorCode;
  /** The oldest revision from which a watch can start; 0 unless the code is Compacted. */
  readonly compactRevision: number;
};
