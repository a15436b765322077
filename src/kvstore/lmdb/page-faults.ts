/** Reports whether reads of the mapped store file currently go to the disk. */

import type { Clock } from '../../base/clock.ts';

/** Checks without a new page fault after which the working set counts as being in memory. */
export const QUIET_CHECKS = 8;

/** Time between checks while there are no page faults. Each check is a system call. */
export const QUIET_CHECK_MS = 10;

/** Watches the process's major page faults. Nearly all of them are reads of a store file. */
export class PageFaults {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #readCount: () => number;
  #count: number;
  #quietChecks = QUIET_CHECKS;
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(
    clock: Pick<Clock, 'nowMs'>,
    readCount = (): number => process.resourceUsage().majorPageFault,
  ) {
    this.#clock = clock;
    this.#readCount = readCount;
    this.#count = readCount();
  }

  /** Returns whether a page fault has read from the disk during the last few checks. */
  readonly areRecent = (): boolean => {
    const nowMs = this.#clock.nowMs();
    const isQuiet = this.#quietChecks === QUIET_CHECKS;
    if (isQuiet && nowMs - this.#checkedMs < QUIET_CHECK_MS) return false;
    this.#checkedMs = nowMs;
    const count = this.#readCount();
    this.#quietChecks = count === this.#count ? Math.min(this.#quietChecks + 1, QUIET_CHECKS) : 0;
    this.#count = count;
    return this.#quietChecks < QUIET_CHECKS;
  };
}
