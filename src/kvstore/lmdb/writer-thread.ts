/**
 * The entry point of the writer thread (lmdb/writer.ts). Each request carries one overlay's
 * records, which the thread commits as one LMDB transaction and syncs before it replies.
 */

import { constants, getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { Table } from '../../../include/kvstore.ts';
import { createSystemClock } from '../../base/clock.ts';
import { codeOf } from '../../base/errors.ts';
import { releaseOnRequest } from '../../base/release-memory.ts';
import { compareBytes, copyInto, type SharedRecords, type VisitRecord } from '../map/slabs.ts';
import { SortedRecordReader } from '../map/sorted-records.ts';
import { CHECKSUM_BYTES, checksumOf } from './checksum.ts';
import { commitDurably } from './commit.ts';
import { checkSameFile } from './file-identity.ts';
import { freePooledPages } from './page-pool.ts';
import { transactionBytesMax } from './preallocate.ts';
import { joinLmdbTrees, type LmdbTrees, type Tree } from './trees.ts';

/** The thread's start data: the path and identity of a file that the parent thread has open. */
export type LmdbWriterData = { readonly path: string; readonly identity: string | undefined };

/** A request to the thread: the records to write, a ping, or undefined to close the file. */
export type LmdbWriteRequest = SharedRecords | 'ping' | undefined;

/** The thread's reply: the commit's milliseconds, or the error with its LMDB or system code. */
export type LmdbWriteReply = { readonly message: string; readonly code: unknown } | number;

/** The fields used from LMDB's statistics, which are untyped. */
type Stats = Readonly<
  Record<'pageSize' | 'lastPageNumber' | 'lastTxnId' | 'treeLeafPageCount', number>
>;

/** Initial size of the buffer for encoding a record. It grows as needed. */
const SCRATCH_BYTES = 16 * 1024;

/**
 * Records per nested transaction. LMDB inserts each dirty page into a sorted array, which takes
 * quadratic time in a large transaction. A nested transaction has its own array, and merges it into
 * its parent's in one pass. Only the outer transaction reaches the disk, so a flush stays atomic.
 */
const NESTED_RECORDS = 2_048;

/**
 * Leaves in the table of keys from which nested transactions are used. In a smaller table the array
 * stays short, and each nested transaction would copy the same pages again.
 */
const NESTED_LEAVES_MIN = 8_192;

/**
 * Dirty pages up to which nested transactions are used. LMDB holds 131,071 and then writes some out
 * early, which a nested transaction cannot do with its parent's.
 */
const NESTED_PAGES_MAX = 100_000;

/** Added to this thread's nice value. Nothing waits for the thread as long as it keeps up. */
const NICENESS = 5;

lowerPriority();
const { path, identity } = workerData as LmdbWriterData;
checkSameFile(path, identity);
/** Times commits for a metric. Nothing that is stored depends on it. */
const clock = createSystemClock();
const file = joinLmdbTrees(path);
/** An upper bound on the pages in LMDB's pool (page-pool.ts). */
let pooledPagesMax = 0;
// The slabs of past flushes also stay allocated until this thread has collected its garbage.
void releaseOnRequest(emptyPool);
let scratch = createScratch(SCRATCH_BYTES);
const report = (what: LmdbWriteReply): void => parentPort?.postMessage(what);
parentPort?.on('message', (request: LmdbWriteRequest) => {
  if (request === 'ping') return report(0);
  if (request === undefined) {
    pooledPagesMax = 0;
    void file.root.close().then(() => report(0));
    return;
  }
  try {
    report(writeAll(file, request));
  } catch (error) {
    const { message } = error instanceof Error ? error : new Error(String(error));
    report({ message, code: codeOf(error) });
  }
});

/** Lowers this thread's priority, on Linux only: elsewhere the priority is per process. */
function lowerPriority(): void {
  if (process.platform !== 'linux') return;
  try {
    setPriority(Math.min(getPriority() + NICENESS, constants.priority.PRIORITY_LOW));
  } catch {
    // If that is not permitted, keep the normal priority.
  }
}

function emptyPool(): void {
  try {
    if (pooledPagesMax > 0) freePooledPages(file, pooledPagesMax);
    pooledPagesMax = 0;
  } catch {
    // Nothing was written. If the fault lasts, the next flush reports it.
  }
}

/** Writes one transaction. Returns the milliseconds that its commit took. */
function writeAll({ root, trees }: LmdbTrees, records: SharedRecords): number {
  let commitBeganMs = 0;
  commitDurably(root, path, () => {
    checkFollowsLastCommit(root);
    const revisions = new Appender(trees[Table.Revisions]!);
    const write: VisitRecord = (table, key, value) => {
      if (value === undefined) {
        trees[table]!.removeSync(key);
        return;
      }
      const record = withChecksum(table, key, value);
      if (table === Table.Revisions) revisions.put(key, record);
      else put(trees[table]!, key, record, false);
    };
    const { pageSize, lastPageNumber } = root.getStats() as Stats;
    const pagesMax = (count: number): number =>
      transactionBytesMax(pageSize, lastPageNumber * pageSize, count, records.sizeBytes) / pageSize;
    pooledPagesMax = Math.max(pooledPagesMax, pagesMax(records.count));
    const reader = new SortedRecordReader(records);
    const { treeLeafPageCount } = trees[Table.Keys]!.getStats() as Stats;
    if (treeLeafPageCount >= NESTED_LEAVES_MIN) writeNested(root, reader, write, pagesMax);
    else reader.visit(Number.POSITIVE_INFINITY, write);
    commitBeganMs = clock.nowMs();
  });
  return clock.nowMs() - commitBeganMs;
}

/** Writes the records of the open transaction, as many as possible in nested transactions. */
function writeNested(
  root: LmdbTrees['root'],
  reader: SortedRecordReader,
  write: VisitRecord,
  pagesMax: (recordCount: number) => number,
): void {
  reader.visit(NESTED_RECORDS, write);
  for (let count = 2 * NESTED_RECORDS; !reader.isDone; count += NESTED_RECORDS) {
    if (pagesMax(count) > NESTED_PAGES_MAX) reader.visit(Number.POSITIVE_INFINITY, write);
    else root.transactionSync(() => reader.visit(NESTED_RECORDS, write));
  }
}

/**
 * A process that opens the file copies the last transaction's number into the lock file without
 * taking a lock. If a commit comes in between, the number goes backwards, and the next transaction
 * would silently overwrite that commit. A restart reads the number from the store file again.
 */
function checkFollowsLastCommit(root: LmdbTrees['root']): void {
  const { lastTxnId } = root.getStats() as Stats;
  const current = root.getWriteTxnId();
  if (current === lastTxnId + 1) return;
  const what = `transaction ${current} does not follow the last commit, ${lastTxnId}`;
  throw new Error(`another process has changed the lock file: ${what}`);
}

/** Prefixes a value with its checksum, in a reused buffer. LMDB copies it immediately. */
function withChecksum(table: Table, key: Uint8Array, value: Uint8Array): Buffer {
  const sizeBytes = CHECKSUM_BYTES + value.length;
  if (scratch.length < sizeBytes) scratch = createScratch(2 * sizeBytes);
  scratch.writeUInt32BE(checksumOf(table, key, value), 0);
  copyInto(scratch, CHECKSUM_BYTES, value);
  scratch.end = sizeBytes;
  return scratch;
}

/** lmdb-js stores only the bytes from `start` to `end`, which saves a view per record. */
function createScratch(sizeBytes: number): Buffer & { start: number; end: number } {
  return Object.assign(Buffer.allocUnsafeSlow(sizeBytes), { start: 0, end: 0 });
}

function put(tree: Tree, key: Uint8Array, value: Uint8Array, append: boolean): void {
  const isWritten = tree.putSync(key, value, { append });
  if (!isWritten) throw new Error('LMDB rejected a key-value pair');
}

/** Puts pairs that arrive mostly in ascending order. Appending to the tree needs no search. */
class Appender {
  readonly #tree: Tree;
  /** An upper bound on the keys in the tree. */
  #last: Uint8Array = new Uint8Array(0);

  constructor(tree: Tree) {
    this.#tree = tree;
    for (const key of tree.getKeys({ reverse: true, limit: 1 })) this.#last = key;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const isAfterLast = compareBytes(key, 0, key.length, this.#last, 0, this.#last.length) > 0;
    put(this.#tree, key, value, isAfterLast);
    if (isAfterLast) this.#last = key;
  }
}
