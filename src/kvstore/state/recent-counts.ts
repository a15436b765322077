/**
 * How many keys ranges had that were counted lately. Each page of a list asks how many are left:
 * that is what an earlier page was told, less the keys between the two.
 *
 * Only counts of revisions that are past are given here, and those never change.
 *
 * Limit: LISTS_MAX counts, of ranges whose ends are not long; the oldest is forgotten.
 */

import { OLD_KEY_BYTES_MAX, type ScanBounds } from '../../../include/kvstore.ts';

/** Lists that may be read at the same time, each with its count. */
const LISTS_MAX = 64;

/** How many keys there were from one on. */
export type Counted = { readonly from: Buffer; readonly count: number };

/** The last count of each list: of each revision, and end of a range. */
export class RecentCounts {
  /** Keys are texts here: a small buffer would keep all that was cut beside it. */
  readonly #lists: Map<string, { readonly from: string; readonly count: number }> = new Map();

  /** The count of a range that ends alike and begins no later; undefined when none is known. */
  find(range: ScanBounds, revision: number): Counted | undefined {
    const known = isShort(range) ? this.#lists.get(listOf(range, revision)) : undefined;
    if (known === undefined) return undefined;
    const from = Buffer.from(known.from, 'latin1');
    return from.compare(range.from) <= 0 ? { from, count: known.count } : undefined;
  }

  /** Keeps the count of a range, which is borrowed. */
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
