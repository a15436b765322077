/**
 * Finds the fields in which a copy would inherit the stored value behind a fallback. A new member
 * that is made from a template must not get a role that the application has never seen.
 */

import { append, type Base, isHidden, isLeaf, isReplaced, partsOf } from './json-base.ts';
import type { Knowledge, Merged, NewPart, Path } from './json-merge.ts';
import { isSameValue, keyOf, valueAt } from './json-values.ts';

/** The stored value, the result of the function, and the origins that a probe has found. */
type Traced = Pick<Knowledge, 'traced'> & { readonly root: Base; readonly next: unknown };

/** Testing a group reads the whole value, so the many field names of a map must share groups. */
const GROUPS_MAX = 32;

/**
 * Returns the paths of those fields as JSON, grouped by field name. A group may instead hold the
 * outputs of a transform, whose input a copy must keep. Only a read tells the two apart.
 */
export function inheritedFallbacks(update: Traced, merged: Merged, parts: NewPart[]): string[][] {
  const groupOf = new Map<string, number>();
  const groups = new Map<number, string[]>();
  for (const [origin, copies] of extraCopies(update, merged, parts)) {
    for (const [name, field] of partsOf(origin)) {
      if (!hasReplaced(field)) continue;
      if (!groupOf.has(name)) groupOf.set(name, groupOf.size % GROUPS_MAX);
      for (const { path, value } of copies) {
        const isChanged = isLeaf(field) && !isSameValue(field.value, valueAt(value, [name]));
        if (!isChanged) append(groups, groupOf.get(name)!, JSON.stringify([...path, name]));
      }
    }
  }
  return [...groups.values()];
}

/**
 * Returns the copies of each object that the result has more than once, without the one that stands
 * for the original: the copy in its place, or else one whose item is unchanged in its list.
 */
function extraCopies(update: Traced, { kept }: Merged, parts: NewPart[]): Map<Base, NewPart[]> {
  const copiesOf = new Map<Base, NewPart[]>();
  for (const part of parts) {
    const origin = update.traced.get(JSON.stringify(part.path));
    if (origin && origin !== part.place && kept.get(origin)! > 1) append(copiesOf, origin, part);
  }
  const isUnchanged = finderOfUnchangedItems(update);
  for (const [origin, copies] of copiesOf) {
    if (kept.get(origin)! > copies.length) continue; // The original is there.
    const original = copies.findIndex(({ path }) => isUnchanged(path));
    if (original >= 0) copies.splice(original, 1);
  }
  return copiesOf;
}

/** Returns a function that says whether the innermost item on a path was already in its list. */
function finderOfUnchangedItems({ root, next }: Traced): (path: Path) => boolean {
  const keysOf = new Map<unknown, ReadonlySet<string>>();
  return (path) => {
    const depth = path.findLastIndex((step) => typeof step === 'number');
    const list = depth < 0 ? undefined : valueAt(root.value, path.slice(0, depth));
    if (!Array.isArray(list)) return false;
    if (!keysOf.has(list)) keysOf.set(list, new Set(list.map((item) => keyOf(item))));
    return keysOf.get(list)!.has(keyOf(valueAt(next, path.slice(0, depth + 1))));
  };
}

/** Returns true for a replaced leaf, and for a list that has one outside its objects. */
function hasReplaced(base: Base): boolean {
  if (isLeaf(base)) return !isHidden(base) && isReplaced(base);
  return Array.isArray(base.value) && [...partsOf(base).values()].some(hasReplaced);
}
