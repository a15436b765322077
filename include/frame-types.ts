/** What a frame is, by its number. Part of include/rpc.ts, which exports it. */

/** What a frame is. Raft messages take 0x20 to 0x2b (MessageType in include/node.ts). */
export const FrameType = {
  Hello: 0x01,
  Error: 0x02,
  Ping: 0x03,
  Pong: 0x04,
  /** The answer to a request: its body is that of the request's type. */
  Reply: 0x05,
  /** Ask that node instead: leader id, address, port. */
  Redirect: 0x06,
  /** Takes back the request whose id it bears, which is answered all the same. */
  Cancel: 0x07,
  /** A member tells a peer which data directory it runs on. */
  Introduce: 0x08,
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
  /** Asks to be told once every watch of the connection is in sync. */
  WatchProgress: 0x1f,
  /** The first frame of a snapshot connection: what it stands for. */
  SnapshotBegin: 0x30,
  SnapshotChunk: 0x31,
  /** The last one: totals and checksum. */
  SnapshotEnd: 0x32,
  /** A client asks for the node's whole state: chunks, then the reply. */
  SnapshotSave: 0x33,
  SessionList: 0x34,
  /** Ends a session. */
  SessionEnd: 0x35,
  /** Changes users, roles, or whether they count. */
  Auth: 0x36,
  /** Asks about users and roles. */
  AuthAsk: 0x37,
  /** Proves who the other side is. */
  Login: 0x38,
  /** Changes the tree of etcd's v2 API. */
  V2Write: 0x39,
  /** Asks for what is at a path of it. */
  V2Read: 0x3a,
  /** Asks for what happens there, and waits for it. */
  V2Wait: 0x3b,
  /** Asks for what the node has logged last. */
  LogTail: 0x3c,
  /** What the tables of a snapshot come to, before its first chunk. */
  SnapshotSizes: 0x3d,
  /** Has the cluster go back to the release before, or asks whether it can. */
  Downgrade: 0x3e,
  /** A write of a session: its mark, then the write's own type and body. */
  Once: 0x40,
  MemberList: 0x41,
  MemberChange: 0x42,
  AlarmList: 0x43,
  /** Raises or disarms an alarm: of a client, or of a member to the leader. */
  AlarmSet: 0x44,
  HashKv: 0x45,
  /** Asks what the node measures about itself. */
  Metrics: 0x46,
  /** Sets how much the node logs. */
  LogLevel: 0x47,
  // Told by a node unasked; the frame's id is the watch's.
  WatchEvents: 0x48,
  WatchNote: 0x49,
  WatchCancelled: 0x4a,
  /** A member to the leader: what its store comes to. */
  HashReport: 0x4b,
  /**
   * Who asks, then the type and body of what he asks: a request that a gateway makes for somebody,
   * and an entry of the log.
   */
  As: 0x4c,
  /** A member to the leader: which tokens were used. */
  TokenUses: 0x4d,
  /** Told by a node unasked: what a V2Wait has waited for. The frame's id is the wait's. */
  V2Told: 0x4e,
  /** Asks what the node does at this moment, as a member. */
  Observe: 0x4f,
  // Never a frame, only in entries of the log: what a leader proposes on its own account.
  Expire: 0x50,
  LeaseCheckpoint: 0x51,
  ClusterVersion: 0x52,
  HashCheck: 0x53,
  V2Expire: 0x54,
  /** Told by a node unasked: this watch sees what the last WatchEvents of the connection said. */
  WatchAgain: 0x55,
  /** A member to all its peers: why it is unfit to lead, or that it is fit again. */
  Fitness: 0x5e,
} as const;
/** One of the values of FrameType. */
export type FrameType = (typeof FrameType)[keyof typeof FrameType];

/** The version that a frame, or an entry of its type, came with. Of those not named: the first. */
const SINCE_VERSION: ReadonlyMap<number, number> = new Map([
  [FrameType.SnapshotSave, 2],
  [FrameType.AlarmList, 2],
  [FrameType.AlarmSet, 2],
  [FrameType.HashKv, 2],
  [FrameType.HashReport, 2],
  [FrameType.HashCheck, 2],
  [FrameType.Metrics, 2],
  [FrameType.LogLevel, 2],
  [FrameType.ClusterVersion, 2],
  [FrameType.Cancel, 3],
  [FrameType.SessionList, 3],
  [FrameType.SessionEnd, 3],
  [FrameType.Auth, 4],
  [FrameType.AuthAsk, 4],
  [FrameType.Login, 4],
  [FrameType.As, 4],
  [FrameType.TokenUses, 4],
  [FrameType.V2Write, 5],
  [FrameType.V2Read, 5],
  [FrameType.V2Wait, 5],
  [FrameType.V2Told, 5],
  [FrameType.V2Expire, 5],
  [FrameType.LogTail, 5],
  [FrameType.SnapshotSizes, 5],
  [FrameType.Observe, 5],
  [FrameType.WatchAgain, 5],
  [FrameType.Downgrade, 5],
  [FrameType.Fitness, 6],
  [FrameType.Introduce, 6],
]);

/** The least protocol version of whoever may be sent a frame, or an entry, of this type. */
export function sinceVersion(type: number): number {
  return SINCE_VERSION.get(type) ?? 1;
}
