/**
 * The entry point of the writer thread (lmdb/writer.ts). A request carries one overlay's records,
 * which the thread commits as one LMDB transaction and syncs before it replies. The steps of a
 * scrub run here too, because they block on the disk, and no write may run during one.
 *
 * Never nest transactions. lmdb-js ignores a failure to begin a nested one, and then commits the
 * parent in its place, which would store half of a flush.
 */

import { constants, getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { CLUSTER_VERSION_KEY, type ScrubStep, Table } from '../../../include/kvstore.ts';
import { createSystemClock } from '../../base/clock.ts';
import { codeOf } from '../../base/errors.ts';
import { collectGarbage } from '../../base/garbage.ts';
import { compareBytes, copyInto, type SharedRecords, type VisitRecord } from '../map/slabs.ts';
import { visitSortedRecords } from '../map/sorted-records.ts';
import { CHECKSUM_BYTES, checksumOf } from './checksum.ts';
import { addToSum, decodeSum, encodeSum, SUM_KEY, SUM_REQUIRED_VERSION } from './checksum-sum.ts';
import { commitDurably } from './commit.ts';
import { checkSameFile } from './file-identity.ts';
import { CorruptPageError, MDB_CORRUPTED } from './pages.ts';
import { FileScrub, type Totals } from './scrub.ts';
import { createSlabCollector } from './slab-collector.ts';
import { joinLmdbTrees, type LmdbTrees, storedChecksum, type Tree } from './trees.ts';

/** The thread's start data: the path and identity of a file that the parent thread has open. */
export type LmdbWriterData = { readonly path: string; readonly identity: string | undefined };

/** A request to the thread: records to write, bytes to scrub, a ping, or undefined to close. */
export type LmdbWriteRequest = SharedRecords | number | 'ping' | undefined;

/** The result of a request: a step of the scrub, or else the milliseconds of a commit. */
export type LmdbWriteResult = ScrubStep | number;

/** The thread's reply: the result, or the error with its LMDB or system code. */
export type LmdbWriteReply =
  { readonly result: LmdbWriteResult } | { readonly message: string; readonly code: unknown };

/** Initial size of the buffer for encoding a record. It grows as needed. */
const SCRATCH_BYTES = 16 * 1024;

/** Added to this thread's nice value. Nothing waits for the thread as long as it keeps up. */
const NICENESS = 5;

lowerPriority();
const { path, identity } = workerData as LmdbWriterData;
checkSameFile(path, identity);
/** Times commits for a metric. Nothing that is stored depends on it. */
const clock = createSystemClock();
const file = joinLmdbTrees(path);
const onFlush = createSlabCollector(clock, collectGarbage);
let scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES);
let scrub: FileScrub | undefined;
/** The sum that a scrub has found, until a flush stores it. */
let scrubbedSum: number | undefined;
const report = (what: LmdbWriteReply): void => parentPort?.postMessage(what);
parentPort?.on('message', (request: LmdbWriteRequest) => {
  if (request === 'ping') return report({ result: 0 });
  if (request === undefined) {
    void file.root.close().then(() => report({ result: 0 }));
    return;
  }
  try {
    report({ result: typeof request === 'number' ? scrubStep(request) : writeAll(file, request) });
  } catch (error) {
    const { message } = error instanceof Error ? error : new Error(String(error));
    report({ message, code: error instanceof CorruptPageError ? MDB_CORRUPTED : codeOf(error) });
  }
});

function scrubStep(bytesMax: number): ScrubStep {
  checkSameFile(path, identity);
  scrub ??= new FileScrub(path);
  const step = scrub.step(bytesMax);
  if (step.isDone) {
    scrubbedSum = scrub.totals.sum;
    scrub = undefined;
  }
  return step;
}

/** Lowers this thread's priority, on Linux only: elsewhere the priority is per process. */
function lowerPriority(): void {
  if (process.platform !== 'linux') return;
  try {
    setPriority(Math.min(getPriority() + NICENESS, constants.priority.PRIORITY_LOW));
  } catch {
    // If that is not permitted, keep the normal priority.
  }
}

/** Writes one transaction. Returns the milliseconds that its commit took. */
function writeAll({ root, trees }: LmdbTrees, records: SharedRecords): number {
  onFlush(records);
  let commitBeganMs = 0;
  const scrubbed: Totals = { count: 0, sum: 0 };
  commitDurably(root, path, () => {
    checkFollowsLastCommit(root);
    const revisions = new Appender(trees[Table.Revisions]!);
    let sumChange = 0;
    const write: VisitRecord = (table, key, value) => {
      const tree = trees[table]!;
      const appends = table === Table.Revisions && revisions.claim(key);
      const old = appends ? undefined : tree.getBinaryFast(key);
      let change = old === undefined ? 0 : -storedChecksum(old, old.length);
      if (value === undefined) tree.removeSync(key);
      else change += put(tree, table, key, value, appends);
      sumChange = addToSum(sumChange, change);
      if (scrub?.hasPassed(table, key) !== true) return;
      scrubbed.count += Number(value !== undefined) - Number(old !== undefined);
      scrubbed.sum = addToSum(scrubbed.sum, change);
    };
    visitSortedRecords(records, write);
    updateSum(file, sumChange);
    commitBeganMs = clock.nowMs();
  });
  scrubbedSum = undefined;
  if (scrub !== undefined) {
    scrub.totals.count += scrubbed.count;
    scrub.totals.sum = addToSum(scrub.totals.sum, scrubbed.sum);
  }
  return clock.nowMs() - commitBeganMs;
}

/** Stores the sum of checksums, unless it is unknown. The scrub judges any other record. */
function updateSum({ root, trees, format }: LmdbTrees, change: number): void {
  const transaction = root.getWriteTxnId();
  const bytes = format.getBinaryFast(SUM_KEY);
  const stored = bytes && decodeSum(bytes.subarray(0, bytes.length));
  const last = stored?.transaction === transaction - 1 ? stored.sum : scrubbedSum;
  if (last === undefined) return;
  const version = trees[Table.Meta]!.getBinaryFast(Buffer.from(CLUSTER_VERSION_KEY));
  const hasVersion = version?.length === CHECKSUM_BYTES + 4;
  const isRequired = hasVersion && version.readUInt32BE(CHECKSUM_BYTES) >= SUM_REQUIRED_VERSION;
  const record = encodeSum({ transaction, isRequired, sum: addToSum(last, change) });
  format.putSync(SUM_KEY, record, { append: false });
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

/** Puts a record, by way of a reused buffer that LMDB copies immediately. Returns its checksum. */
function put(
  tree: Tree,
  table: Table,
  key: Uint8Array,
  value: Uint8Array,
  append: boolean,
): number {
  const sizeBytes = CHECKSUM_BYTES + value.length;
  if (scratch.length < sizeBytes) scratch = Buffer.allocUnsafeSlow(2 * sizeBytes);
  const checksum = checksumOf(table, key, value);
  scratch.writeUInt32BE(checksum, 0);
  copyInto(scratch, CHECKSUM_BYTES, value);
  const isWritten = tree.putSync(key, scratch.subarray(0, sizeBytes), { append });
  if (!isWritten) throw new Error('LMDB rejected a key-value pair');
  return checksum;
}

/** Follows keys that arrive mostly in ascending order. Appending to their tree needs no search. */
class Appender {
  /** An upper bound on the keys in the tree. */
  #last: Uint8Array = new Uint8Array(0);

  constructor(tree: Tree) {
    for (const key of tree.getKeys({ reverse: true, limit: 1 })) this.#last = key;
  }

  /** Returns whether a key that is about to be written follows all keys of the tree. */
  claim(key: Uint8Array): boolean {
    const isAfterLast = compareBytes(key, 0, key.length, this.#last, 0, this.#last.length) > 0;
    if (isAfterLast) this.#last = key;
    return isAfterLast;
  }
}
