/** Tracks the replication lag of a migration's destination. */

/** Maximum number of samples. Beyond it, every other sample is dropped. */
const SAMPLES_MAX = 1_000;

/** A sample of the source's revision. */
type Sample = { readonly revision: number; readonly atMs: number };

/** Estimates replication lag from samples of the source's revision. */
export class Lag {
  /** Number of revisions that the destination lacks. */
  revisionCount = 0;
  /** Approximate age of the oldest revision that the destination lacks. */
  seconds = 0;
  #samples: Sample[] = [];

  /** Records the current revisions of the source and the destination. Called periodically. */
  sample(sourceRevision: number, destinationRevision: number, atMs: number): void {
    this.revisionCount = Math.max(0, sourceRevision - destinationRevision);
    this.#samples.push({ revision: sourceRevision, atMs });
    this.#samples = this.#samples.filter((sample) => sample.revision > destinationRevision);
    if (this.#samples.length > SAMPLES_MAX)
      this.#samples = this.#samples.filter((_, slot) => slot % 2 === 0);
    this.seconds = (atMs - (this.#samples[0]?.atMs ?? atMs)) / 1_000;
  }
}

/** Formats the destination's revision and lag for the progress line. */
export function lagText({ revisionCount, seconds }: Lag, revision: number): string {
  if (revisionCount === 0) return `at revision ${revision}, caught up with the source`;
  return `at revision ${revision}, ${revisionCount} behind the source (${Math.round(seconds)} s)`;
}
