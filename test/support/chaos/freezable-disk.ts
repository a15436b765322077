/** A file system that can be frozen under a running node: every write to it then hangs. */

import { mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cleanup } from './cleanup.ts';
import { run, succeeds } from './system.ts';

/** An ext4 file system on a loop device. */
export class FreezableDisk {
  /** Where a node may keep its data. */
  readonly path: string;
  readonly #mountPath: string;
  #isFrozen = false;

  /** Mounts the file system and registers its cleanup. @throws Error if mounting fails */
  constructor(path: string, sizeMib: number, cleanup: Cleanup) {
    const image = `${path}.img`;
    mkdirSync(path);
    writeFileSync(image, '');
    truncateSync(image, sizeMib * 1024 * 1024);
    run('mkfs.ext4', ['-q', '-E', 'lazy_journal_init=1', image]);
    run('mount', ['-o', 'loop,noinit_itable', image, path]);
    cleanup.add(() => {
      this.#isFrozen = false;
      unmount(path);
    });
    this.path = join(path, 'home');
    this.#mountPath = path;
  }

  /** Makes writes hang. A process that waits for one cannot end, even by SIGKILL, until `thaw`. */
  freeze(): void {
    if (this.#isFrozen) return;
    // Once it is unmounted, fsfreeze would freeze the file system around it.
    run('mountpoint', ['-q', this.#mountPath]);
    run('fsfreeze', ['--freeze', this.#mountPath]);
    this.#isFrozen = true;
  }

  thaw(): void {
    if (this.#isFrozen) run('fsfreeze', ['--unfreeze', this.#mountPath]);
    this.#isFrozen = false;
  }
}

/** Unmounts a file system, thawing it first in case it is frozen. */
export function unmount(mountPath: string): void {
  // fsfreeze acts on whichever file system holds the path.
  if (succeeds('mountpoint', ['-q', mountPath])) succeeds('fsfreeze', ['--unfreeze', mountPath]);
  succeeds('umount', ['--lazy', mountPath]);
}
