/**
 * Applies the change that `update` made to a decoded value to the stored JSON. Unchanged parts keep
 * their text, and with it the fields that a schema hides.
 *
 * Hidden fields stay with the very object that the application received, wherever it moves, and
 * with an object under the same field name outside any array. A new object in an array inherits
 * nothing.
 */

import type { Source } from './json-source.ts';
import { fieldOf, isContainer, isSameValue, type JsonRecord, stringify } from './json-values.ts';

/** A stored part, and the value that it decodes to. A default has no source. */
export type Base = { readonly source: Source | undefined; readonly value: unknown };

/** What a merge knows about the stored JSON. */
export type Merge = {
  /** The base of each object that the application received. */
  readonly origins: ReadonlyMap<unknown, Base>;
  /** The stored integers that JavaScript rounds, by their rounded value. */
  readonly digits: ReadonlyMap<unknown, ReadonlySet<string>>;
  /** Whether unchanged fields that the schema added are stored. */
  readonly storesDefaults: boolean;
};

const NO_BASE: Base = { source: undefined, value: undefined };

/** Records where the objects in `given`, a second copy of the base's value, are stored. */
export function traceOrigins(
  base: Base,
  given: unknown,
  origins: Map<unknown, Base> = new Map(),
): Merge['origins'] {
  if (!isContainer(given) || origins.has(given)) return origins;
  origins.set(given, base);
  for (const [name, part] of Object.entries(given)) traceOrigins(partOf(base, name), part, origins);
  return origins;
}

/** Returns the JSON for `next`, or undefined if JSON omits such a value. */
export function mergeValue(
  merge: Merge,
  place: Base,
  next: unknown,
  isInArray: boolean = false,
): string | undefined {
  const base = baseOf(merge, place, next, isInArray);
  if (base.source && isSameValue(base.value, next) && isIntact(merge, base, next, isInArray)) {
    return base.source.text;
  }
  if (Array.isArray(next)) {
    return `[${[...next].map((item) => mergeValue(merge, NO_BASE, item, true) ?? 'null').join()}]`;
  }
  if (isContainer(next)) return mergeFields(merge, base, next, isInArray);
  const [digits, other] = merge.digits.get(next) ?? [];
  if (other === undefined) return digits ?? stringify(next);
  throw new Error(
    `JavaScript rounds ${digits} and ${other} to the same number, so update cannot move or ` +
      'copy either: store such integers as strings',
  );
}

function mergeFields(merge: Merge, base: Base, next: JsonRecord, isInArray: boolean): string {
  const parts: string[] = [];
  for (const name of new Set([...(base.source?.fields?.keys() ?? []), ...Object.keys(next)])) {
    const [field, value] = [partOf(base, name), fieldOf(next, name)];
    if (!merge.storesDefaults && !field.source && isSameValue(field.value, value)) continue;
    const text = mergeValue(merge, field, value, isInArray);
    if (text !== undefined) parts.push(`${JSON.stringify(name)}:${text}`);
  }
  return `{${parts.join()}}`;
}

/** Returns the stored part that a value inherits from, if it is in the place of `place`. */
function baseOf({ origins }: Merge, place: Base, next: unknown, isInArray: boolean): Base {
  return origins.get(next) ?? (isInArray && isContainer(next) ? NO_BASE : place);
}

/** Returns false if a value that looks like its base has moved or new objects, or new defaults. */
function isIntact(merge: Merge, base: Base, next: unknown, isInArray: boolean): boolean {
  if (!isContainer(next)) return true;
  if (baseOf(merge, base, next, isInArray).value !== base.value) return false;
  return Object.entries(next).every(([name, part]) => {
    const isDefault = part !== undefined && base.source?.fields?.has(name) === false;
    if (isDefault && merge.storesDefaults) return false;
    return isIntact(merge, partOf(base, name), part, isInArray || Array.isArray(next));
  });
}

/** Returns a field or an item. Items have no source if the schema added or dropped some. */
function partOf({ source, value }: Base, name: string): Base {
  if (!isContainer(value)) return NO_BASE;
  const items = source?.items?.length === value.length ? source?.items : undefined;
  const part = Array.isArray(value) ? items?.[Number(name)] : source?.fields?.get(name);
  return { source: part, value: fieldOf(value, name) };
}
