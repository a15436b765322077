/**
 * Estimates which client addresses make the most calls. It samples one call in CALLS_PER_SAMPLE, so
 * the others cost only a decrement. Old samples decay exponentially.
 */

/** Number of calls per sample. */
export const CALLS_PER_SAMPLE = 64;

/** Sample total at which all counts are halved. Also bounds the number of addresses stored. */
const SAMPLES_MAX = 4_096;

/** Counts sampled calls by client IP address. */
export class CallerSampler {
  readonly #counts: Map<string, number> = new Map();
  #callsLeft = CALLS_PER_SAMPLE;
  #sampleCount = 0;

  /** Counts a call, and records its address if it is sampled. */
  record(call: { readonly origin: string }): void {
    this.#callsLeft -= 1;
    if (this.#callsLeft > 0) return;
    this.#callsLeft = CALLS_PER_SAMPLE;
    this.#counts.set(call.origin, (this.#counts.get(call.origin) ?? 0) + 1);
    this.#sampleCount += 1;
    if (this.#sampleCount >= SAMPLES_MAX) this.#halve();
  }

  /** Returns the sample count of each address. */
  counts(): ReadonlyMap<string, number> {
    return this.#counts;
  }

  #halve(): void {
    this.#sampleCount = 0;
    for (const [origin, count] of this.#counts) {
      const half = Math.floor(count / 2);
      if (half === 0) this.#counts.delete(origin);
      else this.#counts.set(origin, half);
      this.#sampleCount += half;
    }
  }
}
