/** Runs a task together with a background task that ends when it does. */

/**
 * Runs `work` concurrently with `background`. When `work` finishes, aborts `background` and waits
 * for it. Rejects if either fails.
 *
 * @param background must end when its signal aborts; it may reject with the abort reason
 */
export async function beside<T>(
  outer: AbortSignal,
  background: (signal: AbortSignal) => Promise<unknown>,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const over = new AbortController();
  const signal = AbortSignal.any([outer, over.signal]);
  const working = work(signal);
  const going = background(signal);
  try {
    await Promise.race([working, going]);
    return await working;
  } finally {
    over.abort();
    await Promise.allSettled([working, going]);
  }
}
