/** Simulates a diverged store: its hash differs from the others', but its responses are correct. */

import type { HashResult } from '../../../include/kvstore.ts';
import type { Store } from '../../kvstore/store.ts';

type PendingHash = ReturnType<Store['beginHash']>;

/** Wraps a hash computation, and falsifies the result if the store is diverged at completion. */
export function falsifyHash(pending: PendingHash, isDiverged: () => boolean): PendingHash {
  const falsify = <T>(result: T | HashResult): T | HashResult => {
    const isHash = typeof result === 'object' && result !== null && 'hash' in result;
    return isHash && isDiverged() ? { ...result, hash: (result.hash ^ 1) >>> 0 } : result;
  };
  if (typeof pending !== 'object' || !('step' in pending)) return falsify(pending);
  return { ...pending, step: () => falsify(pending.step()) };
}
