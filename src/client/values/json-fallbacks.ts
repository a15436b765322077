/**
 * Finds the fields in which a copy would inherit the stored value behind a fallback. A new member
 * that is made from a template must not get a role that the application has never seen.
 */

import { append, type Base, isHidden, isLeaf, isReplaced, partsOf } from './json-base.ts';
import type { Knowledge, Merged, NewPart, Path } from './json-merge.ts';
import { isSameValue, valueAt } from './json-values.ts';

/** The stored value, the result of the function, and the origins that a probe has found. */
type Traced = Pick<Knowledge, 'traced'> & { readonly root: Base; readonly next: unknown };

/** An item of a stored list, and the path of that list. */
type Item = { readonly base: Base; readonly list: Path };
type Items = Map<Base, Item>;

/** Testing a group reads the whole value, so the many field names of a map must share groups. */
const GROUPS_MAX = 32;

/**
 * Returns the paths of those fields, grouped by field name. A group may instead hold the
 * outputs of a transform, whose input a copy must keep. Only a read tells the two apart.
 */
export function inheritedFallbacks(update: Traced, merged: Merged, parts: NewPart[]): Path[][] {
  const groupOf = new Map<string, number>();
  const groups = new Map<number, Path[]>();
  for (const [origin, copies] of extraCopies(update, merged, parts)) {
    for (const [name, field] of partsOf(origin)) {
      if (!hasReplaced(field)) continue;
      if (!groupOf.has(name)) groupOf.set(name, groupOf.size % GROUPS_MAX);
      for (const { path, value } of copies) {
        const isChanged = isLeaf(field) && !isSameValue(field.value, valueAt(value, [name]));
        if (!isChanged) append(groups, groupOf.get(name)!, [...path, name]);
      }
    }
  }
  return [...groups.values()];
}

/**
 * Returns the copies of each object that the result has more than once, without the one that stands
 * for the original: the object in its place, or else one whose item is unchanged in its list.
 */
function extraCopies(update: Traced, { kept }: Merged, parts: NewPart[]): Map<Base, NewPart[]> {
  const copiesOf = new Map<Base, NewPart[]>();
  for (const part of parts) {
    const origin = update.traced.get(JSON.stringify(part.path));
    if (origin && origin !== part.place && kept.get(origin)! > 1) append(copiesOf, origin, part);
  }
  let items: Items | undefined;
  for (const [origin, copies] of copiesOf) {
    if (kept.get(origin)! > copies.length) continue; // The original is there.
    items ??= findItems(update.root, []);
    const item = items.get(origin);
    if (item === undefined) continue;
    const original = copies.findIndex(({ path }) => {
      const own = path.slice(0, item.list.length + 1);
      const isInList = isSameValue(own.slice(0, -1), item.list);
      return isInList && isSameValue(item.base.value, valueAt(update.next, own));
    });
    if (original >= 0) copies.splice(original, 1);
  }
  return copiesOf;
}

/** Records the innermost list item that each stored part is or lies in. */
function findItems(base: Base, path: Path, item?: Item, items: Items = new Map()): Items {
  if (item) items.set(base, item);
  const isList = Array.isArray(base.value);
  for (const [name, part] of partsOf(base)) {
    const step = isList ? Number(name) : name;
    findItems(part, [...path, step], isList ? { base: part, list: path } : item, items);
  }
  return items;
}

/** Returns true for a replaced leaf, and for a list that has one outside its objects. */
function hasReplaced(base: Base): boolean {
  if (isLeaf(base)) return !isHidden(base) && isReplaced(base);
  return Array.isArray(base.value) && [...partsOf(base).values()].some(hasReplaced);
}
