/** Overlaps a bounded number of requests. */

/** Requests in flight. AWS's client has 50 connections, which leaves some for uploads. */
export const CONCURRENT_REQUESTS_MAX = 32;

/**
 * Runs a request for each item, and returns the results in order. After a failure, it starts no
 * further request, and rejects once those in flight have ended.
 */
export async function requestEach<Item, Result>(
  items: readonly Item[],
  request: (item: Item, slot: number) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  const failures: unknown[] = [];
  const remaining = items.entries();
  const work = async (): Promise<void> => {
    for (const [slot, item] of remaining) {
      if (failures.length > 0) return;
      results[slot] = await request(item, slot);
    }
  };
  const workers = items.slice(0, CONCURRENT_REQUESTS_MAX).map(work);
  await Promise.all(workers.map((worker) => worker.catch((cause) => failures.push(cause))));
  if (failures.length > 0) throw failures[0];
  return results;
}
