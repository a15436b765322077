/** Exponential backoff with jitter: the delay doubles per failure, less up to half at random. */

import { BACKOFF_MAX_MS, BACKOFF_MIN_MS } from '../../../include/client.ts';
import { RECONNECT_MAX_MS, RECONNECT_MIN_MS } from '../../../include/rpc.ts';
import type { Random } from '../../base/random.ts';

/** The minimum and maximum of a backoff delay, before jitter. */
export type Backoff = { readonly minMs: number; readonly maxMs: number };

/** Backoff between connection attempts. */
export const RECONNECT: Backoff = { minMs: RECONNECT_MIN_MS, maxMs: RECONNECT_MAX_MS };

/** Backoff between retries of a request. */
export const RETRY: Backoff = { minMs: BACKOFF_MIN_MS, maxMs: BACKOFF_MAX_MS };

/** Number of doublings after which every backoff has reached its maximum. */
const DOUBLINGS_MAX = 16;

/** Returns the delay after `failedCount` consecutive failures. */
export function backoffMs(backoff: Backoff, failedCount: number, random: Random): number {
  const doubledMs = backoff.minMs * 2 ** Math.min(failedCount, DOUBLINGS_MAX);
  const fullMs = Math.min(backoff.maxMs, doubledMs);
  return fullMs / 2 + random.below(Math.ceil(fullMs / 2));
}
