/**
 * The window of in-flight Appends to one follower: a ring buffer limited by count and by bytes.
 * While it is full, the leader sends no more entries, so a slow follower cannot exhaust the
 * leader's memory.
 *
 *   slots:  [ . . c d e f . . ]      head points at c, count is 4
 *
 * Invariants: indexes ascend from head; sizeBytes is the sum of the occupied slots' sizes.
 * Limits: inflightMessagesMax and inflightBytesMax of RaftOptions. The last Append may exceed the
 * byte limit, because the limit is checked before an Append is added.
 */

import type { LogIndex } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';

/** The in-flight Appends to one follower. */
export type Inflights = {
  readonly countMax: number;
  readonly bytesMax: number;
  /** The last index of each Append. Log indexes do not fit in 32 bits, hence the array type. */
  readonly indexes: Float64Array;
  /** The size of each Append's entries, in bytes. */
  readonly sizes: Float64Array;
  /** The slot of the oldest Append. */
  head: number;
  count: number;
  sizeBytes: number;
};

/** Creates an empty window. */
export function createInflights(countMax: number, bytesMax: number): Inflights {
  assert(countMax > 0, 'the in-flight window allows at least one Append', countMax);
  assert(bytesMax > 0, 'the in-flight window allows at least one byte', bytesMax);
  return {
    countMax,
    bytesMax,
    indexes: new Float64Array(countMax),
    sizes: new Float64Array(countMax),
    head: 0,
    count: 0,
    sizeBytes: 0,
  };
}

/** Returns whether the window is full, so that no more entries may be sent. */
export function isFull(inflights: Inflights): boolean {
  return inflights.count === inflights.countMax || inflights.sizeBytes >= inflights.bytesMax;
}

/** Records an Append whose last entry is at `index`. */
export function addInflight(inflights: Inflights, index: LogIndex, sizeBytes: number): void {
  assert(
    !isFull(inflights),
    'no Append is sent while the in-flight window is full',
    inflights.count,
  );
  const { countMax, indexes, sizes, head, count } = inflights;
  const newest = indexes[(head + count - 1) % countMax];
  assert(count === 0 || index > newest!, 'in-flight Append indexes increase', index, newest);
  const slot = (head + count) % countMax;
  indexes[slot] = index;
  sizes[slot] = sizeBytes;
  inflights.count += 1;
  inflights.sizeBytes += sizeBytes;
}

/** Frees the Appends covered by an acknowledgement of all entries up to `index`. */
export function freeInflights(inflights: Inflights, index: LogIndex): void {
  const { countMax, indexes, sizes } = inflights;
  while (inflights.count > 0 && indexes[inflights.head]! <= index) {
    inflights.sizeBytes -= sizes[inflights.head]!;
    inflights.head = (inflights.head + 1) % countMax;
    inflights.count -= 1;
  }
}

/** Empties the window; the Appends in it are presumed lost. */
export function clearInflights(inflights: Inflights): void {
  inflights.head = 0;
  inflights.count = 0;
  inflights.sizeBytes = 0;
}

/** Asserts the window's invariants. */
export function checkInflights(inflights: Inflights): void {
  const { countMax, indexes, sizes, head, count } = inflights;
  assert(count >= 0, 'the in-flight count is not negative', count);
  assert(count <= countMax, 'the in-flight count is within its limit', count, countMax);
  let total = 0;
  for (let i = 0; i < count; i += 1) {
    const slot = (head + i) % countMax;
    const before = indexes[(head + i - 1) % countMax];
    assert(i === 0 || indexes[slot]! > before!, 'in-flight Append indexes increase', i, before);
    total += sizes[slot]!;
  }
  assert(
    total === inflights.sizeBytes,
    'the in-flight byte count matches the Appends',
    total,
    inflights.sizeBytes,
  );
}
