/** A small file system that can be filled and cleared while a node runs on it. */

import { closeSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { Cleanup } from './cleanup.ts';
import { run, succeeds } from './system.ts';

/** One write of filler data. */
const BALLAST = Buffer.alloc(1024 * 1024, 1);

/** A file system of its own at a path. */
export class SmallDisk {
  /** The path for a node's directories. */
  readonly path: string;
  readonly #ballastPath: string;

  /** Mounts the file system and registers its cleanup. */
  constructor(path: string, sizeMib: number, cleanup: Cleanup) {
    mkdirSync(path);
    run('mount', ['-t', 'tmpfs', '-o', `size=${sizeMib}m`, 'tmpfs', path]);
    cleanup.add(() => succeeds('umount', ['--lazy', path]));
    this.path = join(path, 'home');
    this.#ballastPath = join(path, 'ballast');
  }

  /** Fills the disk completely. */
  fill(): void {
    const file = openSync(this.#ballastPath, 'a');
    try {
      for (let size = BALLAST.length; size > 0;) {
        const written = tryWrite(file, size);
        if (written < size) size = Math.floor(size / 2);
      }
    } finally {
      closeSync(file);
    }
  }

  /** Frees the disk space again. */
  clear(): void {
    rmSync(this.#ballastPath, { force: true });
  }
}

function tryWrite(file: number, size: number): number {
  try {
    return writeSync(file, BALLAST, 0, size);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOSPC') return 0;
    throw error;
  }
}
