/**
 * Replicates a source cluster into a destination that was restored from its snapshot. Each later
 * revision of the source is replayed as exactly one revision. As long as no other client writes to
 * the destination, keys, versions and revisions come out identical. An unexpected revision number
 * immediately reveals another writer.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { WatchError } from '../../../../include/client.ts';
import { groupByRevision } from '../transfer/mirror.ts';
import { isUnavailable, retryTransient } from '../transfer/retry.ts';
import { withBackgroundTask } from './background-task.ts';
import { Lag } from './lag.ts';
import type { LeaseMirror } from './leases.ts';
import {
  cannotFollow,
  foreignWrite,
  numberOf,
  type Revision,
  RevisionWriter,
} from './revision-writer.ts';
import type { Side } from './side.ts';

/** Polling intervals for progress, in milliseconds: while following, and during the cutover. */
const POLL_MS = 1_000;
const CUTOVER_POLL_MS = 50;

/** The clusters and callbacks of a migration. */
export type MigrationOptions = {
  readonly source: Side;
  readonly destination: Side;
  readonly leases: LeaseMirror;
  /** Called once when a transient failure starts, and once when it ends. */
  readonly onWarning: (text: string) => void;
  /** Called periodically with the destination's lag. */
  readonly onLag: (lag: Lag) => void;
};

/** Replays the source's revisions at the destination. */
export class Migration {
  readonly #options: MigrationOptions;
  readonly #writer: RevisionWriter;
  readonly #lag = new Lag();

  constructor(options: MigrationOptions) {
    this.#options = options;
    this.#writer = new RevisionWriter(options.destination);
  }

  /** The destination's current revision. */
  get revision(): number {
    return this.#writer.revision;
  }

  /** Reads and validates the destination's revision. Must be called before `follow`. */
  async begin(signal: AbortSignal): Promise<void> {
    await this.#retry('destination', signal, () => this.#writer.refreshRevision());
    checkOrder(await this.#retry('source', signal, (side) => side.revision()), this.revision);
  }

  /**
   * Replicates the source. After `cutover` aborts, resolves once the destination has reached the
   * revision that the source had at that point.
   */
  async follow(cutover: AbortSignal, signal: AbortSignal): Promise<void> {
    await withBackgroundTask(
      signal,
      (inner) => this.#replayAll(inner),
      (inner) => this.#untilEqual(cutover, inner),
    );
  }

  async #untilEqual(cutover: AbortSignal, signal: AbortSignal): Promise<void> {
    for (;;) {
      const isLast = cutover.aborted;
      const target = await this.#retry('source', signal, (side) => side.revision());
      do {
        this.#lag.sample(target, this.revision);
        this.#options.onLag(this.#lag);
        if (isLast && this.revision >= target) return;
        const awaited = isLast ? signal : AbortSignal.any([signal, cutover]);
        const pause = wait(isLast ? CUTOVER_POLL_MS : POLL_MS, undefined, { signal: awaited });
        await pause.catch(() => {}); // the next line checks for abort
        signal.throwIfAborted();
      } while (isLast);
    }
  }

  /** Watches the source from the destination's revision and replays changes until aborted. */
  async #replayAll(signal: AbortSignal): Promise<void> {
    for (;;) {
      try {
        for await (const events of this.#options.source.changes(this.revision + 1, signal)) {
          await this.#replay(groupByRevision(events), signal);
        }
      } catch (error) {
        signal.throwIfAborted();
        if (error instanceof WatchError) {
          const { compactRevision } = error;
          throw cannotFollow(
            `the source has compacted its history before revision ${compactRevision}`,
          );
        }
        if (!isUnavailable(error)) throw error;
      }
      // The watch has ended. Restart it once the source is available.
      await this.#retry('source', signal, (side) => side.revision());
    }
  }

  async #replay(revisions: readonly Revision[], signal: AbortSignal): Promise<void> {
    const start = this.revision;
    for (const [slot, events] of revisions.entries()) {
      const [before, number] = [start + slot, numberOf(events)];
      if (number === before + 1) continue;
      throw cannotFollow(`the source skipped from revision ${before} to ${number}`);
    }
    const last = start + revisions.length;
    const leases = new Set(revisions.flat().map(({ kv }) => kv.lease));
    leases.delete(0n);
    const { leases: mirror } = this.#options;
    await this.#retry('destination', signal, () => mirror.ensure([...leases], last));
    while (this.revision < last) {
      await this.#retry('destination', signal, () => this.#writer.write(revisions));
    }
    if (this.revision > last) throw foreignWrite(last, this.revision);
  }

  #retry<T>(
    serverName: 'source' | 'destination',
    signal: AbortSignal,
    attempt: (side: Side) => Promise<T>,
  ): Promise<T> {
    const { onWarning, [serverName]: side } = this.#options;
    return retryTransient({ serverName: `the ${serverName}`, signal, onWarning }, () =>
      attempt(side),
    );
  }
}

/** Throws if the destination is ahead: it has another origin or another writer. */
export function checkOrder(sourceRevision: number, revision: number): void {
  if (revision <= sourceRevision) return;
  throw cannotFollow(
    `the destination is at revision ${revision}, ahead of the source at ${sourceRevision}`,
  );
}
