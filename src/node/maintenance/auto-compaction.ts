/**
 * Automatic compaction (etcd --auto-compaction-mode). The leader proposes it. Every member samples
 * its revision over time, so that a new leader knows how old each revision is.
 *
 * - periodic: once per retention period, or hourly if the retention is longer, compacts to the
 *   revision sampled at least one retention period ago. The first run is after a full period.
 *   Revisions are sampled ten times per compaction interval.
 * - revision: every 5 minutes, compacts to the current revision minus the retention.
 *
 * Source: etcd 3.4 to 3.6.
 */

import type { AutoCompaction } from '../../../include/node.ts';

const HOUR_MS = 3_600_000;

/** Revision samples per compaction interval. */
const SAMPLES_PER_INTERVAL = 10;

/** Milliseconds between compactions in revision mode. */
const REVISION_INTERVAL_MS = 300_000;

/** What an AutoCompactor needs from its member. */
export type AutoCompactorOptions = {
  readonly policy: AutoCompaction;
  readonly nowMs: () => number;
  readonly revision: () => number;
  readonly compactRevision: () => number;
  readonly isLeader: () => boolean;
  /** Proposes a compaction and returns whether it was accepted. */
  readonly compact: (revision: number) => boolean;
};

/** The automatic compaction of one member. */
export class AutoCompactor {
  readonly #options: AutoCompactorOptions;
  /** Milliseconds between compactions. `#sampleMs` is the time between samples. */
  readonly #intervalMs: number;
  readonly #sampleMs: number;
  /** Sampled revisions, oldest first. Once it is full, the first is one retention period old. */
  readonly #samples: number[] = [];
  #nextSampleMs: number;
  /** When the next compaction is due. */
  #dueMs: number;

  constructor(options: AutoCompactorOptions) {
    this.#options = options;
    const { policy, nowMs } = options;
    const isPeriodic = policy.mode === 'periodic';
    this.#intervalMs = isPeriodic ? Math.min(policy.retentionMs, HOUR_MS) : REVISION_INTERVAL_MS;
    this.#sampleMs = isPeriodic ? this.#intervalMs / SAMPLES_PER_INTERVAL : REVISION_INTERVAL_MS;
    const startedMs = nowMs();
    this.#nextSampleMs = startedMs + this.#sampleMs;
    this.#dueMs = startedMs + (isPeriodic ? policy.retentionMs : REVISION_INTERVAL_MS);
    this.#sample();
  }

  /** Samples the revision, and proposes a compaction if one is due. */
  tick(): void {
    const { nowMs, isLeader, compact, compactRevision } = this.#options;
    const now = nowMs();
    if (now < this.#nextSampleMs) return;
    this.#nextSampleMs = now + this.#sampleMs;
    if (now >= this.#dueMs && isLeader()) {
      const target = this.#target();
      // A target that is already compacted counts as done.
      const isDone = target <= Math.max(0, compactRevision());
      if (isDone || compact(target)) this.#dueMs = now + this.#intervalMs;
    }
    this.#sample();
  }

  #target(): number {
    const { policy, revision } = this.#options;
    if (policy.mode === 'revision') return Math.max(0, revision() - policy.retention);
    return this.#samples[0] ?? 0;
  }

  #sample(): void {
    const { policy, revision } = this.#options;
    if (policy.mode === 'revision') return;
    this.#samples.push(revision());
    const samplesMax = Math.floor(policy.retentionMs / this.#sampleMs) + 1;
    if (this.#samples.length > samplesMax) this.#samples.shift();
  }
}
