/**
 * A cluster member: its start-up configuration, its status, its WAL format, and the limits of its
 * main loop. The Raft core's interface is in raft.ts.
 */

import { type Alarm, QUOTA_BYTES } from './alarms.ts';
import type { MemberState } from './member-state.ts';
import type { Placement } from './placement.ts';
import type { LogIndex, NodeId, Role, Term } from './raft.ts';
import type { WhenFull } from './room.ts';

export * from './audit.ts';
export * from './member-state.ts';
export * from './raft.ts';
export * from './raft-message.ts';
export * from './standing.ts';

/** One line of nodes.conf. */
export type NodeConfig = {
  readonly id: NodeId;
  /** Display name. Default: `node-` followed by the id. */
  readonly name?: string;
  /** Host name or IP address that the node listens on and that peers and clients connect to. */
  readonly address: string;
  /** TCP port for peers and native clients, 1 to 65535. */
  readonly port: number;
  readonly role: 'voter' | 'learner';
  /** Port of the etcd-compatible gateway, if it has one; 0 picks a free port. */
  readonly clientPort: number | undefined;
  /** Path of a Unix socket on which the gateway serves etcd clients instead of `clientPort`. */
  readonly clientPath?: string;
  /** The peer URLs of an initial member that was given by URL. The first has its address. */
  readonly peerUrls?: readonly string[];
  /** Replaces the default of `--when-full` for this node. */
  readonly whenFull?: WhenFull;
  /** The 1-based line number in the file, for error messages. */
  readonly line: number;
} & Placement;

/** A parsed nodes.conf: the cluster's initial members, ascending by id. */
export type ClusterConfig = {
  readonly path: string;
  readonly nodes: readonly NodeConfig[];
  /**
   * The first 8 bytes of a SHA-1 of the members. Nodes with different member lists reject each
   * other.
   */
  readonly clusterId: bigint;
};

/** A member's status: the reply to a Status request (etcd Maintenance.Status). */
export type NodeStatus = {
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
  readonly version: string;
  /** The newest protocol version that the member supports. */
  readonly protocolVersion: number;
  /** The protocol version that all members support, as recorded in the log. */
  readonly clusterVersion: number;
  readonly role: Role;
  readonly isLearner: boolean;
  readonly leader: NodeId;
  readonly term: Term;
  readonly lastIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly revision: number;
  /** The oldest revision that can be read; 0 before the first compaction. */
  readonly compactRevision: number;
  /** The size of the store's file, and how much of it is in use. */
  readonly dbSizeBytes: number;
  readonly dbSizeInUseBytes: number;
  /** Bytes in use above which the member raises a NOSPACE alarm. */
  readonly quotaBytes: number;
  /** The alarms of all members, as known to this one. */
  readonly alarms: readonly Alarm[];
  /** The members whose disk does not complete writes. Omitted if there is none. */
  readonly stalled?: readonly NodeId[];
  readonly peers: readonly PeerStatus[];
  /** The member runs with `--strict-reconfig-check=false`. Omitted otherwise. */
  readonly skipsReconfigurationCheck?: true;
  /** The cluster is a read-only copy that awaits its cutover. Omitted otherwise. */
  readonly isCopy?: true;
  /** The cluster is read-only until `kvorum fence disable`. Omitted otherwise. */
  readonly isFenced?: true;
  /** The member's reads wait for a long snapshot transfer. Omitted otherwise. */
  readonly awaitsSnapshot?: true;
  /** Omitted while the member serves every request. */
  readonly state?: MemberState;
};

/** A peer as one member sees it. */
export type PeerStatus = {
  readonly id: NodeId;
  readonly address: string;
  readonly port: number;
  readonly isOnline: boolean;
  readonly isLearner: boolean;
  /** Round-trip time of the last PING in microseconds; 0 before the first. */
  readonly roundTripMicros: number;
  /** On a leader: the highest index known to be on the peer's disk; else 0. */
  readonly matchIndex: LogIndex;
  /** Bytes sent so far of the snapshot being sent to the peer; 0 if there is none. */
  readonly snapshotSentBytes: number;
  /** That snapshot's estimated size, never less than the bytes sent; 0 if there is none. */
  readonly snapshotSizeBytes: number;
};

// ---- background maintenance ----

/** The automatic compaction policy (etcd --auto-compaction-mode). */
export type AutoCompaction =
  /** Compacts revisions older than `retentionMs`. */
  | { readonly mode: 'periodic'; readonly retentionMs: number }
  /** Compacts revisions that are `retention` or more below the current one. */
  | { readonly mode: 'revision'; readonly retention: number };

/** Settings for a member's periodic maintenance. */
export type MaintenanceSettings = {
  /** Store bytes in use above which the member raises a NOSPACE alarm. */
  readonly quotaBytes: number;
  readonly whenFull: WhenFull;
  /** If undefined, revisions are compacted only on a client's request. */
  readonly autoCompaction: AutoCompaction | undefined;
  /** Milliseconds between corruption checks, which compare the members' stores; 0 disables them. */
  readonly corruptCheckMs: number;
  /** Milliseconds between scrubs, which verify the store file. 0 disables them, also at a start. */
  readonly scrubMs: number;
  /**
   * Milliseconds for which most of the store file must be free before the member defragments it; 0
   * disables that. Default: AUTO_DEFRAG_MS.
   */
  readonly autoDefragMs?: number;
};

/** Default for `autoDefragMs`. Pages that a burst of writes frees are often reused within it. */
export const AUTO_DEFRAG_MS = 60_000;

/**
 * Free bytes in the store file below which it is not defragmented automatically, unless they exceed
 * half of the quota. etcd's fragmentation alert starts at this size.
 */
export const AUTO_DEFRAG_FREE_BYTES_MIN = 100 * 1024 * 1024;

/** Requests that may wait for a member's next defragmentation. */
export const DEFRAG_REQUESTS_MAX = 64;

/** Default milliseconds between scrubs. A failing disk is detected within days. */
export const SCRUB_MS = 24 * 60 * 60 * 1_000;

/** Milliseconds for which a start verifies the store file. A larger one is scrubbed afterwards. */
export const START_VERIFY_MS = 1_000;

/** The read rate of a periodic scrub: 7 GB per hour. */
export const SCRUB_BYTES_PER_SECOND = 2 * 1024 * 1024;

/** Bytes that a scrub reads in one step, for which a flush may have to wait. */
export const SCRUB_STEP_BYTES = 512 * 1024;

/**
 * Default milliseconds between corruption checks. A check costs 2 s of CPU time per million keys.
 */
export const CORRUPT_CHECK_MS = 3_600_000;

/**
 * Minimum milliseconds between repair snapshots to a corrupt member. This gives a broken link time
 * to recover.
 */
export const REPAIR_RETRY_MS = 10_000;

/** The default maintenance settings. */
export const MAINTENANCE_DEFAULTS: MaintenanceSettings = {
  quotaBytes: QUOTA_BYTES,
  whenFull: 'reject',
  autoCompaction: undefined,
  corruptCheckMs: CORRUPT_CHECK_MS,
  scrubMs: SCRUB_MS,
  autoDefragMs: AUTO_DEFRAG_MS,
};

// ---- the WAL (src/node/wal, src/node/start/data-directory.ts; docs/internals/storage.md) ----

/** The WAL format version. A node refuses to open a WAL with a newer version. */
export const WAL_FORMAT_VERSION = 1;

/**
 * The newest data directory format. The identity file records the oldest format that fits: 3 if the
 * log or the store holds incarnations, else 2 if it was restored from a snapshot, else 1. It
 * records 4 only while the WAL moves to another disk.
 */
export const DATA_DIRECTORY_FORMAT_VERSION = 4;

/** The WAL starts a new segment when the next group (one batched write) would exceed this size. */
export const WAL_SEGMENT_BYTES = 64 * 1024 * 1024;

/**
 * WAL groups are aligned to this size, so a write never touches a page that holds an acknowledged
 * group and a torn write cannot corrupt one. It is the page size of Linux file systems and part of
 * the format.
 */
export const WAL_BLOCK_BYTES = 4096;

/** The smallest unit that any disk writes atomically. */
export const WAL_SECTOR_BYTES = 512;

/**
 * A WAL segment is extended with zeros in steps of this size, because a sync that does not change
 * the file length takes only 70 % as long. Larger steps cause longer pauses; this one takes 0.5 ms.
 */
export const WAL_EXTEND_BYTES = 512 * 1024;

/** A WAL group accepts no more records once it reaches this size; later ones go into the next. */
export const WAL_GROUP_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Maximum data bytes per entry: REQUEST_BYTES_CEILING plus headroom, below the peer frame limit.
 */
export const ENTRY_DATA_BYTES_MAX = 12 * 1024 * 1024;

/**
 * Maximum ids across the three lists of a WAL marker's configuration. Decoders reject larger
 * counts.
 */
export const WAL_CONFIGURATION_MEMBERS_MAX = 3 * 1024;

/**
 * The reason why a node cannot start or continue. The command prints the fault's message for the
 * operator and exits with status 1.
 */
export const FaultKind = {
  /** nodes.conf or a flag is invalid. */
  Configuration: 'configuration',
  /**
   * A write, sync, rename or removal failed. Never retried: the kernel may have dropped the page.
   */
  DiskFailed: 'disk-failed',
  /** The WAL has corruption that a crash cannot explain. */
  LogCorrupt: 'log-corrupt',
  /** The data directory belongs to a member that has run before, but its WAL is missing. */
  LogMissing: 'log-missing',
  /** The log lacks acknowledged entries, and the cluster cannot readmit the member. */
  LogRolledBack: 'log-rolled-back',
  /** The log was written by another cluster or node. */
  LogForeign: 'log-foreign',
  /** The log was written by a newer kvorum. */
  LogNewer: 'log-newer',
  /** The store lacks entries already dropped from the log: its file was lost or rolled back. */
  StoreBehind: 'store-behind',
  /** The data directory cannot be created, read or written. */
  DirectoryUnusable: 'directory-unusable',
  /** The identity file cannot be parsed. */
  DirectoryCorrupt: 'directory-damaged',
  /** The data directory belongs to another cluster or node. */
  DirectoryForeign: 'directory-foreign',
  /** The data directory was written by a newer kvorum. */
  DirectoryNewer: 'directory-newer',
  /** The member was removed from the cluster. */
  MemberRemoved: 'member-removed',
  /** The term is too close to its maximum for further elections. */
  TermExhausted: 'term-spent',
  /** Another process or thread uses the data directory. */
  DirectoryLocked: 'directory-locked',
  /** The data directory was replaced, moved or unmounted under the running member. */
  DirectoryReplaced: 'directory-replaced',
  /** The data directory is empty or known to lack entries, so it was not forced. */
  ForceRefused: 'force-refused',
} as const;
/** One of the values of FaultKind. */
export type FaultKind = (typeof FaultKind)[keyof typeof FaultKind];

/** A fault that needs an operator. The message says what failed, where, and how to fix it. */
export class NodeFault extends Error {
  override readonly name = 'NodeFault';
  readonly kind: FaultKind;
  /** The file or directory. */
  readonly path: string;
  /** The byte offset in the file; undefined if the fault concerns the whole file. */
  readonly offset: number | undefined;
  /** What the operator can do, one sentence without its full stop. */
  readonly remedy: string;

  constructor(
    kind: FaultKind,
    what: string,
    where: { path: string; offset?: number; remedy: string; cause?: unknown },
  ) {
    const at = where.offset === undefined ? where.path : `${where.path} at offset ${where.offset}`;
    super(
      `${at}: ${what}; ${where.remedy}`,
      where.cause === undefined ? {} : { cause: where.cause },
    );
    this.kind = kind;
    this.path = where.path;
    this.offset = where.offset;
    this.remedy = where.remedy;
  }
}

// ---- the member loop (src/node/member/member.ts) ----

/**
 * Milliseconds that a node waits for a request's outcome before it reports the outcome as unknown.
 * It is below the client's default deadline, so that the client learns the reason from the node
 * (etcd: 5 s + 2 election timeouts).
 */
export const MEMBER_TIMEOUT_MS = 4_000;

/**
 * Maximum entries applied per event-loop iteration. This takes a few milliseconds, so heartbeats
 * are not delayed.
 */
export const APPLY_SLICE_ENTRIES = 1_000;

/** Time limit for applying per event-loop iteration. One entry may expire hundreds of leases. */
export const APPLY_SLICE_MS = 4;

/** Committed but unapplied entries at which new writes are rejected (etcd: 5,000). */
export const APPLY_BACKLOG_MAX = 20_000;

/**
 * Default latency in milliseconds at which a request is logged as slow, with a breakdown by phase
 * (etcd --warning-unary-request-duration).
 */
export const SLOW_REQUEST_MS = 300;

/** Default milliseconds after which applying one entry counts as slow, as in etcd. */
export const SLOW_APPLY_MS = 100;

/** Maximum slow requests logged per SLOW_REQUESTS_LOG_MS. The next line counts the omitted ones. */
export const SLOW_REQUESTS_LOGGED_MAX = 10;

/** The period, in milliseconds, to which SLOW_REQUESTS_LOGGED_MAX applies. */
export const SLOW_REQUESTS_LOG_MS = 1_000;

/**
 * Log batches whose timestamps are retained (64 KiB), to break down the latency of slow requests.
 * This is more than a busy node produces within MEMBER_TIMEOUT_MS.
 */
export const MILESTONES_MAX = 4_096;

/**
 * Only one in this many immediate single-key reads is timed, and its latency counts for all of
 * them. Reading the clock twice would be a tenth of such a read's cost.
 */
export const LOCAL_READS_PER_SAMPLE = 16;

/**
 * Maximum writes that a member holds back or forwards; beyond it, the heaviest client loses one.
 * This is 25 per millisecond for MEMBER_TIMEOUT_MS; more writes would only wait and then time out.
 */
export const WRITES_WAITING_MAX = 100_000;

/**
 * New writes are rejected immediately once the oldest pending write has waited this many
 * milliseconds. That is half of MEMBER_TIMEOUT_MS, so new writes would be unlikely to finish in
 * time.
 */
export const WRITE_WAIT_MAX_MS = 2_000;

/**
 * Maximum long reads (LongRead) in progress; further ones are rejected immediately. Each holds its
 * partial result in memory.
 */
export const LONG_READS_MAX = 1_024;

/** Milliseconds between checks of deadlines. */
export const DEADLINE_CHECK_MS = 100;

/** Milliseconds before a disk operation that lacked space, descriptors or memory is retried. */
export const SHORTAGE_RETRY_MS = 250;

/**
 * A disk is stalled once a member has waited this many milliseconds for it, or 1.5 election
 * timeouts if that is longer. This leaves time to move leadership within 3 seconds.
 */
export const DISK_STALL_MS_MIN = 1_500;

/** Milliseconds between checks for log entries that can be dropped. */
export const TRIM_INTERVAL_MS = 1_000;

/**
 * Maximum bytes of a response that is built whole: keys, values and 64 bytes per pair. A larger
 * range is read in pages, and other reads fail with ReplyTooLarge. A write with a larger response
 * takes effect, but returns AnswerForgotten. Scales with memory (MEMORY_SHARE_DIVISOR).
 */
export const RANGE_BYTES_MAX = 512 * 1024 * 1024;

/** Milliseconds that a stopping leader waits for a leadership transfer before it stops anyway. */
export const LEADER_TRANSFER_TIMEOUT_MS = 2_000;

// ---- settings that a node passes to the Raft core (src/node/node.ts) ----

/** The length of a tick in milliseconds: the resolution of all timeouts in the Raft core. */
export const TICK_MS = 10;

/**
 * Maximum ticks that an idle member's loop sleeps. This is longer than two deadline check
 * intervals; a follower runs those checks when heartbeats wake it.
 */
export const TICKS_SLEPT_MAX = (2.5 * DEADLINE_CHECK_MS) / TICK_MS;

/** Default milliseconds between a leader's heartbeats (etcd --heartbeat-interval). */
export const HEARTBEAT_MS = 100;

/** Default minimum election timeout in milliseconds (etcd --election-timeout). */
export const ELECTION_MS = 1_000;

/** Default milliseconds between the campaigns of successive followers after losing the leader. */
export const LOST_LEADER_STAGGER_MS = 30;

/**
 * Maximum bytes of entries per Append: a few milliseconds on a slow link, and far below the peer
 * frame limit.
 */
export const APPEND_BYTES_MAX = 1024 * 1024;

/** Maximum Appends in flight per follower: enough to fill a 100 ms round trip with full batches. */
export const INFLIGHT_MESSAGES_MAX = 256;

/** Maximum bytes of entries in flight per follower. Further entries wait in the log. */
export const INFLIGHT_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Maximum bytes proposed but not yet committed. Bounds a leader's memory while it has no quorum.
 * Further writes are rejected.
 */
export const UNCOMMITTED_BYTES_MAX = 64 * 1024 * 1024;

/** Maximum bytes of committed entries per Ready. Bounds a store batch to a few milliseconds. */
export const COMMITTED_BYTES_MAX = 4 * 1024 * 1024;

/** Maximum reads waiting for a read index per member; further ones are rejected immediately. */
export const READS_WAITING_MAX = 65_536;

/**
 * Milliseconds after which the next round of reads begins, even if the previous one has not ended.
 * The reads that arrive meanwhile share a round, which bounds the rounds that a busy member adds.
 */
export const READ_ROUND_GAP_MS = 4;

/** Maximum rounds of reads in flight per member. It suffices for a round trip of 128 ms. */
export const READ_ROUNDS_MAX = 32;

/**
 * Maximum rapid campaigns after the connection to the leader is lost. The member then falls back to
 * its normal election timeout, so fast failover can cost a second but never liveness.
 */
export const FAST_CAMPAIGNS_MAX = 8;

/** The default number of entries kept for lagging followers. One that lags more gets a snapshot. */
export const LOG_KEPT_ENTRIES_MAX = 500_000;

/**
 * Bytes of the WAL kept for lagging followers. A write that shares no sync takes at least 4 KiB.
 * Scales with memory.
 */
export const WAL_KEPT_BYTES_MAX = 256 * 1024 * 1024;

/** Applied entries that stay in memory. A follower that needs older ones gets them from the WAL. */
export const LOG_TAIL_ENTRIES_MAX = 1_024;

/** Bytes of applied entries that stay in memory. */
export const LOG_TAIL_BYTES_MAX = 1024 * 1024;

/**
 * Bytes of entries kept in memory instead of the tail, for a connected follower that lacks them or
 * for continuous backup. Scales with memory.
 */
export const LOG_KEPT_BYTES_MAX = 64 * 1024 * 1024;

/** The most entries within LOG_KEPT_BYTES_MAX, whatever their size. */
export const LOG_MEMORY_ENTRIES_MAX = 100_000;

/** How much of the log is kept. Tests use smaller values. */
export type LogRetention = {
  readonly entriesMax: number;
  /** The most bytes of entries in memory. */
  readonly bytesMax: number;
  /** Entries in memory while no connected follower needs more. By default, all that are kept. */
  readonly tailEntriesMax?: number | undefined;
  /** Bytes of the WAL that hold entries. By default, the WAL keeps only what memory does. */
  readonly walBytesMax?: number | undefined;
};

/** What a node keeps by default. */
export const LOG_RETENTION: LogRetention = {
  entriesMax: LOG_KEPT_ENTRIES_MAX,
  bytesMax: LOG_KEPT_BYTES_MAX,
  tailEntriesMax: LOG_TAIL_ENTRIES_MAX,
  walBytesMax: WAL_KEPT_BYTES_MAX,
};

/**
 * The minimum fraction of the retained log size that a node loads at start-up, even if its store
 * has already flushed those entries. Members that stop together end at slightly different indexes.
 */
export const LOG_START_READ_SHARE = 1 / 16;
