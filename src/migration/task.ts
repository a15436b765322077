/** What every step of a migration shares: progress reports, retries and cancellation. */

import type { Clock } from '../base/clock.ts';
import { isUnavailable, retryTransient } from '../client/operations/retry-transient.ts';
import { MigrationError } from './errors.ts';

/** Milliseconds for which a brief task retries after the first failure: enough for an election. */
const PATIENCE_MS = 15_000;

/** The name of a cluster in messages. */
export type ClusterName = 'the source' | 'the destination' | 'a cluster';

/** Receives what a migration reports. */
export type Observer = {
  /** The fewest milliseconds between two progress reports of one step. */
  readonly progressPauseMs: number;
  /** Replaces the previous progress report. */
  readonly onProgress: (text: string) => void;
  /** Receives a line that stays. */
  readonly onMessage: (text: string) => void;
};

/** One run of a migration. */
export class Task {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly #stopped: AbortController = new AbortController();
  readonly #observer: Observer;
  readonly #isBrief: boolean;
  readonly #warnings: Set<string> = new Set();
  #isPatient: boolean;
  #step = '';
  #reportedMs: number;

  /** @param isBrief it gives up on an unavailable cluster, and does not announce each step */
  constructor(clock: Clock, observer: Observer, signal: AbortSignal, isBrief: boolean) {
    this.signal = AbortSignal.any([signal, this.#stopped.signal]);
    this.clock = clock;
    this.#observer = observer;
    this.#reportedMs = clock.nowMs();
    this.#isBrief = isBrief;
    this.#isPatient = !isBrief;
  }

  /** Runs `attempt` until it succeeds or fails for good. */
  retry<T>(serverName: ClusterName, attempt: () => Promise<T>): Promise<T> {
    let untilMs: number | undefined;
    const onWarning = (text: string): void => this.log(text);
    return retryTransient({ serverName, signal: this.signal, onWarning }, () =>
      attempt().catch((error: unknown) => {
        untilMs ??= this.clock.nowMs() + PATIENCE_MS;
        if (!isUnavailable(error) || this.#isPatient || this.clock.nowMs() < untilMs) throw error;
        throw new MigrationError(`${serverName} is unavailable: ${error.message}`, {
          cause: error,
        });
      }),
    );
  }

  /** From now on, gives up on an unavailable cluster as a brief task does. */
  hurry(): void {
    this.#isPatient = false;
  }

  /** Reports progress. Throws if the task has been cancelled. */
  report(step: string, text: string): void {
    this.signal.throwIfAborted();
    const nowMs = this.clock.nowMs();
    const pauseMs = this.#observer.progressPauseMs;
    if ((this.#isBrief || step === this.#step) && nowMs - this.#reportedMs < pauseMs) return;
    this.#step = step;
    this.#reportedMs = nowMs;
    this.#observer.onProgress(`${step}${text}`);
  }

  /** Reports a line that stays. */
  log(text: string): void {
    this.#observer.onMessage(text);
  }

  warnOnce(text: string): void {
    if (!this.#warnings.has(text)) this.log(`Warning: ${text}`);
    this.#warnings.add(text);
  }

  /** Cancels whatever still runs. */
  stop(reason?: unknown): void {
    this.#stopped.abort(reason);
  }
}
