/** Runs a migration from its start to the final comparison, and reports its progress. */

import { ProgressLine } from '../../terminal/progress-line.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { retryTransient } from '../transfer/retry.ts';
import { withBackgroundTask } from './background-task.ts';
import { type Comparison, compareSides, type ReadPage } from './compare.ts';
import { lagText } from './lag.ts';
import { LeaseMirror } from './leases.ts';
import { checkOrder, Migration } from './migration.ts';
import type { Side } from './side.ts';

/** Interval between progress lines when stderr is not a TTY, in milliseconds. */
const REPORT_MS = 30_000;

/** The result of a migration or a verification. */
export type Outcome = Comparison & {
  /** The revision that was compared. */
  readonly revision: number;
  /** The source's revision after the comparison. */
  readonly sourceRevision: number;
};

/** Migrates one cluster to another and verifies the result. */
export class MigrationRunner {
  readonly #terminal: Terminal;
  readonly #source: Side;
  readonly #destination: Side;
  readonly #line: ProgressLine;
  #reportedMs = Number.NEGATIVE_INFINITY;

  constructor(terminal: Terminal, source: Side, destination: Side) {
    this.#terminal = terminal;
    this.#source = source;
    this.#destination = destination;
    this.#line = new ProgressLine(terminal);
  }

  /**
   * Replicates until `cutover` aborts, catches up to the source's last revision, and compares the
   * clusters. If `signal` aborts, rejects with its reason.
   */
  async run(cutover: AbortSignal, signal: AbortSignal): Promise<Outcome> {
    const leases = new LeaseMirror(this.#source, this.#destination);
    const migration = new Migration({
      source: this.#source,
      destination: this.#destination,
      leases,
      onWarning: this.#warn,
      onLag: (lag) => this.#report(lagText(lag, migration.revision)),
    });
    await migration.begin(signal);
    return withBackgroundTask(
      signal,
      (inner) => leases.maintain(inner, () => migration.revision),
      async (inner) => {
        await migration.follow(cutover, inner);
        const outcome = await this.#compare(migration.revision, inner);
        await this.#retry('a cluster', inner, () => leases.compare(migration.revision));
        return outcome;
      },
    ).finally(() => this.#line.clear());
  }

  /** Compares the clusters at the destination's revision without replicating. */
  async verify(signal: AbortSignal): Promise<Outcome> {
    const revision = await this.#destination.revision();
    checkOrder(await this.#source.revision(), revision);
    return this.#compare(revision, signal).finally(() => this.#line.clear());
  }

  async #compare(revision: number, signal: AbortSignal): Promise<Outcome> {
    const withRetries =
      (serverName: string, { readPage }: Side): ReadPage =>
      (start, at) =>
        this.#retry(serverName, signal, () => readPage(start, at));
    const comparison = await compareSides(
      withRetries('the source', this.#source),
      withRetries('the destination', this.#destination),
      revision,
      (keyCount) => this.#report(`comparing at revision ${revision}: ${keyCount} keys`),
    );
    const sourceRevision = await this.#retry('the source', signal, this.#source.revision);
    return { ...comparison, revision, sourceRevision };
  }

  #retry<T>(serverName: string, signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
    return retryTransient({ serverName, signal, onWarning: this.#warn }, attempt);
  }

  readonly #warn = (text: string): void => {
    this.#line.clear();
    this.#terminal.writeError(`${text}\n`);
  };

  /** Redraws the progress line on a TTY, and otherwise prints it every REPORT_MS. */
  #report(text: string): void {
    const nowMs = performance.now();
    if (!this.#line.isTty && nowMs - this.#reportedMs < REPORT_MS) return;
    this.#reportedMs = nowMs;
    this.#line.show(text);
  }
}
