/**
 * Finds the stored item behind each item of a decoded list. A schema may sort or filter a list and
 * transform its items, so neither positions nor values prove it. The schema itself is asked, by
 * decoding the stored JSON with other items in that list.
 */

import { append, type Base, isLeaf, partsOf } from './json-base.ts';
import type { Source } from './json-source.ts';
import { fieldOf, isContainer, isRecord, isSameValue, keyOf } from './json-values.ts';

/** Resolves with what a part would decode to if it were `text`; undefined if that is rejected. */
type Ask = (text: string) => Promise<unknown>;

/** A stored item, and a value to compare the decoded items with. */
type Candidate = { readonly source: Source; readonly value: unknown };

/** A longer list is first paired by the IDs of its items, which needs no question. */
const ASKED_ITEMS_MAX = 100;

/** The size of the lists and objects in a sample. A larger object counts as a map. */
const SAMPLE_ITEMS_MAX = 4;
const SAMPLE_FIELDS_MAX = 32;

/** Sets `sources` or `isUnpaired` on each list whose positions are not those of the stored one. */
export async function pairLists(root: Base, parse: Ask): Promise<void> {
  // The places in the schema that reject another order, as a tuple does. Each is asked only once,
  // because a rejected question is repeated with the whole value (askerOf).
  const fixed = new Set<string>();
  const visit = async (base: Base, place: string, ask: Ask): Promise<void> => {
    const [sources, value] = [base.source!.items, base.value];
    if (sources && Array.isArray(value)) {
      if (isPartOf(value, JSON.parse(base.source!.text))) return;
      if (value.length !== sources.length) await pair(base, ask);
      else if (value.length > 1 && !fixed.has(place)) {
        const rotated = await ask(listOf(rotate(sources)));
        if (!Array.isArray(rotated)) fixed.add(place);
        else if (!(await keepsOrder(sources, value, rotated, ask))) await pair(base, ask);
      }
    }
    const parts = partsOf(base);
    const isNamed = !sources && parts.size <= SAMPLE_FIELDS_MAX;
    for (const [name, part] of parts) {
      if (!hasLists(part)) continue;
      await visit(part, `${place}/${isNamed ? name : '*'}`, askerOf(base, name, ask));
    }
  };
  if (hasLists(root)) await visit(root, '', (text) => parse(text).catch(() => undefined));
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

/** Moves the first item to the end. */
function rotate<T>(list: readonly T[]): T[] {
  return [...list.slice(1), list[0]!];
}

/** Returns true if rotating the stored items has rotated the decoded ones. */
async function keepsOrder(
  sources: readonly Source[],
  items: readonly unknown[],
  rotated: readonly unknown[],
  ask: Ask,
): Promise<boolean> {
  const traitOf = traitsSharedBy(items, rotated);
  if (!isSameValue(rotated.map(traitOf), rotate(items).map(traitOf))) return false;
  if (items.length > 2) return true;
  // Two items change places under a schema that reverses them too.
  const first = await ask(listOf(sources.slice(0, 1)));
  if (!Array.isArray(first) || traitOf(first[0]) === traitOf(items[0])) return true;
  return traitOf(first[0]) !== traitOf(items[1]);
}

/** Pairs a list that the schema has reordered or filtered. */
async function pair(base: Base, ask: Ask): Promise<void> {
  const [sources, items] = [base.source!.items!, base.value as readonly unknown[]];
  const stored = sources.map((source) => ({ source, value: JSON.parse(source.text) }));
  const byIds = match(items, stored);
  const isLong = sources.length > ASKED_ITEMS_MAX;
  const paired = (isLong && byIds) || match(items, await decodeEach(sources, ask)) || byIds;
  base.sources = paired ?? [];
  if (paired) return;
  // Without their sources, the items are written as `put` would write them.
  const shown = namesIn(items);
  const hidesFields = [...namesIn(JSON.parse(base.source!.text))].some((name) => !shown.has(name));
  base.isUnpaired = hidesFields || !(await readsBack(items, ask));
}

/** Returns false if writing the items would transform them twice, or JSON cannot hold them. */
async function readsBack(items: readonly unknown[], ask: Ask): Promise<boolean> {
  try {
    return isSameValue(await ask(JSON.stringify(items)), items);
  } catch {
    return false;
  }
}

/** Decodes each item as a list of its own. Leaves out those that the schema drops or rejects. */
async function decodeEach(sources: readonly Source[], ask: Ask): Promise<Candidate[]> {
  const candidates: Candidate[] = [];
  for (const source of sources) {
    const alone = await ask(listOf([source]));
    if (Array.isArray(alone) && alone.length === 1) candidates.push({ source, value: alone[0] });
  }
  return candidates;
}

/** Returns the source of each item, or undefined if the candidates leave a doubt. */
function match(items: readonly unknown[], candidates: readonly Candidate[]): Source[] | undefined {
  const values = candidates.map(({ value }) => value);
  const traitOf = traitsSharedBy(items, values);
  const [ours, theirs] = [new Map<string, number[]>(), new Map<string, Source[]>()];
  for (const [at, item] of items.entries()) append(ours, traitOf(item), at);
  for (const { source, value } of candidates) append(theirs, traitOf(value), source);
  const paired: Source[] = [];
  for (const [trait, positions] of ours) {
    const [sources, first] = [theirs.get(trait) ?? [], items[positions[0]!]];
    if (sources.length < positions.length) return undefined;
    // Equal items keep their stored order. If the schema has dropped some, it may have dropped any.
    const areEqual = positions.every((at) => isSameValue(items[at], first));
    const areAllKept = sources.length === positions.length;
    const isOneText = sources.every(({ text }) => text === sources[0]!.text);
    if (!isOneText && !(areEqual && areAllKept)) return undefined;
    for (const [nth, at] of positions.entries()) paired[at] = sources[nth]!;
  }
  return paired;
}

/**
 * Returns a function that identifies a value by the leaves that `items` have in common with
 * `others`. That leaves out what differs between two reads, such as a generated ID.
 */
function traitsSharedBy(
  items: readonly unknown[],
  others: readonly unknown[],
): (value: unknown) => string {
  const known = new Set(others.flatMap((other) => leavesOf(other, '').map(String)));
  const leaves = items.flatMap((item) => leavesOf(item, ''));
  const paths = new Set(leaves.map(([path]) => path));
  for (const leaf of leaves) if (!known.has(String(leaf))) paths.delete(leaf[0]);
  return (value) =>
    String(
      leavesOf(value, '')
        .filter(([path]) => paths.has(path))
        .sort(),
    );
}

function leavesOf(value: unknown, path: string): [path: string, key: string][] {
  if (!isContainer(value)) return [[path, keyOf(value)]];
  return Object.entries(value).flatMap(([name, part]) => leavesOf(part, path + keyOf(name)));
}

/** Adds the names of the fields in a value, at any depth, to `names`. */
function namesIn(value: unknown, names: Set<string> = new Set()): Set<string> {
  if (isRecord(value)) for (const name of Object.keys(value)) names.add(name);
  if (isContainer(value)) for (const part of Object.values(value)) namesIn(part, names);
  return names;
}
