/**
 * Pairs each part of a decoded value with its stored JSON, and says what decoding has lost: the
 * fields that a schema hides, the input of a transform, and digits.
 */

import type { Source } from './json-source.ts';
import { deepCopy, fieldOf, isContainer, isRecord, isSameValue, keyOf } from './json-values.ts';

/** A stored part, and the value that it decodes to. A default has no source. */
export type Base = {
  readonly source: Source | undefined;
  /** Undefined for a hidden field. */
  value: unknown;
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
  if (source.text === String(value)) return false;
  // Some languages print 17 digits, so that 0.1 becomes 0.10000000000000001.
  const spellings = [String(value), Number.isInteger(value) ? '' : value.toPrecision(17)];
  return !spellings.map(decimalOf).includes(decimalOf(source.text));
}

/** Gives all spellings of a number, such as 2.50 and 25e-1, one form. Other text stays as it is. */
function decimalOf(text: string): string {
  const match = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text);
  if (match === null) return text;
  const [, sign, whole, fraction = '', exponent = '0'] = match;
  const digits = `${whole}${fraction}`;
  const [start, end] = [digits.search(/[^0]/), [...digits].findLastIndex((each) => each !== '0')];
  if (start < 0) return '0';
  return `${sign}${digits.slice(start, end + 1)}e${Number(exponent) + whole!.length - start}`;
}

/** Returns true for a stored field that the schema hides. */
export function isHidden({ source, value }: Base): boolean {
  return source !== undefined && value === undefined;
}

function pairParts({ source, value }: Base): Map<string, Base> {
  if (Array.isArray(value)) {
    const sources = sourcesOf(source?.items ?? [], value);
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

/**
 * Returns the source of each item. A schema may sort or filter a list, so objects are paired by the
 * fields that it passes through. Items that are alike in these keep their order.
 */
function sourcesOf(sources: readonly Source[], items: readonly unknown[]): (Source | undefined)[] {
  const isComplete = sources.length === items.length;
  const byPosition = isComplete ? [...sources] : [];
  if (!items.every(isRecord) || items.length === 0) return byPosition;
  const stored = sources.map((source) => ({ source, record: Object(JSON.parse(source.text)) }));
  const names = Object.keys(items[0]!).filter((name) => {
    if (items.some((item) => typeof item[name] === 'object' && item[name] !== null)) return false;
    const values = new Set(stored.map(({ record }) => fieldOf(record, name)));
    return items.every((item) => values.has(fieldOf(item, name)));
  });
  const traitsOf = (record: (typeof items)[number]): string =>
    names.map((name) => keyOf(fieldOf(record, name))).join();
  const alike = new Map<string, Source[]>();
  for (const { source, record } of stored.reverse()) append(alike, traitsOf(record), source);
  const paired = items.map((item) => alike.get(traitsOf(item))?.pop());
  if (isComplete) return paired.includes(undefined) ? byPosition : paired;
  // Of items that are alike, the schema may have dropped any.
  return paired.map((source, at) => (alike.get(traitsOf(items[at]!))?.length ? undefined : source));
}

/** Adds a value to the list under a key. */
export function append<T>(lists: Map<string, T[]>, key: string, value: T): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}
