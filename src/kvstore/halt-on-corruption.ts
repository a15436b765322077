/**
 * Handles requests that encounter store corruption (StoreCorruption).
 *
 * A read fails with DataLoss and changes nothing. A write may be left half applied, so it halts the
 * store: nothing more is changed or flushed.
 */

import { type LongRead, StoreCorruption } from '../../include/kvstore.ts';
import { ErrorCode } from '../../include/rpc.ts';
import { assert } from '../base/assert.ts';

/** Tracks whether corruption has halted a store. */
export class Halt {
  isHalted = false;

  /** Runs a state change. @throws StoreCorruption, after halting the store */
  change<T>(run: () => T): T {
    assert(!this.isHalted, 'a halted store is not modified');
    try {
      return run();
    } catch (cause) {
      this.isHalted ||= cause instanceof StoreCorruption;
      throw cause;
    }
  }

  /**
   * Runs a flush. Corruption halts the store instead of failing the call, because the Raft log
   * still has the changes.
   *
   * @returns whether the changes are durable
   */
  async flush(run: () => Promise<void>): Promise<boolean> {
    try {
      await run();
      return true;
    } catch (cause) {
      if (!(cause instanceof StoreCorruption)) throw cause;
      this.isHalted = true;
      return false;
    }
  }
}

/** Runs a read synchronously. Returns DataLoss if it encounters corruption. */
export function guardRead<T>(read: () => T): T | ErrorCode {
  try {
    return read();
  } catch (cause) {
    if (cause instanceof StoreCorruption) return ErrorCode.DataLoss;
    throw cause;
  }
}

/** Starts a read that may span event-loop iterations. Corruption in any step yields DataLoss. */
export function beginLongRead<T extends object>(
  begin: () => T | ErrorCode | LongRead<T>,
): T | ErrorCode | LongRead<T> {
  const begun = guardRead(begin);
  if (typeof begun !== 'object' || !('step' in begun)) return begun;
  return { ...begun, step: () => guardRead(() => begun.step()) };
}

/** Runs a store operation. Returns `otherwise` on corruption, which the member's alarms report. */
export function unlessCorrupt<T, E>(run: () => T, otherwise: E): T | E {
  try {
    return run();
  } catch (cause) {
    if (cause instanceof StoreCorruption) return otherwise;
    throw cause;
  }
}
