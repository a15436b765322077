/**
 * Finds out whether a new object in the result of an update is a copy of a stored one.
 *
 * A result does not show this: `{ ...item }` equals a literal with the same fields, but only the
 * copy must keep hidden fields. A probe therefore runs the application's function on objects that
 * have one more field, and sees where that field arrives. Marks in the first run would change the
 * outcome of deep comparisons, and structuredClone drops symbols.
 *
 * Resemblance may start a probe or refuse a write, but it never gives an object an origin.
 */

import {
  append,
  deepCopy,
  fieldOf,
  isContainer,
  isRecord,
  isSameValue,
  type JsonRecord,
  keyOf,
} from '../json-values.ts';
import {
  type Base,
  copyApart,
  hasMoved,
  isAltered,
  isHidden,
  isLeaf,
  isReplaced,
  isUnset,
  NO_BASE,
  partOf,
  partsOf,
  traceOrigins,
} from './json-base.ts';
import type { Knowledge, Merged, NewPart, Path } from './json-merge.ts';

/** A stored leaf or a default, and the object whose field or list holds it. */
export type Leaf = {
  readonly base: Base;
  readonly path: Path;
  readonly owner: Base;
  readonly isAltered: boolean;
  /** Altered in more than its spelling. */
  readonly isReplaced: boolean;
};

/** The parts of a stored value that a copy could damage. */
export type Survey = {
  /** The leaves by `traitOf`. Empty if decoding has lost nothing. */
  readonly leaves: ReadonlyMap<string, readonly Leaf[]>;
  /** The objects, other than the root, with a hidden field. */
  readonly hiding: ReadonlySet<Base>;
  /** These, and the objects with an altered leaf. A probe marks them. */
  readonly marked: ReadonlySet<Base>;
};

/** The start of the name of the field that marks an object. */
const MARK = 'kvorum:origin:';

/** Finds what decoding has lost. */
export function survey(root: Base, digits: Knowledge['digits']): Survey {
  const all: Leaf[] = [];
  const hiding = new Set<Base>();
  const visit = (base: Base, path: Path, owner: Base): void => {
    if (!isLeaf(base)) {
      const isList = Array.isArray(base.value);
      for (const [name, part] of partsOf(base)) {
        visit(part, [...path, isList ? Number(name) : name], isList || !base.source ? owner : base);
      }
    } else if (base.value !== undefined) {
      // The merge restores the digits of an integer, unless another one rounds alike.
      const count = digits.get(base.value)?.size;
      const altered = count ? count > 1 : isAltered(base);
      all.push({ base, path, owner, isAltered: altered, isReplaced: altered && isReplaced(base) });
    } else if (isHidden(base) && owner !== root) hiding.add(owner);
  };
  visit(root, [], root);
  const marked = new Set([...hiding, ...all.filter((l) => l.isAltered).map((l) => l.owner)]);
  const leaves = new Map<string, Leaf[]>();
  if (marked.size > 0) for (const l of all) append(leaves, traitOf(l.path, l.base.value), l);
  marked.delete(root);
  return { leaves, hiding, marked };
}

/** Returns the leaves that have the value of a part, under the same field name. */
export function leavesLike({ leaves }: Survey, part: Omit<NewPart, 'place'>): readonly Leaf[] {
  return (leaves.size > 0 && leaves.get(traitOf(part.path, part.value))) || [];
}

/** Returns true if a new object may be a copy with hidden fields or a damaged leaf. */
export function mayHaveCopies(found: Survey, merged: Merged, hasDamage: boolean): boolean {
  const { hiding } = found;
  const isAnyGone = [...hiding].some((base) => !merged.kept.has(base));
  const isSuspect = (part: NewPart): boolean =>
    (isAnyGone && part.place === NO_BASE) ||
    ownersOf(found, part).some((leaves) => leaves.some(({ owner }) => hiding.has(owner)));
  return merged.newParts.some(
    (part) => isObject(part) && (hasDamage || (hiding.size > 0 && isSuspect(part))),
  );
}

/** Returns true if a new part equals a fallback whose stored value the merge has dropped. */
export function mayLoseReplaced(found: Survey, { newParts, kept }: Merged): boolean {
  return newParts.some((part) =>
    leavesLike(found, part).some((leaf) => leaf.isReplaced && !kept.has(leaf.base)),
  );
}

/** Returns true if a new object has a value that only removed objects had, with hidden fields. */
export function losesFields(found: Survey, { kept }: Merged, part: NewPart): boolean {
  const isLost = (leaves: readonly Leaf[]): boolean =>
    leaves.some(({ owner }) => found.hiding.has(owner)) &&
    leaves.every(({ owner }) => !kept.has(owner));
  return part.place === NO_BASE && ownersOf(found, part).some(isLost);
}

/**
 * Runs `change` on `fresh`, with marks. The returned function gives the base that a part of
 * `next`, the first result, was copied from: NO_BASE if none, undefined if the runs disagree.
 */
export async function probe<T>(
  found: Survey,
  root: Base,
  fresh: T,
  change: (current: T) => Promise<T>,
  next: T,
): Promise<(part: NewPart) => Base | undefined> {
  // A frozen object takes no mark, and the copy of an instance lacks its private fields.
  let isFrozen = false;
  const thawed = deepCopy(fresh, (copy, original) => {
    isFrozen ||= isRecord(copy) && !Object.isExtensible(original);
  });
  const markable = isFrozen ? thawed : fresh;
  const given = hasMoved(root, fresh) ? (copyApart(root.value, fresh) as T) : markable;
  const objects = [...traceOrigins(root, given)].filter(([, base]) => found.marked.has(base));
  const bases = new Map(objects.map(([, base], at) => [`${MARK}${at}`, base]));
  for (const [at, [object]] of objects.entries()) Reflect.set(Object(object), `${MARK}${at}`, true);

  const marks = new Map<unknown, Base[]>();
  const literals = new Set<string>();
  // An object can occur twice in the result, and has lost its marks by the second visit.
  const seen = new Map<unknown, string[]>();
  const unmark = (copy: unknown, original: unknown): void => {
    if (!isRecord(copy)) return;
    const names = seen.get(original) ?? Object.keys(copy).filter((name) => bases.has(name));
    seen.set(original, names);
    for (const name of names) {
      for (const each of [copy, original]) Reflect.deleteProperty(Object(each), name);
    }
    if (names.length === 0) literals.add(storedFieldsOf(found, copy));
    marks.set(
      copy,
      names.map((name) => bases.get(name)!),
    );
  };
  // The first run has succeeded, so an error here only leaves every part untraced.
  const result = await change(given)
    .then((value) => deepCopy(value, unmark))
    .catch(() => undefined);
  // The application may have kept some of these objects.
  for (const [at, [object]] of objects.entries())
    Reflect.deleteProperty(Object(object), `${MARK}${at}`);

  return (part) => {
    if (!isObject(part)) return NO_BASE;
    const own = part.value as JsonRecord;
    const twin = twinOf(part.path, result, next);
    const [origin, other] = marks.get(twin) ?? [];
    if (origin && !other && agrees(own, twin as JsonRecord, origin)) return origin;
    return literals.has(storedFieldsOf(found, own)) ? NO_BASE : undefined;
  };
}

/** Identifies a value together with the name of the field that holds it or its list. */
export function traitOf(path: Path, value: unknown): string {
  return `${path.findLast((step) => typeof step === 'string')} ${keyOf(value)}`;
}

/** Counts the leaves of a value by `traitOf`, which does not depend on the order of its lists. */
export function countLeaves(value: unknown): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  const visit = (part: unknown, path: Path): void => {
    if (Array.isArray(part)) for (const item of part) visit(item, path);
    else if (isRecord(part)) for (const [name, field] of Object.entries(part)) visit(field, [name]);
    else if (part !== undefined) {
      const trait = traitOf(path, part);
      counts.set(trait, (counts.get(trait) ?? 0) + 1);
    }
  };
  visit(value, []);
  return counts;
}

function isObject({ path, value }: NewPart): boolean {
  return path.length > 0 && isRecord(value);
}

/** Returns the stored leaves that equal each changed field of a new object. */
function ownersOf(found: Survey, { value, place }: NewPart): (readonly Leaf[])[] {
  return Object.entries(value as JsonRecord)
    .filter(([name, field]) => !isSameValue(partOf(place, name).value, field))
    .map(([name, field]) => leavesLike(found, { path: [name], value: field }));
}

/** Identifies an object by its stored values alone. Others may be random, or the time. */
function storedFieldsOf(found: Survey, record: JsonRecord): string {
  const traits = Object.entries(record).map(([name, field]) => traitOf([name], field));
  return traits.filter((trait) => found.leaves.has(trait)).join();
}

/** Returns true if an object has each field that its twin in the probe took from `origin`. */
function agrees(own: JsonRecord, twin: JsonRecord, origin: Base): boolean {
  return [...partsOf(origin)].every(([name, part]) => {
    if (isUnset(part)) return true; // Each call may have got another generated value.
    const field = fieldOf(twin, name);
    return isSameValue(fieldOf(own, name), field) || !isSameValue(part.value, field);
  });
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
