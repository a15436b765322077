/**
 * The limits that depend on how much memory a server has (src/base/memory.ts computes them).
 *
 * The limits are one sum, which never exceeds the memory:
 *
 *     MEMORY_RUNTIME_BYTES     the runtime, one gateway thread, unflushed writes and caches
 *   + further gateway threads  one share of the memory above MEMORY_THREADS_BYTES
 *   + the largest response     one share of the memory above MEMORY_BASE_BYTES
 *   + all watches              the same
 *   + buffers and state        the rest, divided by MEMORY_WEIGHTS
 *
 * A new limit on memory takes its part from this sum. The limits are local to one member, so
 * applying an entry never depends on them. The leader enforces those on replicated state.
 */

const MIB = 1024 * 1024;

/** The least memory that the limits fit into. A server with less has the same limits. */
export const MEMORY_BYTES_MIN: number = 384 * MIB;

/** Bytes for a busy server's runtime, one gateway thread, unflushed writes and caches. */
export const MEMORY_RUNTIME_BYTES: number = 192 * MIB;

/** The memory above which the response limit and the limit on all watches each get a share. */
export const MEMORY_BASE_BYTES: number = 256 * MIB;

/** The memory above which further gateway threads get a share. */
export const MEMORY_THREADS_BYTES: number = 512 * MIB;

/**
 * A share is the memory above MEMORY_BASE_BYTES or MEMORY_THREADS_BYTES, divided by this. With
 * 1 GiB, the response limit is 96 MiB, and there is room for a second gateway thread.
 */
export const MEMORY_SHARE_DIVISOR = 8;

/** Bytes that each further gateway thread needs for its heap and its requests in flight. */
export const GATEWAY_THREAD_BYTES: number = 64 * MIB;

/** The smallest response limit, however little memory there is. The largest request fits. */
export const MEMORY_SHARE_BYTES_MIN: number =
  (MEMORY_BYTES_MIN - MEMORY_BASE_BYTES) / MEMORY_SHARE_DIVISOR;

/** How the rest of the memory is divided. MemoryBudget describes each part. */
export const MEMORY_WEIGHTS = {
  unread: 10,
  clientsQueued: 4,
  queued: 5,
  // gRPC interleaves the requests of a connection, so a whole burst is unfinished at first.
  unfinished: 5,
  requests: 3,
  sessions: 2,
  leases: 5,
  gathered: 1,
  logKept: 2,
  pooled: 2,
  backupQueued: 1,
} as const;

/**
 * Maximum bytes of sessions and their cached responses. Near it, the leader ends idle sessions. The
 * size of a response makes it reject nothing. Scales with memory.
 */
export const SESSIONS_BYTES_MAX: number = 512 * MIB;

/** The memory of a session on the leader in bytes, without its cached responses. */
export const SESSION_BYTES = 512;

/** The memory of a session's cached response in bytes, apart from its keys and values. */
export const CACHED_RESPONSE_BYTES = 192;

/** Milliseconds without a write after which a session may be ended to free memory. */
export const SESSION_IDLE_MS = 3_000;

/**
 * Maximum bytes of leases, users and roles. Further leases fail with QuotaExceeded. Users and roles
 * may take half of it, and then fail with AuthFull. Scales with memory.
 */
export const LEASES_BYTES_MAX: number = 1024 * MIB;

/** The memory of a lease on the leader, in bytes. */
export const LEASE_BYTES = 200;

/** The memory of a user, a role or a permission in bytes, apart from its names and keys. */
export const AUTH_ITEM_BYTES = 256;

/**
 * Maximum bytes of native clients' requests, from their first byte to their response. Beyond it,
 * the node stops reading from the clients that hold them. Scales with memory.
 */
export const REQUESTS_BYTES_MAX: number = 128 * MIB;

/** The memory of a request in the node in bytes, apart from its keys, values and parts. */
export const REQUEST_HELD_BYTES = 1_024;

/**
 * Maximum bytes of requests that wait for their turn, in each gateway thread. Beyond it, the
 * connection with the most has its newest call fail with `too many requests`. Scales with memory.
 */
export const REQUESTS_QUEUED_BYTES_MAX: number = 256 * MIB;

/**
 * Bytes budgeted per pair of a range, since even a small pair is several objects on the heap. A
 * response that is built whole has at most as many pairs as fit into one share of memory.
 */
export const MEMORY_PAIR_BYTES = 256;

/**
 * Bytes below its memory limit from which a member slows down heavy
 * writers and maintenance. They absorb the garbage and the requests that are already on their way.
 */
export const MEMORY_LOW_BYTES: number = 128 * MIB;

/**
 * Bytes of memory that must stay free when a gateway delivers a large revision to a watch.
 * Otherwise it cancels the watch.
 */
export const REVISION_FREE_BYTES_MIN: number = 48 * MIB;

/** The memory of one watch in a gateway, in bytes. */
export const GATEWAY_WATCH_BYTES = 2_048;

/**
 * Bytes of memory that must be free for a further watch on the client port, once the gateway's
 * watches exceed WATCHES_BYTES_MAX. Otherwise it fails with TooManyWatches.
 */
export const WATCHES_FREE_BYTES_MIN: number = 96 * MIB;

/** Client connections per port that are accepted however little memory is free. */
export const CONNECTIONS_UNCHECKED = 1_000;

/**
 * Bytes of memory that must be free for a further client connection, once a port has more than
 * CONNECTIONS_UNCHECKED. With TLS, TLS_GROWTH_BYTES for each open one must be free too.
 * Otherwise it is refused with TooManyConnections.
 */
export const CONNECTIONS_FREE_BYTES_MIN: number = 64 * MIB;

/** Bytes by which an idle TLS connection can grow when it is sent its first large response. */
export const TLS_GROWTH_BYTES: number = 32 * 1024;

/** Bytes up to which a revision is delivered to a watch however little memory is free. */
export const REVISION_UNCHECKED_BYTES: number = 4 * MIB;

/** Bytes up to which a response or a batch of events does not wait for other clients to read. */
export const SMALL_MESSAGE_BYTES: number = 16 * 1024;

/** Milliseconds between two measurements of a member's memory, near its limit. */
export const MEMORY_CHECK_MS = 50;

/** Work of unanswered writes in the log at which a leader with low memory holds others back. */
export const MEMORY_LOW_BATCH_BYTES: number = MIB;

/** Milliseconds for which a snapshot or defragmentation waits for others while memory is low. */
export const LARGE_TASK_WAIT_MS_MAX = 30_000;

/**
 * The limits of one server. Those in bytes are capped by the constant that is named. Gateway
 * threads divide those of the client port among them.
 */
export type MemoryBudget = {
  /** The memory that the limits were computed from. */
  readonly memoryBytes: number;
  /** The memory that the server tries to stay below: that, or a lower `memory.high`. */
  readonly pacedBytes: number;
  /** The gateway threads for which the sum has room. */
  readonly gatewayThreadsMax: number;
  /** Keys and values of one response, plus 64 bytes per pair (RANGE_BYTES_MAX). */
  readonly responseBytesMax: number;
  /** Pairs of one range or deletion in a response. */
  readonly responsePairsMax: number;
  /** Partial results of all reads but the largest (READS_BUFFERED_BYTES_MAX). */
  readonly gatheredBytesMax: number;
  /** Unread responses and events of all native clients (CLIENTS_QUEUED_BYTES_MAX). */
  readonly clientsQueuedBytesMax: number;
  /** Unread responses and events on the client port (UNREAD_BYTES_MAX). */
  readonly unreadBytesMax: number;
  /** Free buffers that the node keeps for the next list. Its gateways together keep as much. */
  readonly pooledBytesMax: number;
  /** Waiting requests on the client port (REQUESTS_QUEUED_BYTES_MAX per thread). */
  readonly queuedBytesMax: number;
  /** Partly received requests on the client port (UNFINISHED_BYTES_MAX). */
  readonly unfinishedBytesMax: number;
  /** Partly received and unanswered requests in the node (REQUESTS_BYTES_MAX). */
  readonly requestsBytesMax: number;
  /** Sessions and their cached responses, while this member leads (SESSIONS_BYTES_MAX). */
  readonly sessionsBytesMax: number;
  /** Leases, users and roles, while this member leads (LEASES_BYTES_MAX). */
  readonly leasesBytesMax: number;
  /** All watches (WATCHES_BYTES_MAX). */
  readonly watchesBytesMax: number;
  /** Log entries kept in memory (LOG_KEPT_BYTES_MAX). */
  readonly logKeptBytesMax: number;
  /** Compressed changes that wait for the backup target (BACKUP_QUEUED_BYTES_MAX). */
  readonly backupQueuedBytesMax: number;
  /**
   * Log entries kept on disk, which a start after a crash may read (WAL_KEPT_BYTES_MAX). A leader
   * keeps more while a member catches up from a snapshot.
   */
  readonly walKeptBytesMax: number;
};

/**
 * Maximum bytes that reads other than the largest may accumulate before they wait for that one.
 * Scales with memory.
 */
export const READS_BUFFERED_BYTES_MAX: number = 128 * MIB;

/**
 * Maximum sizes of young generations in bytes, counting both semi-spaces. A gateway holds more for
 * each request in flight: with half the size, 1,000 readers lose a tenth of their rate.
 */
export const YOUNG_BYTES_MAX = { main: 4 * MIB, worker: 8 * MIB } as const;

/** Limits a worker's young generation. V8 counts a third semi-space, for large objects. */
export const WORKER_LIMITS: { readonly maxYoungGenerationSizeMb: number } = {
  maxYoungGenerationSizeMb: (1.5 * YOUNG_BYTES_MAX.worker) / MIB,
};
