/**
 * Runs the function of an `update` on stored JSON, and computes the text to store. The function
 * runs once, unless its result may hold copies (json-probes.ts). Then it also runs for one or two
 * probes, and once more afterwards. That last run is stored, so that it agrees with whatever the
 * function has left in its variables.
 *
 * A function with side effects may not repeat its first result. That result is then stored if it
 * replaces nothing that needs care, and otherwise the update is refused.
 */

import { type Base, NO_BASE, partsOf, traceOrigins } from './json-base.ts';
import { type Knowledge, type Merged, mergeJson, type NewPart, traitOf } from './json-merge.ts';
import {
  isTraceable,
  keepsAll,
  mayHaveCopies,
  mayLoseFields,
  type Probe,
  probeLeaves,
  probeObjects,
  type Survey,
  survey,
} from './json-probes.ts';
import { parseSource, roundedIntegers, type Source } from './json-source.ts';
import { fieldOf, isContainer, isSameValue, keyOf, required, stringify } from './json-values.ts';

/** Parses and validates a text. It throws if the schema rejects the value. */
export type Parse<T> = (text: string) => Promise<T>;

type Tracer = ReturnType<Probe['read']>;

/** The stored value, and what the probes have shown so far. */
type Update = {
  readonly root: Base;
  readonly digits: Knowledge['digits'];
  readonly found: Survey;
  /** The new objects of the first run. One that a later run returns too is no copy. */
  earlier?: ReadonlySet<unknown>;
  objects?: Tracer;
  leaves?: Tracer;
};

/** One real run of the application's function. */
type Run<T> = {
  readonly next: T;
  readonly origins: Knowledge['origins'];
  /** It returned its argument as it was, although the schema generates values on each read. */
  readonly isUnchanged: boolean;
};

/** A merge, and its new objects about which a probe and the real run disagree. */
type Traced = Merged & { readonly untraced: readonly NewPart[] };

/** Stands for the value of a text that the schema rejects. */
const INVALID = Symbol('invalid');

const HOW_TO_EDIT =
  'modify the objects that the function receives in place, or replace the whole value with put';

/** Returns the result of `change`, and the text to store: `stored` if nothing has changed. */
export async function updateJson<T>(
  stored: string,
  parse: Parse<T>,
  change: (current: T) => Promise<T>,
): Promise<{ value: T; text: string }> {
  const root: Base = { value: await parse(stored), source: parseSource(stored) };
  const digits = roundedIntegers(root.source);
  const update: Update = { root, digits, found: survey(root, digits) };
  const runChange = async (): Promise<Run<T>> => {
    // The application may modify its copy in place.
    const current = await parse(stored);
    const origins = traceOrigins(root, current);
    const before = isSameValue(root.value, current) ? undefined : keyOf(current);
    const next = await change(current);
    const isUnchanged = before !== undefined && next === current && keyOf(next) === before;
    return { next, origins, isUnchanged };
  };
  const probes: Probe[] = [];
  const runProbe = async (mark: typeof probeObjects): Promise<Tracer> => {
    probes.push(mark(update.found, root, await parse(stored)));
    const { given, read } = probes.at(-1)!;
    // A function that fails on the marks leaves every part untraced.
    return read(await change(given as T).catch(() => undefined));
  };

  const finish = async (run: Run<T>): Promise<{ value: T; text: string }> => {
    const text = await textOf(update, run, parse);
    return { value: run.next, text: text === root.source?.text ? stored : text };
  };
  const hasLeaves = ({ lookalikes }: Merged): boolean =>
    lookalikes.some((part) => isTraceable(update.found, part));

  const first = await runChange();
  if (first.isUnchanged) return { value: first.next, text: stored };
  let merged = trace(update, first, false);
  if (merged.text === root.source?.text && first.origins.has(first.next)) {
    return { value: first.next, text: stored };
  }
  const hasObjects = mayHaveCopies(update.found, merged);
  if (!hasObjects && !hasLeaves(merged)) return finish(first);

  // Both are taken now, because further runs may modify objects that the first result shares.
  const shape = shapeOf(first.next, probes);
  const isSafe = keepsAll(update.found, merged);
  const untraced = isSafe ? await finish(first).catch(() => undefined) : undefined;
  if (hasObjects) {
    update.objects = await runProbe(probeObjects);
    merged = trace(update, first, false);
  }
  if (hasLeaves(merged)) update.leaves = await runProbe(probeLeaves);
  update.earlier = new Set(merged.newObjects.map(({ value }) => value));
  const last = await runChange().catch(() => undefined);
  if (last !== undefined && shapeOf(last.next, probes) === shape) return finish(last);
  if (untraced !== undefined) return untraced;
  throw new Error(
    'update ran the function again to trace its copies, and got another result: ' +
      `remove its side effects, ${HOW_TO_EDIT}`,
  );
}

/** Returns a text that shows the containers of a value and its marks, but no other leaves. */
function shapeOf(value: unknown, probes: readonly Probe[]): string {
  if (isContainer(value)) return `[${Object.values(value).map((part) => shapeOf(part, probes))}]`;
  return probes.some(({ marks }) => marks.has(value)) ? 'mark' : '.';
}

/** Merges the result of a run, with the origins that the probes show. */
function trace(update: Update, { next, origins }: Run<unknown>, storesDefaults: boolean): Traced {
  const { root, digits, found, earlier, objects, leaves } = update;
  const traced = new Map<string, Base>();
  const known = { origins, traced, digits, altered: found.altered, storesDefaults };
  const untraced: NewPart[] = [];
  let merged = mergeJson(known, root, next);
  if (objects !== undefined) {
    for (const part of merged.newObjects) {
      const origin = objects(part, next) ?? (earlier?.has(part.value) ? NO_BASE : undefined);
      if (origin === undefined) untraced.push(part);
      else if (origin !== NO_BASE) traced.set(JSON.stringify(part.path), origin);
    }
    merged = mergeJson(known, root, next);
  }
  if (leaves !== undefined) {
    for (const part of merged.lookalikes) {
      const origin = isTraceable(found, part) ? leaves(part, next) : undefined;
      if (origin !== undefined) traced.set(JSON.stringify(part.path), origin);
    }
    merged = mergeJson(known, root, next);
  }
  return { ...merged, untraced };
}

/**
 * Returns the merged text, unless that would read back as something that the application did not
 * return: a schema may rename fields, or give a hidden field a meaning. Then it returns what `put`
 * would store, provided that this alters no part that the merge has kept.
 */
async function textOf<T>(update: Update, run: Run<T>, parse: Parse<T>): Promise<string> {
  const { next } = run;
  const asPut = async (): Promise<string> => required(stringify(next), next);
  const readBack = (text: Promise<string>): Promise<unknown> =>
    text.then(parse).catch(() => INVALID);
  const readAsPut = await readBack(asPut());
  // A default that the schema transforms would be transformed again by the next read.
  const canStoreDefaults = isSameValue(readAsPut, next);
  const tried: { text: string; read: unknown }[] = [];
  for (const storesDefaults of [canStoreDefaults, !canStoreDefaults]) {
    const merged = trace(update, run, storesDefaults);
    const text = required(merged.text, next);
    if (text === tried[0]?.text) break;
    const read = await readBack(Promise.resolve(text));
    refuseDoubts(update, merged, read);
    if (read !== INVALID && isMixOf(read, next, readAsPut, JSON.parse(text))) return text;
    tried.push({ text, read });
  }
  const { text, read } = tried.find((each) => each.read !== INVALID) ?? tried[0]!;
  if (readAsPut !== INVALID && !contradicts(parseSource(text), parseSource(await asPut()))) {
    return await asPut();
  }
  if (read !== INVALID && !ignoresChange(update.root, next, read)) return text;
  await parse(read === INVALID ? text : await asPut()); // throws if the schema has a reason
  throw new Error(
    'the schema computes a field that the function changed, so the change would have no effect: ' +
      'change the stored field through a collection without the schema',
  );
}

/** Throws if a part that could not be traced would be damaged in case it is a copy. */
function refuseDoubts({ found, digits }: Update, merged: Traced, read: unknown): void {
  const isDamaged = ({ path, value }: NewPart): boolean => {
    const isRounded = ({ source }: Base): boolean => Number(source?.text) === value;
    if (digits.has(value) || found.altered.get(traitOf(path, value))?.some(isRounded)) return true;
    const step = (part: unknown, name: string | number): unknown =>
      isContainer(part) ? fieldOf(part, String(name)) : undefined;
    return read !== INVALID && !isSameValue(path.reduce(step, read), value);
  };
  const doubted = keepsAll(found, merged) ? [] : merged.untraced;
  const part =
    doubted.find((each) => mayLoseFields(found, each)) ?? merged.lookalikes.find(isDamaged);
  if (part === undefined) return;
  throw new Error(
    `update cannot tell whether ${part.path.join('.') || 'the value'} is new or a copy that must ` +
      `keep hidden fields, digits or the input of a transform: ${HOW_TO_EDIT}`,
  );
}

/**
 * Returns true if each part of a value equals the same part of one of two others. Fields that the
 * schema computes, which are not in `stored`, may differ.
 */
function isMixOf(value: unknown, one: unknown, other: unknown, stored: unknown): boolean {
  if (isSameValue(value, one) || isSameValue(value, other)) return true;
  if (stored === undefined && value !== undefined && one !== undefined) return true;
  if (!isContainer(value) || !isContainer(one)) return false;
  const field = (record: unknown, name: string): unknown =>
    isContainer(record) ? fieldOf(record, name) : record;
  return Object.keys({ ...value, ...one }).every((name) =>
    isMixOf(field(value, name), field(one, name), field(other, name), field(stored, name)),
  );
}

/** Returns true if a changed field that was not stored reads back as it was before. */
function ignoresChange(base: Base, next: unknown, read: unknown): boolean {
  if (base.source === undefined) {
    return !isSameValue(next, base.value) && isSameValue(read, base.value);
  }
  if (!isContainer(next) || !isContainer(read)) return false;
  return [...partsOf(base)].some(([name, part]) => {
    const value = fieldOf(next, name);
    return value !== undefined && ignoresChange(part, value, fieldOf(read, name));
  });
}

/** Returns true if two texts have different leaves at the same path. */
function contradicts(one: Source, other: Source | undefined): boolean {
  if (other === undefined) return false;
  if (one.items) return one.items.some((item, at) => contradicts(item, other.items?.[at]));
  if (one.fields) {
    return [...one.fields].some(([name, field]) => contradicts(field, other.fields?.get(name)));
  }
  return one.text !== other.text;
}
