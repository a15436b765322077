/**
 * The store's directory layout:
 *
 *   <dataDir>/store/store.lmdb            the map
 *   <dataDir>/store/store.lmdb-unproven   marks an unverified map (verify-at-start.ts)
 *   <dataDir>/store/defragment/           a defragmented copy being built (defragment.ts)
 *   <dataDir>/store.incoming/store.lmdb   a snapshot being received
 *
 * A received snapshot replaces the map by a single rename, so a crash leaves either the old map or
 * the new one. The next open removes anything left in store.incoming and defragment.
 *
 * A map without record checksums, written by an older kvorum, is rewritten in the same way when it
 * is opened. This happens once, and delays that start by the time to read and write the whole map.
 */

import { closeSync } from 'node:fs';
import { mkdir, rm, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  type BulkLoad,
  type ByteMap,
  SNAPSHOT_CHUNK_BYTES,
  StoreError,
  type StoreLocation,
  type Table,
} from '../../../include/kvstore.ts';
import { messageOf } from '../../base/errors.ts';
import { syncDirectory } from '../../base/sync-directory.ts';
import { openUnnamed, pathOfDescriptor } from '../../base/unnamed-file.ts';
import { createLayeredMap } from '../map/layered-map.ts';
import { isLong } from '../map/long-keys.ts';
import { createBulkLoader } from './bulk-load.ts';
import { copyDirectoryOf } from './defragment.ts';
import { LongKeySpool } from './long-key-spool.ts';
import { type FullDiskRetry, NO_RETRY } from './preallocate.ts';
import { openCorruptMap } from './read-only.ts';
import { replaceStoreFile } from './replace-file.ts';
import { ReplaceableBase, type Verification } from './replaceable-base.ts';
import { type LmdbTrees, openLmdbTrees } from './trees.ts';
import { removeMarker, verifyAtStart } from './verify-at-start.ts';

/** Owner only, because the store holds every value. */
const DIRECTORY_MODE = 0o700;

const JUST_BUILT: Verification = { isVerified: true, onSound: async () => {} };

/** Returns the path of the store's file in a data directory. */
export function storeFileOf(dataDir: string): string {
  return join(dataDir, 'store', 'store.lmdb');
}

/**
 * Creates the StoreLocation for a data directory, which must exist and be used by this process
 * only.
 *
 * @param retryOnFullDisk how flushes wait for disk space. An incoming snapshot fails instead of
 *   waiting, because it may itself be what fills the disk
 * @param verifyMs how long `open` may verify the file. If undefined, it verifies nothing
 */
export function createLmdbLocation(
  dataDir: string,
  retryOnFullDisk: FullDiskRetry = NO_RETRY,
  verifyMs?: number,
): StoreLocation {
  const directory = join(dataDir, 'store');
  const incoming = join(dataDir, 'store.incoming');
  const file = storeFileOf(dataDir);
  const incomingFile = join(incoming, 'store.lmdb');

  /** The file was just built from verified records, so `open` need not block on reading it. */
  let isJustInstalled = false;

  const createIncoming = async (): Promise<BulkLoad> => {
    await rm(incoming, { recursive: true, force: true });
    for (const path of [directory, incoming]) {
      await mkdir(path, { recursive: true, mode: DIRECTORY_MODE });
    }
    return startBulkLoad(incoming, incomingFile, () =>
      openMap(incomingFile, openLmdbTrees(incomingFile), NO_RETRY, JUST_BUILT),
    );
  };

  const install = async (): Promise<void> => {
    await retryOnFullDisk(() => replaceStoreFile(incomingFile, file, retryOnFullDisk));
    isJustInstalled = true;
    await removeMarker(file);
    await removeLeftover(incoming);
    await syncDirectory(dataDir);
  };

  const migrateToChecksums = async (legacy: LmdbTrees): Promise<void> => {
    const migrated = await createIncoming();
    try {
      await copyWithChecksums(legacy, migrated);
    } finally {
      await migrated.close();
      await legacy.root.close();
    }
    await install();
  };

  const open = async (): Promise<ByteMap> => {
    await removeLeftover(incoming);
    await removeLeftover(copyDirectoryOf(file));
    await mkdir(directory, { recursive: true, mode: DIRECTORY_MODE });
    const verdict =
      isJustInstalled || verifyMs === undefined ? undefined : verifyAtStart(file, verifyMs);
    if (verdict?.fault !== undefined) return openCorruptMap(file, verdict.fault);
    let trees = openLmdbTrees(file);
    if (!trees.hasChecksums) {
      await migrateToChecksums(trees);
      trees = openLmdbTrees(file);
    }
    const isVerified = isJustInstalled || verdict?.isVerified === true;
    isJustInstalled = false;
    if (isVerified) await removeMarker(file);
    return openMap(file, trees, retryOnFullDisk, { isVerified, onSound: () => removeMarker(file) });
  };

  return {
    path: directory,
    open: () => withPath(directory, open),
    createIncoming: () => withPath(incoming, createIncoming),
    discardIncoming: () => removeLeftover(incoming),
    installIncoming: () => withPath(directory, install),
  };
}

/**
 * Starts bulk-loading a store whose file has no name. LMDB needs a path, so the empty directory
 * `parent` gets a link to the file's descriptor, and LMDB's lock file. Neither holds any data.
 */
export function createUnnamedStore(parent: string): Promise<BulkLoad> {
  const file = storeFileOf(parent);
  const directory = dirname(file);
  return withPath(parent, async () => {
    await mkdir(directory, { mode: DIRECTORY_MODE });
    const descriptor = openUnnamed(directory);
    try {
      await symlink(pathOfDescriptor(descriptor), file);
      const load = await startBulkLoad(directory, file, () =>
        openMap(file, openLmdbTrees(file), NO_RETRY, JUST_BUILT),
      );
      return { ...load, close: () => load.close().finally(() => closeSync(descriptor)) };
    } catch (cause) {
      closeSync(descriptor);
      throw cause;
    }
  });
}

/** Never rejects: the next use of the directory removes it again, and reports a failure. */
function removeLeftover(directory: string): Promise<void> {
  return rm(directory, { recursive: true, force: true }).catch(() => {});
}

/** Starts bulk-loading a file. @param openMap opens the file once it is complete */
async function startBulkLoad(
  directory: string,
  filePath: string,
  openMap: () => Promise<ByteMap>,
): Promise<BulkLoad> {
  const fill = await createBulkLoader(filePath);
  let ending: Promise<ByteMap> | undefined;
  let map: ByteMap | undefined;
  const long = new LongKeySpool(directory);
  return {
    put: (table, key, value) =>
      isLong(key) ? long.add(table, key, value) : fill.put(table, key, value),
    settle: () => withPath(directory, () => fill.settle()),
    end: () => {
      ending = withPath(directory, async () => {
        await fill.end();
        map = await openMap();
        return long.write(map);
      });
      return ending;
    },
    close: async () => {
      // If `end` failed, it has already reported the error to its caller.
      await ending?.catch(() => {});
      try {
        // At most one of the two is still open.
        await fill.close();
        await map?.close();
      } finally {
        long.close();
      }
    },
  };
}

/** Runs an operation, and wraps its errors in a StoreError with the path and a remedy. */
async function withPath<T>(path: string, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (cause) {
    if (cause instanceof StoreError) throw cause;
    const text = messageOf(cause);
    const remedy = 'check the directory, its permissions and the disk';
    const message = `cannot use the store in ${path}: ${text}; ${remedy}`;
    throw new StoreError(message, path, { cause });
  }
}

/** Opens the map on a file that is in a subdirectory of the data directory. */
async function openMap(
  file: string,
  trees: LmdbTrees,
  retry: FullDiskRetry,
  verification: Verification,
): Promise<ByteMap> {
  const map = createLayeredMap(new ReplaceableBase(file, trees, retry, verification));
  // LMDB syncs the file, but not the directory entries that lead to it.
  try {
    await syncDirectory(dirname(file));
    await syncDirectory(dirname(dirname(file)));
  } catch (cause) {
    await map.close();
    throw cause;
  }
  return map;
}

// Migrates a file from a release without record checksums, by copying its records into a new map
// that adds them. Corruption that already exists goes undetected.

/** Copies all records of a file into a bulk load, and makes them durable. */
async function copyWithChecksums({ root, trees }: LmdbTrees, fill: BulkLoad): Promise<void> {
  const transaction = root.useReadTransaction();
  let unsettledBytes = 0;
  try {
    for (const [table, tree] of trees.entries()) {
      for (const key of tree.getKeys({ transaction })) {
        const shared = tree.getBinaryFast(key, { transaction });
        if (shared === undefined) continue;
        fill.put(table as Table, key, shared.subarray(0, shared.length));
        unsettledBytes += shared.length;
        if (unsettledBytes < SNAPSHOT_CHUNK_BYTES) continue;
        unsettledBytes = 0;
        await fill.settle();
      }
    }
  } finally {
    transaction.done();
  }
  await fill.end();
}
