/** Finds the items whose prefix covers a key, by binary search. */

import { countBefore } from './bisect.ts';
import { hasPrefix } from './key-prefix.ts';

/** A prefix with the items that cover it, innermost first. The first is its own. */
type Entry<Item> = {
  readonly prefix: Buffer;
  readonly items: readonly Item[];
  /** The longest other prefix that covers it. */
  readonly outer: Entry<Item> | undefined;
};

/** Sorted by prefix. */
export type PrefixIndex<Item> = readonly Entry<Item>[];

const NONE: readonly never[] = [];

/** @param sorted by their prefixes, which differ */
export function indexPrefixes<Item>(
  sorted: readonly Item[],
  prefixOf: (item: Item) => Buffer,
): PrefixIndex<Item> {
  let last: Entry<Item> | undefined;
  return sorted.map((item) => {
    const prefix = prefixOf(item);
    const outer = innermost(last, prefix);
    last = { prefix, items: [item, ...(outer?.items ?? NONE)], outer };
    return last;
  });
}

/** Returns the items that cover a key, innermost first. */
export function itemsCovering<Item>(index: PrefixIndex<Item>, key: Buffer): readonly Item[] {
  // Every prefix of the key also covers the last prefix that does not sort after the key.
  const count = countBefore(index, key, startsBy);
  return count === 0 ? NONE : (innermost(index[count - 1], key)?.items ?? NONE);
}

const startsBy = ({ prefix }: Entry<unknown>, key: Buffer): boolean => prefix.compare(key) <= 0;

function innermost<Item>(from: Entry<Item> | undefined, key: Buffer): Entry<Item> | undefined {
  let entry = from;
  while (entry !== undefined && !hasPrefix(key, entry.prefix)) entry = entry.outer;
  return entry;
}
