/** Simulates a diverged store: its hash differs from the others', but its responses are correct. */

import type { HashResult } from '../../../include/kvstore.ts';
import type { Store } from '../../kvstore/store.ts';

type PendingHash = ReturnType<Store['beginHash']>;

/**
 * Wraps a hash computation, and falsifies the result if the store is diverged at completion.
 *
 * @param divergence returns the field of the result that is wrong, if any
 */
export function falsifyHash(
  pending: PendingHash,
  divergence: () => keyof HashResult | undefined,
): PendingHash {
  const falsify = <T>(result: T | HashResult): T | HashResult => {
    const isHash = typeof result === 'object' && result !== null && 'hash' in result;
    const field = divergence();
    if (!isHash || field === undefined) return result;
    return { ...result, [field]: (Math.max(0, result[field]) ^ 1) >>> 0 };
  };
  if (typeof pending !== 'object' || !('step' in pending)) return falsify(pending);
  return { ...pending, step: () => falsify(pending.step()) };
}
