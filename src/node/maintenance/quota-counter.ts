/**
 * Counts the existing keys of new quotas (include/quotas.ts), in throttled steps. Every member
 * counts for itself, and the leader proposes the activation when it has finished. A member that is
 * still counting when it reaches that entry finishes first, and applies nothing meanwhile.
 */

import type { Store } from '../../../include/kvstore.ts';
import { Role } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { unlessCorrupt } from '../../kvstore/halt-on-corruption.ts';
import type { Proposer } from '../propose/proposer.ts';
import type { Raft } from '../raft/raft.ts';
import type { Throttle } from './throttle.ts';

/** The leader waits for slower members for this fraction of the time that its own count took. */
const GRACE_FRACTION = 0.25;

/** Milliseconds after which an activation that has not been applied is proposed again. */
const RETRY_MS = 1_000;

/** What a QuotaCounter needs from its member. */
export type QuotaCounterOptions = {
  readonly raft: Pick<Raft, 'role'>;
  readonly store: Pick<Store, 'quotas' | 'isHalted'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly throttle: Pick<Throttle, 'after'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  /** Returns whether the store may be used now. */
  readonly isOpen: () => boolean;
};

/** The count of one quota. `activateMs` is set once it has finished. */
type Count = { readonly beganMs: number; activateMs?: number };

/** Counts and activates the new quotas of one member. */
export class QuotaCounter {
  readonly #options: QuotaCounterOptions;
  readonly #counts = new Map<number, Count>();
  #isStepDue = false;
  #stepCount = 0;

  constructor(options: QuotaCounterOptions) {
    this.#options = options;
  }

  /** Notices new quotas, and proposes the activations that are due. */
  tick(): void {
    const { raft, store, clock, proposer } = this.#options;
    const ids = new Set(store.quotas.inactiveIds());
    for (const id of this.#counts.keys()) if (!ids.has(id)) this.#counts.delete(id);
    if (ids.size === 0) return;
    const nowMs = clock.nowMs();
    for (const id of ids) if (!this.#counts.has(id)) this.#counts.set(id, { beganMs: nowMs });
    if (!this.#isStepDue) this.#step();
    if (raft.role !== Role.Leader) return;
    for (const [id, count] of this.#counts) {
      if (count.activateMs === undefined || nowMs < count.activateMs) continue;
      count.activateMs = nowMs + RETRY_MS;
      proposer.propose({ type: FrameType.QuotaActivate, body: { id } });
    }
  }

  /** Counts round-robin, so that a large prefix does not delay a small one. */
  #step(): void {
    const { store, clock, throttle, isOpen } = this.#options;
    const unfinished = [...this.#counts].filter(([, { activateMs }]) => activateMs === undefined);
    this.#isStepDue = unfinished.length > 0 && isOpen() && !store.isHalted();
    if (!this.#isStepDue) return;
    this.#stepCount += 1;
    const [id, count] = unfinished[this.#stepCount % unfinished.length]!;
    const beganMs = clock.nowMs();
    const isDone = unlessCorrupt(() => store.quotas.countStep(id), false);
    const nowMs = clock.nowMs();
    if (isDone) count.activateMs = nowMs + GRACE_FRACTION * (nowMs - count.beganMs);
    throttle.after(nowMs - beganMs, () => this.#step());
  }
}
