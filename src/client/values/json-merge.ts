/**
 * Applies the change that `update` made to a decoded value to the stored JSON: a three-way merge.
 * Unchanged parts keep their text, with their digits and the fields that a schema hides.
 *
 * An array's items can move. An item is recognized by object identity, else by the field values
 * that only one old item has, else by its position. The merge fails if an item with hidden data may
 * have been replaced by a copy that it cannot recognize.
 */

import { inspect } from 'node:util';
import type { Source } from './json-source.ts';
import { fieldOf, isRecord, isSameValue, type JsonRecord, stringify } from './json-values.ts';

/** A stored part, and the value that it decodes to. A default has no source. */
export type Base = { readonly source: Source | undefined; readonly value: unknown };

/** The base of each object that the application received. */
export type Origins = Map<unknown, Base>;

const NO_BASE: Base = { source: undefined, value: undefined };

/** Digits up to which every decimal number survives the conversion to a JavaScript number. */
const EXACT_DIGITS_MAX = 15;

/** Records where the objects in `given`, a second copy of the base's value, are stored. */
export function traceOrigins(base: Base, given: unknown, origins: Origins = new Map()): Origins {
  if (base.source === undefined || !isContainer(given)) return origins;
  origins.set(given, base);
  const items = itemsOf(base);
  for (const [name, part] of Object.entries(given)) {
    const inner = Array.isArray(given) ? items[Number(name)] : fieldBase(base, name);
    traceOrigins(inner ?? NO_BASE, part, origins);
  }
  return origins;
}

/** Returns the JSON for `next`, or undefined if JSON omits such a value. */
export function merge(place: Base, next: unknown, origins: Origins): string | undefined {
  const base = origins.get(next) ?? place;
  if (base.source !== undefined && isUnchanged(base, next, origins)) return base.source.text;
  if (isRecord(next)) return mergeFields(base, next, origins);
  if (!Array.isArray(next)) return stringify(next);
  const bases = matchItems(itemsOf(base), [...next], origins);
  return `[${bases.map((item, at) => merge(item, next[at], origins) ?? 'null').join()}]`;
}

function isUnchanged(base: Base, next: unknown, origins: Origins): boolean {
  if (!isSameValue(base.value, next)) return false;
  // Objects that look alike may differ in hidden data, and have changed places.
  const isInPlace = (source: Source | undefined, part: unknown): boolean => {
    if (source === undefined || !isContainer(part)) return true;
    if ((origins.get(part)?.source ?? source) !== source) return false;
    return Object.entries(part).every(([name, inner]) =>
      isInPlace(source.fields?.get(name) ?? source.items?.[Number(name)], inner),
    );
  };
  return isInPlace(base.source, next);
}

function mergeFields(base: Base, next: JsonRecord, origins: Origins): string {
  const stored = isRecord(base.value) ? base.source?.fields : undefined;
  const parts: string[] = [];
  for (const name of new Set([...(stored?.keys() ?? []), ...Object.keys(next)])) {
    const field = fieldBase(base, name);
    const value = fieldOf(next, name);
    if (field.source === undefined && isSameValue(field.value, value)) continue;
    const text = merge(field, value, origins);
    if (text !== undefined) parts.push(`${JSON.stringify(name)}:${text}`);
  }
  return `{${parts.join()}}`;
}

/** Returns the base of each new item. */
function matchItems(old: readonly Base[], next: readonly unknown[], origins: Origins): Base[] {
  const matched = next.map((item) => origins.get(item));
  const kept = new Set(matched.map((base) => base?.source));
  const left = new Set(old.filter(({ source }) => !kept.has(source)));
  const owners = ownersOf(old);
  const isSameLength = old.length === next.length;
  const assign = (find: (item: unknown, at: number) => Base | undefined): void => {
    for (const [at, item] of next.entries()) {
      const base = matched[at] === undefined ? find(item, at) : undefined;
      if (base !== undefined && left.delete(base)) matched[at] = base;
    }
  };
  const isAligned = (): boolean =>
    matched.every((base, at) => base === undefined || base.source === old[at]?.source);
  if (next.length >= old.length && isAligned()) {
    assign((item, at) => (isSameValue(old[at]?.value, item) ? old[at] : undefined));
  }
  assign((item, at) => mostAlike(item, owners, isSameLength ? old[at] : undefined));
  if (isSameLength && isAligned()) assign((_item, at) => old[at]);
  for (const [at, item] of next.entries()) {
    // Items that are stored alike have one owner, which serves all of their copies.
    const twin = matched[at] === undefined ? mostAlike(item, owners, undefined) : undefined;
    if (twin !== undefined && isSameValue(twin.value, item)) matched[at] = twin;
  }

  const lossy = [...left].filter(hasHiddenData);
  const atRisk = new Set(lossy.flatMap(({ value }) => traitsOf(value)));
  const isDoubtful = (item: unknown, at: number): boolean =>
    matched[at] === undefined && traitsOf(item).some((trait) => atRisk.has(trait));
  if (next.some(isDoubtful)) {
    throw new Error(
      'update cannot tell which stored array item a new one replaces, and would lose unknown ' +
        'fields or digits: modify items in place, or add and remove them in separate updates',
    );
  }
  return matched.map((base) => base ?? NO_BASE);
}

/** Maps each trait to the item that has it, or to undefined if different items have it. */
function ownersOf(items: Iterable<Base>): Map<string, Base | undefined> {
  const owners = new Map<string, Base | undefined>();
  for (const item of items) {
    for (const trait of traitsOf(item.value)) {
      if (!owners.has(trait)) owners.set(trait, item);
      else if (owners.get(trait)?.source?.text !== item.source?.text) owners.set(trait, undefined);
    }
  }
  return owners;
}

/** Returns the old item that owns most of an item's traits. Only `preferred` wins a tie. */
function mostAlike(
  item: unknown,
  owners: ReadonlyMap<string, Base | undefined>,
  preferred: Base | undefined,
): Base | undefined {
  const votes = new Map<Base, number>();
  for (const trait of traitsOf(item)) {
    const owner = owners.get(trait);
    if (owner !== undefined) votes.set(owner, (votes.get(owner) ?? 0) + 1);
  }
  const most = [...votes.values()].reduce((one, other) => Math.max(one, other), 0);
  const best = [...votes.keys()].filter((owner) => votes.get(owner) === most);
  return best.length === 1 ? best[0] : best.find((owner) => owner === preferred);
}

/** Returns a value's leaves, each with its path. */
function traitsOf(value: unknown, path = ''): string[] {
  if (!isContainer(value)) return [`${path} ${inspect(value)}`];
  return Object.entries(value).flatMap(([name, part]) => traitsOf(part, `${path}/${name}`));
}

/** Returns true if the stored part has fields or digits that its value lacks. */
export function hasHiddenData(base: Base): boolean {
  const { source, value } = base;
  if (source === undefined) return false;
  if (value === undefined) return true;
  if (typeof value === 'number') {
    return source.text.length > EXACT_DIGITS_MAX && source.text !== String(value);
  }
  const fields = [...(source.fields?.keys() ?? [])].map((name) => fieldBase(base, name));
  return [...fields, ...itemsOf(base)].some(hasHiddenData);
}

function fieldBase({ source, value }: Base, name: string): Base {
  if (source?.fields === undefined || !isRecord(value)) return NO_BASE;
  return { source: source.fields.get(name), value: fieldOf(value, name) };
}

function itemsOf({ source, value }: Base): Base[] {
  if (!Array.isArray(value) || source?.items?.length !== value.length) return [];
  return source.items.map((item, at) => ({ source: item, value: value[at] }));
}

function isContainer(value: unknown): value is object {
  return Array.isArray(value) || isRecord(value);
}
