/**
 * Cursors over ordered pairs, and the merge that scans a layered map.
 *
 * A cursor is positioned on a pair or past the last one. An upper layer may hold a deletion: a key
 * without a value, which hides that key in the layers below.
 */

import type { ScanBounds, VisitPair } from '../../../include/kvstore.ts';

/** A position in an ordered source. Always close it, even if it is exhausted. */
export type PairCursor = {
  /** The current key; undefined once the cursor is exhausted. */
  readonly key: Buffer | undefined;
  /** The value; undefined for a deletion. */
  readonly value: Buffer | undefined;
  /** Goes to the next pair in the cursor's direction. */
  readonly advance: () => void;
  readonly close: () => void;
};

/** Called for each deleted key, in scan order. Return false to stop. */
export type VisitDeleted = (key: Buffer) => boolean;

/** Bounds that cover all keys, in ascending order. */
export const ALL_PAIRS: ScanBounds = Object.freeze({
  from: Buffer.alloc(0),
  to: undefined,
  reverse: false,
});

/** Returns whether bounds cannot contain any key. */
export function isEmptyRange(bounds: ScanBounds): boolean {
  return bounds.to !== undefined && bounds.from.compare(bounds.to) >= 0;
}

/**
 * Visits the merge of cursors in order until a visit returns false, then closes them.
 *
 * @param cursors topmost layer first; if several layers have a key, the topmost one wins
 * @param visitDeleted called for keys whose winning entry is a deletion
 */
export function mergePairs(
  cursors: readonly PairCursor[],
  isReverse: boolean,
  visit: VisitPair,
  visitDeleted: VisitDeleted = skipDeleted,
): void {
  try {
    if (cursors.length === 1) visitOne(cursors[0]!, visit, visitDeleted);
    else visitMerged(cursors, isReverse, visit, visitDeleted);
  } finally {
    for (const cursor of cursors) cursor.close();
  }
}

function skipDeleted(): boolean {
  return true;
}

function visitOne(cursor: PairCursor, visit: VisitPair, visitDeleted: VisitDeleted): void {
  for (let key = cursor.key; key !== undefined; key = cursor.key) {
    const value = cursor.value;
    if (!(value === undefined ? visitDeleted(key) : visit(key, value))) return;
    cursor.advance();
  }
}

function visitMerged(
  cursors: readonly PairCursor[],
  isReverse: boolean,
  visit: VisitPair,
  visitDeleted: VisitDeleted,
): void {
  for (;;) {
    let nearest: PairCursor | undefined;
    let key: Buffer | undefined;
    let isTied = false;
    for (let slot = 0; slot < cursors.length; slot += 1) {
      const cursor = cursors[slot]!;
      if (cursor.key === undefined) continue;
      const order = key === undefined ? -1 : cursor.key.compare(key);
      isTied ||= order === 0;
      if (key !== undefined && (isReverse ? order <= 0 : order >= 0)) continue;
      nearest = cursor;
      key = cursor.key;
    }
    if (nearest === undefined || key === undefined) return;
    const value = nearest.value;
    // Lower layers hold an older pair of the same key.
    for (let slot = 0; slot < cursors.length; slot += 1) {
      const cursor = cursors[slot]!;
      if (cursor === nearest || (isTied && cursor.key?.equals(key))) cursor.advance();
    }
    if (!(value === undefined ? visitDeleted(key) : visit(key, value))) return;
  }
}
