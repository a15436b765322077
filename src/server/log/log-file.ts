/**
 * A log file that supports external rotation through `reopen`. Optionally it rotates itself when
 * full, and deletes rotated files by age or count.
 *
 * Lines are written synchronously on the logging thread. A line that cannot be written is dropped
 * and counted: a full log disk must not stop a node whose data is on another disk.
 */

import {
  closeSync,
  fstatSync,
  openSync,
  readdirSync,
  renameSync,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { join, parse } from 'node:path';
import type { Log } from '../../../include/log.ts';
import { CommandError, ExitCode } from '../../commands/line/errors.ts';

const DAY_MS = 24 * 3_600_000;

/** The timestamp in a rotated file's name: `kvorum-2026-12-23T01-30-00.000.log`. */
const ROTATED_TIME = /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/;

/** Rotation size and retention. A `daysMax` or `filesMax` of 0 means no limit. */
export type LogRotation = {
  readonly bytesMax: number;
  readonly daysMax: number;
  readonly filesMax: number;
};

/** An append-only log file. */
export class LogFile {
  readonly path: string;
  readonly #rotation: LogRotation | undefined;
  #descriptor: number;
  #sizeBytes = 0;
  #droppedLines = 0;

  /** Opens the file for appending. @throws CommandError if it cannot be opened */
  constructor(path: string, rotation?: LogRotation) {
    this.path = path;
    this.#rotation = rotation;
    try {
      this.#descriptor = openSync(path, 'a');
      this.#sizeBytes = fstatSync(this.#descriptor).size;
    } catch (cause) {
      const reason = `cannot open the log file ${path} (${reasonOf(cause)})`;
      throw new CommandError(ExitCode.Error, `${reason}: give a file in a directory to write to`);
    }
  }

  /** Appends a line, which must include its line feed. */
  write(line: string): void {
    const bytes = Buffer.from(line);
    let offset = 0;
    try {
      const rotation = this.#rotation;
      if (rotation !== undefined && this.#sizeBytes + bytes.length > rotation.bytesMax) {
        this.#rotate(rotation, new Date());
      }
      this.#sizeBytes += bytes.length;
      while (offset < bytes.length) offset += writeSync(this.#descriptor, bytes, offset);
    } catch (cause) {
      // Report the first dropped line on stderr, which may still be read.
      if (this.#droppedLines === 0) {
        const reason = `cannot write to ${this.path} (${reasonOf(cause)})`;
        process.stderr.write(
          `${reason}: lines are dropped until it is reopened or has space again\n`,
        );
      }
      this.#droppedLines += 1;
    }
  }

  /** Rotates the file. On failure, keeps using it and retries after another `bytesMax`. */
  #rotate(rotation: LogRotation, now: Date): void {
    this.#sizeBytes = 0;
    const { dir, name, ext } = parse(this.path);
    const time = now.toISOString().slice(0, -1).replaceAll(':', '-');
    try {
      renameSync(this.path, join(dir, `${name}-${time}${ext}`));
      this.#reopenFile();
      const old = listRotatedFiles(this.path).filter(({ atMs }, place) => {
        const isOver = rotation.filesMax > 0 && place >= rotation.filesMax;
        return isOver || (rotation.daysMax > 0 && now.getTime() - atMs > rotation.daysMax * DAY_MS);
      });
      for (const { path } of old) unlinkSync(path);
    } catch (cause) {
      process.stderr.write(`cannot put ${this.path} aside (${reasonOf(cause)}): it grows on\n`);
    }
  }

  /** Switches to the file that is now at `path`, creating it if needed. */
  #reopenFile(): void {
    const descriptor = openSync(this.path, 'a');
    closeSync(this.#descriptor);
    this.#descriptor = descriptor;
    this.#sizeBytes = fstatSync(descriptor).size;
  }

  /** Reopens `path` after external rotation. On failure, keeps using the current file. */
  reopen(log: Log): void {
    try {
      this.#reopenFile();
    } catch (cause) {
      log.warn('log file not reopened', { path: this.path, reason: reasonOf(cause) });
      return;
    }
    const droppedLines = this.#droppedLines;
    this.#droppedLines = 0;
    log.info('log file reopened', { path: this.path, droppedLines });
  }
}

/** Lists a log's rotated files, newest first. */
function listRotatedFiles(path: string): { readonly path: string; readonly atMs: number }[] {
  const { dir, name: stem, ext } = parse(path);
  return readdirSync(dir === '' ? '.' : dir)
    .filter((name) => name.startsWith(`${stem}-`) && name.endsWith(ext))
    .map((name) => ({ name, time: name.slice(stem.length + 1, name.length - ext.length) }))
    .filter(({ time }) => ROTATED_TIME.test(time))
    .sort((a, b) => (a.time < b.time ? 1 : -1))
    .map(({ name, time }) => {
      const [day, hour = ''] = time.split('T');
      return { path: join(dir, name), atMs: Date.parse(`${day}T${hour.replaceAll('-', ':')}Z`) };
    });
}

function reasonOf(cause: unknown): string {
  return cause instanceof Error && 'code' in cause ? String(cause.code) : String(cause);
}
