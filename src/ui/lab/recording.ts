/**
 * The recorded states ("moments") of a run, for rewinding. When the recording is full, every second
 * moment is dropped. Each stays reachable, because the simulator can replay to any step.
 */

import type { LabSnapshot } from '../../../include/laboratory.ts';

/** Maximum number of recorded moments (about 10 MB). */
export const MOMENTS_MAX = 3_000;

/** Records the moments of a run. */
export class Recording {
  #moments: LabSnapshot[] = [];

  /** Ascending by time. */
  get moments(): readonly LabSnapshot[] {
    return this.#moments;
  }

  get last(): LabSnapshot | undefined {
    return this.#moments.at(-1);
  }

  /** Appends moments. A link names a moment by its step, so only a step's latest one is kept. */
  add(moments: readonly LabSnapshot[]): void {
    for (const moment of moments) {
      const replaced = this.last?.step === moment.step ? this.#moments.pop() : undefined;
      this.#moments.push({ ...moment, notes: [...(replaced?.notes ?? []), ...moment.notes] });
    }
    while (this.#moments.length > MOMENTS_MAX) {
      const { length } = this.#moments;
      this.#moments = this.#moments.filter((_, slot) => slot % 2 === 0 || slot === length - 1);
    }
  }

  /** Returns the index of the last moment at or before `atMs`, or 0 if there is none. */
  slotAt(atMs: number): number {
    let low = 0;
    let high = this.#moments.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#moments[middle]!.atMs <= atMs) low = middle + 1;
      else high = middle;
    }
    return Math.max(0, low - 1);
  }
}
