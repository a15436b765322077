/** The interface of a backup target: a store of files with names such as `folder/file`. */

import { setTimeout as sleep } from 'node:timers/promises';
import { BackupError } from '../../../include/backup.ts';
import { type Backoff, jitteredBackoffMs } from '../../base/backoff.ts';
import { messageOf } from '../../base/errors.ts';
import { createRandom, generateSeed } from '../../base/random.ts';

/** The content of a file to store. */
export type Body = {
  readonly sizeBytes: number;
  readonly read: (offset: number, lengthBytes: number) => Buffer;
};

/** A file or a folder in a listing, named relative to the listed folder. */
export type Listed = { readonly name: string; readonly sizeBytes: number };

/** A directory or a bucket. All methods fail with BackupError. */
export type Target = {
  /** For messages; holds no credentials. */
  readonly url: string;
  /** Stores a file durably. It appears completely or not at all. */
  readonly put: (name: string, body: Body) => Promise<void>;
  readonly get: (name: string) => AsyncIterable<Buffer>;
  /** Returns whether a file exists, and has at least `sizeBytesMin`. */
  readonly has: (name: string, sizeBytesMin?: number) => Promise<boolean>;
  /**
   * Lists the direct children of a folder. A folder that does not exist is empty.
   *
   * @param folder empty for the root, otherwise ends with a slash
   * @param after omits the names up to this one
   */
  readonly list: (folder: string, after?: string) => Promise<Listed[]>;
  /** Removes a file if it exists. */
  readonly remove: (name: string) => Promise<void>;
  readonly close: () => void;
};

/** When a request to a remote target fails. */
export type Patience = {
  /** How often it is repeated if the server reports a temporary failure. */
  readonly retryCount: number;
  /** Milliseconds for which it may make no progress. */
  readonly stallMsMax: number;
};

/** The delays between the attempts that kvorum makes itself. They are those of AWS's SDK. */
const BACKOFF: Backoff = { minMs: 50, maxMs: 20_000 };

/** Waits before the next attempt, after `count` earlier retries. */
export function pauseBeforeRetry(count: number): Promise<void> {
  return sleep(jitteredBackoffMs(BACKOFF, count, createRandom(generateSeed())));
}

/** The process's environment variables. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** Returns a body that is held in memory. */
export function bodyOf(bytes: Buffer): Body {
  return {
    sizeBytes: bytes.length,
    read: (offset, lengthBytes) => bytes.subarray(offset, offset + lengthBytes),
  };
}

/** Returns the error for a file that does not exist. */
export function missingFile(url: string, name: string): BackupError {
  return new BackupError(`${url}/${name} is missing`, 'missing');
}

/** Returns the message of anything that was thrown. */
export function reasonOf(cause: unknown): string {
  if (cause instanceof AggregateError) return cause.errors.map(reasonOf).join(', ');
  return messageOf(cause);
}

/** Reads a stream into one buffer. @param what names the stream if it exceeds `bytesMax` */
export async function readAll(
  pieces: AsyncIterable<Buffer>,
  bytesMax: number,
  what: string,
): Promise<Buffer> {
  const all: Buffer[] = [];
  let sizeBytes = 0;
  for await (const piece of pieces) {
    sizeBytes += piece.length;
    if (sizeBytes > bytesMax) {
      throw new BackupError(`${what} exceeds the limit of ${bytesMax} bytes`, 'corrupt');
    }
    all.push(piece);
  }
  return Buffer.concat(all);
}
