/**
 * Lets the takers that wait for one queue through one client take turns, in order of arrival. Only
 * the first one watches the queue, so an item wakes one taker per client instead of all of them.
 * A taker that finds several items wakes as many takers, so a burst is taken concurrently.
 * Those no longer wait for their turn, so each watches the queue if another client was faster.
 * The order is not stored in the cluster, and other clients compete with the first taker as usual.
 */

import type { Client } from '../../../include/client.ts';
import { unlessAborted } from '../../base/abort.ts';

/** A taker's turn. */
export type Turn = {
  /** Wakes the first `count` takers, including those that are awake. */
  readonly share: (count: number) => void;
  /** Ends the turn before the taker has finished. */
  readonly end: () => void;
};

/** The functions that wake each queue's takers. No set is empty. */
const takersOf: WeakMap<Client, Map<string, Set<() => void>>> = new WeakMap();

/**
 * Runs `take` once the earlier takers of this queue have ended or shared their turns.
 *
 * @param queue identifies the queue among all of the client's queues
 * @param take its turn ends when it settles
 * @throws the reason of `signal`
 */
export async function takeInTurn<T>(
  client: Client,
  queue: string,
  signal: AbortSignal | undefined,
  take: (turn: Turn) => Promise<T>,
): Promise<T> {
  const queues = takersOf.getOrInsertComputed(client, () => new Map());
  const takers = queues.getOrInsertComputed(queue, () => new Set());
  let wake = (): void => {};
  const woken = new Promise<void>((resolve) => {
    wake = resolve;
  });
  const share = (count: number): void => {
    const wakes = takers.values();
    for (let left = count; left > 0; left -= 1) wakes.next().value?.();
  };
  const end = (): void => {
    if (!takers.delete(wake)) return;
    if (takers.size === 0) queues.delete(queue);
    else share(1);
  };
  takers.add(wake);
  try {
    if (takers.size > 1) await unlessAborted(signal, woken);
    return await take({ share, end });
  } finally {
    end();
  }
}
