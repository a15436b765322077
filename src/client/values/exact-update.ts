/**
 * Updates JSON that the application sees as it is stored. The function runs once, and the stored
 * value is its result. Unchanged parts keep their text, so `1.0` does not become `1`.
 *
 * A number that JavaScript rounds keeps its digits while it stays in its field or its list. The
 * update is refused if that number appears elsewhere, or if two stored numbers round to it.
 */

import { types } from 'node:util';
import { decimalOf, losesDigits, numbersIn, type Source } from './json-source.ts';
import {
  append,
  fieldOf,
  isContainer,
  isOpaque,
  isRecord,
  type JsonRecord,
  type JsonUpdate,
  required,
  stringify,
} from './json-values.ts';

type Writer = {
  /** The source of each object that the function received. */
  readonly sources: Map<unknown, Source>;
  /** The stored numbers behind each value that JavaScript has rounded one of them to. */
  readonly rounded: ReadonlyMap<unknown, ReadonlySet<string>>;
  /** Fields keep their stored order unless it is set, because a schema reorders them. */
  readonly isRaw: boolean;
};

/** Returns the result of the function, and its validated text. */
export async function updateExactly<T>(
  { source, read, parse, change }: JsonUpdate<T>,
  isRaw: boolean,
): Promise<{ value: T; text: string }> {
  const writer: Writer = { sources: new Map(), rounded: roundedNumbers(source), isRaw };
  recordSources(writer, read, source);
  const value = await change(read);
  const text = required(write(writer, resolve(writer, value, ''), source, false), value);
  if (isRaw || text !== source.text) await parse(text);
  return { value, text };
}

function roundedNumbers(source: Source): Writer['rounded'] {
  const texts = numbersIn(source);
  const rounded = new Map<number, Set<string>>();
  for (const text of texts) if (losesDigits(text)) rounded.set(Number(text), new Set());
  for (const text of texts) rounded.get(Number(text))?.add(decimalOf(text));
  return rounded;
}

function recordSources(writer: Writer, value: unknown, source: Source): void {
  if (!isContainer(value)) return;
  writer.sources.set(value, source);
  for (const [name, part] of source.fields ?? source.items!.entries()) {
    recordSources(writer, value[name], part);
  }
}

/**
 * In the raw mode, returns what JSON.stringify would write in the place of a value. A number inside
 * a wrapper would otherwise escape the check of its digits.
 */
function resolve({ isRaw }: Writer, value: unknown, name: string): unknown {
  if (!isRaw) return value;
  const { toJSON } = Object(value);
  const plain: unknown = typeof toJSON === 'function' ? toJSON.call(value, name) : value;
  return types.isBoxedPrimitive(plain) ? Object(plain).valueOf() : plain;
}

/** Returns true if a resolved value is written field by field. */
function hasFields({ isRaw }: Writer, value: unknown): value is JsonRecord {
  if (!isRaw) return isRecord(value);
  const isLiteral = (JSON as { isRawJSON?: (value: unknown) => boolean }).isRawJSON?.(value);
  return typeof value === 'object' && value !== null && !isLiteral && !isOpaque(value);
}

/** Returns undefined if JSON omits the value. @param place the stored part that it replaces */
function write(
  writer: Writer,
  value: unknown,
  place: Source | undefined,
  isInList: boolean,
): string | undefined {
  const own = writer.sources.get(value);
  if (Array.isArray(value)) return writeItems(writer, value, own ?? place);
  if (hasFields(writer, value)) {
    // A new object in a list must not take the field order of the item that had its position.
    const source = own ?? (isInList && !writer.isRaw ? undefined : place);
    return writeFields(writer, value, source, isInList);
  }
  const isKept = place !== undefined && isScalar(place) && JSON.parse(place.text) === value;
  const stored = writer.rounded.get(value);
  if (stored && stored.size > 1) {
    const remedy = 'edit the value through client.text()';
    throw new Error(`JavaScript rounds several stored numbers to ${value}: ${remedy}`);
  }
  if (stored && !isKept) {
    const remedy = 'leave it in its field, and modify the received objects in place';
    throw new Error(`a stored number that JavaScript rounds to ${value} has moved: ${remedy}`);
  }
  return isKept ? place.text : stringify(value);
}

function writeFields(
  writer: Writer,
  record: JsonRecord,
  source: Source | undefined,
  isInList: boolean,
): string {
  const stored = [...(source?.fields?.keys() ?? [])];
  const parts: string[] = [];
  let isSame = source?.fields !== undefined;
  for (const name of new Set([...(writer.isRaw ? [] : stored), ...Object.keys(record)])) {
    const place = source?.fields?.get(name);
    const text = write(writer, resolve(writer, fieldOf(record, name), name), place, isInList);
    if (text === undefined) continue;
    isSame &&= text === place?.text;
    parts.push(`${JSON.stringify(name)}:${text}`);
  }
  return isSame && parts.length === stored.length ? source!.text : `{${parts}}`;
}

function writeItems(writer: Writer, items: readonly unknown[], source: Source | undefined): string {
  const stored = source?.items ?? [];
  const scalars = new Map<unknown, Source[]>();
  for (const item of stored.filter(isScalar).reverse()) {
    append(scalars, JSON.parse(item.text), item);
  }
  const texts = Array.from(items, (given, at) => {
    const item = resolve(writer, given, `${at}`);
    const place =
      Array.isArray(item) || hasFields(writer, item) ? stored[at] : scalars.get(item)?.pop();
    return write(writer, item, place, true) ?? 'null';
  });
  const isSame = texts.length === stored.length && stored.every((s, at) => s.text === texts[at]);
  return source?.items && isSame ? source.text : `[${texts}]`;
}

function isScalar({ fields, items }: Source): boolean {
  return fields === undefined && items === undefined;
}
