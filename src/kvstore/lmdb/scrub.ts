/**
 * Verifies a whole LMDB file without LMDB, which trusts its pages. A scrub checks:
 *
 * - the structure of each page in use (pages.ts), and that none is also free (free-pages.ts)
 * - each record's checksum (checksum.ts)
 * - the number of records, and the sum of their checksums (checksum-sum.ts)
 *
 * A scrub runs in steps, each of which reads the newest state. It holds no read transaction, which
 * would make the file grow. No write may run during a step. A writer reports its changes of the
 * records that the scrub has passed, so that the totals at the end describe the newest state.
 */

import { type ScrubStep, TABLE_COUNT, type Table } from '../../../include/kvstore.ts';
import { openFileNow } from '../../base/open-file.ts';
import { compareBytes } from '../map/slabs.ts';
import { CHECKSUM_BYTES, checksumOf } from './checksum.ts';
import { addToSum, decodeSum, SUM_KEY } from './checksum-sum.ts';
import { FreePages } from './free-pages.ts';
import { CorruptPageError, compareKeys, Pages, readTree, type TreeRecord } from './pages.ts';
import { FORMAT_TREE, isTreeName, storedChecksum, TREE_NAMES } from './trees.ts';

/** A change in the number of records, and in the sum of their checksums. */
export type Totals = { count: number; sum: number };

/** What the main tree and the format tree say about a file. */
type Catalog = {
  /** By name. Empty trees are missing, as are those that the file's release did not have. */
  readonly trees: ReadonlyMap<string, TreeRecord>;
  readonly hasChecksums: boolean;
  /** Undefined if a release without sums has written last. */
  readonly sum: number | undefined;
};

const FIRST_KEY = Buffer.alloc(0);

/** One pass over a file. */
export class FileScrub {
  /** The records that it has passed. */
  readonly totals: Totals = { count: 0, sum: 0 };
  /** The size of the pages in use, as of the last step. */
  usedBytes = 0;
  readonly #path: string;
  #free: FreePages | undefined;
  #table = 0;
  /** It has passed the keys of #table below this one. */
  #from: Buffer = FIRST_KEY;

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Verifies about `bytesMax`.
   * @throws CorruptPageError, or the system's error, after which the step can be repeated
   */
  step(bytesMax: number): ScrubStep {
    return withPages(this.#path, (unchecked) => {
      this.#free ??= new FreePages(unchecked);
      const pages = unchecked.checkedBy(this.#free.checkUsed);
      this.usedBytes = (pages.meta.pageCount - this.#free.count) * pages.meta.pageBytes;
      const catalog = readCatalog(pages);
      const untilBytes = pages.readBytes + bytesMax;
      while (this.#table < TABLE_COUNT && pages.readBytes < untilBytes)
        this.#verifyLeaf(pages, catalog, untilBytes);
      const isDone = this.#table === TABLE_COUNT;
      if (isDone) checkTotals(catalog, this.totals);
      return { readBytes: pages.readBytes, isDone };
    });
  }

  /** Returns whether the scrub will not read a key's record any more. */
  hasPassed(table: Table, key: Uint8Array): boolean {
    if (table !== this.#table) return table < this.#table;
    return compareBytes(key, 0, key.length, this.#from, 0, this.#from.length) < 0;
  }

  /** Verifies the rest of a leaf, or its records up to `untilBytes`, but at least one. */
  #verifyLeaf(pages: Pages, { trees, hasChecksums }: Catalog, untilBytes: number): void {
    const table = this.#table as Table;
    const tree = trees.get(TREE_NAMES.get(table)!);
    const leaf = tree && pages.leafAt(tree, this.#from, compareKeys);
    const records = leaf?.records ?? [];
    let next = leaf?.next;
    let count = 0;
    let sum = 0;
    for (const record of records) {
      if (count === 0 && compareKeys(record.key, this.#from) < 0) continue;
      if (count > 0 && record.isLarge && pages.readBytes >= untilBytes) {
        next = record.key;
        break;
      }
      if (record.isTree) throw new CorruptPageError(`table ${table} contains a tree`);
      const { key, value } = record;
      count += 1;
      if (hasChecksums) sum += verifiedChecksum(table, key, value);
    }
    this.totals.count += count;
    this.totals.sum = addToSum(this.totals.sum, sum);
    if (next === undefined) this.#table += 1;
    // Copy the key, because a view would retain its page.
    this.#from = next === undefined ? FIRST_KEY : Buffer.from(next);
  }
}

/** Returns the checksum of a record as it is stored. @throws CorruptPageError if it is wrong */
export function verifiedChecksum(table: Table, key: Buffer, stored: Buffer): number {
  const checksum = checksumOf(table, key, stored.subarray(CHECKSUM_BYTES));
  if (checksum === storedChecksum(stored, stored.length)) return checksum;
  throw new CorruptPageError(`checksum mismatch in a record of table ${table}`);
}

/**
 * Returns the sum that a file records, or undefined if it has no current one.
 * @throws CorruptPageError, or the system's error
 */
export function readSum(path: string): number | undefined {
  return withPages(path, (pages) => readCatalog(pages).sum);
}

function readCatalog(pages: Pages): Catalog {
  const { main, pageCount } = pages.meta;
  const trees = new Map<string, TreeRecord>();
  for (const { key, value, isTree } of pages.records(main, compareKeys)) {
    // lmdb-js terminates tree names with a zero byte.
    const name = key.toString('latin1', 0, key.length - 1);
    if (!isTree || key.at(-1) !== 0 || !isTreeName(name))
      throw new CorruptPageError(`it contains an unknown tree ${JSON.stringify(name)}`);
    const tree = readTree(value, 0, pageCount);
    if (tree !== undefined) trees.set(name, tree);
  }
  const format = trees.get(FORMAT_TREE);
  const records = [...pages.records(format, compareKeys)];
  if (records.length !== (format?.recordCount ?? 0))
    throw new CorruptPageError('the format tree has the wrong number of records');
  const stored = records.find(({ key }) => key.equals(SUM_KEY))?.value;
  return { trees, hasChecksums: format !== undefined, sum: stored && currentSum(pages, stored) };
}

function currentSum({ meta }: Pages, stored: Buffer): number | undefined {
  const record = decodeSum(stored);
  if (record === undefined) throw new CorruptPageError('checksum mismatch in the sum of checksums');
  if (BigInt(record.transaction) === meta.transaction) return record.sum;
  if (!record.isRequired) return undefined;
  const what = `the sum of checksums is from transaction ${record.transaction}`;
  throw new CorruptPageError(`${what}, but the last one is ${meta.transaction}`);
}

function checkTotals({ trees, sum }: Catalog, found: Totals): void {
  let count = 0;
  for (const name of TREE_NAMES.values()) count += trees.get(name)?.recordCount ?? 0;
  if (found.count !== count)
    throw new CorruptPageError(`it has ${found.count} records instead of ${count}`);
  if (sum !== undefined && found.sum !== sum)
    throw new CorruptPageError('its records are intact, but not those that were written last');
}

function withPages<T>(path: string, run: (pages: Pages) => T): T {
  using file = openFileNow(path, 'r');
  return run(new Pages(file.fd));
}
