/** Detects file changes by polling, which also catches the symlink swaps that Kubernetes uses. */

import { statSync } from 'node:fs';

/** Tracks whether a set of files has changed since it was last read. */
export class FollowedFiles {
  readonly paths: readonly string[];
  /** Fingerprints of the files at the last read and at the last poll. */
  #read: string;
  #seen: string;

  /** Construct this before reading the files for the first time. */
  constructor(paths: readonly string[]) {
    this.paths = paths;
    this.#read = this.#look();
    this.#seen = this.#read;
  }

  /** Returns true if the files have changed since the last read but not since the last poll. */
  hasChanged(): boolean {
    const seen = this.#look();
    const isStill = seen === this.#seen;
    this.#seen = seen;
    if (!isStill || seen === this.#read) return false;
    this.#read = seen;
    return true;
  }

  /** Returns a fingerprint that changes when a file is replaced or written. */
  #look(): string {
    return this.paths.map(markOf).join();
  }
}

function markOf(path: string): string {
  try {
    const { ino, size, mtimeMs } = statSync(path);
    return `${ino} ${size} ${mtimeMs}`;
  } catch {
    return '-'; // reading the file reports the error
  }
}
