/**
 * Keeps Raft.isContradicted (raft/log-comparison.ts) in the data directory. A restarted member may
 * have no entry left to compare, and would continue the leader's log on top of other data.
 */

import type { Log } from '../../../include/log.ts';
import { DIRECTORY_CHECK_MS } from '../../../include/node.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import * as core from '../raft/raft.ts';
import type { IncarnationStorage } from './own-incarnation.ts';

/** What a MismatchRecord needs from its member. */
export type MismatchRecordOptions = {
  readonly raft: core.Raft;
  readonly directory: Pick<IncarnationStorage, 'mismatch' | 'saveMismatch'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
};

/** The stored knowledge that one member's log differs. */
export class MismatchRecord {
  readonly #options: MismatchRecordOptions;
  /** When the last write failed. Undefined if it succeeded. */
  #failedMs: number | undefined;

  /** Passes the record of an earlier run to the Raft core. */
  constructor(options: MismatchRecordOptions) {
    this.#options = options;
    const { raft, directory, log } = options;
    const mismatch = directory.mismatch();
    // A member that has committed more was repaired: just before a crash, or by an earlier release.
    if (mismatch === undefined || core.commitIndex(raft) > mismatch.commitIndex) return;
    core.markContradicted(raft, mismatch.afterIndex);
    log.error('the log differed before the restart', mismatch);
  }

  /** Writes or removes the record. Do not call it while a snapshot is being installed. */
  update(): void {
    const { raft, directory, clock, log } = this.#options;
    const stored = directory.mismatch();
    if (stored === undefined && !raft.isContradicted) return;
    // A conflict has its own file. A snapshot repairs the member only once it is installed.
    if (raft.isDiverged || raft.outbox.snapshot !== undefined) return;
    const current = { afterIndex: raft.differsAfter, commitIndex: core.commitIndex(raft) };
    if (raft.isContradicted && stored?.commitIndex === current.commitIndex) return;
    if (this.#failedMs !== undefined && clock.nowMs() < this.#failedMs + DIRECTORY_CHECK_MS) return;
    try {
      directory.saveMismatch(raft.isContradicted ? current : undefined);
      this.#failedMs = undefined;
    } catch (cause) {
      // A member that exited now would start again without the record.
      if (this.#failedMs === undefined) {
        log.warn('mismatch file not updated', { reason: messageOf(cause) });
      }
      this.#failedMs = clock.nowMs();
    }
  }
}
