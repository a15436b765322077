/**
 * Finds the fields in which a copy would inherit the stored value behind a fallback. A new member
 * that is made from a template must not get a role that the application has never seen.
 */

import { append, isSameValue, valueAt } from '../json-values.ts';
import { type Base, isHidden, isLeaf, isReplaced, partsOf } from './json-base.ts';
import type { Knowledge, Merged, NewPart, Path } from './json-merge.ts';

/** The stored value, the argument and the result of the function, and a probe's findings. */
type Traced = Pick<Knowledge, 'traced'> & {
  readonly root: Base;
  readonly received: unknown;
  readonly next: unknown;
};

/** The path of the innermost list item that a stored part is or lies in. */
type Items = Map<Base, Path>;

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
      const own = path.slice(0, item.length);
      const isInList = isSameValue(own.slice(0, -1), item.slice(0, -1));
      return isInList && isSameValue(valueAt(update.received, item), valueAt(update.next, own));
    });
    if (original >= 0) copies.splice(original, 1);
  }
  return copiesOf;
}

function findItems(base: Base, path: Path, item?: Path, items: Items = new Map()): Items {
  if (item) items.set(base, item);
  const isList = Array.isArray(base.value);
  for (const [name, part] of partsOf(base)) {
    const own = [...path, isList ? Number(name) : name];
    findItems(part, own, isList ? own : item, items);
  }
  return items;
}

/** Returns true for a replaced leaf, and for a list that has one outside its objects. */
function hasReplaced(base: Base): boolean {
  if (isLeaf(base)) return !isHidden(base) && isReplaced(base);
  return Array.isArray(base.value) && [...partsOf(base).values()].some(hasReplaced);
}
