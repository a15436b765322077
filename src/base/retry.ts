/** Repeats an operation that may fail for a while. */

/** A retryable error: another cluster or an HTTP server is unreachable or has no leader. */
export class UnavailableError extends Error {
  override readonly name = 'UnavailableError';
}

/**
 * Runs `attempt` until it succeeds.
 *
 * @param onFailure waits before the next attempt, or throws to give up. `count` starts at 1.
 */
export async function retry<T>(
  attempt: () => Promise<T>,
  onFailure: (cause: unknown, count: number) => Promise<unknown>,
): Promise<T> {
  for (let count = 1; ; count += 1) {
    try {
      return await attempt();
    } catch (cause) {
      await onFailure(cause, count);
    }
  }
}
