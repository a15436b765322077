/** What the tests of recipes wait for. */

import { runtimeOf } from '../../../../src/client/operations/runtime.ts';
import type { Client } from '../../../../src/kvorum.ts';

/** Seconds of the shortest lease that the node grants: 1.5 elections, rounded up. */
export const SHORT_TTL_SECONDS = 1;

/** Resolves when a signal aborts, with its reason. */
export function aborted(signal: AbortSignal): Promise<unknown> {
  if (signal.aborted) return Promise.resolve(signal.reason);
  return new Promise((resolve) => {
    signal.addEventListener('abort', () => resolve(signal.reason), { once: true });
  });
}

/** Resolves once so many keys are below a name: contenders have entered a queue. */
export async function keysBelow(client: Client, name: string, count: number): Promise<void> {
  const reply = await client.range(`${name}/`, { prefix: true, keysOnly: true });
  let found = reply.kvs.length;
  if (found >= count) return;
  const watcher = client.watch(`${name}/`, {
    prefix: true,
    startRevision: reply.revision + 1,
    noDelete: true,
  });
  for await (const { events } of watcher) {
    found += events.length;
    if (found >= count) break;
  }
  await watcher.close();
}

/** Resolves once the background clean-ups that a client has started are finished. */
export async function cleanedUp(client: Client): Promise<void> {
  await Promise.all(runtimeOf(client).cleanUps);
}
