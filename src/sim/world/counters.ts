/**
 * Counts the events of a run by name. A fault that never occurs proves nothing, so the test suite
 * requires each of them to occur.
 */

/** Counts by name. */
export type Counts = Readonly<Record<string, number>>;

/** A set of named counters. */
export class Counters {
  readonly #counts: Map<string, number> = new Map();

  count(name: string): void {
    this.add(name, 1);
  }

  add(name: string, count: number): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + count);
  }

  /** All counts, sorted by name. */
  get counts(): Counts {
    return Object.fromEntries([...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1)));
  }
}
