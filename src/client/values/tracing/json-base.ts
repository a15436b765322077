/**
 * Pairs each part of a decoded value with its stored JSON, and says what decoding has lost: the
 * fields that a schema hides, the input of a transform, and digits.
 */

import { losesDigits, type Source } from '../json-source.ts';
import {
  append,
  deepCopy,
  fieldOf,
  isContainer,
  isRecord,
  isSameValue,
  keyOf,
} from '../json-values.ts';

/** A stored part, and the value that it decodes to. A default has no source. */
export type Base = {
  readonly source: Source | undefined;
  /** Undefined for a hidden field. */
  value: unknown;
  /** The source of each item, if the schema has reordered or filtered a list (json-pairing.ts). */
  sources?: readonly Source[];
  /** Set for a list whose items have no known source, and would be damaged by a write. */
  isUnpaired?: boolean;
  /** Caches `partsOf`, so that a part has one identity. */
  parts?: ReadonlyMap<string, Base>;
};

/** The base of a value that was not stored. */
export const NO_BASE: Base = { source: undefined, value: undefined };

/** Returns the items of a list, or the fields of an object, stored ones first. */
export function partsOf(base: Base): ReadonlyMap<string, Base> {
  base.parts ??= pairParts(base);
  return base.parts;
}

/** Returns a field or an item. */
export function partOf(base: Base, name: string): Base {
  return partsOf(base).get(name) ?? NO_BASE;
}

/** Records the base of each object in `given`, a second copy of the base's value. */
export function traceOrigins(
  base: Base,
  given: unknown,
  origins: Map<unknown, Base> = new Map(),
): Map<unknown, Base> {
  // A transform that reads the clock gives each copy another value.
  if (base.source && isLeaf(base) && !isSameValue(base.value, given)) base.value = deepCopy(given);
  if (typeof given !== 'object' || given === null || origins.has(given)) return origins;
  origins.set(given, base);
  if (!isContainer(given)) return origins;
  for (const [name, part] of Object.entries(given)) traceOrigins(partOf(base, name), part, origins);
  return origins;
}

/**
 * Copies a value. An instance that cannot be copied, such as a URL, is taken from `spare`, another
 * read, so that modifying it in place changes only one of the two values.
 */
export function copyApart<T>(value: T, spare: unknown): T {
  const instances = new Map<string, unknown[]>();
  deepCopy(spare, (copy, original) => {
    if (copy === original) append(instances, keyOf(copy), copy);
  });
  return deepCopy(value, (copy) => {
    if (!isContainer(copy)) return;
    for (const [name, part] of Object.entries(copy)) {
      const isInstance = typeof part === 'object' && !isContainer(part);
      if (isInstance) Reflect.set(copy, name, instances.get(keyOf(part))?.pop() ?? part);
    }
  });
}

/** Returns true if another read has other items in a list, as under a sort or filter by time. */
export function hasMoved(base: Base, other: unknown): boolean {
  if (base.source === undefined || isHidden(base)) return false;
  if (isLeaf(base)) return !isSameValue(base.value, other) && !isAltered(base);
  if (!isContainer(other)) return true;
  if (Array.isArray(base.value) && base.value.length !== other.length) return true;
  return [...partsOf(base)].some(([name, part]) => hasMoved(part, fieldOf(other, name)));
}

/** Returns true if no value is stored for a part, so that the schema may have generated it. */
export function isUnset({ source }: Base): boolean {
  return source === undefined || source.text === 'null';
}

/** Returns true if the value has no parts that are stored separately. */
export function isLeaf({ source, value }: Base): boolean {
  if (source === undefined) return !isContainer(value);
  return Array.isArray(value) ? !source.items : !(isRecord(value) && source.fields);
}

/** Returns true for a leaf whose stored value would change if it were written again. */
export function isAltered({ source, value }: Base): boolean {
  if (source === undefined) return true;
  if (typeof value === 'string' && source.text === `"${value}"`) return false;
  if (typeof value !== 'number') {
    return !isSameValue(JSON.parse(source.text), value instanceof Date ? value.toJSON() : value);
  }
  return losesDigits(source.text, value);
}

/** Returns true for an altered leaf that has only lost digits. */
export function isRounded(base: Base): boolean {
  return Number(base.source?.text) === base.value && isAltered(base);
}

/**
 * Returns true if a stored leaf means something else than its value, as behind a fallback. Another
 * case, surrounding spaces, quotes around a number and the form of a date are only spellings.
 */
export function isReplaced({ source, value }: Base): boolean {
  if (source === undefined) return false;
  const stored: unknown = JSON.parse(source.text);
  if (typeof stored === 'object') return !isSameValue(stored, value);
  if (value instanceof Date) return new Date(stored as string).getTime() !== value.getTime();
  const fold = (each: unknown): string => String(each).trim().toLowerCase();
  return typeof value === 'object' || fold(stored) !== fold(value);
}

/** Returns true for a stored field that the schema hides. */
export function isHidden({ source, value }: Base): boolean {
  return source !== undefined && value === undefined;
}

function pairParts({ source, value, sources = source?.items ?? [] }: Base): Map<string, Base> {
  if (Array.isArray(value)) {
    return new Map(
      [...value].map((item, at) => [String(at), { source: sources[at], value: item }]),
    );
  }
  if (!isRecord(value)) return new Map();
  const names = [...(source?.fields?.keys() ?? []), ...Object.keys(value)];
  return new Map(
    names.map((name) => [name, { source: source?.fields?.get(name), value: fieldOf(value, name) }]),
  );
}
