/**
 * Finds the stored item behind each item of a decoded list. A schema may sort or filter a list and
 * transform its items, so neither positions nor values prove it. The schema itself is asked, by
 * decoding the stored JSON with other items in that list.
 */

import { append, type Base, isAltered, isLeaf, partsOf } from './json-base.ts';
import type { Source } from './json-source.ts';
import { fieldOf, isContainer, isRecord, isSameValue, keyOf } from './json-values.ts';

/** Resolves with what a part would decode to if it were `text`; undefined if that is rejected. */
type Ask = (text: string) => Promise<unknown>;

/** A stored item, and a value to compare the decoded items with. */
type Candidate = { readonly source: Source; readonly value: unknown };

type Leaf = readonly [path: string, key: string];

/** What the questions about one stored value have shown, and what they have cost. */
type Inquiry = {
  /** How many lists have kept their order, by their place in the schema. */
  readonly ordered: Map<string, number>;
  questionCount: number;
};

/** Each question runs the schema. Beyond this many, the IDs of items are trusted without one. */
const QUESTIONS_MAX = 100;

/** A place is trusted to keep the order after this many lists. One may just have equal sort keys. */
const ORDERED_LISTS_MIN = 10;

/** The other fields are sent as a sample if they have more characters than this. */
const UNSAMPLED_LENGTH_MAX = 4_096;

/** The size of the lists and objects in a sample. A larger object counts as a map. */
const SAMPLE_ITEMS_MAX = 4;
const SAMPLE_FIELDS_MAX = 32;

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
  // IDs are the fields that the schema passes through. If they show another order, a transform may
  // only have exchanged their values, as a negation does.
  const byIds = match(items, stored);
  const isInOrder = sources.every((source, at) => source === byIds?.[at]);
  if (byIds && (isInOrder || questionCount + sources.length > QUESTIONS_MAX)) return byIds;
  if (items.length === sources.length) {
    const orderedCount = ordered.get(place) ?? 0;
    if (!byIds && orderedCount >= ORDERED_LISTS_MIN) return sources;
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
function isPartOf(value: unknown, stored: unknown): boolean {
  if (value instanceof Date) return value.toJSON() === stored;
  if (!isContainer(value) || !isContainer(stored)) return value === stored;
  if (Array.isArray(value) && value.length !== stored.length) return false;
  return Object.entries(value).every(([name, part]) => isPartOf(part, fieldOf(stored, name)));
}

/**
 * Returns the function that asks about one field or item of `base`. It first sends only a sample of
 * the other parts, or a question per item would take quadratic time. The schema may need them all.
 */
function askerOf(base: Base, name: string, ask: Ask): Ask {
  const { fields, items = [] } = base.source!;
  const own = partsOf(base).get(name)!.source;
  const askFor = async (at: string, whole: string): Promise<unknown> => {
    const answer = await ask(whole);
    return isContainer(answer) ? fieldOf(answer, at) : undefined;
  };
  return async (text) => {
    const textOf = (part: Source): string => (part === own ? text : part.text);
    if (!fields) return (await askFor('0', `[${text}]`)) ?? askFor(name, `[${items.map(textOf)}]`);
    const othersLength = base.source!.text.length - own!.text.length;
    if (othersLength <= UNSAMPLED_LENGTH_MAX) return askFor(name, objectOf(fields, textOf));
    const sample = fields.size > SAMPLE_FIELDS_MAX ? new Map([[name, own!]]) : fields;
    const short = objectOf(sample, (part) => (part === own ? text : sampleOf(part)));
    return (await askFor(name, short)) ?? askFor(name, objectOf(fields, textOf));
  };
}

/** Returns a text in which long lists and maps are cut short. */
function sampleOf({ text, items, fields }: Source): string {
  if (items) return `[${items.slice(0, SAMPLE_ITEMS_MAX).map(sampleOf)}]`;
  if (!fields) return text;
  const sample = new Map<string, Source>();
  for (const [name, field] of fields) if (sample.set(name, field).size === SAMPLE_FIELDS_MAX) break;
  return objectOf(sample, sampleOf);
}

function objectOf(fields: ReadonlyMap<string, Source>, textOf: (field: Source) => string): string {
  return `{${[...fields].map(([name, field]) => `${JSON.stringify(name)}:${textOf(field)}`)}}`;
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
  // The schema gives each position a meaning, as for a tuple.
  if (!Array.isArray(rotated)) return true;
  const traitOf = traitsSharedBy(items, rotated);
  if (!isSameValue(rotated.map(traitOf), rotate(items).map(traitOf))) return false;
  if (items.length > 2) return true;
  // Two items change places under a schema that reverses them too.
  const first = await ask(listOf(sources.slice(0, 1)));
  if (!Array.isArray(first) || traitOf(first[0]) === traitOf(items[0])) return true;
  return traitOf(first[0]) !== traitOf(items[1]);
}

/** Decodes each item as a list of its own. Leaves out those that the schema drops or rejects. */
async function decodeEach(sources: readonly Source[], ask: Ask): Promise<Candidate[]> {
  const candidates: Candidate[] = [];
  for (const source of sources) {
    // The schema may require more than one item.
    const list = (await ask(listOf([source]))) ?? (await ask(listOf(sources.map(() => source))));
    const isOneValue = Array.isArray(list) && list.length > 0 && areEqual(list);
    if (isOneValue) candidates.push({ source, value: list[0] });
  }
  return candidates;
}

/** Returns true if writing a list as `put` would loses no field or digit, and transforms nothing. */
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

/** Returns the source of each item, or undefined if the candidates leave a doubt. */
function match(items: readonly unknown[], candidates: readonly Candidate[]): Source[] | undefined {
  const values = candidates.map(({ value }) => value);
  const traitOf = traitsSharedBy(items, values);
  const [ours, theirs] = [new Map<string, number[]>(), new Map<string, Candidate[]>()];
  for (const [at, item] of items.entries()) append(ours, traitOf(item), at);
  for (const candidate of candidates) append(theirs, traitOf(candidate.value), candidate);
  const paired: Source[] = [];
  for (const [trait, positions] of ours) {
    const alike = theirs.get(trait) ?? [];
    if (alike.length < positions.length) return undefined;
    // Equal items keep their stored order. If the schema has dropped some, it may have dropped any.
    const keepOrder =
      alike.length === positions.length &&
      (areEqual(positions.map((at) => items[at])) || areEqual(alike.map(({ value }) => value)));
    if (!keepOrder && !areEqual(alike.map(({ source }) => source.text))) return undefined;
    for (const [nth, at] of positions.entries()) paired[at] = alike[nth]!.source;
  }
  return paired;
}

function areEqual(values: readonly unknown[]): boolean {
  return values.every((value) => isSameValue(value, values[0]));
}

/**
 * Returns a function that identifies a value by its leaves. It uses a field only if `others` have
 * every value that `items` have in it, and so leaves out, for example, a generated ID.
 */
function traitsSharedBy(
  items: readonly unknown[],
  others: readonly unknown[],
): (value: unknown) => string {
  const unused = new Map<string, Leaf[]>();
  for (const leaf of others.flatMap((other) => leavesOf(other))) append(unused, `${leaf}`, leaf);
  const leaves = items.flatMap((item) => leavesOf(item));
  const paths = new Set(leaves.map(([path]) => path));
  for (const leaf of leaves) if (!unused.get(`${leaf}`)?.pop()) paths.delete(leaf[0]);
  return (value) => {
    const shared = leavesOf(value).filter(([path]) => paths.has(path));
    return shared.sort().join();
  };
}

function leavesOf(value: unknown, path: string = ''): Leaf[] {
  if (!isContainer(value)) return [[path, keyOf(value instanceof Date ? value.toJSON() : value)]];
  return Object.entries(value).flatMap(([name, part]) => leavesOf(part, path + keyOf(name)));
}

/** Adds the names of the fields in a value, at any depth, to `names`. */
function namesIn(value: unknown, names: Set<string> = new Set()): Set<string> {
  if (isRecord(value)) for (const name of Object.keys(value)) names.add(name);
  if (isContainer(value)) for (const part of Object.values(value)) namesIn(part, names);
  return names;
}
