/**
 * The durable base on LMDB: one file, with one copy-on-write B+tree per table.
 *
 * A writer thread (lmdb/writer.ts) commits each overlay as one LMDB transaction. It copies keys and
 * values into pages, writes the pages, calls fdatasync, and then writes the meta page through a
 * descriptor opened with O_DSYNC. `overlappingSync` and `noSync` are off: both commit before they
 * sync, so a power failure could leave a meta page that points to unwritten pages.
 *
 * Reads use one read transaction, which only `refresh` renews, so the visible data never changes
 * during a count or a scan. Values are copied out of LMDB's shared buffer, unless borrowed.
 *
 * Every record has a checksum (checksum.ts). A checksum mismatch or an LMDB read error is thrown as
 * StoreCorruption. A miss and the bounds of a range are verified too (gaps.ts).
 *
 * Limits: keys of 1 to WHOLE_KEY_BYTES_MAX bytes.
 */

import type { RangeOptions, Transaction } from 'lmdb';
import {
  type ByteMapSnapshot,
  type PartialCount,
  type ScanBounds,
  StoreCorruption,
  StoreError,
  type StoreSize,
  Table,
  type TableSize,
} from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { createSystemClock } from '../../base/clock.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { keepShape } from '../../base/keep-shape.ts';
import type { MapBase } from '../map/base.ts';
import { copyFrom } from '../map/copy-from.ts';
import { isEmptyRange, type PairCursor } from '../map/pair-cursor.ts';
import type { SharedRecords } from '../map/slabs.ts';
import { checkMapGrowth } from './address-space.ts';
import { CHECKSUM_BYTES, CorruptionTracker } from './checksum.ts';
import { fetchPages } from './fetch-pages.ts';
import { queueKeys } from './fetch-queue.ts';
import { checkSameFile, identifyFile } from './file-identity.ts';
import { Gaps, startOf } from './gaps.ts';
import { PageFaults } from './page-faults.ts';
import { MDB_CORRUPTED, META_PAGES } from './pages.ts';
import { type FullDiskRetry, reserve, transactionBytesMax } from './preallocate.ts';
import { type LmdbTrees, storedChecksum, TREE_NAMES, type Tree } from './trees.ts';
import { Walks } from './walks.ts';
import { estimateFlushBytes, needsWriteBack, withWriteBack } from './write-back.ts';
import { LmdbWriter } from './writer.ts';

/** A probe of a count costs about as much as skipping this many keys, so it skips no fewer. */
const COUNT_PROBE_KEYS_MIN = 64;

/**
 * LMDB error codes (lmdb.h) that mean corrupt pages during a write: page not found, corrupted, not
 * an LMDB file, bad transaction, unexpected problem. Any other error is treated as a disk failure.
 */
const CORRUPT_PAGE_CODES: ReadonlySet<number> = new Set([
  -30_797,
  MDB_CORRUPTED,
  -30_793,
  -30_782,
  -30_779,
]);

/** A cursor that also has the verified checksum of its record. */
type StoredCursor = PairCursor & { readonly checksum: number };

const NO_PAIRS: StoredCursor = {
  key: undefined,
  value: undefined,
  checksum: 0,
  advance() {},
  close() {},
};

/** A base on one file. replaceable-base.ts adds defragmentation. */
export type LmdbFileBase = Omit<MapBase, 'cursor' | 'defragment' | 'isVerified' | 'close'> & {
  readonly cursor: (table: Table, bounds: ScanBounds) => StoredCursor;
  /** @param onUnused runs when nothing reads or writes the file any more, before it is unmapped */
  readonly close: (onUnused?: () => Promise<void>) => Promise<void>;
};

/**
 * Creates a base on an open file, and takes ownership of the file.
 *
 * @param path the file's path; LMDB keeps its lock file next to it
 * @param retryOnFullDisk the retry policy for a full disk
 */
export function createLmdbBase(
  path: string,
  file: LmdbTrees,
  retryOnFullDisk: FullDiskRetry,
  corruptions: CorruptionTracker = new CorruptionTracker(path),
): LmdbFileBase {
  assert(file.hasChecksums, 'a store file without checksums is rewritten before use');
  return new LmdbBase(path, file, retryOnFullDisk, corruptions);
}

class LmdbBase implements LmdbFileBase {
  readonly #path: string;
  readonly #identity: string | undefined;
  readonly #file: LmdbTrees;
  readonly #retryOnFullDisk: FullDiskRetry;
  readonly #corruptions: CorruptionTracker;
  readonly #pageBytes: number;
  readonly #faults = new PageFaults(createSystemClock());
  #view: View;
  #size: StoreSize = { dbSizeBytes: 0, dbSizeInUseBytes: 0 };
  /** #size is cached until the next refresh, because LMDB's statistics cost as much as 50 puts. */
  #isSizeCurrent = false;
  #tableSizes: readonly TableSize[];
  /** The size of LMDB's memory map; updated with #size. */
  #mapBytes = 0;
  /** The size of the Revisions table; updated with #size. */
  #revisionsBytes = 0;
  /** Prefetches in flight on other threads. */
  readonly #prefetches = new Set<Promise<unknown>>();
  /** Started by the first write or scrub, because a read-only store needs no writer. */
  #writer: LmdbWriter | undefined;
  #isWriting = false;
  #lastCommitMs = 0;

  constructor(
    path: string,
    file: LmdbTrees,
    retryOnFullDisk: FullDiskRetry,
    corruptions: CorruptionTracker,
  ) {
    this.#path = path;
    this.#identity = identifyFile(path);
    this.#retryOnFullDisk = retryOnFullDisk;
    this.#file = file;
    this.#corruptions = corruptions;
    this.#view = this.#openView();
    this.#pageBytes = readNumber(file.root.getStats(), ['root', 'pageSize']);
    this.#tableSizes = this.#measureTables();
    this.#measure();
  }

  readonly get: MapBase['get'] = (table, key) => {
    this.#faults.countLookup();
    return this.#view.get(table, key);
  };

  readonly borrow: MapBase['borrow'] = (table, key) => {
    this.#faults.countLookup();
    return this.#view.borrow(table, key);
  };

  readonly has = (table: Table, key: Buffer): boolean => {
    this.#faults.countLookup();
    return this.#view.has(table, key);
  };

  readonly cursor = (table: Table, bounds: ScanBounds): StoredCursor => {
    // A list of cached values makes no other lookup, and must still show that the faults are over.
    this.#faults.countLookup();
    return this.#view.cursor(table, bounds);
  };

  readonly countSome = (table: Table, bounds: ScanBounds, countMax: number): PartialCount => {
    this.#faults.countLookup();
    return this.#view.countSome(table, bounds, countMax);
  };

  readonly readAhead: MapBase['readAhead'] = (table, bounds, bytesMax) =>
    fetchPages(this.#path, TREE_NAMES.get(table)!, bounds, bytesMax);

  readonly prefetch: MapBase['prefetch'] = async (table, keys, purpose) => {
    const tree = this.#file.trees[table]!;
    const prefetching = queueKeys(purpose, keys, (batch) => tree.prefetch(batch));
    this.#prefetches.add(prefetching);
    await prefetching;
    this.#prefetches.delete(prefetching);
  };

  readonly isReadingFromDisk = this.#faults.areFrequent;

  readonly write = async (records: SharedRecords): Promise<void> => {
    // The space that a commit reserves is computed from the file's size after the previous one.
    assert(!this.#isWriting, 'one transaction is written at a time');
    this.#isWriting = true;
    try {
      this.#lastCommitMs = await this.#commit(records);
    } catch (cause) {
      if (cause instanceof StoreError) throw cause;
      const text = messageOf(cause);
      if (isLmdbError(cause) && CORRUPT_PAGE_CODES.has(cause.code))
        throw this.#corruptions.corruption(text, cause);
      const remedy = 'free some space or check the disk, then restart';
      const message = `cannot write the store ${this.#path}: ${text}; ${remedy}`;
      throw new StoreError(message, this.#path, { cause });
    } finally {
      this.#isWriting = false;
    }
  };

  readonly refresh = (): void => {
    const last = this.#view;
    this.#view = this.#openView();
    this.#isSizeCurrent = false;
    keepShape(last).close();
  };

  readonly snapshot = (): ByteMapSnapshot => {
    const view = this.#openView();
    // As of the transaction that was just opened.
    view.sizes = this.tableSizes();
    return view;
  };

  readonly tableSizes = (): readonly TableSize[] => {
    this.#tableSizes = this.#unlessFailed(() => this.#measureTables(), this.#tableSizes);
    return this.#tableSizes;
  };

  readonly size = (): StoreSize =>
    this.#isSizeCurrent ? this.#size : this.#unlessFailed(() => this.#measure(), this.#size);

  readonly lastCommitMs = (): number => this.#lastCommitMs;
  readonly corruption = (): StoreCorruption | undefined => this.#corruptions.first;
  readonly recordCorruption = (what: string): StoreCorruption => this.#corruptions.corruption(what);

  readonly scrub: MapBase['scrub'] = async (bytesMax) => {
    assert(!this.#isWriting, 'no write runs during a step of a scrub');
    this.#writer ??= await new LmdbWriter(this.#path).started();
    return this.#writer.scrub(bytesMax).catch((cause: unknown) => {
      throw asCorruption(cause, this.#corruptions);
    });
  };

  readonly close: LmdbFileBase['close'] = async (onUnused) => {
    this.#view.close();
    await Promise.all(this.#prefetches);
    await this.#writer?.close();
    await onUnused?.();
    await this.#file.root.close();
  };

  /**
   * Checks address space and reserves disk space first, because LMDB must not run out of either.
   * @returns the commit's milliseconds
   */
  async #commit(records: SharedRecords): Promise<number> {
    const { count, sizeBytes, tailBytes } = records;
    const { dbSizeBytes, dbSizeInUseBytes } = this.#measure();
    const addedBytes = transactionBytesMax(
      this.#pageBytes,
      dbSizeInUseBytes,
      count,
      sizeBytes,
      tailBytes,
    );
    const endBytes = dbSizeBytes + addedBytes;
    checkMapGrowth(this.#path, this.#mapBytes, endBytes);
    await this.#retryOnFullDisk(async () => {
      checkSameFile(this.#path, this.#identity);
      await reserve(this.#path, endBytes);
      this.#writer ??= await new LmdbWriter(this.#path).started();
    });
    const revisionsBytes = this.#revisionsBytes;
    const otherBytes = dbSizeInUseBytes - revisionsBytes;
    const use = { pageBytes: this.#pageBytes, revisionsBytes, otherBytes };
    const write = (): Promise<number> => this.#writer!.write(records);
    const isLarge = needsWriteBack(estimateFlushBytes(use, records));
    return isLarge ? withWriteBack(this.#path, write) : write();
  }

  #measureTables(): readonly TableSize[] {
    return this.#file.trees.map((tree) => {
      const stats: unknown = tree.getStats();
      const sizeBytes = treePages(stats, []) * readNumber(stats, ['pageSize']);
      return { pairCount: readNumber(stats, ['entryCount']), sizeBytes };
    });
  }

  #measure(): StoreSize {
    if (this.#isSizeCurrent) return this.#size;
    const stats: unknown = this.#file.root.getStats();
    const pageBytes = this.#pageBytes;
    this.#mapBytes = readNumber(stats, ['mapSize']);
    const pages = readNumber(stats, ['lastPageNumber']) + 1;
    let usedPages = META_PAGES + treePages(stats, ['root']) + treePages(stats, ['free']);
    const tablePages = this.#file.trees.map((tree) => treePages(tree.getStats(), []));
    for (const count of tablePages) usedPages += count;
    this.#revisionsBytes = tablePages[Table.Revisions]! * pageBytes;
    this.#size = { dbSizeBytes: pages * pageBytes, dbSizeInUseBytes: usedPages * pageBytes };
    this.#isSizeCurrent = true;
    return this.#size;
  }

  /**
   * A read that meets a corrupt page fails its transaction, and LMDB's statistics with it. The
   * member must still report its status until it is repaired.
   */
  #unlessFailed<T>(measure: () => T, last: T): T {
    try {
      return measure();
    } catch (cause) {
      if (asCorruption(cause, this.#corruptions) instanceof StoreCorruption) return last;
      throw cause;
    }
  }

  #openView(): View {
    this.#file.root.resetReadTxn();
    return new View(this.#file, this.#file.root.useReadTransaction(), this.#corruptions);
  }
}

/** One read transaction. */
class View implements ByteMapSnapshot {
  sizes: readonly TableSize[] = [];
  readonly #file: LmdbTrees;
  readonly #trees: readonly Tree[];
  readonly #transaction: Transaction;
  readonly #options: { readonly transaction: Transaction };
  readonly #corruptions: CorruptionTracker;
  readonly #walks: Walks;
  readonly #gaps: Gaps;

  constructor(file: LmdbTrees, transaction: Transaction, corruptions: CorruptionTracker) {
    this.#file = file;
    this.#trees = file.trees;
    this.#transaction = transaction;
    this.#options = { transaction };
    this.#walks = new Walks(file.root, transaction);
    this.#gaps = new Gaps(file, this.#walks, corruptions);
    this.#corruptions = corruptions;
  }

  readonly get = (table: Table, key: Buffer): Buffer | undefined => {
    const shared = this.#find(table, key);
    if (shared === undefined) return undefined;
    const sizeBytes = shared.length;
    const value = Buffer.allocUnsafe(Math.max(0, sizeBytes - CHECKSUM_BYTES));
    copyFrom(shared, CHECKSUM_BYTES, value);
    this.#corruptions.check(table, key, value, storedChecksum(shared, sizeBytes));
    return value;
  };

  borrow(table: Table, key: Buffer): Buffer | undefined {
    const shared = this.#find(table, key);
    return shared && this.#checkedValue(table, key, shared);
  }

  /** Only for a key that an overlay holds, so the write that put it there has verified a miss. */
  readonly has = (table: Table, key: Buffer): boolean =>
    readPages(this.#corruptions, () => this.#trees[table]!.getBinaryFast(key, this.#options)) !==
    undefined;

  readonly cursor = (table: Table, bounds: ScanBounds): StoredCursor => {
    if (this.#gaps.isKnownEmpty(table, bounds)) return NO_PAIRS;
    const { trees, lending, lastChecksum } = this.#file;
    const tree = (bounds.lends === true ? lending : trees)[table]!;
    return readPages(this.#corruptions, () => {
      const pairs = tree.getRange(this.#walkOptions(bounds))[Symbol.iterator]();
      return keepShape(
        new LmdbCursor(pairs, table, bounds, lastChecksum, this.#corruptions, this.#gaps),
      );
    });
  };

  /** LMDB can only count a whole range, so probes of growing length find where to stop. */
  readonly countSome = (table: Table, bounds: ScanBounds, countMax: number): PartialCount =>
    readPages(this.#corruptions, () => this.#countSome(table, bounds, countMax));

  readonly scan: ByteMapSnapshot['scan'] = (table, bounds, visit) => {
    if (isEmptyRange(bounds)) return;
    const tree = this.#trees[table]!;
    readPages(this.#corruptions, () => {
      this.#checkSearch(table, startOf(bounds));
      let last: Buffer | undefined;
      // Looking up each value by key avoids allocating a buffer per value.
      for (const key of tree.getKeys(this.#walkOptions(bounds))) {
        const shared = tree.getBinaryFast(key, this.#options);
        if (shared === undefined) throw this.#corruptions.corruption('a listed key has no value');
        const value = this.#checkedValue(table, key, shared);
        if (!this.#gaps.checkNext(table, bounds, last, key) || !visit(key, value)) return;
        last = key;
      }
      this.#gaps.checkEnd(table, bounds, last);
    });
  };

  readonly close = (): void => this.#transaction.done();

  /** Returns a record with its checksum. The next read overwrites the buffer and its `length`. */
  #find(table: Table, key: Buffer): Buffer | undefined {
    try {
      const shared = this.#trees[table]!.getBinaryFast(key, this.#options);
      if (shared === undefined) this.#gaps.checkAbsent(table, key);
      return shared;
    } catch (cause) {
      throw asCorruption(cause, this.#corruptions);
    }
  }

  /** Returns a view of a record's value, which the next read overwrites. */
  #checkedValue(table: Table, key: Buffer, shared: Buffer): Buffer {
    const value = shared.subarray(Math.min(CHECKSUM_BYTES, shared.length), shared.length);
    this.#corruptions.check(table, key, value, storedChecksum(shared, shared.length));
    return value;
  }

  #walkOptions(bounds: ScanBounds): RangeOptions {
    return this.#walks.from(startOf(bounds), bounds.reverse);
  }

  /** Verifies that a search for a bound finds its place: a lookup takes the same path. */
  #checkSearch(table: Table, bound: Buffer | undefined): void {
    if (bound !== undefined && bound.length > 0) this.borrow(table, bound);
  }

  #countSome(table: Table, bounds: ScanBounds, countMax: number): PartialCount {
    const most = Math.max(Math.floor(countMax), COUNT_PROBE_KEYS_MIN);
    const { to } = bounds;
    let { from } = bounds;
    this.#checkSearch(table, from);
    if (this.#gaps.isKnownEmpty(table, bounds)) return { count: 0, rest: undefined };
    // The search for another key may have verified the gap, so the count starts at a record.
    from = this.#gaps.knownAbove(table, from) ?? from;
    if (from !== bounds.from) this.#checkSearch(table, from);
    let count = 0;
    while (Number.isFinite(most)) {
      const stride = Math.min(probeKeys(count), most - count);
      if (stride === 0) return { count, rest: from };
      const next = this.#gaps.keyAt(table, from, stride);
      if (next === undefined || (to !== undefined && next.compare(to) >= 0)) break;
      this.#checkSearch(table, next);
      from = next;
      count += stride;
    }
    const restCount = this.#trees[table]!.getKeysCount(this.#walks.between(from, to));
    if (to !== undefined) this.#gaps.checkCount(table, from, restCount);
    return { count: count + restCount, rest: undefined };
  }
}

/** Adapts an lmdb-js iterator to a cursor. Keys and values are copies, unless values are lent. */
class LmdbCursor implements StoredCursor {
  key: Buffer | undefined;
  value: Buffer | undefined;
  checksum = 0;
  readonly #pairs: Iterator<{ key: Buffer; value: Buffer }>;
  readonly #table: Table;
  readonly #bounds: ScanBounds;
  readonly #lastChecksum: () => number;
  readonly #corruptions: CorruptionTracker;
  readonly #gaps: Gaps;

  /** @param pairs a walk from the start of the bounds to the end of the table */
  constructor(
    pairs: Iterator<{ key: Buffer; value: Buffer }>,
    table: Table,
    bounds: ScanBounds,
    lastChecksum: () => number,
    corruptions: CorruptionTracker,
    gaps: Gaps,
  ) {
    this.#pairs = pairs;
    this.#table = table;
    this.#bounds = bounds;
    this.#lastChecksum = lastChecksum;
    this.#corruptions = corruptions;
    this.#gaps = gaps;
    try {
      gaps.checkStart(table, bounds, this.#step());
    } catch (cause) {
      this.close();
      throw cause;
    }
  }

  advance(): void {
    try {
      this.#step();
    } catch (cause) {
      throw asCorruption(cause, this.#corruptions);
    }
  }

  close(): void {
    this.#pairs.return?.();
  }

  /** Reads and verifies the next record. Returns its key, even if it is beyond the bounds. */
  #step(): Buffer | undefined {
    const next = this.#pairs.next();
    if (next.done === true) {
      this.#gaps.checkEnd(this.#table, this.#bounds, this.key);
      this.key = undefined;
      return undefined;
    }
    const { key, value } = next.value;
    this.checksum = this.#lastChecksum();
    this.#corruptions.check(this.#table, key, value, this.checksum);
    this.key = this.#gaps.checkNext(this.#table, this.#bounds, this.key, key) ? key : undefined;
    this.value = value;
    return key;
  }
}

/**
 * Returns how many keys the next probe of a count skips. The last probe is wasted, so growing with
 * the square root of the count balances that waste against the number of probes.
 */
function probeKeys(count: number): number {
  return COUNT_PROBE_KEYS_MIN + Math.floor(Math.sqrt(count * COUNT_PROBE_KEYS_MIN));
}

/** Runs an LMDB read. @throws StoreCorruption instead of an LMDB error */
function readPages<T>(corruptions: CorruptionTracker, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw asCorruption(cause, corruptions);
  }
}

/** Converts an LMDB error to StoreCorruption: only corruption can fail a read of mapped pages. */
function asCorruption(cause: unknown, corruptions: CorruptionTracker): unknown {
  if (cause instanceof StoreCorruption || !isLmdbError(cause)) return cause;
  return corruptions.corruption(cause.message, cause);
}

/** Recognizes LMDB errors by their numeric `code`. */
function isLmdbError(cause: unknown): cause is Error & { readonly code: number } {
  return typeof codeOf(cause) === 'number';
}

/** Returns a tree's page count, from the statistics found under `path`. */
function treePages(stats: unknown, path: readonly string[]): number {
  let pages = 0;
  for (const field of ['treeBranchPageCount', 'treeLeafPageCount', 'overflowPages']) {
    pages += readNumber(stats, [...path, field]);
  }
  return pages;
}

/** Reads a number from lmdb-js's statistics, which are untyped. */
function readNumber(stats: unknown, path: readonly string[]): number {
  let found = stats;
  for (const field of path) {
    found = typeof found === 'object' && found !== null ? Reflect.get(found, field) : undefined;
  }
  assert(typeof found === 'number', "LMDB's statistics have the expected format", path);
  return found;
}
