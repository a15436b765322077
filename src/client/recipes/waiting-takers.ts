/**
 * Lets the takers that wait for one queue through one client take turns, in order of arrival. Only
 * the first one watches the queue, so an item wakes one taker per client instead of all of them.
 * The order is not stored in the cluster, and other clients compete with the first taker as usual.
 */

import type { Client } from '../../../include/client.ts';
import { unlessAborted } from '../../base/abort.ts';

/** The functions that wake each queue's takers. No set is empty. */
const takersOf: WeakMap<Client, Map<string, Set<() => void>>> = new WeakMap();

/**
 * Runs `take` once the earlier takers of this queue have ended their turns.
 *
 * @param queue identifies the queue among all of the client's queues
 * @param take its turn ends when it settles, or earlier if it calls `endTurn`
 * @throws the reason of `signal`
 */
export async function takeInTurn<T>(
  client: Client,
  queue: string,
  signal: AbortSignal | undefined,
  take: (endTurn: () => void) => Promise<T>,
): Promise<T> {
  const queues = takersOf.get(client) ?? new Map<string, Set<() => void>>();
  const takers = queues.get(queue) ?? new Set();
  takersOf.set(client, queues.set(queue, takers));
  let wake = (): void => {};
  const woken = new Promise<void>((resolve) => {
    wake = resolve;
  });
  const endTurn = (): void => {
    if (!takers.delete(wake)) return;
    const [wakeFirst] = takers;
    if (wakeFirst === undefined) queues.delete(queue);
    else wakeFirst();
  };
  takers.add(wake);
  try {
    if (takers.size > 1) await unlessAborted(signal, woken);
    return await take(endTurn);
  } finally {
    endTurn();
  }
}
