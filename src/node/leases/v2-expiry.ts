/**
 * Expires v2 nodes. The leader proposes the expiry, and each member applies it at that log index.
 *
 * While any node has a TTL, the leader also logs the time periodically, so that a cluster that was
 * down resumes from there.
 */

import { LEASE_CHECKPOINT_SECONDS } from '../../../include/kvstore.ts';
import { type LogIndex, TICK_MS } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { Store } from '../../kvstore/store.ts';
import type { Proposer } from '../propose/proposer.ts';
import { lastIndex, type Raft } from '../raft/raft.ts';
import type { V2Clock } from './v2-clock.ts';

/** The delay when nothing is scheduled to expire. */
const NEVER_MS = Number.POSITIVE_INFINITY;

/** What a V2Expiry needs from its member. */
export type V2ExpiryOptions = {
  readonly store: Pick<Store, 'v2' | 'applied' | 'copy'>;
  readonly raft: Raft;
  readonly time: Pick<V2Clock, 'now' | 'isLeading'>;
  readonly proposer: Pick<Proposer, 'propose'>;
};

/** Proposes v2 expiries while its member is the leader. */
export class V2Expiry {
  readonly #options: V2ExpiryOptions;
  /** The index of the last proposed expiry. No other is proposed until it is applied. */
  #proposed: LogIndex = 0;

  constructor(options: V2ExpiryOptions) {
    this.#options = options;
  }

  /** Returns the ticks up to and including the one at which an entry is due. */
  ticksToDue(): number {
    const { time } = this.#options;
    const dueMs = time.isLeading ? this.#dueMs() : NEVER_MS;
    return dueMs === NEVER_MS ? NEVER_MS : Math.max(1, Math.ceil(dueMs / TICK_MS));
  }

  /** Proposes an expiry if one is due. */
  tick(): void {
    const { store, raft, time, proposer } = this.#options;
    if (!time.isLeading || this.#dueMs() > 0) return;
    const { index } = store.applied();
    if (index < this.#proposed && this.#proposed <= lastIndex(raft)) return;
    const command = { type: FrameType.V2Expire, body: { time: time.now() } } as const;
    if (proposer.propose(command)) this.#proposed = lastIndex(raft);
  }

  /** Returns the milliseconds until the next expiry or time entry is due; 0 or less means now. */
  #dueMs(): number {
    const { store, time } = this.#options;
    if (store.copy.isFenced()) return NEVER_MS;
    // Nodes that are being removed may look due, and another expiry would hold up the log.
    if (store.v2.isRemoving()) return TICK_MS;
    const nextMs = store.v2.nextExpirationMs();
    if (nextMs === NEVER_MS) return NEVER_MS;
    const checkpointMs = store.v2.time().clockMs + LEASE_CHECKPOINT_SECONDS * 1_000;
    return Math.min(nextMs + 1, checkpointMs) - time.now().clockMs;
  }
}
