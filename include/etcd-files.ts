/**
 * Types and limits for etcd's files: the bbolt database (a member's store or a backup) and the WAL.
 *
 * kvorum reads and writes these formats directly and converts them to and from store records, so
 * that a cluster can migrate from etcd, and back, with its revisions intact.
 */

/** A random-access source of bytes: a file or memory. */
export type ByteSource = {
  readonly sizeBytes: number;
  /** Reads exactly `sizeBytes` bytes at `offset`. The caller owns the returned buffer. */
  readonly read: (offset: number, sizeBytes: number) => Buffer;
};

/**
 * Maximum bytes of a bbolt page with its overflow pages. A leaf holds at least two pairs, and each
 * can be as large as etcd's --max-request-bytes.
 */
export const BBOLT_PAGE_RUN_BYTES_MAX: number = 64 * 1024 * 1024;

/** Maximum depth of a bbolt tree. With two keys per page, 20 levels are already a million pages. */
export const BBOLT_LEVELS_MAX = 40;

/** The metadata of an etcd member. */
export type EtcdMember = {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
};

/** A lease as stored in etcd's database. */
export type EtcdLease = {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** The remaining TTL at the last checkpoint; 0 if there was none. */
  readonly remainingSeconds: number;
};

/** An alarm of an etcd member. */
export type EtcdAlarm = {
  readonly memberId: bigint;
  /** etcd's AlarmType, whose values AlarmKind shares. */
  readonly kind: number;
};

/** The metadata of an etcd database: log position, compaction and auth state. */
export type EtcdMeta = {
  /** The index of the last log entry applied to the database. */
  readonly consistentIndex: number;
  /** The term of that entry; 0 before etcd 3.5. */
  readonly term: number;
  /** The revision of the latest compaction; 0 for none. */
  readonly scheduledCompaction: number;
  /** The revision of the latest compaction whose data has been physically removed. */
  readonly finishedCompaction: number;
  readonly isAuthEnabled: boolean;
  readonly authRevision: number;
};

/** The hash of an etcd database's key history, and the revisions that it covers. */
export type EtcdHash = {
  readonly hash: number;
  readonly revision: number;
  /** -1 if the database was never compacted. */
  readonly compactRevision: number;
};

/** Maximum bytes of an etcd WAL record: a request and its framing. */
export const WAL_RECORD_BYTES_MAX: number = 64 * 1024 * 1024;
