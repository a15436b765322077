/**
 * Caches the key counts of recent ranges. Each page of a paginated list needs the number of
 * remaining keys, which is an earlier page's count minus the keys between the two pages.
 *
 * Only counts at complete revisions are cached, and those never change.
 *
 * Limit: LISTS_MAX counts, and only for ranges with short bounds. The oldest count is evicted.
 */

import { OLD_KEY_BYTES_MAX, type ScanBounds } from '../../../include/kvstore.ts';

/** Number of concurrent paginated lists whose counts are cached. */
const LISTS_MAX = 64;

/** The number of keys between `from` and the end of a range. */
export type CachedCount = { readonly from: Buffer; readonly count: number };

/** The latest count of each list. A list is identified by its revision and range end. */
export class CountCache {
  /** Keys are stored as strings, because a small Buffer would retain its whole allocation pool. */
  readonly #lists: Map<string, { readonly from: string; readonly count: number }> = new Map();

  /** Returns the cached count of a range with the same end and the same or an earlier start. */
  find(range: ScanBounds, revision: number): CachedCount | undefined {
    const known = isShort(range) ? this.#lists.get(listOf(range, revision)) : undefined;
    if (known === undefined) return undefined;
    const from = Buffer.from(known.from, 'latin1');
    return from.compare(range.from) <= 0 ? { from, count: known.count } : undefined;
  }

  /** Caches the count of a range. The bounds are borrowed. */
  add(range: ScanBounds, revision: number, count: number): void {
    if (!isShort(range)) return;
    const list = listOf(range, revision);
    this.#lists.delete(list);
    this.#lists.set(list, { from: range.from.toString('latin1'), count });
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
