/**
 * The key space of etcd's v2 API: a tree of directories and files, separate from the v3 keys.
 * Re-exported by include/kvstore.ts.
 *
 * A write is evaluated when its entry is applied, by the rules of etcd 3.4, which determine its
 * action, its conditions and its errors. Each change advances the v2 index by one, as does each
 * file or directory that expires; a rejected write does not. The index, tree and event history are
 * identical on all members at the same log position.
 *
 * A violation of those rules is returned as a result (V2Refusal), not as an ErrorCode. ErrorCodes
 * cover failures common to all requests, such as PermissionDenied and NoSpace, plus
 * KeyTooLong for a path that exceeds its limits.
 *
 * Paths are normalized: `/` is the root, and `/a/b` is a name in the directory `/a`. A name is any
 * UTF-8 string except the empty string, `.` and `..`. Names that start with `_` are hidden: they
 * are omitted from listings and from waits on a directory above them.
 *
 * Permissions: a permission on the key `/a/b` covers the path `/a/b`. An operation on a directory
 * also needs permission on its contents, the prefix `/a/b/`. A user with write-only access does not
 * receive previous values and may not compare values.
 */

import type { ErrorCode } from './error-codes.ts';
import type { LongRead } from './key-values.ts';

/** Maximum bytes of a v2 path, limited by the size of a B+tree page. A longer one is rejected. */
export const V2_PATH_BYTES_MAX = 1_800;

/**
 * Maximum components of a v2 path. A write creates all missing parent directories. A deeper path is
 * rejected.
 */
export const V2_PATH_NAMES_MAX = 128;

/**
 * Maximum files and directories per v2 response. The response is built in one event-loop iteration,
 * at about 3 µs each. A larger read is rejected.
 */
export const V2_RESPONSE_NODES_MAX = 100_000;

/**
 * Maximum bytes of the files and directories in one v2 response. The limits of a range
 * (RANGE_BYTES_MAX) also apply.
 */
export const V2_RESPONSE_BYTES_MAX: number = 32 * 1024 * 1024;

/** Maximum events in the v2 history, which serves waits on past indexes (etcd: 1,000). */
export const V2_HISTORY_EVENTS_MAX = 10_000;

/**
 * Maximum bytes of the v2 history. The oldest events are dropped first; the newest always stays.
 */
export const V2_HISTORY_BYTES_MAX: number = 64 * 1024 * 1024;

/** Maximum v2 waits per node, about 500 bytes each; further ones fail with TooManyWatches. */
export const V2_WAITS_MAX = 100_000;

/** Maximum events returned per v2 wait. */
export const V2_WAIT_EVENTS_MAX = 100;

/** Maximum files and directories expired per log entry. If more are due, another entry follows. */
export const V2_EXPIRE_NODES_MAX = 1_000;

/** The HTTP method of a v2 write. */
export const V2Method = { Put: 1, Post: 2, Delete: 3 } as const;
/** One of the values of V2Method. */
export type V2Method = (typeof V2Method)[keyof typeof V2Method];

/**
 * The v2 tree's time, which the leader includes in each write and each expiry.
 *
 * Expiry uses `clockMs`, which continues from the last value in the log at the rate of the current
 * leader's monotonic clock. Nothing expires early, whatever the wall clocks show, and time during
 * which the whole cluster was down does not count.
 */
export type V2Time = {
  /** The first leader's wall clock plus the time elapsed since, in milliseconds. */
  readonly clockMs: number;
  /** Milliseconds since the Unix epoch, for display. */
  readonly wallMs: number;
};

/** An unset V2Time. */
export const NO_V2_TIME: V2Time = { clockMs: 0, wallMs: 0 };

/** A v2 write, with etcd's request parameters. Fields that the method does not use are ignored. */
export type V2WriteRequest = {
  readonly method: V2Method;
  /** For Post, the parent directory. The new name is the change's index, padded to 20 digits. */
  readonly path: string;
  /** Empty for a directory. */
  readonly value: Buffer;
  /** Creates or deletes a directory. */
  readonly isDirectory: boolean;
  /** Deletes a directory together with its contents. */
  readonly isRecursive: boolean;
  /** Only refreshes the TTL: the value is kept and waiters are not notified. */
  readonly isRefresh: boolean;
  /** Requires that the path exists (true) or does not (false); undefined for no condition. */
  readonly prevExist: boolean | undefined;
  /** The required current value; empty for no condition. */
  readonly prevValue: Buffer;
  /** The required current modifiedIndex; 0 for no condition. */
  readonly prevIndex: number;
  /** Seconds until expiry, at most V2_TTL_SECONDS_MAX; undefined for no expiry. */
  readonly ttlSeconds: number | undefined;
  /** The time of the proposal, set by the leader. Clients send NO_V2_TIME. */
  readonly time: V2Time;
};

/** Maximum v2 TTL in seconds: about 31,000 years. */
export const V2_TTL_SECONDS_MAX = 1_000_000_000_000;

/** Reads a v2 path. Any member can serve it. */
export type V2ReadRequest = {
  readonly path: string;
  /** If true, returns all descendants of a directory; otherwise only its direct children. */
  readonly isRecursive: boolean;
  /** If true, the read is linearizable (etcd quorum=true); otherwise it may be stale. */
  readonly isLinearizable: boolean;
};

/**
 * Waits for the next event at a path, including the removal of a directory above it. The member
 * serves the wait from its local state.
 */
export type V2WaitRequest = {
  readonly path: string;
  /** Also match events of descendants, except hidden ones. */
  readonly isRecursive: boolean;
  /** The lowest event index to match; 0 for the next index. */
  readonly fromIndex: number;
  /** Maximum events to return from the history, 1 to V2_WAIT_EVENTS_MAX. */
  readonly eventsMax: number;
};

/**
 * Removes up to V2_EXPIRE_NODES_MAX files and directories that have expired by `time`. Only the
 * leader proposes it.
 */
export type V2ExpireRequest = { readonly time: V2Time };

/** The v2 event actions, by etcd's names. A read returns an event with the action `get`. */
export const V2_ACTIONS = [
  ...(['get', 'set', 'create', 'update', 'compareAndSwap', 'delete'] as const),
  ...(['compareAndDelete', 'expire'] as const),
] as const;
/** One of V2_ACTIONS. */
export type V2Action = (typeof V2_ACTIONS)[number];

/** A file or directory, as of one event or read. */
export type V2Node = {
  /** The full path. */
  readonly key: string;
  readonly isDirectory: boolean;
  /** Undefined for a directory, and for a node that the event removed. */
  readonly value: Buffer | undefined;
  /** A directory's children, in byte order of their names; undefined if they are not included. */
  readonly nodes: readonly V2Node[] | undefined;
  /** The expiry time in milliseconds since the Unix epoch; undefined for no expiry. */
  readonly expirationMs: number | undefined;
  /** 0 for the root. */
  readonly modifiedIndex: number;
  /** 0 for the root. */
  readonly createdIndex: number;
};

/** A change, or the result of a read. */
export type V2Event = {
  readonly action: V2Action;
  /** Milliseconds since the Unix epoch. A node's remaining TTL is its `expirationMs` minus this. */
  readonly timeMs: number;
  readonly node: V2Node;
  /** The previous node; undefined if there was none. */
  readonly prevNode: V2Node | undefined;
  /** True for a TTL refresh, which is not delivered to waiters. */
  readonly isRefresh: boolean;
};

/** v2 error codes, with etcd's numbers. */
export const V2ErrorCode = {
  KeyNotFound: 100,
  CompareFailed: 101,
  NotFile: 102,
  NotDirectory: 104,
  KeyExists: 105,
  RootReadOnly: 107,
  DirectoryNotEmpty: 108,
  /** The state was replaced during the wait. */
  WatcherCleared: 400,
  /** The requested events are no longer in the history. */
  EventIndexCleared: 401,
} as const;
/** One of the values of V2ErrorCode. */
export type V2ErrorCode = (typeof V2ErrorCode)[keyof typeof V2ErrorCode];

/** A v2 error. Its index is that of the enclosing V2Answer. */
export type V2Rejection = {
  readonly errorCode: V2ErrorCode;
  /** The affected path or the failed comparison, in etcd's format. */
  readonly cause: string;
};

/** The result of a v2 write, read or wait. */
export type V2Response = {
  /** The current v2 index, which counts changes (X-Etcd-Index). */
  readonly index: number;
  /** The log index that the state reflects (X-Raft-Index). */
  readonly logIndex: number;
  /** The v2 error; undefined on success. */
  readonly refusal: V2Rejection | undefined;
  /** One event for a successful write or read; zero or more for a wait. */
  readonly events: readonly V2Event[];
};

/** The result of applying a v2 write. `revision` is the v3 revision, which does not change. */
export type V2Result = { readonly revision: number; readonly v2: V2Response };

/** The receiver of a pending v2 wait. */
export type V2Waiter = {
  /** Called when an event matches or the events are no longer available. This ends the wait. */
  readonly onResponse: (response: V2Response) => void;
};

/** The v2 tree of one store. */
export type V2Tree = {
  /**
   * Whether a delete or expiry is still removing nodes. `write`, `expire` and `read` must not be
   * called until Deletions.step has finished it. It is included in Deletions.count.
   */
  readonly isRemoving: () => boolean;
  /** Does one step of the read that a write or an expiry must wait for. Returns true at its end. */
  readonly prepare: () => boolean;
  /** Applies a write. Its `time` must be set and its path normalized. */
  readonly write: (request: V2WriteRequest) => V2Result;
  /**
   * Applies an expiry. Each removed node gets its own index, in order of expiry time, then path.
   */
  readonly expire: (request: V2ExpireRequest) => void;
  /**
   * Reads a path, in steps if it is large.
   * @param clockMs the current time (see V2Time)
   * @returns ReplyTooLarge beyond V2_RESPONSE_NODES_MAX or V2_RESPONSE_BYTES_MAX, or beyond the
   *   member's response limits (MemoryBudget); DataLoss
   */
  readonly beginRead: (
    request: V2ReadRequest,
    clockMs: number,
  ) => V2Response | ErrorCode | LongRead<V2Response>;
  /**
   * Returns the matching events in the history. If there are none and no error, registers the
   * waiter, which is notified of the next match.
   * @param waiter undefined to check only the history
   * @returns TooManyWatches beyond V2_WAITS_MAX, DataLoss
   */
  readonly wait: (request: V2WaitRequest, waiter: V2Waiter | undefined) => V2Response | ErrorCode;
  /** Removes a waiter if it is registered. */
  readonly endWait: (waiter: V2Waiter) => void;
  /** Returns the number of pending waits. */
  readonly waitsCount: () => number;
  /** Returns the `clockMs` at which the next file or directory expires, or Infinity. */
  readonly nextExpirationMs: () => number;
  /** Returns the last time recorded by a log entry, or NO_V2_TIME. */
  readonly time: () => V2Time;
  /** Returns true if the path is a directory. @throws StoreCorruption */
  readonly isDirectory: (path: string) => boolean;
  /** Returns the current v2 index, which counts changes. */
  readonly index: () => number;
};
