/**
 * The entry point of the writer thread (lmdb/writer.ts). Each request carries one overlay's
 * records, which the thread commits as one LMDB transaction and syncs before it replies.
 *
 * Never nest transactions. lmdb-js ignores a failure to begin a nested one, and then commits the
 * parent in its place, which would store half of a flush.
 */

import { constants, getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { Table } from '../../../include/kvstore.ts';
import { createSystemClock } from '../../base/clock.ts';
import { collectGarbage } from '../../base/collect-garbage.ts';
import { codeOf } from '../../base/errors.ts';
import { compareBytes, copyInto, type SharedRecords, type VisitRecord } from '../map/slabs.ts';
import { visitSortedRecords } from '../map/sorted-records.ts';
import { CHECKSUM_BYTES, checksumOf } from './checksum.ts';
import { commitDurably } from './commit.ts';
import { checkSameFile } from './file-identity.ts';
import { joinLmdbTrees, type LmdbTrees, type Tree } from './trees.ts';

/** The thread's start data: the path and identity of a file that the parent thread has open. */
export type LmdbWriterData = { readonly path: string; readonly identity: string | undefined };

/** A request to the thread: the records to write, a ping, or undefined to close the file. */
export type LmdbWriteRequest = SharedRecords | 'ping' | undefined;

/** The thread's reply: the commit's milliseconds, or the error with its LMDB or system code. */
export type LmdbWriteReply = { readonly message: string; readonly code: unknown } | number;

/** Initial size of the buffer for encoding a record. It grows as needed. */
const SCRATCH_BYTES = 16 * 1024;

/** Flushes that add up to this many bytes are followed by a collection, after COLLECTION_MS. */
const COLLECTION_BYTES_MIN = 8 * 1024 * 1024;
const COLLECTION_MS = 5_000;

/** Added to this thread's nice value. Nothing waits for the thread as long as it keeps up. */
const NICENESS = 5;

lowerPriority();
const { path, identity } = workerData as LmdbWriterData;
checkSameFile(path, identity);
/** Times commits for a metric. Nothing that is stored depends on it. */
const clock = createSystemClock();
const file = joinLmdbTrees(path);
let isCollectionDue = false;
let uncollectedBytes = 0;
let scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES);
const report = (what: LmdbWriteReply): void => parentPort?.postMessage(what);
parentPort?.on('message', (request: LmdbWriteRequest) => {
  if (request === 'ping') return report(0);
  if (request === undefined) {
    void file.root.close().then(() => report(0));
    return;
  }
  uncollectedBytes += request.sizeBytes;
  if (uncollectedBytes >= COLLECTION_BYTES_MIN) collectLater();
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

/**
 * The slabs of past flushes stay allocated until this thread collects its garbage. V8 does not
 * count shared memory, and sees no reason to. A pause of this thread delays no request.
 */
function collectLater(): void {
  if (isCollectionDue) return;
  isCollectionDue = true;
  clock.after(COLLECTION_MS, () => {
    isCollectionDue = false;
    uncollectedBytes = 0;
    collectGarbage();
  });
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
    visitSortedRecords(records, write);
    commitBeganMs = clock.nowMs();
  });
  return clock.nowMs() - commitBeganMs;
}

/**
 * A process that opens the file copies the last transaction's number into the lock file without
 * taking a lock. If a commit comes in between, the number goes backwards, and the next transaction
 * would silently overwrite that commit. A restart reads the number from the store file again.
 */
function checkFollowsLastCommit(root: LmdbTrees['root']): void {
  const { lastTxnId } = root.getStats() as { readonly lastTxnId: number };
  const current = root.getWriteTxnId();
  if (current === lastTxnId + 1) return;
  const what = `transaction ${current} does not follow the last commit, ${lastTxnId}`;
  throw new Error(`another process has changed the lock file: ${what}`);
}

/** Prefixes a value with its checksum, in a reused buffer. LMDB copies it immediately. */
function withChecksum(table: Table, key: Uint8Array, value: Uint8Array): Buffer {
  const sizeBytes = CHECKSUM_BYTES + value.length;
  if (scratch.length < sizeBytes) scratch = Buffer.allocUnsafeSlow(2 * sizeBytes);
  scratch.writeUInt32BE(checksumOf(table, key, value), 0);
  copyInto(scratch, CHECKSUM_BYTES, value);
  return scratch.subarray(0, sizeBytes);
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
