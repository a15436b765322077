/**
 * Sends the snapshots that the Raft core wants. The core asks again as soon as it learns of a
 * failure, so a failure is reported to it only after a backoff.
 */

import type { NodeId } from '../../../include/node.ts';
import { type Backoff, backoffMs } from '../../base/backoff.ts';
import type { Timer } from '../../base/clock.ts';
import * as core from '../raft/raft.ts';
import type { MemberLoop } from './options.ts';

/** Each attempt flushes the leader's store, and may send most of it before it fails. */
const SNAPSHOT_RETRY: Backoff = { minMs: 250, maxMs: 10_000 };

/** The latest transfer to a peer, unless it has succeeded. */
type Transfer = { failureCount: number; backoff?: Timer | undefined };

/** A member's outgoing snapshots. */
export class OutgoingSnapshots {
  readonly #member: MemberLoop;
  readonly #transfers = new Map<NodeId, Transfer>();

  constructor(member: MemberLoop) {
    this.#member = member;
  }

  /** Starts a transfer. The outcome of an earlier one to the same peer no longer counts. */
  send(to: NodeId): void {
    const { transport, log, store, clock } = this.#member.options;
    const earlier = this.#transfers.get(to);
    earlier?.backoff?.cancel();
    const transfer: Transfer = { failureCount: earlier?.failureCount ?? 0 };
    this.#transfers.set(to, transfer);
    log.info('sending a snapshot', { peer: to, index: store.applied().index });
    transport.sendSnapshot(to, (isDelivered, index) => {
      if (this.#member.isStopped) return;
      log.info(isDelivered ? 'snapshot delivered' : 'snapshot not delivered', { peer: to, index });
      if (this.#transfers.get(to) !== transfer) return;
      if (isDelivered) {
        this.#transfers.delete(to);
        core.snapshotSent(this.#member.raft, to, true, index);
        return this.#member.schedulePump();
      }
      const delayMs = backoffMs(SNAPSHOT_RETRY, transfer.failureCount);
      transfer.failureCount += 1;
      transfer.backoff = clock.after(delayMs, () => this.endBackoff(to));
    });
  }

  /** Lets the core retry a failed transfer now, for example because the peer has reconnected. */
  endBackoff(to: NodeId): void {
    const transfer = this.#transfers.get(to);
    if (transfer?.backoff === undefined) return;
    transfer.backoff.cancel();
    transfer.backoff = undefined;
    core.snapshotSent(this.#member.raft, to, false, 0);
    this.#member.schedulePump();
  }

  /** Cancels the timers. */
  stop(): void {
    for (const { backoff } of this.#transfers.values()) backoff?.cancel();
  }
}
