/** Exponential backoff: a delay that doubles with each failure, up to a maximum. */

import { BACKOFF_MAX_MS, BACKOFF_MIN_MS } from '../../include/client.ts';
import { RECONNECT_MAX_MS, RECONNECT_MIN_MS } from '../../include/rpc.ts';
import type { Random } from './random.ts';

/** The first and the longest delay. */
export type Backoff = { readonly minMs: number; readonly maxMs: number };

/** Backoff between connection attempts. */
export const RECONNECT: Backoff = { minMs: RECONNECT_MIN_MS, maxMs: RECONNECT_MAX_MS };

/** Backoff between a client's retries of a request. */
export const RETRY: Backoff = { minMs: BACKOFF_MIN_MS, maxMs: BACKOFF_MAX_MS };

/** Returns the delay after it has doubled `count` times. */
export function backoffMs({ minMs, maxMs }: Backoff, count: number): number {
  return Math.min(minMs * 2 ** count, maxMs);
}

/** Like `backoffMs`, less up to half at random, so that callers that failed together spread out. */
export function jitteredBackoffMs(backoff: Backoff, count: number, random: Random): number {
  const halfMs = backoffMs(backoff, count) / 2;
  return halfMs + random.below(Math.ceil(halfMs));
}
