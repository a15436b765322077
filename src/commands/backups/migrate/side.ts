/**
 * The interface to either cluster of a migration, source or destination. Transient failures reject
 * in the way that `retryTransient` (transfer/retry.ts) expects.
 */

import type { KeyValue, WatchEvent } from '../../../../include/kvstore.ts';

/** A write operation. A group is a nested transaction. */
export type Write =
  | { readonly kind: 'put'; readonly pair: KeyValue }
  /** `rangeEnd` is as in include/key-values.ts. */
  | { readonly kind: 'delete'; readonly key: Buffer; readonly rangeEnd: Buffer }
  | { readonly kind: 'group'; readonly writes: readonly Write[] };

/** A transaction guard on a key's mod revision, which is 0 for an absent key. */
export type Guard = {
  readonly key: Buffer;
  readonly operator: '<' | '=' | '>';
  readonly modRevision: number;
};

/** The result of a transaction. */
export type TxnOutcome = {
  /** Whether all guards held. */
  readonly succeeded: boolean;
  readonly revision: number;
};

/** A page of pairs in key order, and whether more follow. */
export type SidePage = { readonly kvs: readonly KeyValue[]; readonly more: boolean };

/** The state of a lease. */
export type SideLease = {
  /** The granted TTL. */
  readonly ttlSeconds: number;
  readonly hasKeys: boolean;
};

/** The operations that a migration needs from a cluster. */
export type Side = {
  /** Returns the current revision. */
  readonly revision: () => Promise<number>;
  /**
   * Streams all changes from a revision on, in whole revisions, until `signal` aborts. Fails with
   * Compacted (WatchError in include/client-data.ts) if that revision has been compacted.
   */
  readonly changes: (
    startRevision: number,
    signal: AbortSignal,
  ) => AsyncIterable<readonly WatchEvent[]>;
  /** Applies the writes as one revision if all guards hold. */
  readonly write: (writes: readonly Write[], guards?: readonly Guard[]) => Promise<TxnOutcome>;
  /** Maximum number of writes in flight. They are normally applied in the order sent. */
  readonly writesInFlightMax: number;
  /** Counts the keys from `first` to `last`, inclusive. */
  readonly countKeys: (first: Buffer, last: Buffer) => Promise<number>;
  /** Reads a page of pairs from `start` on, at the given revision. */
  readonly readPage: (start: Buffer, revision: number) => Promise<SidePage>;
  readonly leases: () => Promise<readonly bigint[]>;
  /** Returns a lease's state, or undefined if it does not exist. */
  readonly findLease: (id: bigint) => Promise<SideLease | undefined>;
  readonly grantLease: (id: bigint, ttlSeconds: number) => Promise<unknown>;
  /** Renews a lease. Returns its TTL in seconds, or 0 if it does not exist. */
  readonly renewLease: (id: bigint) => Promise<number>;
  readonly revokeLease: (id: bigint) => Promise<unknown>;
};
