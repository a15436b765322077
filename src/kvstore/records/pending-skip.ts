/**
 * The Meta record of a restored store that has yet to skip ahead (writes/skip-revisions.ts). It
 * holds the byte 1, and is absent otherwise.
 */

import { type ByteMap, Table } from '../../../include/kvstore.ts';

const SKIP_KEY = 'skip';

/** Returns whether a map has the record. */
export function loadPendingSkip(map: ByteMap): boolean {
  return map.get(Table.Meta, Buffer.from(SKIP_KEY)) !== undefined;
}

/** Sets or clears the mark, in memory and in the map. */
export function savePendingSkip(
  state: { readonly map: ByteMap; isSkipPending: boolean },
  isPending: boolean,
): void {
  if (isPending === state.isSkipPending) return;
  state.isSkipPending = isPending;
  if (isPending) state.map.put(Table.Meta, Buffer.from(SKIP_KEY), Buffer.of(1));
  else state.map.delete(Table.Meta, Buffer.from(SKIP_KEY));
}
