/**
 * Protects an `update` whose schema reorders a list and transforms its items. The merge may then
 * have paired the items with the wrong stored ones, and would change or remove another item.
 */

import { type Base, isHidden, isLeaf, partOf, partsOf } from './json-base.ts';
import type { Path } from './json-merge.ts';
import { traitOf } from './json-probe.ts';
import type { Source } from './json-source.ts';
import {
  deepCopy,
  fieldOf,
  isContainer,
  isRecord,
  isSameValue,
  keyOf,
  stringify,
} from './json-values.ts';

/**
 * Writes each changed list as `put` would, and keeps what is unchanged or hidden around it. It
 * pairs no items, so it is right whenever writing a value again does not transform it twice.
 *
 * @param kept receives the objects that keep their hidden fields
 */
export function writeUnpaired(base: Base, next: unknown, kept: Set<Base>): string | undefined {
  if (base.source && isSameValue(base.value, next)) {
    keepAll(base, kept);
    return base.source.text;
  }
  if (!isRecord(next) || !isRecord(base.value) || isLeaf(base)) return stringify(next);
  kept.add(base);
  const parts = [...new Set([...partsOf(base).keys(), ...Object.keys(next)])].flatMap((name) => {
    const [field, value] = [partOf(base, name), fieldOf(next, name)];
    const isKept = value === undefined && isHidden(field);
    const text = isKept ? field.source?.text : writeUnpaired(field, value, kept);
    return text === undefined ? [] : [`${JSON.stringify(name)}:${text}`];
  });
  return `{${parts.join()}}`;
}

function keepAll(base: Base, kept: Set<Base>): void {
  kept.add(base);
  for (const part of partsOf(base).values()) keepAll(part, kept);
}

/** Counts the leaves of a value by `traitOf`, which does not depend on the order of its lists. */
export function countLeaves(value: unknown): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  const visit = (part: unknown, path: Path): void => {
    if (Array.isArray(part)) for (const item of part) visit(item, path);
    else if (isRecord(part)) for (const [name, field] of Object.entries(part)) visit(field, [name]);
    else if (part !== undefined) {
      const trait = traitOf(path, part);
      counts.set(trait, (counts.get(trait) ?? 0) + 1);
    }
  };
  visit(value, []);
  return counts;
}

/** Returns true if `read` lacks a leaf that the function returned and that `put` would keep. */
export function losesLeaf(next: unknown, readAsPut: unknown, read: unknown): boolean {
  if (isSameValue(read, next) || isSameValue(read, readAsPut)) return false;
  const [asPut, actual] = [countLeaves(readAsPut), countLeaves(read)];
  return [...countLeaves(next)].some(
    ([trait, count]) => (actual.get(trait) ?? 0) < Math.min(count, asPut.get(trait) ?? 0),
  );
}

/** Returns true if reversing every stored list reverses the decoded ones, and does no more. */
export async function keepsOrder(
  { source, value }: Base,
  parse: (text: string) => Promise<unknown>,
): Promise<boolean> {
  const expected = deepCopy(value, (copy) => Array.isArray(copy) && copy.reverse());
  return parse(reversedText(source!)).then(
    (read) => isSameValue(read, expected),
    () => false,
  );
}

function reversedText({ text, items, fields }: Source): string {
  if (items) return `[${items.map(reversedText).reverse().join()}]`;
  if (!fields) return text;
  const parts = [...fields].map(
    ([name, field]) => `${JSON.stringify(name)}:${reversedText(field)}`,
  );
  return `{${parts.join()}}`;
}

/**
 * Returns true if a list item of `next` is missing from what reads back, although the function left
 * it alone or `mustReadBack` accepts it.
 */
export function losesItem(
  old: unknown,
  next: unknown,
  read: unknown,
  mustReadBack: (item: unknown) => boolean,
): boolean {
  if (!isContainer(old) || !isContainer(next) || !isContainer(read)) return false;
  if (!Array.isArray(next)) {
    return Object.keys(next).some((name) =>
      losesItem(fieldOf(old, name), next[name], fieldOf(read, name), mustReadBack),
    );
  }
  const [before, after] = [old, read].map((list) => new Set(Object.values(list).map(keyOf)));
  return next.some(
    (item) => !after!.has(keyOf(item)) && (before!.has(keyOf(item)) || mustReadBack(item)),
  );
}
