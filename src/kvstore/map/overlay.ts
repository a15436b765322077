/**
 * A write buffer on top of the durable layer. It holds the newest write of each key since the last
 * flush, including deletions. Each overlay is committed as one transaction of the layer below.
 *
 * The pairs are records in slabs (slabs.ts), and each table tracks the newest record per key. A
 * table finds keys by hash, and sorts them only when a scan needs it (sorted-entries.ts). New
 * revisions, range deletions and mass expiries write in ascending order. Such writes are appended
 * to an array (tail.ts), which costs a fifth as much as a hash table and is already sorted:
 *
 *   tail:   (7,0) (8,0) (8,1) (9,0)     each was the table's greatest key when it was written
 *   hashed: (2,0) (5,0)                 all other writes
 *
 * An *entry* is a key that was written. Entries are numbered in the order of their first write.
 *
 * Invariants: no key is in both. A tail that is not empty ends with the table's greatest key.
 */

import type { ScanBounds, Table } from '../../../include/kvstore.ts';
import { TABLE_COUNT, Table as Tables } from '../../../include/kvstore.ts';
import { keepShape } from '../../base/keep-shape.ts';
import { EntryIndex } from './entry-index.ts';
import type { PairCursor } from './pair-cursor.ts';
import type { SlabPool } from './slab-pool.ts';
import { hashKey, Records, type SharedRecords } from './slabs.ts';
import type { EntryOrder } from './sort-entries.ts';
import { type EntryWalk, NO_ENTRY, SortedEntries } from './sorted-entries.ts';
import { Tail, type TailWalk } from './tail.ts';

/**
 * Times that a table's greatest key must rise before it starts a tail, which every lookup then has
 * to search. A million keys in random order raise it about 14 times.
 */
export const RISES_BEFORE_TAIL = 64;

/** Initial capacity of a table, in entries. */
const ENTRIES_MIN = 128;

/** Whether the layers below have an entry's key. Their flushes do not change that. */
const Below = { Unknown: 0, Absent: 1, Present: 2 } as const;

/** The cost of counting an entry whose Below is known, as a part of one lookup. */
const KNOWN_ENTRY_LOOKUPS = 1 / 4;

/** One table of an overlay. */
export class OverlayTable {
  readonly #table: Table;
  readonly #records: Records;
  /** The address of each entry's newest record. */
  #addresses = new Int32Array(0);
  #count = 0;
  /** Indexes the entries that are not in the tail. */
  readonly #index: EntryIndex;
  /** A value of Below per entry. The first count allocates it. */
  #below = new Int32Array(0);
  readonly #order: EntryOrder;
  readonly #sorted: SortedEntries;
  readonly #tail: Tail;
  /** The entry with the greatest key, and how many entries have had that role. */
  #greatest = NO_ENTRY;
  #riseCount = 0;

  /** @param records the overlay's record storage */
  constructor(table: Table, records: Records) {
    this.#table = table;
    this.#records = records;
    const addressOf = (entry: number): number => this.#addresses[entry]!;
    this.#order = {
      compare: (entry, other) => records.compareKeys(addressOf(entry), addressOf(other)),
      compareKey: (entry, key) => records.compareKey(addressOf(entry), key),
      commonBytes: (entry, other) => records.commonBytes(addressOf(entry), addressOf(other)),
      wordAt: (entry, offset) => records.keyWordAt(addressOf(entry), offset),
      keyBytes: (entry) => records.keyBytesAt(addressOf(entry)),
    };
    this.#sorted = new SortedEntries(this.#order, (entry) => this.keyOf(entry));
    this.#tail = new Tail(this.#order);
    this.#index = new EntryIndex((entry, key) => records.hasKey(addressOf(entry), key));
  }

  /** How many keys were written. */
  get count(): number {
    return this.#count;
  }

  /** Returns the entry of a key, or NO_ENTRY if the key was not written. */
  find(key: Buffer): number {
    if (this.#tail.count > 0) {
      if (this.#isAboveAll(key)) return NO_ENTRY;
      const entry = this.#tail.find(key);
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
    if (this.#isAboveAll(key)) {
      this.#addGreatest(key, value);
      return;
    }
    const hash = hashKey(key);
    let entry = this.#index.find(key, hash);
    if (entry === NO_ENTRY) entry = this.#tail.find(key);
    if (entry === NO_ENTRY) this.#addToIndex(this.#addEntry(key, value), hash);
    else this.#rewrite(entry, key, value);
  }

  /** Appends cursors that together cover the entries within bounds. */
  pushCursors(bounds: ScanBounds, cursors: PairCursor[]): void {
    for (const walk of this.#walks(bounds)) {
      if (walk.entry !== NO_ENTRY) cursors.push(keepShape(new OverlayCursor(this, walk)));
    }
  }

  /**
   * Returns a key within ascending bounds before which neither the tail nor the index costs more to
   * count than `lookupsMax` lookups below, or undefined if neither does in all.
   */
  countLimit(bounds: ScanBounds, lookupsMax: number): Buffer | undefined {
    let first = NO_ENTRY;
    for (const walk of this.#walks(bounds)) {
      for (let cost = 0; cost < lookupsMax && walk.entry !== NO_ENTRY; walk.advance()) {
        cost += this.#below[walk.entry] ? KNOWN_ENTRY_LOOKUPS : 1;
      }
      if (walk.entry === NO_ENTRY) continue;
      if (first === NO_ENTRY || this.#order.compare(walk.entry, first) < 0) first = walk.entry;
    }
    return first === NO_ENTRY ? undefined : this.keyOf(first);
  }

  /**
   * Returns how much the entries within bounds add to, or subtract from, the count of the layers
   * below.
   *
   * @param isBelow whether those layers have a key; called once per entry until `clear`
   */
  countChange(bounds: ScanBounds, isBelow: (key: Buffer) => boolean): number {
    if (this.#below.length < this.#count) this.#below = grown(this.#below, this.#addresses.length);
    const below = this.#below;
    let change = 0;
    for (const walk of this.#walks(bounds)) {
      for (let { entry } = walk; entry !== NO_ENTRY; { entry } = walk) {
        below[entry] ||= isBelow(this.keyOf(entry)) ? Below.Present : Below.Absent;
        change += Number(!this.isDeletion(entry)) - Number(below[entry] === Below.Present);
        walk.advance();
      }
    }
    return change;
  }

  /** Removes all entries, and keeps the memory for reuse. */
  clear(): void {
    this.#index.clear();
    this.#below.fill(Below.Unknown);
    this.#count = 0;
    this.#sorted.clear();
    this.#tail.clear();
    this.#greatest = NO_ENTRY;
    this.#riseCount = 0;
  }

  #walks(bounds: ScanBounds): (EntryWalk | TailWalk)[] {
    const walks: (EntryWalk | TailWalk)[] = [];
    if (this.#tail.count > 0) walks.push(keepShape(this.#tail.walk(bounds)));
    if (this.#index.count > 0) walks.push(keepShape(this.#sorted.walk(bounds)));
    return walks;
  }

  #isAboveAll(key: Buffer): boolean {
    return this.#greatest === NO_ENTRY || this.#order.compareKey(this.#greatest, key) < 0;
  }

  #addGreatest(key: Buffer, value: Buffer | undefined): void {
    this.#greatest = this.#addEntry(key, value);
    this.#riseCount += 1;
    const isAscending = this.#table === Tables.Revisions || this.#riseCount > RISES_BEFORE_TAIL;
    if (isAscending) this.#tail.push(this.#greatest, key);
    else this.#addToIndex(this.#greatest, hashKey(key));
  }

  #addToIndex(entry: number, hash: number): void {
    this.#index.add(entry, hash);
    this.#sorted.add(entry);
  }

  #addEntry(key: Buffer, value: Buffer | undefined): number {
    const entry = this.#count;
    if (entry === this.#addresses.length) {
      this.#addresses = grown(this.#addresses, Math.max(ENTRIES_MIN, 2 * entry));
    }
    this.#addresses[entry] = this.#records.add(this.#table, key, value);
    this.#count += 1;
    return entry;
  }

  #rewrite(entry: number, key: Buffer, value: Buffer | undefined): void {
    this.#records.markStale(this.#addresses[entry]!);
    this.#addresses[entry] = this.#records.add(this.#table, key, value);
  }
}

function grown(numbers: Int32Array<ArrayBuffer>, length: number): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(length);
  larger.set(numbers);
  return larger;
}

/** Adapts an iterator over a table's entries to a cursor over pairs. */
class OverlayCursor implements PairCursor {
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

  advance(): void {
    this.#walk.advance();
    this.#settle();
  }

  close(): void {}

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
