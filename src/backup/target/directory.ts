/**
 * A backup target in a directory, typically on a network file system.
 *
 * All calls are synchronous. Asynchronous ones would run in the thread pool that the WAL uses, and
 * a hung file system would then block writes. As it is, it blocks only the calling thread.
 */

import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { BackupError } from '../../../include/backup.ts';
import { codeOf } from '../../base/errors.ts';
import { shellLine } from '../../base/shell-word.ts';
import { reportStartProgress } from '../../base/start-progress.ts';
import { syncDirectoryNow } from '../../base/sync-directory.ts';
import { makeDirectory } from '../../node/start/directory-files.ts';
import { type Body, type Listed, missingFile, reasonOf, type Target } from './target.ts';

/** Bytes read or written at once. Other work of the thread runs in between. */
const PIECE_BYTES = 1024 * 1024;

/**
 * A target in a directory, which must exist. A missing one may be on a disk that is not mounted, so
 * it neither counts as empty nor is created.
 */
export class DirectoryTarget implements Target {
  readonly url: string;

  constructor(path: string) {
    this.url = path;
  }

  async put(name: string, body: Body): Promise<void> {
    const path = join(this.url, name);
    const draft = `${path}.${randomUUID()}.part`;
    this.#checkExists();
    try {
      makeDirectory(dirname(path));
      const file = fs.openSync(draft, 'wx', 0o600);
      try {
        for (let offset = 0; offset < body.sizeBytes; offset += PIECE_BYTES) {
          fs.writeFileSync(file, body.read(offset, PIECE_BYTES));
          await nextIteration();
        }
        fs.fsyncSync(file);
        fs.renameSync(draft, path);
      } finally {
        fs.closeSync(file);
        fs.rmSync(draft, { force: true });
      }
      syncDirectoryNow(dirname(path));
    } catch (cause) {
      throw this.#failure('write', name, cause);
    }
  }

  async *get(name: string): AsyncIterable<Buffer> {
    let file: number | undefined;
    try {
      file = fs.openSync(join(this.url, name), 'r');
      for (;;) {
        const piece = Buffer.allocUnsafe(PIECE_BYTES);
        const sizeBytes = fs.readSync(file, piece);
        if (sizeBytes === 0) return;
        reportStartProgress();
        yield piece.subarray(0, sizeBytes);
        await nextIteration();
      }
    } catch (cause) {
      if (!isAbsent(cause)) throw this.#failure('read', name, cause);
      this.#checkExists();
      throw missingFile(this.url, name);
    } finally {
      if (file !== undefined) fs.closeSync(file);
    }
  }

  async has(name: string, sizeBytesMin = 0): Promise<boolean> {
    try {
      return fs.statSync(join(this.url, name)).size >= sizeBytesMin;
    } catch (cause) {
      if (!isAbsent(cause)) throw this.#failure('read', name, cause);
      this.#checkExists();
      return false;
    }
  }

  async list(folder: string, after = ''): Promise<Listed[]> {
    const path = join(this.url, folder);
    try {
      return fs.readdirSync(path).flatMap((name) => {
        const stat = name > after && fs.statSync(join(path, name), { throwIfNoEntry: false });
        return stat ? [{ name, sizeBytes: stat.size }] : [];
      });
    } catch (cause) {
      if (!isAbsent(cause)) throw this.#failure('list', folder, cause);
      this.#checkExists();
      return [];
    }
  }

  async remove(name: string): Promise<void> {
    try {
      fs.rmSync(join(this.url, name), { force: true });
    } catch (cause) {
      throw this.#failure('remove', name, cause);
    }
    await nextIteration();
  }

  close(): void {}

  /** @throws BackupError */
  #checkExists(): void {
    try {
      fs.accessSync(this.url);
    } catch (cause) {
      if (!isAbsent(cause)) throw this.#failure('read', '', cause);
      const create = shellLine(['mkdir', '-p', this.url]);
      const remedy = `mount its disk, or create a new target as the server's user: ${create}`;
      throw new BackupError(`the directory ${this.url} does not exist; ${remedy}`);
    }
  }

  #failure(verb: string, name: string, cause: unknown): BackupError {
    // The system's message ends with the call and the path, which may be that of a draft.
    const reason = reasonOf(cause).replace(/, \w+( '.*)?$/, '');
    const remedy = 'check the directory, its permissions and its free space';
    return new BackupError(`cannot ${verb} ${join(this.url, name)}: ${reason}; ${remedy}`);
  }
}

function isAbsent(cause: unknown): boolean {
  return codeOf(cause) === 'ENOENT';
}
