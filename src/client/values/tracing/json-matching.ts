/** Matches the items of a decoded list with candidates, by the leaves that both sides have. */

import type { Source } from '../json-source.ts';
import { append, isContainer, isSameValue, keyOf } from '../json-values.ts';

/** A stored item, and a value to compare the decoded items with. */
export type Candidate = { readonly source: Source; readonly value: unknown };

type Leaf = readonly [path: string, key: string];

/** Returns the source of each item, or undefined if the candidates leave a doubt. */
export function match(
  items: readonly unknown[],
  candidates: readonly Candidate[],
): Source[] | undefined {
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
export function traitsSharedBy(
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
