/**
 * Opens a store file with LMDB: one environment, one tree per table, and a format tree. The format
 * tree marks files whose records have checksums (checksum.ts). Files of older releases have none.
 * It also holds the sum of those checksums (checksum-sum.ts).
 */

import { type Database, open, type RootDatabase, type Transaction } from 'lmdb';
import {
  BORROW_BUFFER_BYTES,
  CorruptStoreError,
  StoreError,
  Table,
  UNUSABLE_STORE_REMEDY,
} from '../../../include/kvstore.ts';
import { messageOf } from '../../base/errors.ts';
import { mappableBytes } from '../../base/mappable-bytes.ts';
import { Arena } from '../map/arena.ts';
import { copyFrom } from '../map/copy-from.ts';
import { chooseMapBytes } from './address-space.ts';
import { checkLmdbFile } from './check-file.ts';
import { CHECKSUM_BYTES } from './checksum.ts';
import { encodeSum, SUM_KEY } from './checksum-sum.ts';
import { prepareLockFile } from './lock-file.ts';
import { NEW_PAGE_BYTES } from './pages.ts';

/** Owner only, because the store holds every value. */
const FILE_MODE = 0o600;

/** lmdb-js's Database with the options that its types leave out. */
export type Tree = Pick<
  Database<Buffer, Buffer>,
  'getRange' | 'getKeys' | 'getKeysCount' | 'getStats' | 'prefetch'
> & {
  /** Within a transaction. Returns whether the pair was written. */
  readonly putSync: (
    key: Uint8Array,
    value: Uint8Array,
    options: { readonly append: boolean },
  ) => boolean;
  /** Within a transaction. Returns whether the key was there. */
  readonly removeSync: (key: Uint8Array) => boolean;
  readonly getBinaryFast: (
    key: Uint8Array,
    options?: { readonly transaction: Transaction },
  ) => Buffer | undefined;
};

/** An open file. */
export type LmdbTrees = {
  readonly root: RootDatabase<Buffer, Buffer>;
  /** By table. */
  readonly trees: readonly Tree[];
  /** The same trees, but returning lent values (ScanBounds.lends). */
  readonly lending: readonly Tree[];
  /** The same trees, for checks during a walk, which holds the reusable cursor of its tree. */
  readonly probing: readonly Tree[];
  /** The format tree. Its records have no checksums. */
  readonly format: Tree;
  /** Returns the stored checksum of the pair that an iterator returned last. */
  readonly lastChecksum: () => number;
  /** Whether the records have checksums. True for an empty file. */
  readonly hasChecksums: boolean;
};

/** The name of each table's tree, as stored in the file. */
export const TREE_NAMES: ReadonlyMap<Table, string> = new Map([
  [Table.Meta, 'meta'],
  [Table.Keys, 'keys'],
  [Table.Revisions, 'revisions'],
  [Table.Tombstones, 'tombstones'],
  [Table.Leases, 'leases'],
  [Table.LeaseKeys, 'lease-keys'],
  [Table.Sessions, 'sessions'],
  [Table.Auth, 'auth'],
  [Table.V2, 'v2'],
  [Table.LongKeys, 'long-keys'],
]);

/** The format tree's name, the key that marks checksums, and that key's value. */
export const FORMAT_TREE = 'format';
const FORMAT_KEY = Buffer.from('records');
const FORMAT_CHECKSUMMED = Buffer.from('sealed');

const NAMES: ReadonlySet<string> = new Set([FORMAT_TREE, ...TREE_NAMES.values()]);

/** Returns whether a store file may have a tree of this name. */
export function isTreeName(name: string): boolean {
  return NAMES.has(name);
}

/** The checksum reported for a record that is too short to have one. It never matches. */
const NO_CHECKSUM = -1;

/**
 * Keys and values are raw bytes. Iterators return values as copies in pooled memory. By default
 * lmdb-js allocates each value separately, which takes 1.5 µs instead of 0.2, and makes V8 start
 * marking its heap early, in steps that block the event loop.
 */
const ENCODING = {
  encoding: 'binary',
  keyEncoding: 'binary',
  encoder: { encode: (value: Buffer): Buffer => value },
} as const;

const EMPTY = Buffer.alloc(0);

/**
 * Makes a tree's iterators copy keys into pooled memory too. The option `keyEncoder` cannot be used
 * for this: with it, a scan without a start skips the keys that begin with a byte below 5.
 */
function withPooledKeys(tree: Database<Buffer, Buffer>): Tree {
  return Object.assign(tree as Database & Tree, { readKey });
}

function readKey(bytes: Uint8Array, start: number, end: number): Buffer {
  return copyFrom(bytes, start, Buffer.allocUnsafe(end - start));
}

/** Returns an encoding that strips each value's checksum and saves it in `kept`. */
function checksummedEncoding(kept: { checksum: number }, reserve: (sizeBytes: number) => Buffer) {
  const decode = (bytes: Uint8Array, sizeBytes = bytes.length): Buffer => {
    kept.checksum = storedChecksum(bytes, sizeBytes);
    if (sizeBytes <= CHECKSUM_BYTES) return EMPTY;
    return copyFrom(bytes, CHECKSUM_BYTES, reserve(sizeBytes - CHECKSUM_BYTES));
  };
  return { ...ENCODING, encoder: { ...ENCODING.encoder, decode } } as const;
}

/** Returns the checksum stored at the start of an on-disk record. */
export function storedChecksum(bytes: Uint8Array, sizeBytes: number): number {
  if (sizeBytes < CHECKSUM_BYTES) return NO_CHECKSUM;
  return ((bytes[0]! << 24) | (bytes[1]! << 16) | (bytes[2]! << 8) | bytes[3]!) >>> 0;
}

/**
 * Opens a store file, and creates it if it is missing.
 *
 * @param noSync for a caller that syncs the file itself. Creating it would wait for a sync per tree
 * @throws StoreError
 */
export function openLmdbTrees(path: string, noSync = false): LmdbTrees {
  return openTrees(path, chooseMapBytes(path, checkLmdbFile(path), mappableBytes()), noSync);
}

/**
 * Opens a file that another thread of this process has open. The threads share LMDB's map and
 * locks, so this needs no address space.
 *
 * @throws StoreError
 */
export function joinLmdbTrees(path: string): LmdbTrees {
  return openTrees(path, checkLmdbFile(path));
}

function openTrees(path: string, mapBytes: number, noSync = false): LmdbTrees {
  const lmdbOptions = {
    path,
    noSubdir: true,
    mapSize: mapBytes,
    // An existing file keeps its own page size.
    pageSize: NEW_PAGE_BYTES,
    maxDbs: TREE_NAMES.size + 1,
    permissionsMode: FILE_MODE,
    overlappingSync: false,
    noSync,
    cache: false,
    // Reads are random, so read-ahead would fill memory with unneeded pages.
    noReadAhead: true,
    ...ENCODING,
  } as const;
  let root: RootDatabase<Buffer, Buffer> | undefined;
  try {
    prepareLockFile(path);
    root = open<Buffer, Buffer>(lmdbOptions);
    checkNames(root, path);
    const kept = { checksum: NO_CHECKSUM };
    const arena = new Arena({ capacityBytes: BORROW_BUFFER_BYTES });
    const copyingEncoding = checksummedEncoding(kept, Buffer.allocUnsafe);
    const lendingEncoding = checksummedEncoding(kept, (sizeBytes) => {
      arena.reserve(sizeBytes);
      return arena.piece();
    });
    const trees: Tree[] = [];
    const lending: Tree[] = [];
    const probing: Tree[] = [];
    for (const [table, name] of TREE_NAMES) {
      const own = { name, cache: false, ...copyingEncoding } as const;
      trees[table] = withPooledKeys(root.openDB<Buffer, Buffer>(own));
      probing[table] = withPooledKeys(root.openDB<Buffer, Buffer>(own));
      const lent = { name, cache: false, ...lendingEncoding } as const;
      lending[table] = withPooledKeys(root.openDB<Buffer, Buffer>(lent));
    }
    const formatOptions = { name: FORMAT_TREE, cache: false, ...ENCODING } as const;
    const format = root.openDB<Buffer, Buffer>(formatOptions) as Database & Tree;
    return {
      root,
      trees,
      lending,
      probing,
      format,
      lastChecksum: () => kept.checksum,
      hasChecksums: markChecksummed(root, format, trees),
    };
  } catch (cause) {
    // An open file would keep its disk space and its memory map, even once it is removed.
    void root?.close();
    if (cause instanceof StoreError) throw cause;
    const text = messageOf(cause);
    const remedy = 'check the file, its permissions and the space on the disk';
    throw new StoreError(`cannot open the store ${path}: ${text}; ${remedy}`, path, { cause });
  }
}

/**
 * Rejects unknown tree names. If a name were corrupt, LMDB would create an empty tree in its place,
 * and a file that lost its format tree would be mistaken for one without checksums.
 */
function checkNames(root: RootDatabase<Buffer, Buffer>, path: string): void {
  for (const key of root.getKeys({})) {
    // lmdb-js terminates tree names with a zero byte.
    const name = key.toString('latin1', 0, key.length - 1);
    if (isTreeName(name)) continue;
    const remedy = UNUSABLE_STORE_REMEDY;
    const what = `it contains an unknown tree ${JSON.stringify(name)}`;
    throw new CorruptStoreError(`the store ${path} is corrupt: ${what}; ${remedy}`, path);
  }
}

/** Marks an empty file as having checksums. @returns whether the file's records have checksums */
function markChecksummed(root: LmdbTrees['root'], format: Tree, trees: readonly Tree[]): boolean {
  for (const _key of format.getKeys({ limit: 1 })) return true;
  for (const tree of trees) for (const _key of tree.getKeys({ limit: 1 })) return false;
  root.transactionSync(() => {
    format.putSync(FORMAT_KEY, FORMAT_CHECKSUMMED, { append: false });
    const sum = encodeSum({ transaction: root.getWriteTxnId(), isRequired: false, sum: 0 });
    format.putSync(SUM_KEY, sum, { append: false });
  });
  return true;
}
