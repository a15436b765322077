/** Runs a task together with a background task that ends when it does. */

/**
 * Runs `work` concurrently with `background`. When `work` finishes, aborts `background` and waits
 * for it. Rejects if either fails.
 *
 * @param background must end when its signal aborts; it may reject with the abort reason
 */
export async function withBackgroundTask<T>(
  outer: AbortSignal,
  background: (signal: AbortSignal) => Promise<unknown>,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const finished = new AbortController();
  const signal = AbortSignal.any([outer, finished.signal]);
  const working = work(signal);
  const backgroundTask = background(signal);
  try {
    await Promise.race([working, backgroundTask]);
    return await working;
  } finally {
    finished.abort();
    await Promise.allSettled([working, backgroundTask]);
  }
}
