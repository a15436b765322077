/** Opens and verifies a snapshot file in kvorum's or etcd's format, loading only that code. */

import { open } from 'node:fs/promises';
import type { EtcdHash } from '../../../../include/etcd-files.ts';
import { KvorumError } from '../../../../include/rpc.ts';
import { withWholeStart } from '../../../base/peek.ts';
import type { SnapshotState } from '../../../diagnose/read-archives.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import type { SnapshotStatus } from '../../printers/printer.ts';
import { readAt } from './read-file.ts';
import type { OnRead, SnapshotSource } from './snapshot-source.ts';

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
    const { openKvorumSnapshot } = await import('./kvorum-source.ts');
    return openKvorumSnapshot(path, onRead);
  });
}

/** Reads a whole snapshot and returns its status. @throws CommandError if the file is invalid */
export function readSnapshotStatus(path: string): Promise<SnapshotStatus> {
  return withPathInErrors(path, async () => {
    if (await isEtcdFile(path)) {
      const { readEtcdFileStatus } = await import('./etcd-source.ts');
      return readEtcdFileStatus(path);
    }
    const { checkSnapshot } = await import('./kvorum-source.ts');
    const { sizeBytes, facts } = await checkSnapshot(path);
    const { hash, revision, keyCount } = facts;
    return { hash, revision, keyCount, sizeBytes };
  });
}

/** Reads a whole snapshot and returns its state. @throws CommandError if the file is invalid */
export function readSnapshotState(path: string): Promise<SnapshotState> {
  return withPathInErrors(path, async () => {
    if (await isEtcdFile(path)) {
      const { revision } = await readSnapshotStatus(path);
      const { readEtcdFileSource } = await import('./etcd-source.ts');
      return (await readEtcdFileSource(path)) ?? { revision };
    }
    const { checkSnapshot } = await import('./kvorum-source.ts');
    const { clusterId, facts } = await checkSnapshot(path);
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
  const { decodeSnapshotHeader, SNAPSHOT_HEADER_BYTES } = await import(
    '../../../client/operations/snapshot-file.ts'
  );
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
  const remedy =
    'run `age -d` first, or give `get`, `backup` or `snapshot` the key in --backup-identity-file';
  throw new CommandError(ExitCode.BadFile, `${path}: the file is encrypted: ${remedy}`);
}

async function hasMagic(path: string, offset: number, magic: Buffer): Promise<boolean> {
  await using file = await open(path, 'r');
  return magic.equals(await readAt(file, offset, magic.length));
}
