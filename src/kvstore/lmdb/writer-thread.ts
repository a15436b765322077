/**
 * The body of the thread that writes a store's file (lmdb/writer.ts): an order is an overlay's
 * records, and becomes one LMDB transaction, synced when it is reported.
 */

import { constants, getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { Table } from '../../../include/kvstore.ts';
import { copyInto, type SharedRecords, visitRecords } from '../map/slabs.ts';
import { SEAL_BYTES, sealOf } from './seal.ts';
import { joinLmdbTrees, type LmdbTrees, type Tree } from './trees.ts';

/** What the thread is started with: the path of a file that is open in the other thread. */
export type LmdbWriterData = { readonly path: string };

/** Records to write; undefined: nothing more comes. */
export type LmdbOrder = SharedRecords | undefined;

/**
 * Why an order was not carried out, with the number that LMDB or the system gives it if there is
 * one; undefined when it was.
 */
export type LmdbReport = { readonly message: string; readonly code: unknown } | undefined;

/** Room for a record; it grows with them. */
const ROOM_BYTES = 16 * 1024;

/** By how much this thread is nicer than the others: nobody waits for it while it keeps up. */
const NICENESS = 5;

giveWay();
const { path } = workerData as LmdbWriterData;
const file = joinLmdbTrees(path);
let room = Buffer.allocUnsafeSlow(ROOM_BYTES);
const report = (what: LmdbReport): void => parentPort?.postMessage(what);
parentPort?.on('message', (order: LmdbOrder) => {
  if (order === undefined) {
    void file.root.close().then(() => report(undefined));
    return;
  }
  try {
    writeAll(file, order);
    report(undefined);
  } catch (error) {
    const { message } = error instanceof Error ? error : new Error(String(error));
    report({ message, code: error instanceof Error && 'code' in error ? error.code : undefined });
  }
});

/** On Linux a priority is that of a thread; elsewhere of the process. */
function giveWay(): void {
  if (process.platform !== 'linux') return;
  try {
    setPriority(Math.min(getPriority() + NICENESS, constants.priority.PRIORITY_LOW));
  } catch {
    // Where that is not allowed it runs as the others do.
  }
}

function writeAll({ root, trees }: LmdbTrees, records: SharedRecords): void {
  root.transactionSync(() => {
    checkFollowsLastCommit(root);
    const revisions = new Appender(trees[Table.Revisions]!);
    visitRecords(records, (table, key, value) => {
      if (value === undefined) {
        trees[table]!.removeSync(key);
        return;
      }
      const record = sealed(table, key, value);
      if (table === Table.Revisions) revisions.put(key, record);
      else put(trees[table]!, key, record, false);
    });
  });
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

/** A record as it lies on disk, where the next one will be made: LMDB copies it at once. */
function sealed(table: Table, key: Uint8Array, value: Uint8Array): Buffer {
  const sizeBytes = SEAL_BYTES + value.length;
  if (room.length < sizeBytes) room = Buffer.allocUnsafeSlow(2 * sizeBytes);
  room.writeUInt32BE(sealOf(table, key, value), 0);
  copyInto(room, SEAL_BYTES, value);
  return room.subarray(0, sizeBytes);
}

function put(tree: Tree, key: Uint8Array, value: Uint8Array, append: boolean): void {
  const isWritten = tree.putSync(key, value, { append });
  if (!isWritten) throw new Error('LMDB did not take a pair');
}

/** Puts pairs that mostly come in ascending order: those at the end need no search. */
class Appender {
  readonly #tree: Tree;
  /** No key of the tree is behind it. */
  #last: Uint8Array | undefined;

  constructor(tree: Tree) {
    this.#tree = tree;
    for (const key of tree.getKeys({ reverse: true, limit: 1 })) this.#last = key;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const isBehind = this.#last === undefined || Buffer.compare(key, this.#last) > 0;
    put(this.#tree, key, value, isBehind);
    if (isBehind) this.#last = key;
  }
}
