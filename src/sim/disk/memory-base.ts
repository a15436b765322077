/**
 * An in-memory MapBase and StoreLocation: the disk of the simulator and of tests. Flushed data
 * outlives the maps on top of it. A crash loses everything else, including the flush in flight.
 */

import {
  type BulkLoad,
  type ByteMap,
  type ByteMapSnapshot,
  FLUSH_BYTES,
  type ScanBounds,
  type StoreCorruption,
  type StoreLocation,
  type StoreSize,
  TABLE_COUNT,
  type Table,
  type TableSize,
} from '../../../include/kvstore.ts';
import { countBefore } from '../../base/bisect.ts';
import { CorruptionTracker, checksumOf } from '../../kvstore/lmdb/checksum.ts';
import type { MapBase } from '../../kvstore/map/base.ts';
import { createLayeredMap } from '../../kvstore/map/layered-map.ts';
import {
  ALL_PAIRS,
  isEmptyRange,
  mergePairs,
  type PairCursor,
} from '../../kvstore/map/pair-cursor.ts';
import type { SharedRecords } from '../../kvstore/map/slabs.ts';
import { visitSortedRecords } from '../../kvstore/map/sorted-records.ts';

/** The flushed contents of one map. */
type Tables = readonly MemoryTable[];
type MemoryPair = { readonly key: Buffer; readonly value: Buffer; readonly checksum: number };

/** An immutable table. A flush creates a new one. */
class MemoryTable {
  readonly pairs: ReadonlyMap<string, MemoryPair>;
  #keys: readonly string[] | undefined;
  #sizeBytes: number | undefined;

  constructor(pairs: ReadonlyMap<string, MemoryPair>) {
    this.pairs = pairs;
  }

  /** The keys in order, sorted lazily. */
  get keys(): readonly string[] {
    this.#keys ??= [...this.pairs.keys()].sort();
    return this.#keys;
  }

  /** The total size of all keys and values, computed lazily. */
  get sizeBytes(): number {
    if (this.#sizeBytes !== undefined) return this.#sizeBytes;
    let sizeBytes = 0;
    for (const { key, value } of this.pairs.values()) sizeBytes += key.length + value.length;
    this.#sizeBytes = sizeBytes;
    return sizeBytes;
  }
}

/** The contents of a location, which survive crashes. */
type MemoryDisk = { current: Tables; incoming: Tables | undefined };

/** An in-memory StoreLocation with fault injection. */
export type MemoryLocation = StoreLocation & {
  /** Discards all unflushed data. Flushes of maps opened before the crash never resolve. */
  readonly crash: () => void;
  /**
   * Flips a bit in a stored value, or in its key if the value is empty.
   * @param below returns a random integer in [0, bound)
   * @returns the corrupted table, or undefined if the store is empty
   */
  readonly rot: (below: (bound: number) => number) => Table | undefined;
  /** Returns the current contents of the disk. */
  readonly save: () => Tables;
  /** Replaces the contents of the disk, by default with empty tables. No map may be open. */
  readonly load: (tables?: Tables) => void;
};

/** Pairs per read-ahead, whatever their size, so that a small store has several windows. */
const WINDOW_PAIRS = 16;

/** How a base behaves when its pages are not cached. */
type DiskReads = Pick<MapBase, 'isReadingFromDisk' | 'prefetch'>;

const NO_DISK_READS: DiskReads = { isReadingFromDisk: () => false, prefetch: async () => {} };

/** Options of an in-memory location. */
export type MemoryLocationOptions = {
  /** Simulates flush latency. By default a flush completes in the next microtask. */
  readonly flushDelay?: () => Promise<void>;
  /** Simulates reads from disk. By default everything is in memory. */
  readonly reads?: DiskReads;
  /** Whether record checksums are verified. Defaults to true. */
  readonly checksSeals?: boolean;
};

const NO_TABLES: Tables = Array.from({ length: TABLE_COUNT }, () => new MemoryTable(new Map()));

/** Creates an empty in-memory location. */
export function createMemoryLocation(options: MemoryLocationOptions = {}): MemoryLocation {
  const disk: MemoryDisk = { current: NO_TABLES, incoming: undefined };
  const flushDelay = options.flushDelay ?? (() => Promise.resolve());
  const { checksSeals = true, reads = NO_DISK_READS } = options;
  let crashCount = 0;
  /** The bases that currently read the disk. */
  let bases: MemoryBase[] = [];
  /** Creates a base over one of the disk's maps. It can write only until the next crash. */
  const createBase = (which: keyof MemoryDisk): MapBase => {
    const crashCountAtOpen = crashCount;
    const isAlive = () => crashCountAtOpen === crashCount;
    const load = () => disk[which] ?? NO_TABLES;
    const store = (tables: Tables) => {
      disk[which] = tables;
    };
    const base = new MemoryBase(load, store, flushDelay, isAlive, reads);
    if (!checksSeals) base.tracker.check = () => {};
    bases = [...bases.filter((other) => other.isOpen), base];
    return base;
  };
  return {
    path: 'in memory',
    open: async () => {
      disk.incoming = undefined;
      return createLayeredMap(createBase('current'));
    },
    createIncoming: async () => {
      disk.incoming = NO_TABLES;
      return bulkLoadOf(createLayeredMap(createBase('incoming')));
    },
    discardIncoming: async () => {
      disk.incoming = undefined;
    },
    installIncoming: async () => {
      disk.current = disk.incoming ?? disk.current;
      disk.incoming = undefined;
    },
    save: () => disk.current,
    load: (tables = NO_TABLES) => {
      disk.current = tables;
      disk.incoming = undefined;
    },
    crash: () => {
      crashCount += 1;
    },
    rot: (below) => {
      const filled = disk.current.flatMap(({ pairs }, table) => (pairs.size > 0 ? [table] : []));
      if (filled.length === 0) return undefined;
      const table = filled[below(filled.length)]! as Table;
      disk.current = disk.current.map((one, slot) =>
        slot === table ? withFlippedBit(one, below) : one,
      );
      for (const base of bases) base.refresh();
      return table;
    },
  };
}

/** Implements BulkLoad with a map's ordinary puts and flushes. */
function bulkLoadOf(map: ByteMap): BulkLoad {
  const lastKeys = new Map<Table, Buffer>();
  return {
    put: (table, key, value) => {
      const last = lastKeys.get(table);
      if (last !== undefined && key.compare(last) <= 0) return false;
      lastKeys.set(table, Buffer.from(key));
      map.put(table, key, value);
      return true;
    },
    settle: () => (map.unflushedBytes() < FLUSH_BYTES ? Promise.resolve() : map.flush()),
    end: async () => {
      await map.flush();
      return map;
    },
    close: map.close,
  };
}

class MemoryBase implements MapBase {
  readonly #load: () => Tables;
  readonly #store: (tables: Tables) => void;
  readonly #flushDelay: () => Promise<void>;
  readonly #isAlive: () => boolean;
  readonly isReadingFromDisk: MapBase['isReadingFromDisk'];
  readonly prefetch: MapBase['prefetch'];
  readonly tracker = new CorruptionTracker('in memory');
  isOpen = true;
  #view: MemoryView;

  constructor(
    load: () => Tables,
    store: (tables: Tables) => void,
    flushDelay: () => Promise<void>,
    isAlive: () => boolean,
    reads: DiskReads,
  ) {
    this.isReadingFromDisk = reads.isReadingFromDisk;
    this.prefetch = reads.prefetch;
    this.#load = load;
    this.#store = store;
    this.#flushDelay = flushDelay;
    this.#isAlive = isAlive;
    this.#view = new MemoryView(load(), this.tracker);
  }

  readonly get: MapBase['get'] = (table, key) => this.#view.get(table, key);
  readonly borrow: MapBase['borrow'] = this.get;
  readonly has: MapBase['has'] = (table, key) => this.#view.has(table, key);
  readonly cursor: MapBase['cursor'] = (table, bounds) => this.#view.cursor(table, bounds);

  readonly countSome: MapBase['countSome'] = (table, bounds, countMax) => {
    let count = 0;
    let rest: Buffer | undefined;
    this.#view.scan(table, bounds, (key) => {
      if (count >= countMax && count > 0) rest = key;
      else count += 1;
      return rest === undefined;
    });
    return { count, rest };
  };

  readonly readAhead: MapBase['readAhead'] = async (table, bounds) =>
    this.#view.keyAt(table, bounds, WINDOW_PAIRS);

  readonly write = async (records: SharedRecords): Promise<void> => {
    await this.#flushDelay();
    if (!this.#isAlive()) await new Promise<void>(() => {});
    this.#store(applyWrites(this.#load(), records));
  };

  readonly refresh = (): void => {
    this.#view = new MemoryView(this.#load(), this.tracker);
  };

  readonly snapshot = (): ByteMapSnapshot => new MemoryView(this.#load(), this.tracker);

  readonly corruption = (): StoreCorruption | undefined => this.tracker.first;
  /** Reads everything in one step. */
  readonly scrub: MapBase['scrub'] = async () => {
    for (let table = 0; table < TABLE_COUNT; table += 1)
      this.#view.scan(table as Table, ALL_PAIRS, () => true);
    return { readBytes: this.size().dbSizeBytes, isDone: true };
  };

  /** No scrub is due at a start, so that reads meet the corruption that a simulator injects. */
  readonly isVerified = (): boolean => true;
  readonly recordCorruption = (what: string): StoreCorruption => this.tracker.corruption(what);

  readonly tableSizes = (): readonly TableSize[] => this.snapshot().sizes;

  readonly size = (): StoreSize => {
    const sizeBytes = this.#load().reduce((sum, table) => sum + table.sizeBytes, 0);
    return { dbSizeBytes: sizeBytes, dbSizeInUseBytes: sizeBytes };
  };

  readonly lastCommitMs = (): number => 0;

  /** Memory has no free pages to return. */
  readonly defragment = async (): Promise<void> => {};

  readonly close = async (): Promise<void> => {
    this.isOpen = false;
  };
}

/** Returns a copy of the table with one bit of a random record flipped. */
function withFlippedBit({ pairs }: MemoryTable, below: (bound: number) => number): MemoryTable {
  const [text, { key, value, checksum }] = [...pairs][below(pairs.size)]!;
  const flip = (bytes: Buffer): Buffer => {
    const flipped = Buffer.from(bytes);
    flipped[below(bytes.length)]! ^= 1 << below(8);
    return flipped;
  };
  const pair =
    value.length > 0 ? { key, value: flip(value), checksum } : { key: flip(key), value, checksum };
  return new MemoryTable(new Map([...pairs, [text, pair]]));
}

function applyWrites(tables: Tables, records: SharedRecords): Tables {
  const changed = new Map<Table, Map<string, MemoryPair>>();
  visitSortedRecords(records, (table, key, value) => {
    const pairs = changed.getOrInsertComputed(table, () => new Map(tables[table]!.pairs));
    const copy = Buffer.from(key);
    const text = copy.toString('latin1');
    if (value === undefined) pairs.delete(text);
    else {
      const checksum = checksumOf(table, key, value);
      pairs.set(text, { key: copy, value: Buffer.from(value), checksum });
    }
  });
  return tables.map((table, slot) => {
    const pairs = changed.get(slot as Table);
    return pairs === undefined ? table : new MemoryTable(pairs);
  });
}

/** A point-in-time view of the tables. */
class MemoryView implements ByteMapSnapshot {
  readonly #tables: Tables;
  readonly #tracker: CorruptionTracker;

  constructor(tables: Tables, tracker: CorruptionTracker) {
    this.#tables = tables;
    this.#tracker = tracker;
  }

  get sizes(): readonly TableSize[] {
    return this.#tables.map(({ pairs, sizeBytes }) => ({ pairCount: pairs.size, sizeBytes }));
  }

  readonly get = (table: Table, key: Buffer): Buffer | undefined => {
    const pair = this.#tables[table]!.pairs.get(key.toString('latin1'));
    if (pair !== undefined) this.#tracker.check(table, key, pair.value, pair.checksum);
    return pair?.value;
  };

  readonly has = (table: Table, key: Buffer): boolean =>
    this.#tables[table]!.pairs.has(key.toString('latin1'));

  readonly cursor = (table: Table, bounds: ScanBounds): PairCursor => {
    const check = ({ key, value, checksum }: MemoryPair): void =>
      this.#tracker.check(table, key, value, checksum);
    return new MemoryCursor(this.#tables[table]!, bounds, check);
  };

  readonly scan: ByteMapSnapshot['scan'] = (table, bounds, visit) => {
    if (isEmptyRange(bounds)) return;
    mergePairs([this.cursor(table, bounds)], bounds.reverse, visit);
  };

  readonly close = (): void => {};

  /** Returns the key at an offset within bounds. Like a fetch of pages, it verifies no record. */
  keyAt(table: Table, bounds: ScanBounds, offset: number): Buffer | undefined {
    if (isEmptyRange(bounds)) return undefined;
    const cursor = new MemoryCursor(this.#tables[table]!, bounds, () => {});
    for (let left = offset; left > 0 && cursor.key !== undefined; left -= 1) cursor.advance();
    return cursor.key;
  }
}

/** Iterates over a sorted array of keys, forward or in reverse. */
class MemoryCursor implements PairCursor {
  key: Buffer | undefined;
  value: Buffer | undefined;
  readonly #table: MemoryTable;
  readonly #check: (pair: MemoryPair) => void;
  readonly #step: number;
  readonly #endSlot: number;
  #slot: number;

  constructor(table: MemoryTable, bounds: ScanBounds, check: (pair: MemoryPair) => void) {
    this.#table = table;
    this.#check = check;
    const from = slotOf(table.keys, bounds.from);
    const to = bounds.to === undefined ? table.keys.length : slotOf(table.keys, bounds.to);
    this.#step = bounds.reverse ? -1 : 1;
    this.#slot = bounds.reverse ? to - 1 : from;
    this.#endSlot = bounds.reverse ? from - 1 : to;
    this.#loadPair();
  }

  advance(): void {
    this.#slot += this.#step;
    this.#loadPair();
  }

  close(): void {}

  #loadPair(): void {
    const text = this.#slot === this.#endSlot ? undefined : this.#table.keys[this.#slot];
    const pair = text === undefined ? undefined : this.#table.pairs.get(text);
    if (pair !== undefined) this.#check(pair);
    this.key = pair?.key;
    this.value = pair?.value;
  }
}

/** Returns the index of the first key that is greater than or equal to `key`. */
function slotOf(keys: readonly string[], key: Buffer): number {
  return countBefore(keys, key.toString('latin1'), (each, text) => each < text);
}
