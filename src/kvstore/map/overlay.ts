/**
 * A write buffer on top of the durable layer. It holds the newest write of each key since the last
 * flush, including deletions. Each overlay is committed as one transaction of the layer below.
 *
 * The pairs are records in slabs (slabs.ts), and each table tracks the newest record per key. A
 * table finds keys by hash, and sorts them only when a scan needs it (sorted-entries.ts). Apart
 * from compaction's deletions, the Revisions table is written in ascending order. Its writes are
 * appended to an array, which costs a fifth as much as a hash table and is already sorted:
 *
 *   tail:   (7,0) (8,0) (8,1) (9,0)     ascending puts, found by binary search on numbers
 *   hashed: (2,0) (5,0)                 all other writes
 *
 * An *entry* is a key that was written. Entries are numbered in the order of their first write.
 *
 * Invariant: if a key is in both, the tail's record is newer, because a write checks there first.
 */

import type { ScanBounds, Table } from '../../../include/kvstore.ts';
import { TABLE_COUNT, Table as Tables } from '../../../include/kvstore.ts';
import { EntryIndex } from './entry-index.ts';
import type { PairCursor } from './pair-cursor.ts';
import type { SlabPool } from './slab-pool.ts';
import { hashKey, Records, type SharedRecords } from './slabs.ts';
import type { EntryOrder } from './sort-entries.ts';
import { type EntryWalk, NO_ENTRY, SortedEntries } from './sorted-entries.ts';

/** Length of the keys in the tail: main revision u64, sub revision u32. */
const TAIL_KEY_BYTES = 12;

/** Initial capacity of a table, in entries. */
const ENTRIES_MIN = 128;

/** A cursor over an overlay's entries. */
export type EntryPairCursor = PairCursor & {
  readonly isDeletion: boolean;
  /** Returns whether the base has the key, if that was cached in this epoch; else undefined. */
  readonly isInBase: (epoch: number) => boolean | undefined;
  readonly cacheIsInBase: (epoch: number, isInBase: boolean) => void;
};

/** One table of an overlay. */
export class OverlayTable {
  readonly #table: Table;
  readonly #records: Records;
  readonly #hasTail: boolean;
  /** The address of each entry's newest record. */
  #addresses = new Int32Array(0);
  #count = 0;
  /** Indexes the entries that are not in the tail. */
  readonly #index: EntryIndex;
  /** Per entry, the cached `isInBase` flag and the epoch in which it was set. */
  #inBaseFlags = new Int32Array(0);
  readonly #order: EntryOrder;
  readonly #sorted: SortedEntries;
  /** The tail's entries, and the main revisions of their keys. */
  #tail = new Int32Array(0);
  #tailMains = new Float64Array(0);
  #tailCount = 0;

  /** @param records the overlay's record storage */
  constructor(table: Table, records: Records) {
    this.#table = table;
    this.#records = records;
    // The keys of Revisions are mostly put in ascending order.
    this.#hasTail = table === Tables.Revisions;
    const addressOf = (entry: number): number => this.#addresses[entry]!;
    this.#order = {
      compare: (entry, other) => records.compareKeys(addressOf(entry), addressOf(other)),
      compareKey: (entry, key) => records.compareKey(addressOf(entry), key),
      commonBytes: (entry, other) => records.commonBytes(addressOf(entry), addressOf(other)),
      wordAt: (entry, offset) => records.keyWordAt(addressOf(entry), offset),
      keyBytes: (entry) => records.keyBytesAt(addressOf(entry)),
    };
    this.#sorted = new SortedEntries(this.#order, (entry) => this.keyOf(entry));
    this.#index = new EntryIndex((entry, key) => records.hasKey(addressOf(entry), key));
  }

  /** How many keys were written. */
  get count(): number {
    return this.#count;
  }

  /** Returns the entry of a key, or NO_ENTRY if the key was not written. */
  find(key: Buffer): number {
    if (this.#tailCount > 0) {
      const entry = this.#findInTail(key);
      if (entry !== NO_ENTRY) return entry;
    }
    return this.#index.count === 0 ? NO_ENTRY : this.#index.find(key, hashKey(key));
  }

  /** Returns the key of an entry. */
  keyOf(entry: number): Buffer {
    return this.#records.keyAt(this.#addresses[entry]!);
  }

  /** Returns the newest value of an entry, or undefined for a deletion. */
  valueOf(entry: number): Buffer | undefined {
    return this.#records.valueAt(this.#addresses[entry]!);
  }

  isDeletion(entry: number): boolean {
    return this.#records.isDeletion(this.#addresses[entry]!);
  }

  /** Writes a pair, or a deletion if `value` is undefined. Both buffers are borrowed. */
  write(key: Buffer, value: Buffer | undefined): void {
    if (this.#hasTail && key.length === TAIL_KEY_BYTES && this.#writeTail(key, value)) return;
    const hash = hashKey(key);
    const entry = this.#index.find(key, hash);
    if (entry !== NO_ENTRY) {
      this.#rewrite(entry, key, value);
      return;
    }
    const added = this.#addEntry(this.#records.add(this.#table, key, value));
    this.#index.add(added, hash);
    this.#sorted.add(added);
  }

  /** Appends cursors that together cover the entries within bounds, newest layer first. */
  pushCursors(bounds: ScanBounds, cursors: EntryPairCursor[]): void {
    if (this.#tailCount > 0) {
      const tail = this.#tail.subarray(0, this.#tailCount);
      cursors.push(new OverlayCursor(this, new TailWalk(tail, this.#order, bounds)));
    }
    if (this.#index.count > 0) cursors.push(new OverlayCursor(this, this.#sorted.walk(bounds)));
  }

  isInBase(entry: number, epoch: number): boolean | undefined {
    const note = this.#inBaseFlags[entry] ?? 0;
    return note >> 1 === epoch + 1 ? (note & 1) === 1 : undefined;
  }

  cacheIsInBase(entry: number, epoch: number, isInBase: boolean): void {
    if (this.#inBaseFlags.length < this.#addresses.length) {
      this.#inBaseFlags = grown(this.#inBaseFlags, this.#addresses.length);
    }
    this.#inBaseFlags[entry] = ((epoch + 1) << 1) | (isInBase ? 1 : 0);
  }

  /** Removes all entries, and keeps the memory for reuse. */
  clear(): void {
    this.#index.clear();
    if (this.#inBaseFlags.length > 0) this.#inBaseFlags.fill(0);
    this.#count = 0;
    this.#sorted.clear();
    this.#tailCount = 0;
  }

  #addEntry(address: number): number {
    const entry = this.#count;
    if (entry === this.#addresses.length) {
      this.#addresses = grown(this.#addresses, Math.max(ENTRIES_MIN, 2 * entry));
    }
    this.#addresses[entry] = address;
    this.#count += 1;
    return entry;
  }

  #rewrite(entry: number, key: Buffer, value: Buffer | undefined): void {
    this.#records.markStale(this.#addresses[entry]!);
    this.#addresses[entry] = this.#records.add(this.#table, key, value);
  }

  /** Overwrites a key in the tail, or appends a put to it. Returns false if neither applies. */
  #writeTail(key: Buffer, value: Buffer | undefined): boolean {
    const main = readMain(key);
    const last = this.#tailCount - 1;
    if (last >= 0) {
      const lastMain = this.#tailMains[last]!;
      const isAfterLast =
        main > lastMain ||
        (main === lastMain && this.#order.compareKey(this.#tail[last]!, key) < 0);
      if (!isAfterLast) {
        const entry = this.#findInTail(key);
        if (entry !== NO_ENTRY) this.#rewrite(entry, key, value);
        return entry !== NO_ENTRY;
      }
    }
    if (value === undefined || main > Number.MAX_SAFE_INTEGER) return false;
    this.#addToTail(this.#addEntry(this.#records.add(this.#table, key, value)), main);
    return true;
  }

  #addToTail(entry: number, main: number): void {
    const slot = this.#tailCount;
    if (slot === this.#tail.length) {
      const length = Math.max(ENTRIES_MIN, 2 * slot);
      this.#tail = grown(this.#tail, length);
      const mains = new Float64Array(length);
      mains.set(this.#tailMains);
      this.#tailMains = mains;
    }
    this.#tail[slot] = entry;
    this.#tailMains[slot] = main;
    this.#tailCount += 1;
  }

  #findInTail(key: Buffer): number {
    if (key.length !== TAIL_KEY_BYTES) return NO_ENTRY;
    const mains = this.#tailMains;
    const main = readMain(key);
    if (main < mains[0]! || main > mains[this.#tailCount - 1]!) return NO_ENTRY;
    let low = 0;
    let high = this.#tailCount;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const found = mains[middle]!;
      if (
        found < main ||
        (found === main && this.#order.compareKey(this.#tail[middle]!, key) < 0)
      ) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    if (mains[low] !== main) return NO_ENTRY;
    const entry = this.#tail[low]!;
    return this.#order.compareKey(entry, key) === 0 ? entry : NO_ENTRY;
  }
}

function readMain(key: Buffer): number {
  return key.readUInt32BE(0) * 0x1_0000_0000 + key.readUInt32BE(4);
}

function grown(numbers: Int32Array<ArrayBuffer>, length: number): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(length);
  larger.set(numbers);
  return larger;
}

/** Iterates over a table's tail in either direction. */
class TailWalk {
  entry: number = NO_ENTRY;
  readonly #tail: Int32Array;
  readonly #step: number;
  #slot: number;
  /** The first slot that is out of bounds. */
  readonly #endSlot: number;

  constructor(tail: Int32Array, order: EntryOrder, bounds: ScanBounds) {
    this.#tail = tail;
    const from = slotOf(tail, order, bounds.from);
    const to = bounds.to === undefined ? tail.length : slotOf(tail, order, bounds.to);
    this.#step = bounds.reverse ? -1 : 1;
    this.#slot = bounds.reverse ? to - 1 : from;
    this.#endSlot = bounds.reverse ? Math.min(from, to) - 1 : Math.max(from, to);
    this.#settle();
  }

  advance(): void {
    this.#slot += this.#step;
    this.#settle();
  }

  #settle(): void {
    this.entry = this.#slot === this.#endSlot ? NO_ENTRY : this.#tail[this.#slot]!;
  }
}

/** Returns the slot of the first entry whose key is not less than `key`. */
function slotOf(tail: Int32Array, order: EntryOrder, key: Buffer): number {
  let low = 0;
  let high = tail.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (order.compareKey(tail[middle]!, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Adapts an iterator over a table's entries to a cursor over pairs. */
class OverlayCursor implements EntryPairCursor {
  key: Buffer | undefined;
  readonly #table: OverlayTable;
  readonly #walk: EntryWalk | TailWalk;

  constructor(table: OverlayTable, walk: EntryWalk | TailWalk) {
    this.#table = table;
    this.#walk = walk;
    this.#settle();
  }

  get value(): Buffer | undefined {
    return this.#table.valueOf(this.#walk.entry);
  }

  get isDeletion(): boolean {
    return this.#table.isDeletion(this.#walk.entry);
  }

  advance(): void {
    this.#walk.advance();
    this.#settle();
  }

  close(): void {}

  isInBase(epoch: number): boolean | undefined {
    return this.#table.isInBase(this.#walk.entry, epoch);
  }

  cacheIsInBase(epoch: number, isInBase: boolean): void {
    this.#table.cacheIsInBase(this.#walk.entry, epoch, isInBase);
  }

  #settle(): void {
    const { entry } = this.#walk;
    this.key = entry === NO_ENTRY ? undefined : this.#table.keyOf(entry);
  }
}

/** The writes to all tables since a flush began. */
export class Overlay {
  readonly #records: Records;
  readonly tables: readonly OverlayTable[];

  /** @param pool the slab pool shared with the map's other overlays */
  constructor(pool?: SlabPool) {
    this.#records = new Records(pool);
    this.tables = Array.from(
      { length: TABLE_COUNT },
      (_, table) => new OverlayTable(table as Table, this.#records),
    );
  }

  get isEmpty(): boolean {
    return this.sizeBytes === 0;
  }

  /** Bytes of memory that the records use. */
  get sizeBytes(): number {
    return this.#records.sizeBytes;
  }

  /** Writes a pair, or a deletion if `value` is undefined. Both buffers are borrowed. */
  write(table: Table, key: Buffer, value: Buffer | undefined): void {
    this.tables[table]!.write(key, value);
  }

  /** Returns all pairs and deletions, in shared memory, for the base to commit. */
  share(): SharedRecords {
    return this.#records.share();
  }

  /** Removes everything, and keeps the memory for later writes. */
  clear(): void {
    for (const table of this.tables) table.clear();
    this.#records.clear();
  }
}
