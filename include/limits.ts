/**
 * Size limits and timeouts that an operator can configure, mostly with the same flags as in etcd. A
 * node and its gateway share them. All members of a cluster should use the same values.
 */

import { KUBERNETES_LEASES_PREFIX } from './fairness.ts';
import { REQUEST_BYTES_MAX, TXN_OPS_MAX, TXN_PARTS_MAX } from './kvstore.ts';
import { SLOW_APPLY_MS } from './node.ts';
import { LEARNERS_MAX, PEER_SILENCE_MAX_MS } from './rpc.ts';

/** The limits of one server. */
export type Limits = {
  /** Maximum bytes of a write, key and value included (--max-request-bytes). */
  readonly requestBytesMax: number;
  /** Maximum compares, and operations per branch, of a transaction (--max-txn-ops). */
  readonly txnOpsMax: number;
  /** Maximum permanent learners (--max-learners). */
  readonly learnersMax: number;
  /** Milliseconds of silence from a peer before it is disconnected (--raft-read-timeout). */
  readonly peerReadMs: number;
  /** Milliseconds for which a peer may leave sent data unread (--raft-write-timeout). */
  readonly peerWriteMs: number;
  /** Maximum concurrent requests per HTTP/2 connection (--max-concurrent-streams). */
  readonly streamsMax: number;
  /** Minimum milliseconds between pings of a client with open calls (--grpc-keepalive-min-time). */
  readonly pingMinMs: number;
  /** Idle milliseconds before a client is pinged; 0 disables pings (--grpc-keepalive-interval). */
  readonly pingAfterMs: number;
  /** Milliseconds within which a client must acknowledge a ping (--grpc-keepalive-timeout). */
  readonly pingTimeoutMs: number;
  /** Milliseconds after which applying an entry counts as slow (--warning-apply-duration). */
  readonly slowApplyMs: number;
  /** Memory that limits are sized from; detected if 0 or omitted (--memory-limit-bytes). */
  readonly memoryBytes?: number;
  /** Prefixes whose requests do not wait behind others (--protected-prefixes). */
  readonly protectedPrefixes: readonly string[];
  /**
   * What identifies a quota or rate limit in metrics (--metrics-limit-labels). `auto` names only
   * prefixes, and only while authentication is disabled. `position` names none: it shows ids.
   */
  readonly limitLabels: 'auto' | 'name' | 'position';
};

/** The default limits. */
export const LIMITS: Limits = {
  requestBytesMax: REQUEST_BYTES_MAX,
  txnOpsMax: TXN_OPS_MAX,
  learnersMax: LEARNERS_MAX,
  peerReadMs: PEER_SILENCE_MAX_MS,
  peerWriteMs: Number.POSITIVE_INFINITY,
  streamsMax: 100_000,
  pingMinMs: 5_000,
  pingAfterMs: 2 * 3_600_000,
  pingTimeoutMs: 20_000,
  slowApplyMs: SLOW_APPLY_MS,
  protectedPrefixes: [KUBERNETES_LEASES_PREFIX],
  limitLabels: 'auto',
};

/**
 * The largest value of --max-request-bytes; etcd warns above this size. A request of this size plus
 * its envelope fits into a log entry (ENTRY_DATA_BYTES_MAX).
 */
export const REQUEST_BYTES_CEILING: number = 10 * 1024 * 1024;

/** The maximum for `txnOpsMax`. Decoders reject larger counts. */
export const TXN_OPS_CEILING: number = TXN_PARTS_MAX;

/** Bytes allowed for a request's envelope, in a native frame and in a gRPC message (as in etcd). */
export const ENVELOPE_BYTES: number = 512 * 1024;
