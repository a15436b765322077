/**
 * Interprets a request's `key` and `rangeEnd` like etcd's range_end: a single key, a range, or all
 * keys from `key` on.
 */

import {
  type KeySpan,
  OpKind,
  type ScanBounds,
  type TxnOp,
  type TxnRequest,
} from '../../../include/kvstore.ts';
import { keyAfter, keyAfterPrefix } from '../../base/key-prefix.ts';

/** Returns whether a range selects only the key `key`. */
export function isSingleKey(range: KeySpan): boolean {
  return range.rangeEnd.length === 0;
}

/** Returns whether any compare or operation of a transaction, in either branch, has a range. */
export function hasKeyRange({ compares, success, failure }: TxnRequest): boolean {
  return !compares.every(isSingleKey) || success.some(namesRange) || failure.some(namesRange);
}

function namesRange(op: TxnOp): boolean {
  if (op.kind === OpKind.Txn) return hasKeyRange(op.request);
  return op.kind !== OpKind.Put && !isSingleKey(op.request);
}

/** Returns ascending scan bounds for a range that is not a single key. */
export function boundsOf({ key, rangeEnd }: KeySpan): ScanBounds {
  return { from: key, to: isZeroByte(rangeEnd) ? undefined : rangeEnd, reverse: false };
}

/** Returns ascending scan bounds for a range or a single key. */
export function boundsOfSpan(range: KeySpan): ScanBounds {
  if (!isSingleKey(range)) return boundsOf(range);
  return { from: range.key, to: keyAfter(range.key), reverse: false };
}

/** Returns ascending scan bounds for the keys with a prefix, which may be empty. */
export function boundsOfPrefix(prefix: Buffer): ScanBounds {
  const from = prefix.length === 0 ? Buffer.of(0) : prefix;
  return { from, to: keyAfterPrefix(prefix), reverse: false };
}

/** Returns whether two ranges may have a key in common. */
export function overlaps(a: Omit<ScanBounds, 'reverse'>, b: Omit<ScanBounds, 'reverse'>): boolean {
  const isBefore = a.to !== undefined && a.to.compare(b.from) <= 0;
  const isAfter = b.to !== undefined && a.from.compare(b.to) >= 0;
  return !isBefore && !isAfter;
}

/** Returns whether bounds cover every possible key. */
export function coversAll({ from, to }: ScanBounds): boolean {
  return to === undefined && isZeroByte(from);
}

function isZeroByte(bytes: Buffer): boolean {
  return bytes.length === 1 && bytes[0] === 0;
}
