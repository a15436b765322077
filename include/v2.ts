/**
 * The tree of etcd's v2 API: directories and files by path, apart from the keys of v3. Part of
 * include/kvstore.ts, which exports it.
 *
 * What is asked is decided where the entry is applied, by the rules of etcd 3.4: which action a
 * write is, whether its conditions hold, what it is refused with. Each change makes one index, and
 * so does each file or directory that runs out; a refusal makes none. Index, tree and history are
 * the same on all members at the same place of the log.
 *
 * A refusal by those rules is an answer (V2Refusal), not an error. Errors are what all requests
 * have in common, such as PermissionDenied, NoSpace and ClusterTooOld, and KeyTooLong for a path
 * beyond its limits.
 *
 * A path is clean: `/` is the root, `/a/b` a name in the directory `/a`. No name is empty, `.` or
 * `..`; it is UTF-8 otherwise of any kind. What begins with `_` is hidden: it is not listed, and
 * not told to waits that are about a directory above it.
 *
 * Who may do what: a right to the key `/a/b` is one to the path `/a/b`. What concerns a directory
 * needs the right to all that is in it as well, the prefix `/a/b/`. Who may write and not read is
 * not told what was there, and may not compare values.
 */

import type { ErrorCode } from './error-codes.ts';

/** Most bytes of a path: bound by what a B+tree page holds. */
export const V2_PATH_BYTES_MAX = 1_800;

/** Most names of a path. A write makes all directories that are not there. */
export const V2_PATH_NAMES_MAX = 128;

/**
 * Most files and directories in one answer: it is made in one turn of the event loop, some 3 µs for
 * each.
 */
export const V2_ANSWER_NODES_MAX = 100_000;

/** Most bytes of them. */
export const V2_ANSWER_BYTES_MAX: number = 32 * 1024 * 1024;

/** Most events that are kept for who comes late (etcd: 1,000). */
export const V2_HISTORY_EVENTS_MAX = 10_000;

/** Most bytes of those events: beyond, the oldest go, but never the last one. */
export const V2_HISTORY_BYTES_MAX: number = 64 * 1024 * 1024;

/** Most waits of all clients of a node together, some 500 bytes each (TooManyWatches). */
export const V2_WAITS_MAX = 100_000;

/** Most events that one wait is answered with. */
export const V2_WAIT_EVENTS_MAX = 100;

/** Most files and directories that one entry ends for their time: the next one follows at once. */
export const V2_EXPIRE_NODES_MAX = 1_000;

/** From this cluster version on, large directories are removed in steps, with stored progress. */
export const V2_STEPPED_REMOVAL_VERSION = 6;

/** How a write came: the method of its request. */
export const V2Method = { Put: 1, Post: 2, Delete: 3 } as const;
/** One of the values of V2Method. */
export type V2Method = (typeof V2Method)[keyof typeof V2Method];

/**
 * What time it is for the tree: the leader says it with each write, and with each expiry.
 *
 * What runs out is judged by `clockMs`, which goes on from the last that the log says, with the
 * monotonic clock of whoever leads. So nothing ends early, whatever the clocks of machines show,
 * and what the cluster as a whole was not running does not count.
 */
export type V2Time = {
  /** Milliseconds: the first leader's wall clock, and what went by since. */
  readonly clockMs: number;
  /** Milliseconds since 1970, for people. */
  readonly wallMs: number;
};

/** None. */
export const NO_V2_TIME: V2Time = { clockMs: 0, wallMs: 0 };

/** A write, with what a request of etcd's can say. What does not concern its method is ignored. */
export type V2WriteRequest = {
  readonly method: V2Method;
  /** Of a Post the directory: the name is the index of the change, of 20 digits. */
  readonly path: string;
  /** Empty for a directory. */
  readonly value: Buffer;
  /** Makes, or deletes, a directory. */
  readonly isDirectory: boolean;
  /** Deletes a directory with all that is in it. */
  readonly isRecursive: boolean;
  /** Only gives more time: the value stays, and nobody who waits is told. */
  readonly isRefresh: boolean;
  /** Whether there must be something at the path; undefined when that does not matter. */
  readonly prevExist: boolean | undefined;
  /** The value that must be there; empty for any. */
  readonly prevValue: Buffer;
  /** The modifiedIndex that must be there; 0 for any. */
  readonly prevIndex: number;
  /** Seconds until it runs out, at most V2_TTL_SECONDS_MAX; undefined: never. */
  readonly ttlSeconds: number | undefined;
  /** When it was proposed. The leader says it: NO_V2_TIME from clients. */
  readonly time: V2Time;
};

/** Most seconds of a time to live: some 31,000 years. */
export const V2_TTL_SECONDS_MAX = 1_000_000_000_000;

/** Asks for what is at a path. Any member answers. */
export type V2ReadRequest = {
  readonly path: string;
  /** All that is below; else the names in a directory, and not what is in those. */
  readonly isRecursive: boolean;
  /** Whether all is in it that was changed before (etcd quorum=true); else it may be stale. */
  readonly isLinearizable: boolean;
};

/**
 * Asks for the next event that concerns a path: its node's own, and when a directory above it goes.
 * The member that is asked answers from its own state.
 */
export type V2WaitRequest = {
  readonly path: string;
  /** Also what concerns anything below it, but for hidden names. */
  readonly isRecursive: boolean;
  /** The least index of an event that counts; 0: the next one. */
  readonly fromIndex: number;
  /** Most events to be answered with, those that are there already; 1 to V2_WAIT_EVENTS_MAX. */
  readonly eventsMax: number;
};

/**
 * Ends what has run out by then, V2_EXPIRE_NODES_MAX at most. Proposed by the leader, on its own
 * account.
 */
export type V2ExpireRequest = { readonly time: V2Time };

/** What an event did, in etcd's words. A read is answered as one: `get`. */
export const V2_ACTIONS = [
  ...(['get', 'set', 'create', 'update', 'compareAndSwap', 'delete'] as const),
  ...(['compareAndDelete', 'expire'] as const),
] as const;
/** One of V2_ACTIONS. */
export type V2Action = (typeof V2_ACTIONS)[number];

/** A file or directory, as of one event or read. */
export type V2Node = {
  /** Its whole path. */
  readonly key: string;
  readonly isDirectory: boolean;
  /** Undefined for a directory, and for what an event removed. */
  readonly value: Buffer | undefined;
  /** What is in a directory, by the bytes of its names; undefined where that is not told. */
  readonly nodes: readonly V2Node[] | undefined;
  /** When it runs out, in milliseconds since 1970; undefined: never. */
  readonly expirationMs: number | undefined;
  /** 0 for the root. */
  readonly modifiedIndex: number;
  /** 0 for the root. */
  readonly createdIndex: number;
};

/** A change, or what a read found. */
export type V2Event = {
  readonly action: V2Action;
  /** Milliseconds since 1970: what a node has left to live is what its expiration is above that. */
  readonly timeMs: number;
  readonly node: V2Node;
  /** What was there before; undefined for nothing. */
  readonly prevNode: V2Node | undefined;
  /** It was a refresh: waits are not told of it. */
  readonly isRefresh: boolean;
};

/** Why something is refused, by etcd's numbers. */
export const V2ErrorCode = {
  KeyNotFound: 100,
  CompareFailed: 101,
  NotFile: 102,
  NotDirectory: 104,
  KeyExists: 105,
  RootReadOnly: 107,
  DirectoryNotEmpty: 108,
  /** The state was replaced while somebody waited. */
  WatcherCleared: 400,
  /** The events that were asked for are not kept any more. */
  EventIndexCleared: 401,
} as const;
/** One of the values of V2ErrorCode. */
export type V2ErrorCode = (typeof V2ErrorCode)[keyof typeof V2ErrorCode];

/** A refusal: its index is that of the answer. */
export type V2Refusal = {
  readonly errorCode: V2ErrorCode;
  /** The path it is about, or what did not compare, as etcd says it. */
  readonly cause: string;
};

/** What a write, a read or a wait came to. */
export type V2Answer = {
  /** How many changes there were (X-Etcd-Index). */
  readonly index: number;
  /** The entry of the log that the state is as of (X-Raft-Index). */
  readonly logIndex: number;
  /** Undefined where it was done. */
  readonly refusal: V2Refusal | undefined;
  /** The change, or what was read, or what was waited for: one; of a wait maybe more, or none. */
  readonly events: readonly V2Event[];
};

/**
 * What applying a write came to; `revision` is that of the keys of v3, which it does not change.
 */
export type V2Result = { readonly revision: number; readonly v2: V2Answer };

/** Somebody who waits. */
export type V2Waiter = {
  /** There is something for him, or the events are gone: he waits no more. */
  readonly onAnswer: (answer: V2Answer) => void;
};

/** The tree of one store. */
export type V2Tree = {
  /**
   * Whether a delete or expiry is still removing nodes. `write`, `expire` and `read` must not be
   * called until Deletions.step has finished it. It is included in Deletions.count.
   */
  readonly isRemoving: () => boolean;
  /** Applies a write: stamped, its path clean. */
  readonly write: (request: V2WriteRequest) => V2Result;
  /** Applies an expiry: one index for each file and directory, by their times, then paths. */
  readonly expire: (request: V2ExpireRequest) => void;
  /**
   * Reads, at once.
   * @param clockMs what time it is (V2Time)
   * @returns ReplyTooLarge beyond V2_ANSWER_NODES_MAX or V2_ANSWER_BYTES_MAX, or beyond the
   *   member's response limits (MemoryBudget); DataLoss
   */
  readonly read: (request: V2ReadRequest, clockMs: number) => V2Answer | ErrorCode;
  /**
   * Answers with what is there already. If that is nothing, and no refusal, the waiter is kept and
   * told when there is something.
   * @param waiter undefined: nobody waits
   * @returns TooManyWatches beyond V2_WAITS_MAX, DataLoss
   */
  readonly wait: (request: V2WaitRequest, waiter: V2Waiter | undefined) => V2Answer | ErrorCode;
  /** Somebody waits no more, whether he did or not. */
  readonly endWait: (waiter: V2Waiter) => void;
  /** How many wait. */
  readonly waitsCount: () => number;
  /** When the next file or directory runs out, by `clockMs`; infinite for never. */
  readonly nextExpirationMs: () => number;
  /** The last time that an entry said; NO_V2_TIME for none. */
  readonly time: () => V2Time;
  /** Whether there is a directory at a path. @throws StoreDamage */
  readonly isDirectory: (path: string) => boolean;
  /** How many changes there were. */
  readonly index: () => number;
};
