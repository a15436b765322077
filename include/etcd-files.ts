/**
 * etcd's files: the database that a member has and that a backup is, and the log beside it.
 *
 * They are read and written as bytes; what they say becomes a store's records, and the other way
 * round, so that a cluster of etcd moves in with its revisions and out again with them.
 */

/** Where bytes are read from: a file, or memory. */
export type ByteSource = {
  readonly sizeBytes: number;
  /** So many bytes from an offset on, all of them there. The buffer is given away. */
  readonly read: (offset: number, sizeBytes: number) => Buffer;
};

/**
 * Most bytes of one page and those that belong to it: a leaf has at least two pairs, and etcd takes
 * requests of what --max-request-bytes says.
 */
export const BBOLT_PAGE_RUN_BYTES_MAX: number = 64 * 1024 * 1024;

/** Most levels of a tree: 20 of pages with two keys each are a million pages. */
export const BBOLT_LEVELS_MAX = 40;

/** What is known of an etcd member. */
export type EtcdMember = {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
};

/** A lease as etcd's database has it. */
export type EtcdLease = {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** Of the last checkpoint; 0 when there was none. */
  readonly remainingSeconds: number;
};

/** An alarm of an etcd member. */
export type EtcdAlarm = {
  readonly memberId: bigint;
  /** etcd's AlarmType, whose values AlarmKind shares. */
  readonly kind: number;
};

/** Where a database of etcd stands. */
export type EtcdMeta = {
  /** The last entry of the log that it has. */
  readonly consistentIndex: number;
  /** That entry's; 0 before etcd 3.5. */
  readonly term: number;
  /** The revision that was compacted last; 0 for none. */
  readonly scheduledCompaction: number;
  /** The one whose older revisions are removed. */
  readonly finishedCompaction: number;
  readonly isAuthEnabled: boolean;
  readonly authRevision: number;
};

/** What the history of keys in a database hashes to, and what was hashed. */
export type EtcdHash = {
  readonly hash: number;
  readonly revision: number;
  /** -1 when it was never compacted. */
  readonly compactRevision: number;
};

/** Most bytes of a record of the log: a request, and its frame. */
export const WAL_RECORD_BYTES_MAX: number = 64 * 1024 * 1024;
