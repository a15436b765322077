/** Retries above single requests, for operations that outlast an outage or a conflict. */

import { ErrorCode, KvorumError, Retry } from '../../../include/rpc.ts';
import { onAbort } from '../../base/abort.ts';
import { jitteredBackoffMs, RETRY } from '../../base/backoff.ts';
import { hasCode } from '../../base/errors.ts';
import { retry } from '../../base/retry.ts';
import { DeadlineTimer } from '../routing/deadline-timer.ts';
import { runtimeOf } from './runtime.ts';

/** Errors after which the same request fails again, but an operation that starts over does not. */
const RESTARTABLE: readonly ErrorCode[] = [
  ErrorCode.ClusterRestored,
  ErrorCode.Compacted,
  ErrorCode.LeaseNotFound,
  ErrorCode.SessionExpired,
];

/** Returns true if an operation that failed with this error may succeed when it starts over. */
export function isTransient(error: unknown): boolean {
  // The router retries a node's Stopped, so here it means that the client is closed.
  if (!(error instanceof KvorumError) || error.code === ErrorCode.Stopped) return false;
  return error.retry !== Retry.Never || RESTARTABLE.includes(error.code);
}

/** Runs `attempt` until it succeeds or fails permanently. @throws the reason of `signal` */
export async function persist<T>(
  client: object,
  signal: AbortSignal | undefined,
  attempt: () => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  return retry(attempt, (error, failedCount) => {
    if (!isTransient(error)) throw error;
    return backOff(failedCount, signal, client);
  });
}

/** Repeats a step that a rate limit rejects, because its operation has already been admitted. */
export async function outwaitRateLimit<T>(
  client: object,
  signal: AbortSignal | undefined,
  attempt: () => Promise<T>,
): Promise<T> {
  return retry(attempt, (error, failedCount) => {
    if (!hasCode(error, ErrorCode.RateLimited)) throw error;
    return backOff(failedCount, signal, client);
  });
}

/**
 * Waits for the backoff after `failedCount` failures.
 *
 * @param client whose clock to use; by default the system's
 * @throws the reason of `signal`
 */
export function backOff(
  failedCount: number,
  signal: AbortSignal | undefined,
  client: object = {},
): Promise<void> {
  return pause(client, jitteredBackoffMs(RETRY, failedCount, runtimeOf(client).random), signal);
}

/** Waits on a client's clock. @throws the reason of `signal`; Stopped if the client is closed */
export async function pause(
  client: object,
  delayMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { clock, closed } = runtimeOf(client);
  const signals = signal ? [signal, closed] : [closed];
  for (const each of signals) each.throwIfAborted();
  await new Promise<void>((resolve) => {
    const wake = (): void => {
      timer.stop();
      for (const stop of stops) stop();
      resolve();
    };
    const timer = new DeadlineTimer(clock, wake);
    const stops = signals.map((each) => onAbort(each, wake));
    timer.scheduleAt(clock.nowMs() + delayMs);
  });
  for (const each of signals) each.throwIfAborted();
}
