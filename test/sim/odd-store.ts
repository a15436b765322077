/** Simulates a diverged store: its hash differs from the others', but its responses are correct. */

import type { HashResult } from '../../include/kvstore.ts';
import type { Store } from '../../src/kvstore/store.ts';

type Begun = ReturnType<Store['beginHash']>;

/** Wraps a hash computation, and falsifies the result if the store is diverged at completion. */
export function spoilHash(begun: Begun, isOdd: () => boolean): Begun {
  const spoil = <T>(result: T | HashResult): T | HashResult => {
    const isHash = typeof result === 'object' && result !== null && 'hash' in result;
    return isHash && isOdd() ? { ...result, hash: (result.hash ^ 1) >>> 0 } : result;
  };
  if (typeof begun !== 'object' || !('step' in begun)) return spoil(begun);
  return { ...begun, step: () => spoil(begun.step()) };
}
