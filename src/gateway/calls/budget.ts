/**
 * Limits the total bytes of partially received requests across a gateway's calls, so that clients
 * that never finish their requests cannot exhaust memory.
 */

import { GrpcCode, MESSAGE_BYTES_MAX, UNFINISHED_BYTES_MAX } from '../../../include/gateway.ts';
import { MEMORY_SPARE_BYTES } from '../../../include/memory.ts';
import { RpcError } from './call.ts';

/** The memory budget that all calls share. */
export type Budget = {
  heldBytes: number;
  /** Limit on `heldBytes`. Defaults to UNFINISHED_BYTES_MAX. */
  readonly heldBytesMax?: number;
  /** Maximum size of one message. Defaults to MESSAGE_BYTES_MAX. */
  readonly messageBytesMax?: number;
  /** Called with the bytes that a call no longer holds. */
  readonly onReleased?: (bytes: number) => void;
};

/** Bytes of large requests between two collections, while memory is low. */
export const COLLECTION_BYTES: number = 8 * 1024 * 1024;

/**
 * Returns an `onReleased` that collects garbage while memory is low. A request that arrives in many
 * chunks leaves several times its size in dead buffers, even if it is rejected, and V8 does not
 * know how near the process is to its limit.
 */
export function collectNearLimit(
  measureSpareBytes: () => number,
  collect: () => void,
): (bytes: number) => void {
  let releasedBytes = 0;
  return (bytes) => {
    releasedBytes += bytes;
    if (releasedBytes < COLLECTION_BYTES) return;
    releasedBytes = 0;
    if (measureSpareBytes() < MEMORY_SPARE_BYTES) collect();
  };
}

/** One call's share of the budget. */
export class BudgetShare {
  readonly #budget: Budget;
  #heldBytes = 0;

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  /** Maximum size of one message. */
  get messageBytesMax(): number {
    return this.#budget.messageBytesMax ?? MESSAGE_BYTES_MAX;
  }

  /** Sets the bytes that this call holds. @throws RpcError if growth exceeds the budget */
  hold(bytes: number): void {
    const deltaBytes = bytes - this.#heldBytes;
    this.#heldBytes = bytes;
    this.#budget.heldBytes += deltaBytes;
    if (deltaBytes < 0) this.#budget.onReleased?.(-deltaBytes);
    const { heldBytes, heldBytesMax = UNFINISHED_BYTES_MAX } = this.#budget;
    if (deltaBytes <= 0 || heldBytes <= heldBytesMax) return;
    throw new RpcError(GrpcCode.ResourceExhausted, 'kvorum: too many unfinished requests');
  }
}
