/** Compares and serializes the values of JSON collections, including a schema's output. */

import { inspect, isDeepStrictEqual } from 'node:util';
import type { Source } from './json-source.ts';

/** Parses and validates a text. It throws if the schema rejects the value. */
export type Parse<T> = (text: string) => Promise<T>;

/** One attempt to update stored JSON. */
export type JsonUpdate<T> = {
  readonly source: Source;
  /** What `parse` has made of the source or, in the raw mode, the stored JSON. */
  readonly read: T;
  readonly parse: Parse<T>;
  readonly change: (current: T) => Promise<T>;
};

/** The remedy for every guess of `update`. */
export const USE_RAW =
  "pass { raw: true } to edit the JSON as it is stored, without the schema's changes";

/** An object that JSON stores field by field. */
export type JsonRecord = Readonly<Record<string, unknown>>;

/** Returns true for an object that JSON stores field by field. */
export function isRecord(value: unknown): value is JsonRecord {
  return Object.prototype.toString.call(value) === '[object Object]' && !hasToJson(value);
}

/** Returns true for a record, and for an array, whose fields are its items. */
export function isContainer(value: unknown): value is JsonRecord {
  return Array.isArray(value) || isRecord(value);
}

/** Returns a record's own field, so that a name such as `constructor` is only data. */
export function fieldOf(record: JsonRecord, name: string): unknown {
  return Object.hasOwn(record, name) ? record[name] : undefined;
}

/** Copies the records, arrays and dates of a value. `onCopy` sees each copy with its original. */
export function deepCopy<T>(value: T, onCopy?: (copy: unknown, original: unknown) => void): T {
  let copy: unknown = value;
  if (value instanceof Date && value.constructor === Date) copy = new Date(value);
  else if (Array.isArray(value)) copy = value.map((item) => deepCopy(item, onCopy));
  else if (isRecord(value)) {
    const fields = Object.entries(value).map(([name, part]) => [name, deepCopy(part, onCopy)]);
    copy = Object.setPrototypeOf(Object.fromEntries(fields), Object.getPrototypeOf(value));
  }
  if (typeof copy === 'object') onCopy?.(copy, value);
  return copy as T;
}

/** Returns a text that equal values share, for use as the key of a map. */
export function keyOf(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object') return String(value);
  if (hasToJson(value)) return `toJSON ${JSON.stringify(value)}`;
  if (!isContainer(value)) return inspect(value, { depth: null });
  const parts = Object.entries(value).map(([name, part]) => `${keyOf(name)}:${keyOf(part)}`);
  return Array.isArray(value) ? `[${parts}]` : `{${parts}}`;
}

/** Compares two values. The order of fields and undefined fields do not matter. */
export function isSameValue(one: unknown, other: unknown): boolean {
  if (Array.isArray(one) && Array.isArray(other)) {
    return (
      one.length === other.length && [...one].every((item, at) => isSameValue(item, other[at]))
    );
  }
  if (isRecord(one) && isRecord(other)) {
    const names = new Set([...Object.keys(one), ...Object.keys(other)]);
    return [...names].every((name) => isSameValue(fieldOf(one, name), fieldOf(other, name)));
  }
  // The state of such an object may be private.
  if (hasToJson(one) && hasToJson(other)) return JSON.stringify(one) === JSON.stringify(other);
  return one === other || isDeepStrictEqual(one, other);
}

/** Like JSON.stringify, but throws for values that would silently become `null` or `{}`. */
export function stringify(value: unknown): string | undefined {
  return JSON.stringify(value, rejectLossy);
}

/** Returns the JSON of a value, and throws if JSON omits it. */
export function required(text: string | undefined, value: unknown): string {
  if (text === undefined) throw new Error(`JSON cannot represent ${typeof value}`);
  return text;
}

/** Returns true for an object whose content JSON would silently drop. */
export function isOpaque(value: unknown): value is { readonly [Symbol.toStringTag]: string } {
  return value instanceof Map || value instanceof Set || value instanceof Promise;
}

function hasToJson(value: unknown): boolean {
  return typeof value === 'object' && typeof Object(value).toJSON === 'function';
}

function rejectLossy(_name: string, value: unknown): unknown {
  if (typeof value === 'number' && !Number.isFinite(value)) {
    throw new Error(`JSON cannot represent ${value}`);
  }
  if (isOpaque(value)) {
    throw new Error(`JSON cannot represent a ${value[Symbol.toStringTag]}`);
  }
  return value;
}

/** Returns the part at a path, or a unique symbol if the path leads through a leaf. */
export function valueAt(value: unknown, path: readonly (string | number)[]): unknown {
  return path.reduce(
    (part, step) => (isContainer(part) ? fieldOf(part, `${step}`) : Symbol('missing')),
    value,
  );
}

/** Adds a value to the list under a key. */
export function append<K, T>(lists: Map<K, T[]>, key: K, value: T): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}
