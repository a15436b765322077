/** Repeats the failed steps of an uploader's loops, and reports their errors. */

import type { BackupTask } from '../../../include/backup.ts';
import { backoffMs } from '../../base/backoff.ts';
import type { Clock } from '../../base/clock.ts';
import { reasonOf } from '../target/target.ts';
import { OtherWriter } from './claims.ts';

/** The pause after a failure doubles up to these limits. A snapshot is costly to repeat. */
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = { changes: 4_000, snapshots: 60_000, retention: 60_000 } as const;
type Loop = keyof typeof RETRY_MS_MAX;

/** What Retries needs. */
export type RetryOptions = {
  readonly clock: Pick<Clock, 'after'>;
  /** Ends the backup, after one attempt to upload the remaining changes. */
  readonly stop: AbortSignal;
  /** Receives each failure, and an empty text once the task's failed steps have succeeded. */
  readonly onError: (task: BackupTask, error: string) => void;
};

/** The failures of one uploader. */
export class Retries {
  readonly #options: RetryOptions;
  readonly #failing: Map<Loop, BackupTask> = new Map();

  constructor(options: RetryOptions) {
    this.#options = options;
  }

  /** Whether the last attempt of a loop failed. */
  isFailing(loop: Loop): boolean {
    return this.#failing.has(loop);
  }

  /**
   * Repeats a step until it succeeds. Returns undefined if it fails after the stop.
   *
   * @throws OtherWriter (as rejection), which no repetition cures
   */
  async run<T>(loop: Loop, step: () => Promise<T>): Promise<T | undefined> {
    const { stop, onError } = this.#options;
    const task = loop === 'retention' ? loop : 'upload';
    const backoff = { minMs: RETRY_MS_MIN, maxMs: RETRY_MS_MAX[loop] };
    for (let failedCount = 0; ; failedCount += 1) {
      try {
        const result = await step();
        const wasFailing = this.#failing.delete(loop);
        if (wasFailing && ![...this.#failing.values()].includes(task)) onError(task, '');
        return result;
      } catch (cause) {
        if (cause instanceof OtherWriter) throw cause;
        if (stop.aborted) return undefined;
        this.#failing.set(loop, task);
        onError(task, reasonOf(cause));
        await this.pause(backoffMs(backoff, failedCount));
      }
    }
  }

  /** Waits for a time, or until the stop if that comes meanwhile. */
  pause(pauseMs: number): Promise<void> {
    const { clock, stop } = this.#options;
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        stop.removeEventListener('abort', end);
        resolve();
      };
      const timer = clock.after(pauseMs, end);
      stop.addEventListener('abort', end);
    });
  }
}
