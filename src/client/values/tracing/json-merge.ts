/**
 * Applies the change that `update` made to a decoded value to the stored JSON. Unchanged parts keep
 * their text, and with it their digits and the fields that a schema hides.
 *
 * A part inherits from the very object that the application received, or from the one that a probe
 * has traced it to (json-probe.ts). Otherwise it inherits from its place: a field from the field
 * of that name, and a plain value in a list from the equal item of that list. An object inside a
 * list has no place, so a new one inherits nothing.
 */

import {
  append,
  fieldOf,
  isContainer,
  isRecord,
  isSameValue,
  type JsonRecord,
  keyOf,
  stringify,
  USE_RAW,
} from '../json-values.ts';
import { type Base, isAltered, isLeaf, isUnset, NO_BASE, partOf, partsOf } from './json-base.ts';

/** The field names and list indexes that lead to a part. */
export type Path = readonly (string | number)[];

/** A part that the application returned but did not receive, and the stored part in its place. */
export type NewPart = { readonly path: Path; readonly value: unknown; readonly place: Base };

/** What a merge knows about the stored JSON. */
export type Knowledge = {
  /** The base of each object that the application received. */
  readonly origins: ReadonlyMap<unknown, Base>;
  /** The base of a part by the JSON of its path. It overrides `origins`. */
  readonly traced: ReadonlyMap<string, Base>;
  /** The stored integers that JavaScript rounds, by their rounded value. */
  readonly digits: ReadonlyMap<unknown, ReadonlySet<string>>;
};

/**
 * The objects that store the unchanged fields which the schema added. `unset` means those that are
 * defaults themselves, and `new` also those that the application has made.
 */
export type Defaults = 'all' | 'new' | 'unset' | 'none';

/** The merged JSON, and the parts of it that may be copies. */
export type Merged = {
  /** Undefined if JSON omits such a value. */
  text: string | undefined;
  /** The parts that are written as they stand, because they have no origin. */
  readonly newParts: NewPart[];
  /** The stored objects and unchanged leaves that the text still has, and how many times. */
  readonly kept: Map<Base, number>;
  /** The error for a value that JSON cannot represent. The text has `null` in its place. */
  error?: unknown;
};

type Merge = Knowledge & Merged & { readonly defaults: Defaults };

const UNPAIRED =
  'update cannot tell which stored item is which, because the schema reorders, adds or drops ' +
  `items: ${USE_RAW}`;

/**
 * Merges `next`, which the application returned, into the stored JSON.
 * @throws if it changes a list whose items are unpaired
 */
export function mergeJson(known: Knowledge, base: Base, next: unknown, defaults: Defaults): Merged {
  const merge: Merge = { ...known, defaults, text: '', newParts: [], kept: new Map() };
  merge.text = mergeValue(merge, base, next, []);
  return merge;
}

function mergeValue(merge: Merge, place: Base, next: unknown, path: Path): string | undefined {
  const traced = merge.traced.size > 0 ? merge.traced.get(JSON.stringify(path)) : undefined;
  const origin = traced ?? merge.origins.get(next);
  const hasPlace = !isRecord(next) || path.every((step) => typeof step === 'string');
  const base = origin ?? (hasPlace ? place : NO_BASE);
  const isKept = isLeaf(base) && isSameValue(base.value, next);
  if (isKept || (isContainer(next) && !isLeaf(base))) keep(merge, base);
  if (isKept && base.source) return base.source.text;
  const [digits, other] = merge.digits.get(next) ?? [];
  if (digits !== undefined && other === undefined) return digits;
  if (!isKept && origin === undefined) merge.newParts.push({ path, value: next, place: base });
  if (isContainer(next)) {
    // What the schema makes of a stored null is a default.
    const forLeaf = isUnset(base) ? { source: undefined, value: base.value } : NO_BASE;
    return mergeContainer(merge, isLeaf(base) ? forLeaf : base, next, path, origin === undefined);
  }
  try {
    return stringify(next);
  } catch (error) {
    // A probe may yet trace the value to a stored one, such as Infinity to 1e400.
    merge.error ??= error;
    return 'null';
  }
}

function keep({ kept }: Merge, base: Base): void {
  kept.set(base, (kept.get(base) ?? 0) + 1);
}

function mergeContainer(
  merge: Merge,
  base: Base,
  next: JsonRecord,
  path: Path,
  isNew: boolean,
): string {
  if (Array.isArray(next)) {
    return mergeItems(merge, Array.isArray(base.value) ? base : NO_BASE, [...next], path);
  }
  const unset = base.source === undefined;
  const storesDefaults = { all: true, new: isNew || unset, unset, none: false }[merge.defaults];
  return mergeFields(merge, isRecord(base.value) ? base : NO_BASE, next, path, storesDefaults);
}

function mergeFields(
  merge: Merge,
  base: Base,
  next: JsonRecord,
  path: Path,
  storesDefaults: boolean,
): string {
  const parts: string[] = [];
  let isChanged = false;
  for (const name of new Set([...(base.source?.fields?.keys() ?? []), ...Object.keys(next)])) {
    const [field, value] = [partOf(base, name), fieldOf(next, name)];
    if (!storesDefaults && !field.source && isSameValue(field.value, value)) {
      keep(merge, field);
      continue;
    }
    const text = mergeValue(merge, field, value, [...path, name]);
    isChanged ||= text !== field.source?.text;
    if (text !== undefined) parts.push(`${JSON.stringify(name)}:${text}`);
  }
  return base.source && !isChanged ? base.source.text : `{${parts.join()}}`;
}

function mergeItems(merge: Merge, base: Base, next: readonly unknown[], path: Path): string {
  const old = [...partsOf(base).values()];
  const isSame = isSameValue(base.value, next);
  const mayBeOld = (item: unknown): boolean =>
    isContainer(item) || old.some(({ value }) => isSameValue(value, item));
  if (base.isUnpaired && !isSame && next.some(mayBeOld)) throw new Error(UNPAIRED);
  const equalItem = isSame ? undefined : finderOfEqualItems(old);
  const texts = next.map((item, at) => {
    const inPlace = old[at] ?? NO_BASE;
    const isInPlace = isLeaf(inPlace) ? isSame : Array.isArray(item);
    const place = isInPlace ? inPlace : (equalItem?.(item) ?? NO_BASE);
    return mergeValue(merge, place, item, [...path, at]) ?? 'null';
  });
  const isKept = old.every(({ source }, at) => source === undefined || source.text === texts[at]);
  return base.source && isSame && isKept ? base.source.text : `[${texts.join()}]`;
}

/**
 * Returns a function that finds each leaf of a list once, by its value. It leaves out a value that
 * stands for several stored ones, or that is also the stored form of another item.
 */
function finderOfEqualItems(items: readonly Base[]): (value: unknown) => Base | undefined {
  const leaves = items.filter((item) => item.source && isLeaf(item));
  const texts = new Set(leaves.filter(isAltered).map(({ source }) => source?.text));
  const equal = new Map<string, Base[]>();
  for (const leaf of leaves) append(equal, keyOf(leaf.value), leaf);
  for (const [key, bases] of equal) {
    const isMixed = bases.some(({ source }) => source?.text !== bases[0]?.source?.text);
    if (isMixed || texts.has(key)) equal.delete(key);
  }
  return (value) => (equal.size > 0 ? equal.get(keyOf(value))?.pop() : undefined);
}
