/**
 * Sorts entries by key, several times faster than pairwise comparison. It skips the common prefix,
 * packs the next four bytes of each key into a number, and sorts the numbers natively. Ties are
 * sorted by the next four bytes, or by comparison if there are only a few.
 *
 *   app/users/0017 app/users/0009 app/users/0012       all begin with app/users/00
 *             17             09             12         sorted as numbers
 */

import { assert } from '../../base/assert.ts';

/** How entries are ordered: by their keys, bytewise. */
export type EntryOrder = {
  /** Negative when the first one's key comes first. */
  readonly compare: (entry: number, other: number) => number;
  /** Negative when the entry's key comes first. */
  readonly compareKey: (entry: number, key: Buffer) => number;
  /** Returns the length of the common prefix of two keys. */
  readonly commonBytes: (entry: number, other: number) => number;
  /** Returns four bytes of a key, starting at `offset`, as `readWord` reads them. */
  readonly wordAt: (entry: number, offset: number) => number;
  /** Returns the length of a key. */
  readonly keyBytes: (entry: number) => number;
};

/** Up to this many entries are sorted by pairwise comparison. */
const PAIRWISE_MAX = 16;

/** Most entries per sort: a 32-bit word and a slot must fit in a 53-bit number. */
export const SORTED_ENTRIES_MAX = 2 ** 21;

const WORD_BYTES = 4;

/** Returns the entries sorted by key. `order.compare` breaks ties. */
export function sortEntries(
  entries: ArrayLike<number>,
  order: Omit<EntryOrder, 'compareKey'>,
): Int32Array {
  assert(
    entries.length <= SORTED_ENTRIES_MAX,
    'the number of entries to sort is within the limit',
    entries.length,
  );
  const sorted = new Int32Array(entries);
  if (isAscending(sorted, order)) return sorted;
  let common = Number.POSITIVE_INFINITY;
  for (let slot = 1; slot < sorted.length && common > 0; slot += 1) {
    common = Math.min(common, order.commonBytes(sorted[0]!, sorted[slot]!));
  }
  sortFrom(sorted, order, common);
  return sorted;
}

/** Range deletions, imports and mass expiries write in key order. Other input fails this early. */
function isAscending(entries: Int32Array, order: Pick<EntryOrder, 'compare'>): boolean {
  for (let slot = 1; slot < entries.length; slot += 1) {
    if (order.compare(entries[slot - 1]!, entries[slot]!) > 0) return false;
  }
  return true;
}

/** Reads up to four bytes as a big-endian number, padded on the right with zeros. */
export function readWord(bytes: Buffer, start: number, sizeBytes: number): number {
  if (sizeBytes >= WORD_BYTES) return bytes.readUInt32BE(start);
  if (sizeBytes <= 0) return 0;
  return bytes.readUIntBE(start, sizeBytes) * 2 ** (8 * (WORD_BYTES - sizeBytes));
}

/** Sorts entries in place. Their keys must be equal before `offset`. */
function sortFrom(
  entries: Int32Array,
  order: Omit<EntryOrder, 'compareKey'>,
  offset: number,
): void {
  const { length } = entries;
  if (length <= PAIRWISE_MAX) {
    insert(entries, order);
    return;
  }
  // Padding is indistinguishable from real zero bytes, so compare once a key has ended.
  if (entries.some((entry) => order.keyBytes(entry) <= offset)) {
    entries.sort(order.compare);
    return;
  }
  const numbers = new Float64Array(length);
  for (let slot = 0; slot < length; slot += 1) {
    numbers[slot] = order.wordAt(entries[slot]!, offset) * SORTED_ENTRIES_MAX + slot;
  }
  numbers.sort();
  const before = entries.slice();
  let start = 0;
  let startWord = -1;
  for (let slot = 0; slot < length; slot += 1) {
    const number = numbers[slot]!;
    const word = Math.floor(number / SORTED_ENTRIES_MAX);
    entries[slot] = before[number - word * SORTED_ENTRIES_MAX]!;
    if (word === startWord) continue;
    if (slot - start > 1) sortFrom(entries.subarray(start, slot), order, offset + WORD_BYTES);
    start = slot;
    startWord = word;
  }
  if (length - start > 1) sortFrom(entries.subarray(start), order, offset + WORD_BYTES);
}

/** Sorts a few entries by insertion sort. */
function insert(entries: Int32Array, order: Pick<EntryOrder, 'compare'>): void {
  for (let slot = 1; slot < entries.length; slot += 1) {
    const entry = entries[slot]!;
    let to = slot;
    for (; to > 0 && order.compare(entries[to - 1]!, entry) > 0; to -= 1) {
      entries[to] = entries[to - 1]!;
    }
    entries[to] = entry;
  }
}
