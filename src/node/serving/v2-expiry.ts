/**
 * Ends what has run out in the tree of v2: the leader proposes it, each member does it where the
 * entry stands.
 *
 * While something is to run out, it also says now and then what time it is: a cluster that was down
 * goes on from there.
 */

import { LEASE_CHECKPOINT_SECONDS } from '../../../include/kvstore.ts';
import { type LogIndex, TICK_MS } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { Store } from '../../kvstore/store.ts';
import { lastIndex, type Raft } from '../raft/raft.ts';
import type { Proposer } from '../requests/proposer.ts';
import type { V2Clock } from './v2-clock.ts';

/** Milliseconds until something is due that is not known. */
const NEVER_MS = Number.POSITIVE_INFINITY;

/** What a member lends. */
export type V2ExpiryOptions = {
  readonly store: Pick<Store, 'v2' | 'applied'>;
  readonly raft: Raft;
  readonly time: Pick<V2Clock, 'now' | 'isLeading'>;
  readonly proposer: Pick<Proposer, 'propose'>;
};

/** The expiries of one member. */
export class V2Expiry {
  readonly #options: V2ExpiryOptions;
  /** The entry proposed last: nothing is proposed until it is applied. */
  #proposed: LogIndex = 0;

  constructor(options: V2ExpiryOptions) {
    this.#options = options;
  }

  /** The ticks until something runs out, that one included. */
  ticksToDue(): number {
    const { time } = this.#options;
    const dueMs = time.isLeading ? this.#dueMs() : NEVER_MS;
    return dueMs === NEVER_MS ? NEVER_MS : Math.max(1, Math.ceil(dueMs / TICK_MS));
  }

  /** Proposes to end what has run out. */
  tick(): void {
    const { store, raft, time, proposer } = this.#options;
    if (!time.isLeading || this.#dueMs() > 0) return;
    const { index } = store.applied();
    if (index < this.#proposed && this.#proposed <= lastIndex(raft)) return;
    const command = { type: FrameType.V2Expire, body: { time: time.now() } } as const;
    if (proposer.propose(command)) this.#proposed = lastIndex(raft);
  }

  /** Milliseconds until there is something to say; 0 and less: now. */
  #dueMs(): number {
    const { store, time } = this.#options;
    // Nodes that are being removed may look due, and another expiry would hold up the log.
    if (store.v2.isRemoving()) return TICK_MS;
    const nextMs = store.v2.nextExpirationMs();
    if (nextMs === NEVER_MS) return NEVER_MS;
    const saidMs = store.v2.time().clockMs + LEASE_CHECKPOINT_SECONDS * 1_000;
    return Math.min(nextMs + 1, saidMs) - time.now().clockMs;
  }
}
