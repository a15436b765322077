/**
 * Finds out whether a new part in the result of an update is a copy of a stored one.
 *
 * A result does not show this: `{ ...item }` equals a literal with the same fields, but only the
 * copy must keep hidden fields. A probe therefore runs the application's function on a marked
 * value, and sees where the marks arrive. Its result is never stored. Marks on the value of a real
 * run would change the outcome of deep comparisons, and structuredClone drops symbols.
 *
 * Resemblance alone never gives a part an origin: a mark must arrive there, in a run that agrees
 * with the real one.
 */

import {
  append,
  type Base,
  isAltered,
  isHidden,
  isLeaf,
  NO_BASE,
  partOf,
  partsOf,
} from './json-base.ts';
import { type Knowledge, type Merged, type NewPart, type Path, traitOf } from './json-merge.ts';
import {
  copyOf,
  fieldOf,
  isContainer,
  isRecord,
  isSameValue,
  type JsonRecord,
  keyOf,
} from './json-values.ts';

/** The stored parts that would be damaged if a copy of them were written as it stands. */
export type Survey = {
  readonly altered: Knowledge['altered'];
  /** The objects, other than the root, with a hidden field or an altered leaf of their own. */
  readonly objects: ReadonlySet<Base>;
  /** These objects, by the `traitOf` of each of their leaves. */
  readonly owners: ReadonlyMap<string, readonly Base[]>;
};

/** A marked value for the application's function. */
export type Probe = {
  readonly given: unknown;
  /** The marked leaves or field names. */
  readonly marks: ReadonlyMap<unknown, Base>;
  /**
   * Reads the function's result. The returned function gives the base that a part of `next`, the
   * result of a real run, was copied from: NO_BASE if none, undefined if the two runs disagree.
   */
  readonly read: (result: unknown) => (part: NewPart, next: unknown) => Base | undefined;
};

/** The start of the name of the field that marks an object. */
const MARK = 'kvorum:origin:';

/** The relative distance between marked numbers: far above rounding errors. */
const NUMBER_STEP = 2 ** -44;

/** Finds the parts of a stored value that need care. */
export function survey(root: Base, digits: Knowledge['digits']): Survey {
  const altered = new Map<string, Base[]>();
  const owners = new Map<string, Base[]>();
  const objects = new Set<Base>();
  /** Returns true if the object that holds this part needs care because of it. */
  const visit = (base: Base, path: Path): boolean => {
    if (isLeaf(base)) {
      if (base.value === undefined) return isHidden(base);
      if (!isAltered(base) || digits.get(base.value)?.size === 1) return false;
      append(altered, traitOf(path, base.value), base);
      return true;
    }
    const isList = Array.isArray(base.value);
    const parts = [...partsOf(base)];
    const needCare = parts.filter(([name, part]) => visit(part, isList ? path : [name]));
    if (base.source === undefined) return true;
    if (isList || base === root || needCare.length === 0) return needCare.length > 0;
    objects.add(base);
    for (const [name, part] of parts) {
      if (isLeaf(part) && !isHidden(part)) append(owners, traitOf([name], part.value), base);
    }
    return false;
  };
  visit(root, []);
  return { altered, objects, owners };
}

/** Returns true if a result still has every object that needs care. A copy then replaces none. */
export function keepsAll(found: Survey, { used }: Merged): boolean {
  return [...found.objects].every((base) => used.has(base));
}

/** Returns true if a new object may be a copy of one that needs care. */
export function mayHaveCopies(found: Survey, merged: Merged): boolean {
  const isAnyGone = !keepsAll(found, merged);
  return merged.newObjects.some(
    (part) => (isAnyGone && part.place === NO_BASE) || sharedFields(found, part).length > 0,
  );
}

/** Returns true if a new object without a place resembles a stored one with hidden fields. */
export function mayLoseFields(found: Survey, part: NewPart): boolean {
  const hasHidden = (base: Base): boolean => [...partsOf(base).values()].some(isHidden);
  const isAtRisk = ([name, value]: [string, unknown]): boolean =>
    found.owners.get(traitOf([name], value))!.some(hasHidden);
  return part.place === NO_BASE && sharedFields(found, part).some(isAtRisk);
}

/** Returns the changed fields of a new object that an object which needs care has too. */
function sharedFields({ owners }: Survey, { value, place }: NewPart): [string, unknown][] {
  if (owners.size === 0) return [];
  return Object.entries(value as JsonRecord).filter(
    ([name, field]) =>
      !isSameValue(partOf(place, name).value, field) && owners.has(traitOf([name], field)),
  );
}

/** Marks each object that needs care with a field, which every way of copying it preserves. */
export function probeObjects(found: Survey, root: Base, fresh: unknown): Probe {
  const bases = new Map<string, Base>();
  const given = rewrite(root, fresh, (base, value) => {
    if (!found.objects.has(base)) return value;
    const name = `${MARK}${bases.size}`;
    bases.set(name, base);
    return Object.assign(value as object, { [name]: true });
  });
  const read: Probe['read'] = (result) => {
    const marks = new Map<unknown, Base[]>();
    const literals = new Set<string>();
    const unmarked = rewrite(NO_BASE, result, (_base, value) => {
      if (!isRecord(value)) return value;
      const names = Object.keys(value).filter((name) => bases.has(name));
      for (const name of names) Reflect.deleteProperty(value, name);
      if (names.length === 0) literals.add(keyOf(value));
      const origins = names.map((name) => bases.get(name)!);
      marks.set(value, origins);
      return value;
    });
    return (part, next) => {
      const twin = twinOf(part.path, unmarked, next);
      const [origin, other] = marks.get(twin) ?? [];
      if (isRecord(twin) && other === undefined && agrees(found, part, twin, origin)) {
        return origin ?? NO_BASE;
      }
      return literals.has(keyOf(part.value)) ? NO_BASE : undefined;
    };
  };
  return { given, marks: bases, read };
}

/**
 * Returns true if a new object and its twin in a probe took over the same stored fields. Their
 * other fields may differ, since a function may use the time or random numbers.
 */
function agrees(found: Survey, part: NewPart, twin: JsonRecord, origin: Base | undefined): boolean {
  const own = part.value as JsonRecord;
  const isAlike = (name: string): boolean => isSameValue(fieldOf(own, name), fieldOf(twin, name));
  if (origin === undefined) return sharedFields(found, part).every(([name]) => isAlike(name));
  return [...partsOf(origin)].every(
    ([name, { value }]) => isAlike(name) || !isSameValue(value, fieldOf(twin, name)),
  );
}

/** Returns true if `probeLeaves` can trace a lookalike. */
export function isTraceable({ altered }: Survey, { path, value }: NewPart): boolean {
  return altered.get(traitOf(path, value))?.some(isMarkable) ?? true;
}

function isMarkable({ source, value }: Base): boolean {
  return source !== undefined && (typeof value === 'number' || typeof value === 'string');
}

/** Replaces each altered number or string by a unique one that sorts next to it. */
export function probeLeaves({ altered }: Survey, root: Base, fresh: unknown): Probe {
  const markable = new Set([...altered.values()].flat().filter(isMarkable));
  const bases = new Map<unknown, Base>();
  const given = rewrite(root, fresh, (base, value) => {
    if (!markable.has(base)) return value;
    const count = bases.size + 1;
    const marked = typeof value === 'number' ? nearby(value, count) : `${value}\0${count}`;
    bases.set(marked, base);
    return marked;
  });
  const read: Probe['read'] = (result) => {
    const unmarked = rewrite(NO_BASE, result, (_base, value) => bases.get(value)?.value ?? value);
    const agreeing = new Map<unknown, boolean>();
    return (part, next) => {
      // Marks can change the order of a sort or the result of a search. The rest of the object that
      // holds the leaf shows whether the probe has put the same thing there.
      const path = part.path.slice(0, Math.max(0, part.path.findLastIndex(isName)));
      const holder = twinOf(path, next, next);
      if (!agreeing.has(holder))
        agreeing.set(holder, isSameValue(holder, twinOf(path, unmarked, next)));
      if (!agreeing.get(holder)) return undefined;
      return bases.get(twinOf(part.path, result, next)) ?? NO_BASE;
    };
  };
  return { given, marks: bases, read };
}

function isName(step: Path[number]): boolean {
  return typeof step === 'string';
}

function nearby(value: number, count: number): number {
  const finite = Math.max(-Number.MAX_VALUE, Math.min(value, Number.MAX_VALUE));
  return finite * (1 - count * NUMBER_STEP) || count * Number.MIN_VALUE;
}

/** Copies a value, and passes each part of the copy through `replace`, innermost first. */
function rewrite(
  base: Base,
  value: unknown,
  replace: (base: Base, value: unknown) => unknown,
): unknown {
  if (!isContainer(value)) return replace(base, value);
  const copy = copyOf(value, (name, part) => rewrite(partOf(base, name), part, replace));
  return replace(base, copy);
}

/** Returns the part of a probe's result at a path of `next`, unless a list has another length. */
function twinOf(path: Path, result: unknown, next: unknown): unknown {
  let [twin, own] = [result, next];
  for (const step of path) {
    if (!isContainer(twin) || !isContainer(own)) return undefined;
    if (Array.isArray(own) && own.length !== twin.length) return undefined;
    [twin, own] = [fieldOf(twin, String(step)), fieldOf(own, String(step))];
  }
  return twin;
}
