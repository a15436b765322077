/** Test helpers for a watched store: requests as text, and the background work of a member. */

import type { Store, TxnOp, WatchStream } from '../../../../include/kvstore.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { account, installSnapshotOf } from '../entries.ts';
import { deleteOf, putOf } from '../store-requests.ts';
import { Listener } from './watch-requests.ts';

/**
 * Applies entries such as `put a 1`, `del a b` or `compact 5`, and completes their deletions. Does
 * not notify watches.
 */
export function apply(store: Store, ...lines: readonly string[]): void {
  for (const line of lines) {
    const [word, first = '', second = ''] = line.split(' ');
    if (word === 'put') store.put(putOf(first, second));
    else if (word === 'del') store.deleteRange(deleteOf(first, second));
    else store.compact({ revision: Number(first), physical: false });
    account(store);
    while (store.deletions.step());
  }
}

/** Applies one transaction without notifying watches. */
export function applyTogether(store: Store, ops: readonly TxnOp[]): void {
  store.txn({ compares: [], success: ops, failure: [] });
  account(store);
}

/** Applies entries as one batch and notifies watches. */
export function write(store: Store, ...lines: readonly string[]): void {
  apply(store, ...lines);
  store.watches.notify();
}

/** Lets lagging watches catch up; returns how many steps it took. */
export function catchUp(store: Store): number {
  let steps = 1;
  while (store.watches.catchUp()) steps += 1;
  return steps;
}

/** Removes all compacted revisions. */
export function sweep(store: Store): void {
  while (store.compactStep());
}

/** Opens a store, applies entries to it, and opens a stream of watches. */
export async function openWatched(...lines: readonly string[]): Promise<{
  readonly store: Store;
  readonly listener: Listener;
  readonly stream: WatchStream;
}> {
  const store = await openStore(createMemoryLocation());
  const listener = new Listener();
  const stream = store.watches.open(listener.sink);
  write(store, ...lines);
  return { store, listener, stream };
}

/** Replaces the content of a store by that of another which is ahead. */
export async function replace(store: Store, ahead: Store): Promise<void> {
  await installSnapshotOf(ahead, store);
  store.watches.storeReplaced();
}
