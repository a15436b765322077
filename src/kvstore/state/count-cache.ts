/**
 * Caches the key counts of recent ranges. Each page of a paginated list needs the number of
 * remaining keys, which is an earlier page's count minus the keys between the two pages.
 *
 * Only counts at complete revisions are cached, and those never change.
 *
 * Limit: PAGES_MAX counts for each of LISTS_MAX lists with short bounds. The oldest are evicted.
 */

import { OLD_KEY_BYTES_MAX, type ScanBounds } from '../../../include/kvstore.ts';

/** Number of concurrent paginated lists whose counts are cached. */
const LISTS_MAX = 64;

/** Counts per list. Clients that start it at the same revision are soon at different pages. */
export const PAGES_MAX = 16;

/** The key is a string, because a small Buffer would retain its whole allocation pool. */
type Page = { readonly from: string; readonly count: number };

/** The number of keys between `from` and the end of a range. */
export type CachedCount = { readonly from: Buffer; readonly count: number };

/** The latest counts of each list. A list is identified by its revision and range end. */
export class CountCache {
  readonly #lists: Map<string, readonly Page[]> = new Map();

  /** Returns the count of the nearest range with the same end and the same or an earlier start. */
  find(range: ScanBounds, revision: number): CachedCount | undefined {
    if (!isShort(range)) return undefined;
    const from = range.from.toString('latin1');
    let nearest: Page | undefined;
    for (const page of this.#lists.get(listOf(range, revision)) ?? []) {
      if (page.from <= from && page.from >= (nearest?.from ?? '')) nearest = page;
    }
    return nearest && { from: Buffer.from(nearest.from, 'latin1'), count: nearest.count };
  }

  /** Caches the count of a range. The bounds are borrowed. */
  add(range: ScanBounds, revision: number, count: number): void {
    if (!isShort(range)) return;
    const list = listOf(range, revision);
    const from = range.from.toString('latin1');
    const others = this.#lists.get(list)?.filter((page) => page.from !== from) ?? [];
    this.#lists.delete(list);
    this.#lists.set(list, [...others, { from, count }].slice(-PAGES_MAX));
    const [oldest = list] = this.#lists.keys();
    if (this.#lists.size > LISTS_MAX) this.#lists.delete(oldest);
  }
}

function isShort({ from, to }: ScanBounds): boolean {
  return Math.max(from.length, to?.length ?? 0) <= OLD_KEY_BYTES_MAX;
}

function listOf({ to }: ScanBounds, revision: number): string {
  return to === undefined ? `${revision}` : `${revision} ${to.toString('latin1')}`;
}
