/**
 * Counts refused connections by cause and logs them with a rate limit: the first of each cause
 * immediately, later ones as a count at most once per period. Otherwise unauthenticated connections
 * could fill the disk with log lines.
 *
 * Limit: causes are error codes, so there are at most as many counters as codes.
 */

import type { Log } from '../../../include/log.ts';
import { ERRORS, type KvorumError } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';

/** The minimum time between two log lines for the same cause, in milliseconds. */
export const REJECTIONS_LOG_MS = 10_000;

type Cause = { loggedMs: number; count: number };

/** Counts refused connections, and logs each cause at most once per period. */
export class RejectionLog {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #causes: Map<number, Cause> = new Map();
  /** The total number of refusals. */
  count = 0;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Counts one refusal. A log line shows the address and message of the latest one it counts. */
  add(error: KvorumError, remote: string): void {
    const nowMs = this.#clock.nowMs();
    const cause = this.#causes.getOrInsertComputed(error.code, () => ({
      loggedMs: Number.NEGATIVE_INFINITY,
      count: 0,
    }));
    cause.count += 1;
    this.count += 1;
    if (nowMs - cause.loggedMs < REJECTIONS_LOG_MS) return;

    this.#log.warn('connection refused', {
      cause: ERRORS.get(error.code)?.name ?? error.code,
      remote,
      reason: error.message,
      count: cause.count,
    });
    cause.loggedMs = nowMs;
    cause.count = 0;
  }
}
