/**
 * Updates JSON that the application does not see as it is stored, by guessing how to undo the
 * schema.
 *
 * This folder gets no new rules. No set of rules can undo every schema, and programs rely on the
 * present results. The remedy for a wrong guess is the option `raw` (../exact-update.ts).
 *
 * If writing a new object as it stands could damage data, a second call of the function shows its
 * origin (json-probe.ts). The first result is stored, because a function that empties a buffer
 * cannot repeat its work.
 */

import { numbersIn, parseSource, type Source } from '../json-source.ts';
import {
  deepCopy,
  fieldOf,
  isContainer,
  isSameValue,
  type JsonUpdate,
  type Parse,
  required,
  stringify,
  USE_RAW,
  valueAt,
} from '../json-values.ts';
import {
  type Base,
  copyApart,
  hasMoved,
  isLeaf,
  isRounded,
  isUnset,
  NO_BASE,
  partOf,
  partsOf,
  traceOrigins,
} from './json-base.ts';
import { inheritedFallbacks } from './json-fallbacks.ts';
import {
  type Defaults,
  type Knowledge,
  type Merged,
  mergeJson,
  type NewPart,
  type Path,
} from './json-merge.ts';
import { isPartOf, pairLists } from './json-pairing.ts';
import {
  countLeaves,
  leavesLike,
  losesFields,
  mayHaveCopies,
  mayLoseReplaced,
  probe,
  type Survey,
  survey,
  traitOf,
} from './json-probe.ts';

/** The stored value, and the result of the function. */
type Update = Knowledge & {
  readonly parse: Parse<unknown>;
  readonly root: Base;
  readonly found: Survey;
  readonly traced: Map<string, Base>;
  /** The function's argument before the call. Its generated defaults differ from the root's. */
  readonly received: unknown;
  next: unknown;
  /** The value that a `put` of the result would read back as. */
  readonly readAsPut: unknown;
};

/** A text that could be stored. */
type Draft = {
  readonly merged: Merged;
  readonly defaults: Defaults;
  readonly text: string;
  /** The value that the text reads back as. */
  readonly read: unknown;
  /** A later read of a `put` of the result. It differs from `readAsPut` in generated parts. */
  readonly again: unknown;
  /** Whether `read` is the value that the application returned. */
  readonly fits: boolean;
};

/** Stands for the value of a text that the schema rejects. */
const INVALID = Symbol('invalid');

/** The clock may advance during a read, so its values can turn out to be generated in two steps. */
const RETRIES_MAX = 2;

/**
 * Returns the result of the function, and the text to store.
 * @param onGuess called if the text depends on a guess about what the schema has done
 */
export async function updateByTracing<T>(
  { source, read, parse, change }: JsonUpdate<T>,
  onGuess: () => void,
): Promise<{ value: T; text: string }> {
  // The application may modify its value in place, and two reads may share the inside of a default.
  let root = await baseOf(source, deepCopy(read), parse);
  const current = await parse(source.text);
  if (hasMoved(root, current)) root = await baseOf(source, copyApart(current, root.value), parse);
  const origins = traceOrigins(root, current);
  const received = deepCopy(current);
  let value: T = await change(current);
  const known = { origins, traced: new Map<string, Base>(), digits: roundedIntegers(source) };
  if (value === current) {
    const { text, error } = mergeJson(known, root, value, 'none');
    if (text === source.text && error === undefined) return { value, text };
  }
  if (!isPartOf(root.value, JSON.parse(source.text))) onGuess();

  const [found, readAsPut] = [survey(root, known.digits), await readBack(parse, value)];
  const update: Update = { ...known, parse, root, found, received, next: value, readAsPut };
  let draft = await draftOf(update);
  let damaged = await damagedParts(update, draft);
  const hasDamage = damaged.length > 0 || mayLoseReplaced(found, draft.merged);
  if (mayHaveCopies(found, draft.merged, hasDamage)) {
    if (found.hiding.size > 0) onGuess();
    // The second call may modify objects that the first result shares with the application.
    const next = deepCopy(value, (copy, original) => {
      if (origins.has(original)) origins.set(copy, origins.get(original)!);
    });
    update.next = next;
    const { newParts } = mergeJson(update, root, next, 'none');
    const originOf = await probe(found, root, await parse(source.text), change, next);
    const untraced = newParts.filter((part) => {
      const origin = originOf(part);
      if (origin && origin !== NO_BASE) update.traced.set(JSON.stringify(part.path), origin);
      return origin === undefined;
    });
    if (!isSameValue(value, next)) value = next;
    draft = await storeFallbacks(update, await draftOf(update), newParts);
    refuse(untraced.find((part) => losesFields(found, draft.merged, part)));
    damaged = await damagedParts(update, draft);
  }
  refuse(damaged.find((part) => isDoubtful(update, draft, part)));
  return { value, text: await textOf(update, draft) };
}

/** Returns the digits of the integers above 2^53, by the number that JavaScript rounds them to. */
function roundedIntegers(source: Source): Knowledge['digits'] {
  const found = new Map<number, Set<string>>();
  for (const text of numbersIn(source)) {
    const value = /^-?\d+$/.test(text) ? Number(text) : 0;
    if (!Number.isSafeInteger(value)) found.set(value, new Set(found.get(value)).add(text));
  }
  return found;
}

async function baseOf(source: Source, value: unknown, parse: Parse<unknown>): Promise<Base> {
  const root: Base = { source, value };
  await pairLists(root, parse);
  return root;
}

/** Returns what a value would be read as after a `put`. */
async function readBack(parse: Parse<unknown>, value: unknown): Promise<unknown> {
  try {
    return await parse(required(stringify(value), value));
  } catch {
    return INVALID;
  }
}

/** Merges the result, with its defaults unless the next read would transform them again. */
async function draftOf(update: Update, retryCount: number = 0): Promise<Draft> {
  const { root, next, readAsPut, parse } = update;
  const choices: Defaults[] = isSameValue(readAsPut, next)
    ? [isSameValue(root.value, next) ? 'new' : 'all', 'none']
    : ['none', 'unset', 'new'];
  const drafts: Draft[] = [];
  for (const defaults of choices) {
    const merged = mergeJson(update, root, next, defaults);
    const text = required(merged.text, next);
    const read = await parse(text).catch(() => INVALID);
    const again = isSameValue(read, next) ? readAsPut : await readBack(parse, next);
    const fits = readsAs(read, text, next, readAsPut, again);
    drafts.push({ merged, defaults, text, read, again, fits });
    if (isSameValue(read, next)) return drafts.at(-1)!;
  }
  const isFirstFitting = drafts[0]!.fits;
  // A default that is left out may read back as another one.
  drafts.sort((one, other) => countLost(next, one.read) - countLost(next, other.read));
  const fitting = drafts.find(({ fits }) => fits);
  if (fitting && isFirstFitting) return fitting;
  // A generated value, such as the time, may have passed for a constant, and been left out.
  const [mayRetry, isPutExact] = [retryCount < RETRIES_MAX, isSameValue(readAsPut, next)];
  if (mayRetry && refreshGenerated(root, await parse(root.source!.text), isPutExact)) {
    return draftOf(update, retryCount + 1);
  }
  return fitting ?? drafts.find(({ read }) => read !== INVALID) ?? drafts[0]!;
}

/**
 * Makes each default that reads differently by now count as a change. Returns true if one does.
 * @param alsoStored includes a value that replaces a stored one, such as an ID for an empty string
 */
function refreshGenerated(base: Base, fresh: unknown, alsoStored: boolean): boolean {
  if (isLeaf(base)) {
    if (!(isUnset(base) || alsoStored) || isSameValue(base.value, fresh)) return false;
    base.value = fresh;
    return true;
  }
  if (!isContainer(fresh) || (Array.isArray(fresh) && hasMoved(base, fresh))) return false;
  return [...partsOf(base)]
    .map(([name, part]) => refreshGenerated(part, fieldOf(fresh, name), alsoStored))
    .includes(true);
}

/** Makes extra copies store a fallback itself, wherever that reads back as the same value. */
async function storeFallbacks(update: Update, draft: Draft, parts: NewPart[]): Promise<Draft> {
  const { traced, root, next, parse } = update;
  let result = draft;
  for (const paths of inheritedFallbacks(update, draft.merged, parts)) {
    for (const path of paths) traced.set(JSON.stringify(path), NO_BASE);
    const merged = mergeJson(update, root, next, draft.defaults);
    const text = merged.text!;
    const read = merged.error === undefined ? await parse(text).catch(() => INVALID) : INVALID;
    const again = await parse(draft.text).catch(() => INVALID);
    // `readsAs` excuses what the clock changes, which must not include these fields. They are also
    // counted, because a sorted list may have moved the copy away from its path.
    const [actual, wanted] = [countLeaves(read), countLeaves(draft.read)];
    const isStable = (path: Path): boolean => {
      const trait = traitOf(path, valueAt(next, path));
      const isKept = (actual.get(trait) ?? 0) >= (wanted.get(trait) ?? 0);
      return isKept && isSameValue(valueAt(read, path), valueAt(draft.read, path));
    };
    if (paths.every(isStable) && readsAs(read, text, draft.read, draft.read, again)) {
      result = { ...draft, merged, text };
    } else for (const path of paths) traced.delete(JSON.stringify(path));
  }
  return result;
}

/** Returns the new parts that would lose digits or be transformed twice, if they are copies. */
async function damagedParts(update: Update, { merged, read }: Draft): Promise<NewPart[]> {
  const { found, digits, parse, root } = update;
  const damaged: NewPart[] = [];
  let reread: Promise<unknown> | undefined;
  let counts: ReadonlyMap<string, number>[] | undefined;
  // In a sorted list, another item with the same value may have taken the part's position.
  const readsBack = ({ path, value }: NewPart): boolean => {
    if (!isSameValue(valueAt(read, path), value)) return false;
    counts ??= [read, update.next].map(countLeaves);
    const [actual = 0, wanted = 0] = counts.map((each) => each.get(traitOf(path, value)));
    return actual >= wanted;
  };
  for (const part of merged.newParts) {
    const { value } = part;
    const altered = leavesLike(found, part).filter((leaf) => leaf.isAltered);
    if (altered.some(({ base }) => isRounded(base)) || digits.has(value)) damaged.push(part);
    else if (altered.length > 0 && !readsBack(part)) {
      // The schema may only have moved the part, or rejected another one.
      reread ??= readBack(parse, root.value);
      const { base, path } = altered[0]!;
      const actual = valueAt(await reread, path);
      // A field that each read sets anew ignores the stored value, so it cannot be damaged.
      const isIgnored = isUnset(base) && isSameValue(actual, base.value);
      if (!isIgnored && !isSameValue(actual, value)) damaged.push(part);
    }
  }
  return damaged;
}

/** Returns false if a damaged part counts as the schema's input, because nothing stored is lost. */
function isDoubtful({ root, found, digits }: Update, draft: Draft, part: NewPart): boolean {
  const { kept, error } = draft.merged;
  const before = part.path.reduce<Base>((base, step) => partOf(base, String(step)), root);
  const isConvertedBack =
    !error && before.value !== part.value && before.source?.text === stringify(part.value);
  if (isConvertedBack && !kept.has(before)) return false;
  if (digits.has(part.value)) return true;
  // The schema's own error says more.
  if (draft.read === INVALID && draft.merged.error === undefined) return false;
  const isLost = leavesLike(found, part).some((leaf) => leaf.isAltered && !kept.has(leaf.base));
  return isLost || part.place !== NO_BASE;
}

function refuse(part: NewPart | undefined): void {
  if (part === undefined) return;
  throw new Error(
    `update cannot tell whether ${part.path.join('.') || 'the value'} is new or a copy that must ` +
      'keep hidden fields, digits or the input of a transform: modify the objects that the ' +
      `function receives in place, or ${USE_RAW}`,
  );
}

/**
 * Returns the merged text, unless that would read back as something that the application did not
 * return: a schema may rename fields, or give a hidden field a meaning. Then it returns what `put`
 * would store, provided that this alters no part that the merge has kept, or that it reads back as
 * the result with all digits, as the output of a migration does.
 */
async function textOf(update: Update, draft: Draft): Promise<string> {
  const { root, next, readAsPut, parse } = update;
  const { merged, text, read, fits } = draft;
  if (merged.error !== undefined) throw merged.error;
  if (fits) return await withStoredSpellings(update, draft);
  const asPut = (): string => required(stringify(next), next);
  if (readAsPut !== INVALID && !contradicts(parseSource(text), parseSource(asPut()))) {
    // A `put` drops the hidden fields, so it must have an advantage.
    return read !== INVALID && readsLikePut(update, draft) ? text : asPut();
  }
  const isPutExact = isSameValue(readAsPut, next);
  if (isPutExact && !hasRounded(update)) return asPut();
  // If a `put` would read back as the result, no transform or new order explains the difference.
  const isExplained = !isPutExact && !losesLeaf(next, readAsPut, read);
  if (read !== INVALID && isExplained && !ignoresChange(root, next, read)) return text;
  await parse(read === INVALID ? text : asPut()); // throws if the schema has a reason
  throw new Error(
    'the schema computes a field that the function changed, so the change would have no effect: ' +
      USE_RAW,
  );
}

function hasRounded({ found, digits }: Update): boolean {
  return digits.size > 0 || [...found.leaves.values()].flat().some(({ base }) => isRounded(base));
}

/** Keeps a stored text such as "Bob" for a new "bob", if the whole reads back as the same value. */
async function withStoredSpellings(update: Update, draft: Draft): Promise<string> {
  const traced = new Map(update.traced);
  for (const part of draft.merged.newParts) {
    const leaves = part.place === NO_BASE ? leavesLike(update.found, part) : [];
    const isSpelling = leaves[0]?.isAltered && !leaves[0].isReplaced;
    const text = isSpelling ? leaves[0]!.base.source?.text : undefined;
    const isMoved = (base: Base): boolean =>
      base.source?.text === text && !draft.merged.kept.has(base);
    if (text !== undefined && leaves.every(({ base }) => isMoved(base))) {
      traced.set(JSON.stringify(part.path), leaves[0]!.base);
    }
  }
  if (traced.size === update.traced.size) return draft.text;
  const text = mergeJson({ ...update, traced }, update.root, update.next, draft.defaults).text!;
  return isSameValue(await update.parse(text).catch(() => INVALID), draft.read) ? text : draft.text;
}

/** Returns true if `read`, the value of `text`, is `wanted` apart from what two reads differ in. */
function readsAs(read: unknown, text: string, wanted: unknown, ...reads: unknown[]): boolean {
  if (read === INVALID) return false;
  const isLossy = reads.every((other) => losesLeaf(wanted, other, read));
  return !isLossy && isMixOf(read, [wanted, ...reads, JSON.parse(text)]);
}

/**
 * Returns true if each part of `read` equals the same part of the result, or of a read of its
 * `put`. Two kinds may differ: a field that the schema computes, which is not in `stored`, and one
 * that it generates, which differs between two reads of the `put`.
 */
function isMixOf(read: unknown, others: readonly unknown[]): boolean {
  const [next, readAsPut, again, stored] = others;
  if (isSameValue(read, next) || isSameValue(read, readAsPut)) return true;
  if (stored === undefined && read !== undefined && next !== undefined) return true;
  if (!isContainer(read) || !isContainer(next)) return !isSameValue(readAsPut, again);
  return Object.keys({ ...read, ...next }).every((name) => {
    const parts = others.map((other) => (isContainer(other) ? fieldOf(other, name) : other));
    return isMixOf(fieldOf(read, name), parts);
  });
}

/** Returns true if a draft reads back like a `put`, apart from generated parts and any order. */
function readsLikePut({ next, readAsPut }: Update, { read, again }: Draft): boolean {
  if (isSameValue(read, again)) return true;
  if (isSameValue(again, next)) return false; // Nothing is generated or sorted.
  const sizeOf = (value: unknown): number =>
    [...countLeaves(value).values()].reduce((sum, count) => sum + count, 0);
  return sizeOf(read) === sizeOf(readAsPut) && !losesLeaf(again, readAsPut, read);
}

/**
 * Returns true if `read` lacks a leaf that the function returned and that `put` would keep. A field
 * that a draft leaves out may read back as another default than the one that it had.
 */
function losesLeaf(next: unknown, readAsPut: unknown, read: unknown): boolean {
  if (isSameValue(read, next) || isSameValue(read, readAsPut)) return false;
  const [asPut, actual] = [countLeaves(readAsPut), countLeaves(read)];
  return [...countLeaves(next)].some(
    ([trait, count]) => (actual.get(trait) ?? 0) < Math.min(count, asPut.get(trait) ?? 0),
  );
}

/** Counts the leaves of `next` that `read` lacks. */
function countLost(next: unknown, read: unknown): number {
  const actual = countLeaves(read);
  return [...countLeaves(next)].reduce(
    (sum, [trait, count]) => sum + Math.max(0, count - (actual.get(trait) ?? 0)),
    0,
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
