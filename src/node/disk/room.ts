/**
 * Retries operations that fail because the disk shared by the WAL and the store is full, until
 * space is available. This is safe: such a write changed nothing that the node relies on, and the
 * retry writes the same bytes at the same offset.
 *
 * A write that fails for any other reason is never retried, because the state of its pages in the
 * kernel is unknown. A write that ran out of space is repeated in full, so all its pages become
 * dirty again and are synced with it.
 *
 * While an operation waits for space, the node rejects client writes (ErrorCode.NoSpace), but still
 * serves reads, replies to peers and ticks. After close, a full disk fails the operation.
 */

import type { Log } from '../../../include/log.ts';
import { DISK_ROOM_RETRY_MS } from '../../../include/node.ts';
import type { Clock, Timer } from '../../clock.ts';
import type { Disk, DiskDone } from './disk.ts';

/** An operation that may fail on a full disk. It calls back once. */
type Attempt = (settled: DiskDone) => void;

const NO_ROOM_CODES: readonly unknown[] = ['ENOSPC', 'EDQUOT'];

/** Returns whether an error means that the disk is full or the user's disk quota is exceeded. */
export function isNoRoom(error: unknown): boolean {
  return error instanceof Error && 'code' in error && NO_ROOM_CODES.includes(error.code);
}

/** Retries a node's disk operations while the disk is full. */
export class DiskRoom {
  readonly #clock: Clock;
  readonly #log: Log;
  /** The scheduled retries and their timers. close runs them immediately. */
  readonly #waiting: Map<() => void, Timer> = new Map();
  /** The number of operations that ran out of space and have not completed since. */
  #hungryCount = 0;
  #isClosed = false;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Whether an operation is waiting for free space. */
  get isFull(): boolean {
    return this.#hungryCount > 0;
  }

  /** Runs an operation, retrying for as long as it fails because the disk is full. */
  run(attempt: Attempt, done: DiskDone): void {
    let isHungry = false;
    const settled: DiskDone = (error) => {
      if (isNoRoom(error) && !this.#isClosed) {
        if (!isHungry) this.#noteFull(error);
        isHungry = true;
        this.#later(() => attempt(settled));
        return;
      }
      if (isHungry) this.#noteRoom();
      done(error);
    };
    attempt(settled);
  }

  /** Like run, for an operation that returns a promise. */
  until(attempt: () => Promise<void>): Promise<void> {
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
    for (const [again, timer] of [...this.#waiting]) {
      timer.cancel();
      again();
    }
  }

  #later(attempt: () => void): void {
    const again = (): void => {
      this.#waiting.delete(again);
      attempt();
    };
    this.#waiting.set(again, this.#clock.after(DISK_ROOM_RETRY_MS, again));
  }

  #noteFull(error: Error | null): void {
    this.#hungryCount += 1;
    if (this.#hungryCount > 1) return;
    this.#log.warn('disk full', { reason: error?.message, remedy: 'free some space' });
  }

  #noteRoom(): void {
    this.#hungryCount -= 1;
    if (this.#hungryCount === 0) this.#log.info('disk has room again', {});
  }
}

/** Wraps a disk so that create, write and rename wait for space. The `Now` operations do not. */
export function withRoom(disk: Disk, room: DiskRoom): Disk {
  return {
    ...disk,
    create: (path, done) => {
      let made = -1;
      room.run(
        (settled) => {
          disk.create(path, (error, file) => {
            made = file;
            settled(error);
          });
        },
        (error) => done(error, made),
      );
    },
    write: (file, chunks, offset, done) => {
      room.run((settled) => disk.write(file, chunks, offset, settled), done);
    },
    rename: (from, to, done) => room.run((settled) => disk.rename(from, to, settled), done),
  };
}
