/** What every step of a migration shares: progress on stderr, retries and cancellation. */

import { isUnavailable, retryTransient } from '../../base/retry-transient.ts';
import { CommandError, exitCodeOf } from '../line/errors.ts';
import { ProgressLine } from '../terminal/progress-line.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** Milliseconds between progress lines of one step: on a TTY, and otherwise. */
const DRAW_MS = 100;
const REPORT_MS = 30_000;

/** Milliseconds for which a brief task waits for a cluster: enough for an election. */
const PATIENCE_MS = 15_000;

/** The name of a cluster in messages. */
export type ClusterName = 'the source' | 'the destination' | 'a cluster';

/** One run of `kvorum migrate`. */
export class Task {
  readonly signal: AbortSignal;
  readonly #stopped: AbortController = new AbortController();
  readonly #terminal: Terminal;
  readonly #line: ProgressLine;
  readonly #isBrief: boolean;
  readonly #warnings: Set<string> = new Set();
  #step = '';
  #reportedMs: number = performance.now();

  /** @param isBrief it gives up on an unavailable cluster, and does not announce each step */
  constructor(terminal: Terminal, signal: AbortSignal, isBrief: boolean) {
    this.signal = AbortSignal.any([signal, this.#stopped.signal]);
    this.#terminal = terminal;
    this.#line = new ProgressLine(terminal);
    this.#isBrief = isBrief;
  }

  /** Runs `attempt` until it succeeds or fails for good. */
  retry<T>(serverName: ClusterName, attempt: () => Promise<T>): Promise<T> {
    const untilMs = performance.now() + (this.#isBrief ? PATIENCE_MS : Number.POSITIVE_INFINITY);
    const onWarning = (text: string): void => this.log(text);
    return retryTransient({ serverName, signal: this.signal, onWarning }, () =>
      attempt().catch((error: unknown) => {
        if (!isUnavailable(error) || performance.now() < untilMs) throw error;
        throw new CommandError(exitCodeOf(error), `${serverName} is unavailable: ${error.message}`);
      }),
    );
  }

  /** Shows progress. Throws if the task has been cancelled. */
  report(step: string, text: string): void {
    this.signal.throwIfAborted();
    const nowMs = performance.now();
    const pauseMs = this.#line.isTty ? DRAW_MS : REPORT_MS;
    if ((this.#isBrief || step === this.#step) && nowMs - this.#reportedMs < pauseMs) return;
    this.#step = step;
    this.#reportedMs = nowMs;
    this.#line.show(`${step}${text}`);
  }

  /** Prints a line that stays. */
  log(text: string): void {
    this.#line.clear();
    this.#terminal.writeError(`${text}\n`);
  }

  warnOnce(text: string): void {
    if (!this.#warnings.has(text)) this.log(`Warning: ${text}`);
    this.#warnings.add(text);
  }

  /** Cancels whatever still runs, and erases the progress line. */
  stop(reason?: unknown): void {
    this.#stopped.abort(reason);
    this.#line.clear();
  }
}
