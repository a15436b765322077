/**
 * Measures on the leader how far each learner is behind, which is what forcing it would lose.
 *
 * One sample of the commit index is outstanding per learner. A learner that has reached a sample
 * holds everything committed before the sample's time, so the lag in seconds is an upper bound. A
 * new leader measures from its election.
 */

import { type LogIndex, type NodeId, Role } from '../../../include/node.ts';
import * as core from '../raft/raft.ts';

/** The committed entries that a learner lacks, and the age of the oldest. */
export type Lag = { readonly id: NodeId; readonly entries: number; readonly seconds: number };

type Sample = { readonly index: LogIndex; readonly atMs: number; readonly completeMs: number };

/** The lag of a leader's learners. */
export class LearnerLag {
  readonly #raft: core.Raft;
  #learners: readonly (Lag & { readonly sample: Sample })[] = [];

  constructor(raft: core.Raft) {
    this.#raft = raft;
  }

  /** The lags as of the last tick. Empty unless this member leads. */
  get all(): readonly Lag[] {
    return this.#learners;
  }

  /** Measures all learners. */
  tick(nowMs: number): void {
    const raft = this.#raft;
    const index = core.commitIndex(raft);
    const ids = raft.role === Role.Leader ? raft.configuration.learners : [];
    this.#learners = ids.map((id) => {
      const match = raft.progress.get(id)?.match ?? 0;
      let sample = this.#learners.find((each) => each.id === id)?.sample;
      if (sample === undefined || match >= index)
        sample = { index, atMs: nowMs, completeMs: nowMs };
      else if (match >= sample.index) sample = { index, atMs: nowMs, completeMs: sample.atMs };
      const seconds = (nowMs - sample.completeMs) / 1_000;
      return { id, entries: Math.max(0, index - match), seconds, sample };
    });
  }
}
