/**
 * Retries the writes of the WAL and the store for as long as they fail for a shortage: of disk
 * space, of file descriptors or of kernel memory.
 *
 * On a full disk this is safe: the write changed nothing that the node relies on, and the retry
 * writes the same bytes at the same offset.
 *
 * A write that fails for any other reason is never retried, because the state of its pages in the
 * kernel is unknown. A write that ran out of space is repeated in full, so all its pages become
 * dirty again and are synced with it.
 *
 * While an operation waits for space, the node rejects client writes (ErrorCode.NoSpace), but still
 * serves reads, replies to peers and ticks. After close, a full disk fails the operation.
 *
 * An operation that could not begin, for lack of file descriptors or kernel memory, has changed
 * nothing and is retried too. If that lasts, the disk counts as stalled.
 */

import type { Log } from '../../../include/log.ts';
import { SHORTAGE_RETRY_MS } from '../../../include/node.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { codeOf, isDiskFullError } from '../../base/errors.ts';
import type { Disk, DiskDone } from './disk.ts';

/** Milliseconds between two warnings about one operation that cannot begin. */
const DELAY_WARNING_MS = 60_000;

/** An operation that may fail for a shortage. It calls back once. */
type Attempt = (settled: DiskDone) => void;

const RESOURCE_CODES: readonly unknown[] = ['EMFILE', 'ENFILE', 'ENOMEM'];

/** The system calls that leave a file's pages as they were if they fail. */
const HARMLESS_CALLS: readonly unknown[] = ['open', 'read', 'stat', 'fstat'];

/** Returns whether an operation lacked a descriptor, a thread or memory, and changed nothing. */
function couldNotBegin(error: Error | null): boolean {
  if (codeOf(error) === 'ERR_WORKER_INIT_FAILED') return true;
  const call = (error as NodeJS.ErrnoException | null)?.syscall;
  return RESOURCE_CODES.includes(codeOf(error)) && HARMLESS_CALLS.includes(call);
}

/** Retries a node's disk operations during a shortage. */
export class ShortageRetry {
  readonly #clock: Clock;
  readonly #log: Log;
  /** The scheduled retries and their timers. close runs them immediately. */
  readonly #waiting: Map<() => void, Timer> = new Map();
  /** The number of operations that ran out of space and have not completed since. */
  #blockedCount = 0;
  #isClosed = false;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Whether an operation is waiting for free space. */
  get isFull(): boolean {
    return this.#blockedCount > 0;
  }

  /** Runs an operation, retrying for as long as it fails for a shortage. */
  run(attempt: Attempt, done: DiskDone): void {
    let isBlocked = false;
    let warnedMs = Number.NEGATIVE_INFINITY;
    const settled: DiskDone = (error) => {
      if (couldNotBegin(error) && !this.#isClosed) {
        const remedy = 'check the limits on open files, threads and memory';
        if (this.#clock.nowMs() - warnedMs >= DELAY_WARNING_MS) {
          warnedMs = this.#clock.nowMs();
          this.#log.warn('disk operation delayed', { reason: error?.message, remedy });
        }
        this.#scheduleRetry(() => attempt(settled));
        return;
      }
      if (isDiskFullError(error) && !this.#isClosed) {
        if (!isBlocked) this.#recordBlocked(error);
        isBlocked = true;
        this.#scheduleRetry(() => attempt(settled));
        return;
      }
      if (isBlocked) this.#recordUnblocked();
      done(error);
    };
    attempt(settled);
  }

  /** Like run, for an operation that returns a promise. */
  runAsync(attempt: () => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.run(
        (settled) => attempt().then(() => settled(null), settled),
        (error) => (error === null ? resolve() : reject(error)),
      );
    });
  }

  /** Stops waiting for space: each pending operation gets one immediate, final attempt. */
  close(): void {
    this.#isClosed = true;
    for (const [retry, timer] of [...this.#waiting]) {
      timer.cancel();
      retry();
    }
  }

  #scheduleRetry(attempt: () => void): void {
    const retry = (): void => {
      this.#waiting.delete(retry);
      attempt();
    };
    this.#waiting.set(retry, this.#clock.after(SHORTAGE_RETRY_MS, retry));
  }

  #recordBlocked(error: Error | null): void {
    this.#blockedCount += 1;
    if (this.#blockedCount > 1) return;
    this.#log.warn('disk full', { reason: error?.message, remedy: 'free disk space' });
  }

  #recordUnblocked(): void {
    this.#blockedCount -= 1;
    if (this.#blockedCount === 0) this.#log.info('disk has room again', {});
  }
}

/**
 * Wraps a disk so that create, write and rename are retried, but no `Now` operation. A read serves
 * only a lagging follower, and member/wal-reader.ts retries it whatever the system error.
 */
export function withShortageRetry(disk: Disk, diskRetry: ShortageRetry): Disk {
  return {
    ...disk,
    create: (path, done) => {
      let createdFile = -1;
      diskRetry.run(
        (settled) => {
          disk.create(path, (error, file) => {
            createdFile = file;
            settled(error);
          });
        },
        (error) => done(error, createdFile),
      );
    },
    write: (file, chunks, offset, done) => {
      diskRetry.run((settled) => disk.write(file, chunks, offset, settled), done);
    },
    rename: (from, to, done) => diskRetry.run((settled) => disk.rename(from, to, settled), done),
  };
}
