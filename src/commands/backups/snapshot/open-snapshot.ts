/** Opens and verifies a snapshot file in kvorum's or etcd's format. */

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import type { EtcdHash } from '../../../../include/etcd-files.ts';
import type { SnapshotInfo } from '../../../../include/kvstore.ts';
import { KvorumError } from '../../../../include/rpc.ts';
import { withWholeStart } from '../../../base/peek.ts';
import {
  decodeSnapshotHeader,
  decodeSnapshotTrailer,
  invalidSnapshot,
  SNAPSHOT_HEADER_BYTES,
  SNAPSHOT_TRAILER_BYTES,
} from '../../../client/operations/snapshot-file.ts';
import type { SnapshotState } from '../../../diagnose/read-archives.ts';
import { type FillStore, fillFromSnapshot } from '../../../kvstore/snapshots/restore.ts';
import { SnapshotSummary } from '../../../kvstore/snapshots/summary.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import type { SnapshotStatus } from '../../printers/printer.ts';
import type { OnRead, SnapshotSource } from './snapshot-source.ts';

/** Bytes read at once. */
const READ_BYTES = 1024 * 1024;

/** Offset and value of the magic number of bbolt, etcd's database. */
const BBOLT_MAGIC_OFFSET = 16;
const BBOLT_MAGIC = Buffer.from('edda0ced', 'hex');

/** The start of a file that age has encrypted. */
const AGE_MAGIC = Buffer.from('age-encryption.org/');

/**
 * Opens and verifies a snapshot for a restore.
 *
 * @param skipsHash accepts an etcd database without a checksum, such as a copy of its db file
 * @throws CommandError naming the file and the problem
 */
export function openSnapshot(
  path: string,
  onRead: OnRead = () => {},
  skipsHash = false,
): Promise<SnapshotSource> {
  return withPathInErrors(path, async () => {
    if (await isEtcdFile(path)) {
      const { openEtcdSnapshot } = await import('./etcd-source.ts');
      const { fill, ...source } = await openEtcdSnapshot(path, onRead, skipsHash);
      return {
        ...source,
        fill: (onProgress) => (map, to) => withPathInErrors(path, () => fill(onProgress)(map, to)),
      };
    }
    const { streamEnd, sizeBytes, sha256, facts } = await checkSnapshot(path, onRead);
    const fill = (onProgress: OnRead): FillStore => {
      const chunks = readPart(path, SNAPSHOT_HEADER_BYTES, streamEnd);
      const countedChunks = counted(chunks, (doneBytes) => onProgress(doneBytes, sizeBytes));
      return fillFromSnapshot(countedChunks, facts.hash);
    };
    return { sha256, isFromEtcd: false, fill };
  });
}

/** Reads a whole snapshot and returns its status. @throws CommandError if the file is invalid */
export function readSnapshotStatus(path: string): Promise<SnapshotStatus> {
  return withPathInErrors(path, async () => {
    if (await isEtcdFile(path)) {
      const { readEtcdFileStatus } = await import('./etcd-source.ts');
      return readEtcdFileStatus(path);
    }
    const { sizeBytes, facts } = await checkSnapshot(path, () => {});
    const { hash, revision, keyCount } = facts;
    return { hash, revision, keyCount, sizeBytes };
  });
}

/** Reads a whole snapshot and returns its state. @throws CommandError if the file is invalid */
export function readSnapshotState(path: string): Promise<SnapshotState> {
  return withPathInErrors(path, async () => {
    if (await isEtcdFile(path)) {
      const { isWrittenByEtcd } = await import('./etcd-source.ts');
      const { revision } = await readSnapshotStatus(path);
      return { revision, isFromEtcd: await isWrittenByEtcd(path) };
    }
    const { clusterId, facts } = await checkSnapshot(path, () => {});
    return { clusterId, ...facts };
  });
}

/** Hashes the key history of an etcd snapshot. @throws CommandError if the file is invalid */
export function readSnapshotHash(path: string, revision: number): Promise<EtcdHash> {
  return withPathInErrors(path, async () => {
    if (!(await isEtcdFile(path))) {
      const remedy = 'use `kvorum snapshot status` to hash a kvorum snapshot';
      throw new CommandError(ExitCode.BadFile, `${path}: not an etcd snapshot: ${remedy}`);
    }
    const { hashEtcdFile } = await import('./etcd-source.ts');
    return hashEtcdFile(path, revision);
  });
}

/** Runs `read` and rethrows file and format errors as a CommandError that names the file. */
async function withPathInErrors<T>(path: string, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (cause) {
    const isExpected = cause instanceof KvorumError || (cause instanceof Error && 'code' in cause);
    if (!isExpected && !(cause instanceof Error && cause.name === 'StoreError')) throw cause;
    throw new CommandError(ExitCode.BadFile, `${path}: ${cause.message}`);
  }
}

/**
 * Yields a stream if it starts like a snapshot, so that no other input is copied to the disk.
 *
 * @throws CommandError
 */
export async function* checkedSnapshot(
  name: string,
  input: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  let isChecked = false;
  for await (const chunk of withWholeStart(input, SNAPSHOT_HEADER_BYTES)) {
    const has = (offset: number, magic: Buffer): boolean =>
      magic.equals(chunk.subarray(offset, offset + magic.length));
    if (!isChecked && !has(0, AGE_MAGIC) && !has(BBOLT_MAGIC_OFFSET, BBOLT_MAGIC)) {
      await withPathInErrors(name, async () => decodeSnapshotHeader(chunk));
    }
    isChecked = true;
    yield chunk;
  }
}

/** Returns whether age has encrypted a file. @throws CommandError if it is unreadable */
export function isEncryptedFile(path: string): Promise<boolean> {
  return withPathInErrors(path, () => hasMagic(path, 0, AGE_MAGIC));
}

/** @throws CommandError if encryption hides the format */
async function isEtcdFile(path: string): Promise<boolean> {
  if (!(await isEncryptedFile(path))) return hasMagic(path, BBOLT_MAGIC_OFFSET, BBOLT_MAGIC);
  const remedy = 'give `kvorum snapshot` the key in --backup-identity-file, or run `age -d` first';
  throw new CommandError(ExitCode.BadFile, `${path}: the file is encrypted: ${remedy}`);
}

async function hasMagic(path: string, offset: number, magic: Buffer): Promise<boolean> {
  const file = await open(path, 'r');
  try {
    return magic.equals(await readAt(file, offset, magic.length));
  } finally {
    await file.close();
  }
}

async function checkSnapshot(path: string, onRead: OnRead) {
  const { clusterId, sizeBytes, streamBytes, sha256 } = await readEnds(path);
  const summary = new SnapshotSummary();
  const hash = createHash('sha256');
  const streamEnd = SNAPSHOT_HEADER_BYTES + streamBytes;
  let offset = 0;
  for await (const piece of readPart(path, 0, sizeBytes - sha256.length)) {
    hash.update(piece);
    const from = Math.max(0, SNAPSHOT_HEADER_BYTES - offset);
    summary.write(piece.subarray(from, Math.max(from, streamEnd - offset)));
    offset += piece.length;
    onRead(offset, sizeBytes);
  }
  if (!hash.digest().equals(sha256)) throw invalidSnapshot('its checksum is wrong: it is corrupt');
  const facts: SnapshotInfo = summary.finish();
  return { clusterId, sizeBytes, sha256, streamEnd, facts };
}

/** Reads and validates the snapshot's header and trailer. */
async function readEnds(path: string) {
  const file = await open(path, 'r');
  try {
    const { size: sizeBytes } = await file.stat();
    const clusterId = decodeSnapshotHeader(await readAt(file, 0, SNAPSHOT_HEADER_BYTES));
    const tail = await readAt(file, sizeBytes - SNAPSHOT_TRAILER_BYTES, SNAPSHOT_TRAILER_BYTES);
    return { clusterId, sizeBytes, ...decodeSnapshotTrailer(tail, sizeBytes) };
  } finally {
    await file.close();
  }
}

async function readAt(file: FileHandle, offset: number, sizeBytes: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(
    Buffer.alloc(sizeBytes),
    0,
    sizeBytes,
    Math.max(0, offset),
  );
  return buffer.subarray(0, bytesRead);
}

/** Streams the file's bytes from `start` up to but excluding `end`. */
function readPart(path: string, start: number, end: number): AsyncIterable<Buffer> {
  return createReadStream(path, { start, end: end - 1, highWaterMark: READ_BYTES });
}

async function* counted(
  chunks: AsyncIterable<Buffer>,
  onProgress: (doneBytes: number) => void,
): AsyncIterable<Buffer> {
  let doneBytes = 0;
  for await (const chunk of chunks) {
    yield chunk;
    doneBytes += chunk.length;
    onProgress(doneBytes);
  }
}
