/**
 * Implements ByteMap as up to two in-memory overlays on a durable base.
 *
 *   active   the writes since the last flush began; new writes go here
 *   frozen   the writes of the flush in flight
 *   base     the writes of completed flushes
 *
 * A read checks the layers in this order. Keys that are too long for the base are split into pieces
 * (long-keys.ts), which are stored as ordinary pairs.
 *
 * The base commits infrequently, with full durability and off the event loop. The write-ahead log
 * makes each write durable: after a crash, acknowledged writes that the base lacks are replayed.
 */

import {
  type ByteMap,
  type ByteMapSnapshot,
  type PartialCount,
  type ScanBounds,
  Table,
  type VisitPair,
} from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { Droppable } from '../../base/droppable-memory.ts';
import type { MapBase } from './base.ts';
import { boundsOfWhole, getLong, hasLongKeys, isLong, writeLong } from './long-keys.ts';
import { Overlay } from './overlay.ts';
import {
  ALL_PAIRS,
  isEmptyRange,
  mergePairs,
  type PairCursor,
  type VisitDeleted,
} from './pair-cursor.ts';
import { countLong, LongKeyCursor } from './piece-walk.ts';
import { SlabPool } from './slab-pool.ts';
import { NO_ENTRY } from './sorted-entries.ts';

/** Looking up one overlay entry in the base costs as much as counting this many keys there. */
const COUNTS_PER_ENTRY = 32;

/** Creates a map on top of `base`, and takes ownership of it. */
export function createLayeredMap(base: MapBase): ByteMap {
  const map = new LayeredMap(base);
  return {
    get: (table, key) => (isLong(key) ? getLong(map, table, key) : map.get(table, key)),
    borrow: (table, key) => (isLong(key) ? getLong(map, table, key) : map.get(table, key, true)),
    put: (table, key, value) =>
      isLong(key) ? writeLong(map, table, key, value) : map.write(table, key, value),
    delete: (table, key) =>
      isLong(key) ? writeLong(map, table, key, undefined) : map.write(table, key, undefined),
    scan: (table, bounds, visit, visitDeleted) => map.scan(table, bounds, visit, visitDeleted),
    count: (table, bounds) => map.countSome(table, bounds, Number.POSITIVE_INFINITY).count,
    countSome: (table, bounds, countMax) => map.countSome(table, bounds, countMax),
    readAhead: (table, bounds, bytesMax) => base.readAhead(table, bounds, bytesMax),
    prefetch: (table, keys, purpose) =>
      base.prefetch(
        table,
        keys.filter((key) => key.length > 0 && !isLong(key)),
        purpose,
      ),
    isReadingFromDisk: () => base.isReadingFromDisk(),
    unflushedBytes: () => map.unflushedBytes,
    flush: () => map.flush(),
    snapshot: () => map.snapshot(),
    size: () => base.size(),
    tableSizes: () => base.tableSizes(),
    lastCommitMs: () => base.lastCommitMs(),
    defragment: (control) => base.defragment(control),
    corruption: () => base.corruption(),
    scrub: (bytesMax) => base.scrub(bytesMax),
    isVerified: () => base.isVerified(),
    recordCorruption: (what) => base.recordCorruption(what),
    isOpen: () => !map.isClosed,
    close: () => map.close(),
  };
}

class LayeredMap {
  readonly #base: MapBase;
  readonly #slabs = new SlabPool();
  #active = new Overlay(this.#slabs);
  #frozen: Overlay | undefined;
  /** At most one empty overlay, to be reused as the next active one. */
  readonly #spare: Droppable<Overlay[]> = new Droppable(() => []);
  /** The flush in flight. A failed flush is never cleared. */
  #flushing: Promise<void> | undefined;
  /** Whether the base has long keys; undefined if not checked since the last commit. */
  #baseHasLongKeys: boolean | undefined;
  #scans = 0;
  isClosed = false;

  constructor(base: MapBase) {
    this.#base = base;
  }

  get unflushedBytes(): number {
    return this.#active.sizeBytes;
  }

  get(table: Table, key: Buffer, borrows = false): Buffer | undefined {
    const active = this.#active.tables[table]!;
    if (active.count > 0) {
      const entry = active.find(key);
      if (entry !== NO_ENTRY) return active.valueOf(entry);
    }
    const frozen = this.#frozen?.tables[table];
    if (frozen !== undefined && frozen.count > 0) {
      const entry = frozen.find(key);
      if (entry !== NO_ENTRY) return frozen.valueOf(entry);
    }
    return borrows ? this.#base.borrow(table, key) : this.#base.get(table, key);
  }

  write(table: Table, key: Buffer, value: Buffer | undefined): void {
    assert(this.#scans === 0, 'the map is not modified during a scan');
    assert(!this.isClosed, 'a closed map is not modified');
    this.#active.write(table, key, value);
  }

  scan(table: Table, bounds: ScanBounds, visit: VisitPair, visitDeleted?: VisitDeleted): void {
    if (isEmptyRange(bounds)) return;
    const long = this.#hasLongKeys(table) ? new LongKeyCursor(this, table, bounds) : undefined;
    const cursors = this.#wholeCursors(table, boundsOfWhole(bounds));
    if (long?.key !== undefined) cursors.push(long);
    this.#scans += 1;
    try {
      mergePairs(cursors, bounds.reverse, visit, visitDeleted);
    } finally {
      this.#scans -= 1;
    }
  }

  countSome(table: Table, bounds: ScanBounds, countMax: number): PartialCount {
    const whole = this.#countWhole(table, boundsOfWhole(bounds), countMax);
    if (isEmptyRange(bounds) || !this.#hasLongKeys(table)) return whole;
    const { from } = bounds;
    const within = { from, to: whole.rest ?? bounds.to, reverse: false };
    const { count, rest } = countLong(this, table, within, countMax / COUNTS_PER_ENTRY);
    if (rest === undefined) return { count: whole.count + count, rest: whole.rest };
    const below = boundsOfWhole({ from, to: rest, reverse: false });
    return { count: this.#countWhole(table, below, Number.POSITIVE_INFINITY).count + count, rest };
  }

  /** Counts the keys that are stored whole, that is, all but the long keys. */
  #countWhole(table: Table, bounds: ScanBounds | undefined, countMax: number): PartialCount {
    if (bounds === undefined || isEmptyRange(bounds)) return { count: 0, rest: undefined };
    const upTo = (key: Buffer | undefined): ScanBounds => {
      return { from: bounds.from, to: key ?? bounds.to, reverse: false };
    };
    const active = this.#active.tables[table]!;
    const frozen = this.#frozen?.tables[table];
    const lookupsMax = Math.max(1, countMax / COUNTS_PER_ENTRY);
    let rest = active.countLimit(upTo(undefined), lookupsMax);
    rest = frozen?.countLimit(upTo(rest), lookupsMax) ?? rest;
    const inBase = this.#base.countSome(table, upTo(rest), countMax);
    rest = inBase.rest ?? rest;
    const isInBase = (key: Buffer): boolean => this.#base.has(table, key);
    const isBelowActive = (key: Buffer): boolean => {
      const entry = frozen?.find(key) ?? NO_ENTRY;
      return entry === NO_ENTRY ? isInBase(key) : !frozen!.isDeletion(entry);
    };
    const frozenChange = frozen?.countChange(upTo(rest), isInBase) ?? 0;
    const count = inBase.count + frozenChange + active.countChange(upTo(rest), isBelowActive);
    return { count, rest };
  }

  flush(): Promise<void> {
    if (this.#flushing !== undefined) return this.#flushing.then(() => this.flush());
    if (this.#active.isEmpty) return Promise.resolve();
    const frozen = this.#active;
    this.#frozen = frozen;
    this.#active = this.#spare.value.pop() ?? new Overlay(this.#slabs);
    this.#flushing = this.#base.write(frozen.share()).then(() => {
      this.#base.refresh();
      this.#baseHasLongKeys = undefined;
      this.#frozen = undefined;
      frozen.clear();
      this.#spare.value.push(frozen);
      this.#flushing = undefined;
    });
    return this.#flushing;
  }

  async snapshot(): Promise<ByteMapSnapshot> {
    await this.flush();
    return withLongKeys(this.#base.snapshot());
  }

  async close(): Promise<void> {
    this.isClosed = true;
    // A failed flush has already reported its error. Close the base regardless.
    await this.#flushing?.catch(() => {});
    await this.#base.close();
  }

  /** Returns whether a table may have long keys, so that scans can skip them if there are none. */
  #hasLongKeys(table: Table): boolean {
    if (table === Table.LongKeys) return false;
    if (this.#active.tables[Table.LongKeys]!.count > 0 || this.#baseHasLongKeys === true)
      return true;
    if (this.#frozen !== undefined && this.#frozen.tables[Table.LongKeys]!.count > 0) return true;
    if (this.#baseHasLongKeys === undefined) {
      const cursor = this.#base.cursor(Table.LongKeys, ALL_PAIRS);
      this.#baseHasLongKeys = cursor.key !== undefined;
      cursor.close();
    }
    return this.#baseHasLongKeys;
  }

  #wholeCursors(table: Table, bounds: ScanBounds | undefined): PairCursor[] {
    if (bounds === undefined || isEmptyRange(bounds)) return [];
    const cursors: PairCursor[] = [];
    this.#active.tables[table]!.pushCursors(bounds, cursors);
    this.#frozen?.tables[table]?.pushCursors(bounds, cursors);
    cursors.push(this.#base.cursor(table, bounds));
    return cursors;
  }
}

/** Wraps a snapshot so that long keys appear in their own tables, in key order. */
function withLongKeys(view: ByteMapSnapshot): ByteMapSnapshot {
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
