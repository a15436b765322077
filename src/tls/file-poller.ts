/** Detects file changes by polling, which also catches the symlink swaps that Kubernetes uses. */

import { statSync } from 'node:fs';

/** Polls after which files that could not be used are read again, although they are unchanged. */
export const RETRY_POLLS = 60;

/** Tracks whether a set of files has changed since it was last read. */
export class FilePoller {
  readonly paths: readonly string[];
  /** Fingerprints of the files at the last read and at the last poll. */
  #read: string;
  #seen: string;
  #pollsUntilRetry = Number.POSITIVE_INFINITY;

  /** Construct this before reading the files for the first time. */
  constructor(paths: readonly string[]) {
    this.paths = paths;
    this.#read = this.#fingerprint();
    this.#seen = this.#read;
  }

  /** Returns true if the files have changed since the last read but not since the last poll. */
  hasChanged(): boolean {
    const seen = this.#fingerprint();
    const isStable = seen === this.#seen;
    this.#seen = seen;
    this.#pollsUntilRetry -= 1;
    if (!isStable || (seen === this.#read && this.#pollsUntilRetry > 0)) return false;
    this.#read = seen;
    this.#pollsUntilRetry = Number.POSITIVE_INFINITY;
    return true;
  }

  /** Records that the files could not be used. The cause may be temporary. */
  retryLater(): void {
    this.#pollsUntilRetry = RETRY_POLLS;
  }

  /** Returns a fingerprint that changes when a file is replaced or written. */
  #fingerprint(): string {
    return this.paths.map(fingerprintOf).join();
  }
}

function fingerprintOf(path: string): string {
  try {
    const { ino, size, mtimeMs } = statSync(path);
    return `${ino} ${size} ${mtimeMs}`;
  } catch {
    return '-'; // reading the file reports the error
  }
}
