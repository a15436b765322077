/**
 * Reports whether lookups in the mapped store file often go to the disk.
 *
 * Occasional page faults do not count. A kernel that reclaims idle pages causes them in any store,
 * and prefetching every key would then cost more than the faults do.
 */

import type { Clock } from '../../base/clock.ts';

/** Faults are frequent if there is more than one per this many lookups. */
export const LOOKUPS_PER_FAULT = 4;

/** The score from which faults are frequent. A fault adds LOOKUPS_PER_FAULT, a lookup takes one. */
const FREQUENT_SCORE = 256;

/** The highest score. It bounds the lookups until faults that have ended are forgotten. */
export const SCORE_MAX = 1_024;

/** Milliseconds between checks. Each check is a system call. */
export const CHECK_MS = 10;

/** Watches the process's major page faults. Nearly all of them are reads of a store file. */
export class PageFaults {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #readCount: () => number;
  #faultCount: number;
  /** Lookups since the last check. */
  #lookupCount = 0;
  #score = 0;
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(
    clock: Pick<Clock, 'nowMs'>,
    readCount = (): number => process.resourceUsage().majorPageFault,
  ) {
    this.#clock = clock;
    this.#readCount = readCount;
    this.#faultCount = readCount();
  }

  /** Records a lookup in the file. */
  countLookup(): void {
    this.#lookupCount += 1;
  }

  /** Returns whether a large share of the recent lookups read from the disk. */
  readonly areFrequent = (): boolean => {
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#checkedMs >= CHECK_MS) {
      const faultCount = this.#readCount();
      const change = LOOKUPS_PER_FAULT * (faultCount - this.#faultCount) - this.#lookupCount;
      this.#score = Math.min(Math.max(this.#score + change, 0), SCORE_MAX);
      this.#faultCount = faultCount;
      this.#lookupCount = 0;
      this.#checkedMs = nowMs;
    }
    return this.#score >= FREQUENT_SCORE;
  };
}
