/**
 * Protects an `update` whose schema reorders a list and transforms its items. The merge may then
 * have paired the items with the wrong stored ones, and would change or remove another item.
 */

import { type Base, isHidden, isLeaf, partOf, partsOf } from './json-base.ts';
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
 * Returns what `put` would store, plus the hidden fields of the objects outside lists. It pairs no
 * items, so it is right whenever writing a value again does not transform it twice.
 *
 * @param kept receives the objects that keep their hidden fields
 */
export function writeUnpaired(base: Base, next: unknown, kept: Set<Base>): string | undefined {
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
