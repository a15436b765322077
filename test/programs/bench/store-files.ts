/** The disk space and the page cache of stores that are larger than their members' memory. */

import { execFile } from 'node:child_process';
import { readdirSync, statfsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { storeFileOf } from '../../../src/kvstore/lmdb/store-directory.ts';

const run = promisify(execFile);

/** The names of kvorum's store file and of etcd's. */
const STORE_NAMES = [basename(storeFileOf('')), 'db'];

/** @throws Error if the disk of `directory` has less free space than `neededBytes` */
export function checkFreeSpace(directory: string, neededBytes: number): void {
  const { bavail, bsize } = statfsSync(directory);
  if (bavail * bsize >= neededBytes) return;
  const [needed, free] = [neededBytes, bavail * bsize].map((bytes) => (bytes / 1e9).toFixed(1));
  throw new Error(
    `the run needs about ${needed} GB, but the disk of ${directory} has ${free} GB free: ` +
      'pass fewer --keys, or a --dir on a larger disk',
  );
}

/** Returns the path of the store's file in a data directory of kvorum or etcd. */
export function findStoreFile(dataDir: string): string {
  const path = filesIn(dataDir).find((each) => STORE_NAMES.includes(basename(each)));
  if (path === undefined) throw new Error(`${dataDir} has no ${STORE_NAMES.join(' or ')}`);
  return path;
}

/**
 * Evicts the files of a stopped member from the page cache. A cached page counts against the cgroup
 * that read or wrote it first, so the member would otherwise get it on top of its limit.
 */
export async function evictFromCache(dataDir: string): Promise<void> {
  for (const path of filesIn(dataDir)) {
    // The kernel does not evict dirty pages.
    await run('sync', [path]);
    await run('dd', [`if=${path}`, 'iflag=nocache', 'count=0']);
  }
}

/** Reads a file once, in order and past the page cache. Returns the milliseconds that it took. */
export async function timeFileRead(path: string): Promise<number> {
  const beganMs = performance.now();
  await run('dd', [`if=${path}`, 'of=/dev/null', 'bs=1M', 'iflag=direct']);
  return performance.now() - beganMs;
}

function filesIn(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
}
