/** Adds long keys (long-keys.ts) to snapshots of a map. */

import type { ByteMapSnapshot, ScanBounds, Table, VisitPair } from '../../../include/kvstore.ts';
import { boundsOfWhole, getLong, hasLongKeys, isLong } from './long-keys.ts';
import { isEmptyRange } from './pair-cursor.ts';
import { LongKeyCursor } from './piece-walk.ts';

/** Wraps a snapshot so that long keys appear in their own tables, in key order. */
export function withLongKeys(view: ByteMapSnapshot): ByteMapSnapshot {
  const get: ByteMapSnapshot['get'] = (table, key) =>
    isLong(key) ? getLong(view, table, key) : view.get(table, key);
  const scan: ByteMapSnapshot['scan'] = (table, bounds, visit) => {
    if (isEmptyRange(bounds)) return;
    const whole = boundsOfWhole(bounds);
    if (hasLongKeys(view, table)) scanBoth(view, table, bounds, visit);
    else if (whole !== undefined) view.scan(table, whole, visit);
  };
  return { sizes: view.sizes, get, scan, close: view.close };
}

/** Visits the whole keys and the long keys, merged in order. */
function scanBoth(view: ByteMapSnapshot, table: Table, bounds: ScanBounds, visit: VisitPair): void {
  const long = new LongKeyCursor(view, table, bounds);
  const visitLongBefore = (end: Buffer | undefined): boolean => {
    for (
      let { key, value } = long;
      key !== undefined && value !== undefined;
      { key, value } = long
    ) {
      if (end !== undefined && key.compare(end) > 0 !== bounds.reverse) return true;
      if (!visit(key, value)) return false;
      long.advance();
    }
    return true;
  };
  let isWanted = true;
  const whole = boundsOfWhole(bounds);
  if (whole !== undefined) {
    view.scan(table, whole, (key, value) => {
      // The next read invalidates the lent value, so copy it.
      const own = Buffer.from(value);
      isWanted = visitLongBefore(key) && visit(key, own);
      return isWanted;
    });
  }
  if (isWanted) visitLongBefore(undefined);
}
