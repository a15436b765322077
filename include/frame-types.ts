/** Frame type numbers of the native protocol. Re-exported by include/rpc.ts. */

/** Frame types. Raft messages use 0x20 to 0x2b (MessageType in include/raft.ts). */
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
  /** @deprecated Use AuthQuery. */
  AuthAsk: 0x37,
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
  // Pushed by the node. The frame id is the watch id.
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
  // Internal commands that the leader proposes. They occur only in log entries, never as frames.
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
  /** An internal command that starts enforcing a quota. */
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
} as const;
/** One of the values of FrameType. */
export type FrameType = (typeof FrameType)[keyof typeof FrameType];

/** The protocol version that introduced each frame or entry type. */
const SINCE_VERSION: Readonly<Record<FrameType, number>> = {
  [FrameType.Hello]: 1,
  [FrameType.Error]: 1,
  [FrameType.Ping]: 1,
  [FrameType.Pong]: 1,
  [FrameType.Reply]: 1,
  [FrameType.Redirect]: 1,
  [FrameType.Put]: 1,
  [FrameType.Range]: 1,
  [FrameType.DeleteRange]: 1,
  [FrameType.Compact]: 1,
  [FrameType.Status]: 1,
  [FrameType.MoveLeader]: 1,
  [FrameType.Txn]: 1,
  [FrameType.LeaseGrant]: 1,
  [FrameType.LeaseRevoke]: 1,
  [FrameType.LeaseKeepAlive]: 1,
  [FrameType.LeaseTimeToLive]: 1,
  [FrameType.LeaseList]: 1,
  [FrameType.SessionOpen]: 1,
  [FrameType.WatchCreate]: 1,
  [FrameType.WatchCancel]: 1,
  [FrameType.WatchProgress]: 1,
  [FrameType.SnapshotBegin]: 1,
  [FrameType.SnapshotChunk]: 1,
  [FrameType.SnapshotEnd]: 1,
  [FrameType.Once]: 1,
  [FrameType.MemberList]: 1,
  [FrameType.MemberChange]: 1,
  [FrameType.WatchEvents]: 1,
  [FrameType.WatchNote]: 1,
  [FrameType.WatchCancelled]: 1,
  [FrameType.Expire]: 1,
  [FrameType.LeaseCheckpoint]: 1,
  [FrameType.SnapshotSave]: 2,
  [FrameType.AlarmList]: 2,
  [FrameType.AlarmSet]: 2,
  [FrameType.HashKv]: 2,
  [FrameType.HashReport]: 2,
  [FrameType.HashCheck]: 2,
  [FrameType.Metrics]: 2,
  [FrameType.LogLevel]: 2,
  [FrameType.ClusterVersion]: 2,
  [FrameType.Cancel]: 3,
  [FrameType.SessionList]: 3,
  [FrameType.SessionEnd]: 3,
  [FrameType.Auth]: 4,
  [FrameType.AuthQuery]: 4,
  [FrameType.Login]: 4,
  [FrameType.As]: 4,
  [FrameType.TokenUses]: 4,
  [FrameType.V2Write]: 5,
  [FrameType.V2Read]: 5,
  [FrameType.V2Wait]: 5,
  [FrameType.V2WaitResult]: 5,
  [FrameType.V2Expire]: 5,
  [FrameType.LogTail]: 5,
  [FrameType.SnapshotSizes]: 5,
  [FrameType.Observe]: 5,
  [FrameType.WatchRepeat]: 5,
  [FrameType.Downgrade]: 5,
  [FrameType.Fitness]: 6,
  [FrameType.Introduce]: 6,
  [FrameType.Defragment]: 6,
  [FrameType.Forward]: 6,
  [FrameType.Committed]: 6,
  [FrameType.ClientNotice]: 7,
  [FrameType.Clients]: 7,
  [FrameType.ClientControl]: 7,
  [FrameType.Standing]: 7,
  [FrameType.QuotaChange]: 7,
  [FrameType.QuotaList]: 7,
  [FrameType.QuotaActivate]: 7,
  [FrameType.Usage]: 7,
  [FrameType.LeaderHold]: 7,
  [FrameType.Stopping]: 7,
  [FrameType.Locations]: 7,
  [FrameType.Times]: 7,
};

/**
 * Returns the minimum protocol version that a receiver of this frame or entry type must support.
 */
export function sinceVersion(type: number): number {
  return SINCE_VERSION[type as FrameType] ?? 1;
}
