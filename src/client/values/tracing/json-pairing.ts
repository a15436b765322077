/**
 * Finds the stored item behind each item of a decoded list. A schema may sort or filter a list and
 * transform its items, so neither positions nor values prove it. The schema itself is asked, by
 * decoding the stored JSON with other items in that list.
 */

import type { Source } from '../json-source.ts';
import { fieldOf, isContainer, isRecord, isSameValue } from '../json-values.ts';
import { type Ask, askerOf, SAMPLE_FIELDS_MAX } from './json-asking.ts';
import { type Base, isAltered, isLeaf, partsOf } from './json-base.ts';
import { type Candidate, match, traitsSharedBy } from './json-matching.ts';

/** What the questions about one stored value have shown, and what they have cost. */
type Inquiry = {
  /** How many lists have kept their order, by their place in the schema. */
  readonly ordered: Map<string, number>;
  questionCount: number;
};

/** Each question runs the schema. Beyond this many, the IDs of items are trusted without one. */
const QUESTIONS_MAX = 100;

/** A place is trusted to keep the order after this many lists. One may have equal sort keys. */
const ORDERED_LISTS_MIN = 10;

/** Sets `sources` on each list that the schema has changed, and `isUnpaired` where that fails. */
export async function pairLists(root: Base, parse: Ask): Promise<void> {
  const inquiry: Inquiry = { ordered: new Map(), questionCount: 0 };
  const visit = async (base: Base, place: string, ask: Ask): Promise<void> => {
    const [source, value] = [base.source!, base.value];
    if (Array.isArray(value)) {
      if (isPartOf(value, JSON.parse(source.text))) return;
      const sources = await sourcesOf(inquiry, place, source.items!, value, ask);
      base.sources = sources ?? [];
      base.isUnpaired = sources === undefined && !(await isSafeToPut(source, value, ask));
    }
    const parts = partsOf(base);
    const isNamed = !Array.isArray(value) && parts.size <= SAMPLE_FIELDS_MAX;
    for (const [name, part] of parts) {
      if (!hasLists(part)) continue;
      await visit(part, `${place}/${isNamed ? name : '*'}`, askerOf(base, name, ask));
    }
  };
  if (!hasLists(root)) return;
  await visit(root, '', (text) => {
    inquiry.questionCount += 1;
    return parse(text).catch(() => undefined);
  });
}

/** Returns the source of each item, or undefined if there is a doubt. */
async function sourcesOf(
  { ordered, questionCount }: Inquiry,
  place: string,
  sources: readonly Source[],
  items: readonly unknown[],
  ask: Ask,
): Promise<readonly Source[] | undefined> {
  const stored = sources.map((source) => ({ source, value: JSON.parse(source.text) }));
  // The schema may have added items at the end.
  if (stored.every(({ value }, at) => isPartOf(items[at], value))) return sources;
  // IDs are the fields that the schema passes through. If they show another order, a transform may
  // only have exchanged their values, as a negation does.
  const byIds = match(items, stored);
  const isInOrder = sources.every((source, at) => source === byIds?.[at]);
  if (byIds && (isInOrder || questionCount + sources.length > QUESTIONS_MAX)) return byIds;
  if (!byIds && items.length === sources.length) {
    const orderedCount = ordered.get(place) ?? 0;
    if (orderedCount >= ORDERED_LISTS_MIN) return sources;
    const isOrdered = await keepsOrder(sources, items, ask);
    ordered.set(place, isOrdered ? orderedCount + 1 : Number.NEGATIVE_INFINITY);
    if (isOrdered) return sources;
  }
  return match(items, await decodeEach(sources, ask)) ?? byIds;
}

function hasLists(base: Base): boolean {
  return base.source?.text.includes('[') === true && !isLeaf(base);
}

/** Returns true if `value` is `stored`, apart from hidden fields. */
export function isPartOf(value: unknown, stored: unknown): boolean {
  if (value instanceof Date) return value.toJSON() === stored;
  if (!isContainer(value) || !isContainer(stored)) return value === stored;
  if (Array.isArray(value) && value.length !== stored.length) return false;
  return Object.entries(value).every(([name, part]) => isPartOf(part, fieldOf(stored, name)));
}

function listOf(sources: readonly Source[]): string {
  return `[${sources.map(({ text }) => text)}]`;
}

/** Returns true if moving the first stored item to the end does the same to the decoded items. */
async function keepsOrder(
  sources: readonly Source[],
  items: readonly unknown[],
  ask: Ask,
): Promise<boolean> {
  const rotate = <T>(list: readonly T[]): T[] => [...list.slice(1), list[0]!];
  const rotated = await ask(listOf(rotate(sources)));
  // The schema rejects that order, as for a tuple, and may have replaced the list with a fallback.
  if (!Array.isArray(rotated) || rotated.length !== items.length) return true;
  const traitOf = traitsSharedBy(items, rotated);
  if (!isSameValue(rotated.map(traitOf), rotate(items).map(traitOf))) return false;
  if (items.length > 2) return true;
  // Two items change places under a schema that reverses them too.
  const first = await ask(listOf(sources.map(() => sources[0]!)));
  if (!Array.isArray(first) || traitOf(first[0]) === traitOf(items[0])) return true;
  return traitOf(first[0]) !== traitOf(items[1]);
}

/** Decodes each item without the others. Leaves out those that the schema drops or rejects. */
async function decodeEach(sources: readonly Source[], ask: Ask): Promise<Candidate[]> {
  const candidates: Candidate[] = [];
  for (const source of sources) {
    // A refinement may reject a short list, or even throw, so it is avoided where that is cheap.
    const [alone, repeated] = [() => [source], () => sources.map(() => source)];
    const [first, second] = sources.length > QUESTIONS_MAX ? [alone, repeated] : [repeated, alone];
    const list = (await ask(listOf(first()))) ?? (await ask(listOf(second())));
    if (Array.isArray(list) && list.length > 0) candidates.push({ source, value: list[0] });
  }
  return candidates;
}

/** Returns true if a `put` of the list would lose no field or digit, and transform nothing. */
async function isSafeToPut(list: Source, items: readonly unknown[], ask: Ask): Promise<boolean> {
  const shown = namesIn(items);
  const isWhole = (source: Source): boolean => {
    if (source.items) return source.items.every(isWhole);
    if (!source.fields) return !isAltered({ source, value: JSON.parse(source.text) });
    return [...source.fields].every(([name, field]) => shown.has(name) && isWhole(field));
  };
  try {
    return isWhole(list) && isSameValue(await ask(JSON.stringify(items)), items);
  } catch {
    return false; // JSON cannot represent the items.
  }
}

/** Adds the names of the fields in a value, at any depth, to `names`. */
function namesIn(value: unknown, names: Set<string> = new Set()): Set<string> {
  if (isRecord(value)) for (const name of Object.keys(value)) names.add(name);
  if (isContainer(value)) for (const part of Object.values(value)) namesIn(part, names);
  return names;
}
