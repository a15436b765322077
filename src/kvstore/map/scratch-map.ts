/**
 * A view of a map with a few private writes on top. The map below is never written to, so a
 * transaction can be tried out and then discarded (writes/large-txn.ts).
 *
 * The writes are kept in sorted arrays, which suits the few thousand that a transaction can make.
 */

import {
  type ByteMap,
  type PartialCount,
  type ScanBounds,
  TABLE_COUNT,
  type Table,
  type VisitPair,
} from '../../../include/kvstore.ts';
import { countBefore } from '../../base/bisect.ts';
import { isEmptyRange, type VisitDeleted } from './pair-cursor.ts';

/** A private write. `value` is undefined for a deletion. */
type Write = { readonly key: Buffer; readonly value: Buffer | undefined };

/** Returns a view of `below` that keeps its writes to itself. Do not flush or close it. */
export function createScratchMap(below: ByteMap): ByteMap {
  const tables = Array.from({ length: TABLE_COUNT }, (): Write[] => []);
  const write = (table: Table, key: Buffer, value: Buffer | undefined): void => {
    const writes = tables[table]!;
    const slot = lowerBound(writes, key);
    const replacedCount = writes[slot]?.key.equals(key) === true ? 1 : 0;
    writes.splice(slot, replacedCount, { key: Buffer.from(key), value });
  };
  const countSome = (table: Table, bounds: ScanBounds, countMax: number): PartialCount => {
    const part = below.countSome(table, bounds, countMax);
    let { count } = part;
    const counted = { ...bounds, to: part.rest ?? bounds.to };
    for (const { key, value } of within(tables[table]!, counted)) {
      count += Number(value !== undefined) - Number(below.get(table, key) !== undefined);
    }
    return { count, rest: part.rest };
  };
  const get: ByteMap['get'] = (table, key) => {
    const writes = tables[table]!;
    const found = writes[lowerBound(writes, key)];
    return found?.key.equals(key) === true ? found.value : below.get(table, key);
  };
  return {
    ...below,
    get,
    borrow: get,
    put: (table, key, value) => write(table, key, Buffer.from(value)),
    delete: (table, key) => write(table, key, undefined),
    scan: (table, bounds, visit, visitDeleted = () => true) =>
      scanMerged(below, table, bounds, within(tables[table]!, bounds), visit, visitDeleted),
    count: (table, bounds) => countSome(table, bounds, Number.POSITIVE_INFINITY).count,
    countSome,
  };
}

/** Scans `below`, with `writes` merged in. They are in the order of the scan. */
function scanMerged(
  below: ByteMap,
  table: Table,
  bounds: ScanBounds,
  writes: readonly Write[],
  visit: VisitPair,
  visitDeleted: VisitDeleted,
): void {
  const direction = bounds.reverse ? -1 : 1;
  let next = 0;
  let isWanted = true;
  const emit = (key: Buffer, value: Buffer | undefined): boolean => {
    isWanted = value === undefined ? visitDeleted(key) : visit(key, value);
    return isWanted;
  };
  const merge = (key: Buffer, value?: Buffer): boolean => {
    for (let write = writes[next]; write !== undefined; write = writes[next]) {
      const order = direction * write.key.compare(key);
      if (order > 0) break;
      next += 1;
      if (!emit(write.key, write.value) || order === 0) return isWanted;
    }
    return emit(key, value);
  };
  below.scan(table, bounds, merge, merge);
  for (; isWanted && next < writes.length; next += 1) emit(writes[next]!.key, writes[next]!.value);
}

/** Returns the writes within bounds, in the order of a scan. */
function within(writes: readonly Write[], bounds: ScanBounds): Write[] {
  if (isEmptyRange(bounds)) return [];
  const end = bounds.to === undefined ? writes.length : lowerBound(writes, bounds.to);
  const found = writes.slice(lowerBound(writes, bounds.from), end);
  return bounds.reverse ? found.reverse() : found;
}

/** Returns the slot of the first write whose key is not less than `key`. */
function lowerBound(writes: readonly Write[], key: Buffer): number {
  return countBefore(writes, key, (write, target) => write.key.compare(target) < 0);
}
