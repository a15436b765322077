/**
 * What an operator may set of how much a node takes, and of how long it waits for whom: etcd has a
 * flag for each. Node and gateway share them; members of a cluster had better agree.
 */

import { REQUEST_BYTES_MAX, TXN_OPS_MAX, TXN_PARTS_MAX } from './kvstore.ts';
import { SLOW_APPLY_MS } from './node.ts';
import { LEARNERS_MAX, PEER_SILENCE_MAX_MS } from './rpc.ts';

/** The limits of one server. */
export type Limits = {
  /** Bytes of a write, key and value included (--max-request-bytes). */
  readonly requestBytesMax: number;
  /** Compares, and operations of either branch, of a transaction (--max-txn-ops). */
  readonly txnOpsMax: number;
  /** Members that are to stay learners (--max-learners). */
  readonly learnersMax: number;
  /** Milliseconds without a byte from a peer until its connection is cut (--raft-read-timeout). */
  readonly peerReadMs: number;
  /** Milliseconds that a peer may read nothing of what it is sent (--raft-write-timeout). */
  readonly peerWriteMs: number;
  /** Requests under way on one connection of HTTP/2 (--max-concurrent-streams). */
  readonly streamsMax: number;
  /** Least milliseconds between two pings of a client that asks (--grpc-keepalive-min-time). */
  readonly pingMinMs: number;
  /** Milliseconds of silence until a client is pinged; 0: never (--grpc-keepalive-interval). */
  readonly pingAfterMs: number;
  /** Milliseconds that it has to answer then (--grpc-keepalive-timeout). */
  readonly pingTimeoutMs: number;
  /** Milliseconds from which on an entry counts as slow to apply (--warning-apply-duration). */
  readonly slowApplyMs: number;
  /** Memory that limits are sized from; detected if 0 or left out (--memory-limit-bytes). */
  readonly memoryBytes?: number;
};

/** What holds unless flags say otherwise. */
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
};

/**
 * The largest that `requestBytesMax` may be: etcd warns of more. With what is said around it, it
 * fits into an entry of the log (ENTRY_DATA_BYTES_MAX).
 */
export const REQUEST_BYTES_CEILING: number = 10 * 1024 * 1024;

/** The largest that `txnOpsMax` may be: a decoder believes no more. */
export const TXN_OPS_CEILING: number = TXN_PARTS_MAX;

/** Since this version of the protocol members take more than REQUEST_BYTES_MAX and TXN_OPS_MAX. */
export const LARGER_REQUESTS_VERSION = 5;

/** Bytes around a request's own, on the wire and in a message of gRPC (etcd). */
export const ENVELOPE_BYTES: number = 512 * 1024;
