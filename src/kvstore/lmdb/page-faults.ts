/** Tells whether reads of the mapped store file currently go to the disk. */

/** Checks without a new page fault after which the working set counts as being in memory. */
const QUIET_CHECKS = 8;

/** Watches the process's major page faults. Nearly all of them are reads of a store file. */
export class PageFaults {
  #count = process.resourceUsage().majorPageFault;
  #quietChecks = QUIET_CHECKS;

  /** Returns whether a page fault has read from the disk during the last few checks. */
  readonly areRecent = (): boolean => {
    const count = process.resourceUsage().majorPageFault;
    this.#quietChecks = count === this.#count ? Math.min(this.#quietChecks + 1, QUIET_CHECKS) : 0;
    this.#count = count;
    return this.#quietChecks < QUIET_CHECKS;
  };
}
