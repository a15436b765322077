/** The store's public interface to the tree of etcd's v2 API (V2Tree in include/v2.ts). */

import type { V2Tree } from '../../include/kvstore.ts';
import { assert } from '../base/assert.ts';
import { guardRead } from './halt-on-corruption.ts';
import type { StoreAccess } from './state/store-state.ts';
import { findNode, nextExpiring } from './state/v2-table.ts';
import { expireTree, writeTree } from './v2/change-tree.ts';
import { type NotifyChange, removalStep, type TreeContext } from './v2/remove-nodes.ts';
import { V2Waits } from './v2/waits.ts';
import { V2Reads } from './v2-reads.ts';

/** The v2 tree, plus the methods that only the store calls. */
export type StoreV2 = V2Tree & {
  /** Call this after a snapshot has replaced the state. */
  readonly storeReplaced: () => void;
  /** Does one step of the removal in progress. Returns whether more is left. */
  readonly removalStep: () => boolean;
};

/** Creates the v2 tree of a store. */
export function createV2({ state, change, entry }: StoreAccess): StoreV2 {
  const waits = new V2Waits(state);
  const reads = new V2Reads(state);
  const notifyChange: NotifyChange = (event, removed) => waits.notify(event, removed);
  const context = () => ({ state: state(), notifyChange, waits });
  const isRemoving = (): boolean => state().v2.removal !== undefined;
  const settled = (): TreeContext => {
    assert(!isRemoving(), 'v2 entries and reads wait for a removal in progress');
    while (!reads.advance());
    return context();
  };
  return {
    isRemoving,
    removalStep: () => change(() => removalStep(context())),
    write: entry((_state, request) => writeTree(settled(), request)),
    expire: entry((_state, request) => expireTree(settled(), request)),
    prepare: () => reads.advance(),
    beginRead: (request, clockMs) => reads.begin(request, clockMs),
    wait: (request, waiter) => guardRead(() => waits.add(request, waiter)),
    endWait: (waiter) => waits.remove(waiter),
    waitsCount: () => waits.count,
    nextExpirationMs: () => {
      const { v2 } = state();
      if (v2.nextExpirationMs === undefined) nextExpiring(state());
      return v2.nextExpirationMs ?? Number.POSITIVE_INFINITY;
    },
    isDirectory: (path) => findNode(state(), path)?.isDirectory === true,
    time: () => state().v2.time,
    index: () => state().v2.index,
    storeReplaced: () => {
      reads.replaced();
      waits.replaced();
    },
  };
}
