/**
 * Runs the function of an update on stored JSON, once, and writes its result. Unchanged parts keep
 * their text, so `1.0` does not become `1`.
 *
 * A number that JavaScript rounds keeps its digits. Its value usually says which digits those are.
 * It is *ambiguous* if different stored numbers round to that value, or if the value is as short
 * as a literal, such as 2.5. Its digits then follow from its place in an object that the function
 * received, or in a spread copy of one. Anywhere else it is *doubtful*, and the update throws if a
 * stored number with that value is gone, because it may have moved there.
 */

import { types } from 'node:util';
import { decimalOf, losesDigits, numbersIn, parseSource, type Source } from './json-source.ts';
import {
  fieldOf,
  isOpaque,
  type JsonRecord,
  parseJson,
  required,
  stringify,
} from './json-values.ts';

/** A value with at least this many significant digits is not a literal that equals it by chance. */
const DISTINCTIVE_DIGITS_MIN = 15;

type Writer = {
  /** The source of each object that the function received. */
  readonly sources: Map<unknown, Source>;
  /** The distinct stored numbers behind each value that JavaScript has rounded one of them to. */
  readonly rounded: ReadonlyMap<unknown, readonly string[]>;
  /** A property of each object around an ambiguous number. It holds an index into `marked`. */
  readonly mark: symbol;
  readonly marked: Source[];
  /** The stored numbers behind `rounded` that the result has not kept so far. */
  readonly missing: Set<Source>;
  readonly doubtful: Set<unknown>;
};

/** The stored part that a value replaces, and whether the value is known to descend from it. */
type Origin = { readonly source: Source | undefined; readonly isCertain: boolean };

/** Returns the result of the function, and its text. @param stored valid JSON */
export async function updateExactly<T>(
  stored: string,
  change: (current: T) => Promise<T>,
): Promise<{ value: T; text: string }> {
  const current = parseJson(stored) as T;
  const source = parseSource(stored);
  const rounded = roundedNumbers(source);
  const writer: Writer = {
    sources: new Map(),
    rounded,
    mark: Symbol('stored'),
    marked: [],
    missing: new Set(),
    doubtful: new Set(),
  };
  recordSources(writer, current, source);
  const value = await change(current);
  const text = required(write(writer, resolve(value, ''), { source, isCertain: true }), value);
  for (const { text: digits } of writer.missing) {
    if (writer.doubtful.has(Number(digits))) throw unclear(Number(digits));
  }
  if (writer.marked.length > 0) unmark(writer, value);
  return { value, text: text === source.text ? stored : text };
}

function roundedNumbers(source: Source): Writer['rounded'] {
  const texts = numbersIn(source);
  const rounded = new Map<number, Map<string, string>>();
  for (const text of texts) {
    // JavaScript writes an integer of 22 digits with an exponent, which others read as a float.
    if (losesDigits(text) || /^-?\d{22,}$/.test(text)) rounded.set(Number(text), new Map());
  }
  for (const text of texts) rounded.get(Number(text))?.set(decimalOf(text), text);
  return new Map([...rounded].map(([value, spellings]) => [value, [...spellings.values()]]));
}

function isDistinctive(value: number): boolean {
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER) return true;
  return value.toExponential().replace(/e.*|\D/g, '').length >= DISTINCTIVE_DIGITS_MIN;
}

/** Returns true if the value is or contains an ambiguous number. */
function recordSources(writer: Writer, value: unknown, source: Source): boolean {
  const parts = source.fields ?? source.items?.entries();
  if (parts === undefined) {
    const texts = writer.rounded.get(value);
    if (texts !== undefined) writer.missing.add(source);
    return texts !== undefined && (texts.length > 1 || !isDistinctive(value as number));
  }
  writer.sources.set(value, source);
  let isAmbiguous = false;
  for (const [name, part] of parts) {
    if (recordSources(writer, (value as JsonRecord)[name], part)) isAmbiguous = true;
  }
  if (isAmbiguous && source.fields) {
    Reflect.set(value as object, writer.mark, writer.marked.push(source) - 1);
  }
  return isAmbiguous;
}

function unmark(writer: Writer, value: unknown): void {
  if (!hasFields(value)) return;
  Reflect.deleteProperty(value, writer.mark);
  if (typeof value.toJSON === 'function') return;
  for (const part of Object.values(value)) unmark(writer, part);
}

/** Returns the stored part that a value is, or is a spread copy of. */
function ownSource({ sources, mark, marked }: Writer, value: unknown): Source | undefined {
  return sources.get(value) ?? marked[Object(value)[mark]];
}

/**
 * Returns what JSON.stringify would write in the place of a value. A number inside a wrapper would
 * otherwise lose its digits.
 */
function resolve(value: unknown, name: string): unknown {
  const { toJSON } = Object(value);
  const plain: unknown = typeof toJSON === 'function' ? toJSON.call(value, name) : value;
  return types.isBoxedPrimitive(plain) ? Object(plain).valueOf() : plain;
}

/** Returns true if a resolved value is written field by field, or item by item. */
function hasFields(value: unknown): value is JsonRecord {
  const isLiteral = (JSON as { isRawJSON?: (value: unknown) => boolean }).isRawJSON?.(value);
  return typeof value === 'object' && value !== null && !isLiteral && !isOpaque(value);
}

/** Returns undefined if JSON omits the value. */
function write(writer: Writer, value: unknown, replaced: Origin): string | undefined {
  if (!hasFields(value)) return writeScalar(writer, value, replaced);
  const own = ownSource(writer, value);
  const origin = own === undefined ? replaced : { source: own, isCertain: true };
  if (own === undefined && writer.rounded.size > 0) {
    for (const part of Object.values(value)) if (hasTwin(writer, part)) writer.doubtful.add(part);
  }
  if (Array.isArray(value)) return writeItems(writer, value, origin);
  return writeFields(writer, value, origin);
}

function writeScalar(writer: Writer, value: unknown, origin: Origin): string | undefined {
  const { source, isCertain } = origin;
  const isKept = source !== undefined && isScalar(source) && JSON.parse(source.text) === value;
  const texts = writer.rounded.get(value) ?? [];
  if (isKept && (isCertain || texts.length < 2)) {
    writer.missing.delete(source);
    return source.text;
  }
  if (texts.length === 0) return stringify(value);
  if (!isKept && !isDistinctive(value as number)) {
    writer.doubtful.add(value);
    return stringify(value);
  }
  if (texts.length === 1) return texts[0];
  throw unclear(value);
}

/** Returns true if different stored numbers round to this value. */
function hasTwin({ rounded }: Writer, value: unknown): boolean {
  return (rounded.get(value)?.length ?? 0) > 1;
}

function unclear(value: unknown): Error {
  return new Error(
    `JavaScript rounds a stored number to ${value}, and the result does not show which digits ` +
      'belong where: leave such numbers in their fields, in the received objects or spread ' +
      'copies, or edit the value through client.text()',
  );
}

function writeFields(writer: Writer, record: JsonRecord, { source, isCertain }: Origin): string {
  const parts: string[] = [];
  let isSame = true;
  for (const name of Object.keys(record)) {
    const field = source?.fields?.get(name);
    const text = write(writer, resolve(fieldOf(record, name), name), { source: field, isCertain });
    if (text === undefined) continue;
    isSame &&= text === field?.text;
    parts.push(`${JSON.stringify(name)}:${text}`);
  }
  // A number that is gone from its field may have moved to the field of its twin.
  for (const [name, field] of writer.rounded.size > 0 ? (source?.fields ?? []) : []) {
    const stored = Number(field.text);
    const isGone = hasTwin(writer, stored) && fieldOf(record, name) !== stored;
    if (isGone && Object.values(record).includes(stored)) throw unclear(stored);
  }
  return isSame && parts.length === source?.fields?.size ? source.text : `{${parts}}`;
}

function writeItems(writer: Writer, given: readonly unknown[], list: Origin): string {
  const stored = list.source?.items ?? [];
  const items = Array.from(given, (item, at) => resolve(item, `${at}`));
  const equals = equalItems(writer, items, stored);
  const isInPlace = (item: unknown, at: number): boolean =>
    (ownSource(writer, item) ?? equals.get(at)?.source) === stored[at];
  const hasOneChange =
    items.length === stored.length && items.filter(isInPlace).length === items.length - 1;
  const texts = items.map((item, at) => {
    const { source, isCertain } = equals.get(at) ?? { source: stored[at], isCertain: hasOneChange };
    return write(writer, item, { source, isCertain: isCertain && list.isCertain }) ?? 'null';
  });
  const isSame = texts.length === stored.length && stored.every((s, at) => s.text === texts[at]);
  return list.source?.items && isSame ? list.source.text : `[${texts}]`;
}

/**
 * Pairs the items that have no source of their own with equal stored ones, in order. Items that
 * look alike are paired with certainty only if all are where they were.
 */
function equalItems(
  writer: Writer,
  items: readonly unknown[],
  stored: readonly Source[],
): Map<number, Origin> {
  const owned = new Set(items.map((item) => ownSource(writer, item)));
  const groups = new Map<unknown, { sources: Source[]; positions: number[] }>();
  const groupOf = (value: unknown) => {
    const key = typeof value === 'number' ? value : JSON.stringify(value);
    return groups.getOrInsert(key, { sources: [], positions: [] });
  };
  for (const source of stored) {
    if (!owned.has(source)) groupOf(JSON.parse(source.text)).sources.push(source);
  }
  for (const [at, item] of items.entries()) {
    if (ownSource(writer, item) === undefined) groupOf(item).positions.push(at);
  }
  const origins = new Map<number, Origin>();
  for (const { sources, positions } of groups.values()) {
    if (sources.length === 0) continue;
    const isCertain =
      sources.length === positions.length &&
      (sources.length === 1 || positions.every((at, n) => stored[at] === sources[n]));
    for (const [n, at] of positions.entries()) origins.set(at, { source: sources[n], isCertain });
  }
  return origins;
}

function isScalar({ fields, items }: Source): boolean {
  return fields === undefined && items === undefined;
}
