/**
 * The file operations that the WAL needs, behind one interface so that a simulator can replace it.
 *
 * The `Now` operations are synchronous and are meant for start-up, when nothing else runs. The
 * others are asynchronous and take a callback. Both give the same guarantee: a write, rename or
 * removal that completes without an error survives a power failure. Callers never retry a failed
 * write, except when the disk is full (disk/shortage-retry.ts).
 *
 * On Linux, files are opened with O_DSYNC. A durable write then takes one trip to the thread pool,
 * whereas write plus fdatasync would take two (docs/internals/decisions.md). Other platforms need
 * the fdatasync (base/synced-writes.ts).
 */

import * as fs from 'node:fs';
import { open, rename, stat, statfs, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { callbackify } from 'node:util';
import { codeOf } from '../../base/errors.ts';
import { freeGradually } from '../../base/free-gradually.ts';
import { reportStartProgress } from '../../base/start-progress.ts';
import { syncDirectory, syncDirectoryNow } from '../../base/sync-directory.ts';
import { isDsyncDurable } from '../../base/synced-writes.ts';

/** An opaque handle to an open file. */
export type FileId = number;

/** Called once, with null on success or with the error. */
export type DiskDone = (error: Error | null) => void;

/** The space on a file system at one moment. */
export type FreeSpace = {
  readonly totalBytes: number;
  /** What an unprivileged process can still allocate. */
  readonly freeBytes: number;
};

/** The space on the store's disk at one moment. */
export type SpaceSample = FreeSpace & {
  /** Set if the WAL is on another file system. */
  readonly wal?: FreeSpace | undefined;
  /** The length of the store's file. */
  readonly storeFileBytes: number;
};

/** The disk operations. They take full paths, and borrow `chunks` until the write completes. */
export type Disk = {
  /** Returns the names in a directory, in any order. */
  readonly listNow: (directory: string) => readonly string[];
  /** Opens an existing file for reading and writing. */
  readonly openNow: (path: string) => FileId;
  readonly sizeNow: (file: FileId) => number;
  /** Fills `target` from file `offset`. Returns the bytes read; fewer only at end of file. */
  readonly readNow: (file: FileId, target: Buffer, offset: number) => number;
  readonly closeNow: (file: FileId) => void;
  /** Creates or truncates a file. Its name is not durable until a rename or directory sync. */
  readonly createNow: (path: string) => FileId;
  readonly writeNow: (file: FileId, chunks: readonly Buffer[], offset: number) => void;
  readonly renameNow: (from: string, to: string) => void;
  readonly removeNow: (path: string) => void;
  /** Makes a directory's entries durable. */
  readonly syncDirectoryNow: (directory: string) => void;

  /** Fills `target` from `offset` of a file. Fails if the file is too short. */
  readonly read: (path: string, target: Buffer, offset: number, done: DiskDone) => void;
  readonly create: (path: string, done: (error: Error | null, file: FileId) => void) => void;
  readonly write: (file: FileId, chunks: readonly Buffer[], offset: number, done: DiskDone) => void;
  readonly rename: (from: string, to: string, done: DiskDone) => void;
  /** Also succeeds if the file is already gone. */
  readonly remove: (path: string, done: DiskDone) => void;
  /**
   * Measures the file systems of the store's file and the WAL. Resolves to undefined if that fails.
   * A disk of unlimited size leaves it out.
   */
  readonly measureSpace?: (storeFile: string, walPath: string) => Promise<SpaceSample | undefined>;
};

const { O_CREAT, O_DSYNC, O_RDWR, O_TRUNC } = fs.constants;

/** Owner-only access, because the log contains the values that clients wrote. */
const FILE_MODE = 0o600;

/**
 * Creates a Disk backed by the real file system.
 *
 * @param syncs if false, writes survive a process crash but not a power failure
 */
export function createSystemDisk(syncs = true, platform = process.platform): Disk {
  const sync = syncs && isDsyncDurable(platform) ? O_DSYNC : 0;
  const syncsAfterWrite = syncs && !isDsyncDurable(platform);
  return {
    listNow: (directory) => fs.readdirSync(directory),
    openNow: (path) => fs.openSync(path, O_RDWR | sync),
    sizeNow: (file) => fs.fstatSync(file).size,
    readNow,
    closeNow: (file) => fs.closeSync(file),
    createNow: (path) => fs.openSync(path, O_RDWR | O_CREAT | O_TRUNC | sync, FILE_MODE),
    writeNow: syncsAfterWrite ? writeAndSyncNow : writeNow,
    renameNow: (from, to) => {
      fs.renameSync(from, to);
      syncDirectoryNow(dirname(to));
    },
    removeNow: (path) => {
      fs.unlinkSync(path);
      syncDirectoryNow(dirname(path));
    },
    syncDirectoryNow,
    read: (path, target, offset, done) => callbackify(read)(path, target, offset, done),
    create: (path, done) => {
      fs.open(path, O_RDWR | O_CREAT | O_TRUNC | sync, FILE_MODE, done);
    },
    write: syncsAfterWrite ? writeAndSync : write,
    rename: (from, to, done) =>
      callbackify(() => syncDirectory(dirname(to), () => rename(from, to)))(done),
    remove: (path, done) => callbackify(removeGradually)(path, done),
    measureSpace,
  };
}

async function measureSpace(storeFile: string, walPath: string): Promise<SpaceSample | undefined> {
  try {
    // In this order, space that the file takes in between is counted as neither free nor allocated.
    const { size, dev } = await stat(storeFile);
    const space = await measureFileSystem(storeFile);
    const wal = (await stat(walPath)).dev === dev ? undefined : await measureFileSystem(walPath);
    return space && { ...space, storeFileBytes: size, wal };
  } catch {
    return undefined;
  }
}

async function measureFileSystem(path: string): Promise<FreeSpace | undefined> {
  const { bsize, blocks, bavail } = await statfs(path);
  // Some FUSE and network file systems report no size.
  return blocks === 0 ? undefined : { totalBytes: blocks * bsize, freeBytes: bavail * bsize };
}

async function read(path: string, target: Buffer, offset: number): Promise<void> {
  const file = await open(path, 'r');
  try {
    for (let filled = 0; filled < target.length;) {
      const { bytesRead } = await file.read(
        target,
        filled,
        target.length - filled,
        offset + filled,
      );
      if (bytesRead === 0) throw new Error(`the file ends at offset ${offset + filled}`);
      filled += bytesRead;
    }
  } finally {
    await file.close();
  }
}

function readNow(file: FileId, target: Buffer, offset: number): number {
  let filled = 0;
  while (filled < target.length) {
    const read = fs.readSync(file, target, filled, target.length - filled, offset + filled);
    if (read === 0) break;
    filled += read;
    reportStartProgress();
  }
  return filled;
}

function writeNow(file: FileId, chunks: readonly Buffer[], offset: number): void {
  for (const chunk of chunks) {
    let written = 0;
    while (written < chunk.length) {
      written += fs.writeSync(file, chunk, written, chunk.length - written, offset + written);
    }
    offset += chunk.length;
  }
}

function write(file: FileId, chunks: readonly Buffer[], offset: number, done: DiskDone): void {
  const only = chunks[0];
  if (chunks.length === 1 && only !== undefined) {
    fs.write(file, only, 0, only.length, offset, (error, written) => {
      if (error !== null || written === only.length) done(error);
      else write(file, [only.subarray(written)], offset + written, done);
    });
    return;
  }
  fs.writev(file, chunks, offset, (error, written) => {
    const rest = error === null ? without(chunks, written) : [];
    if (error !== null || rest.length === 0) done(error);
    else write(file, rest, offset + written, done);
  });
}

function writeAndSyncNow(file: FileId, chunks: readonly Buffer[], offset: number): void {
  writeNow(file, chunks, offset);
  fs.fdatasyncSync(file);
}

function writeAndSync(
  file: FileId,
  chunks: readonly Buffer[],
  offset: number,
  done: DiskDone,
): void {
  write(file, chunks, offset, (error) => {
    if (error !== null) done(error);
    else fs.fdatasync(file, done);
  });
}

/** Returns the data left over after a short write, which is not an error. */
function without(chunks: readonly Buffer[], written: number): readonly Buffer[] {
  const rest: Buffer[] = [];
  for (const chunk of chunks) {
    if (written < chunk.length) rest.push(chunk.subarray(written));
    written = Math.max(0, written - chunk.length);
  }
  return rest;
}

/** Unlinks a file at once, then frees its blocks gradually: all members trim their WAL together. */
async function removeGradually(path: string): Promise<void> {
  const file = await open(path, O_RDWR).catch((cause: unknown) => {
    if (codeOf(cause) !== 'ENOENT') throw cause;
  });
  // An earlier attempt may have failed between the unlink and its sync.
  if (file === undefined) return syncDirectory(dirname(path));
  try {
    // Sync before truncating, so that a crash cannot leave a partial file under this name.
    await syncDirectory(dirname(path), () => unlink(path));
    await freeGradually(file);
  } finally {
    await file.close();
  }
}
