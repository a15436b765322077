/**
 * Merges any number of permissions into the readable and the writable keys, each stored as sorted
 * intervals that neither overlap nor touch:
 *
 *   from  [ b     m     x ]
 *   to    [ d     q     END ]      b <= key < d, ...
 *
 * A range is permitted if one interval contains all of it, whichever permissions formed that
 * interval. Lookup is by binary search. Keys are latin-1 strings, which sort like their bytes.
 */

import {
  type KeySpan,
  type Permission,
  PermissionType,
  type Role,
} from '../../../include/kvstore.ts';
import { countBefore } from '../../base/bisect.ts';

/** Sorts after every key, because no latin-1 string has this character. */
const END = '\u0100';

/** Appending this to a key gives its immediate successor. */
const ZERO = '\0';

/** from <= key < to. */
type Interval = { readonly from: string; readonly to: string };

/** Intervals that neither overlap nor touch, in order. */
export type Intervals = readonly Interval[];

/** A user's effective permissions. */
export type KeyPermissions = {
  readonly read: Intervals;
  readonly write: Intervals;
  /** Whether one of the user's roles filters range reads to the readable keys. */
  readonly filtersRanges: boolean;
};

/** One role's merged grants and denials, for either reading or writing. */
type Rules = { readonly permitted: Intervals; readonly denied: Intervals };

/** Caches each role's rules. Entries cannot go stale, because a changed role is a new object. */
const RULES = new WeakMap<Role, { readonly read: Rules; readonly write: Rules }>();

/** Returns the union of what the roles permit, minus what any of them denies. */
export function mergePermissions(roles: readonly Role[]): KeyPermissions {
  const rules = roles.map(rulesOf);
  return {
    read: mergeRules(rules.map(({ read }) => read)),
    write: mergeRules(rules.map(({ write }) => write)),
    filtersRanges: roles.some(({ filtersRanges }) => filtersRanges),
  };
}

/** Returns whether the intervals contain all keys of a span. */
export function covers(intervals: Intervals, keys: KeySpan): boolean {
  const { from, to } = intervalOf(keys);
  const containing = intervals[upperBound(intervals, from) - 1];
  return containing !== undefined && from < containing.to && to <= containing.to;
}

/** Returns the parts of a span that are within the intervals, in order. */
export function partsWithin(intervals: Intervals, keys: KeySpan): KeySpan[] {
  const { from, to } = intervalOf(keys);
  const parts: KeySpan[] = [];
  for (
    let slot = Math.max(0, upperBound(intervals, from) - 1);
    slot < intervals.length;
    slot += 1
  ) {
    const interval = intervals[slot]!;
    if (interval.from >= to) break;
    const part = {
      from: interval.from > from ? interval.from : from,
      to: interval.to < to ? interval.to : to,
    };
    if (part.from < part.to) parts.push(spanOf(part));
  }
  return parts;
}

/**
 * Returns the end of the interval that contains a key, as a `rangeEnd` (FROM_KEY if unbounded).
 * Returns undefined if no interval contains the key.
 */
export function endOfContainingInterval(intervals: Intervals, key: Buffer): Buffer | undefined {
  const text = key.toString('latin1');
  const containing = intervals[upperBound(intervals, text) - 1];
  if (containing === undefined || text >= containing.to) return undefined;
  return Buffer.from(containing.to === END ? ZERO : containing.to, 'latin1');
}

function rulesOf(role: Role): { readonly read: Rules; readonly write: Rules } {
  let rules = RULES.get(role);
  if (rules === undefined) {
    const read = rulesFor(role.permissions, PermissionType.Read);
    rules = { read, write: rulesFor(role.permissions, PermissionType.Write) };
    RULES.set(role, rules);
  }
  return rules;
}

function rulesFor(permissions: readonly Permission[], type: PermissionType): Rules {
  const matching = permissions.filter((permission) => {
    return permission.type === type || permission.type === PermissionType.ReadWrite;
  });
  return {
    permitted: merge(matching.filter(({ isDenial }) => !isDenial).map(intervalOf)),
    denied: merge(matching.filter(({ isDenial }) => isDenial).map(intervalOf)),
  };
}

/** Merges the rules of several roles. Each role's intervals are sorted, which speeds the sort. */
function mergeRules(rules: readonly Rules[]): Intervals {
  if (rules.length === 1 && rules[0]!.denied.length === 0) return rules[0]!.permitted;
  const permitted = merge(rules.flatMap((rule) => rule.permitted));
  const denied = merge(rules.flatMap((rule) => rule.denied));
  return denied.length === 0 ? permitted : subtract(permitted, denied);
}

/** Sorts intervals, and merges those that overlap or touch. */
function merge(intervals: Interval[]): Intervals {
  intervals.sort((a, b) => (a.from < b.from ? -1 : a.from > b.from ? 1 : 0));
  const merged: Interval[] = [];
  for (const { from, to } of intervals) {
    if (to <= from) continue;
    const last = merged.at(-1);
    if (last === undefined || from > last.to) merged.push({ from, to });
    else if (to > last.to) merged[merged.length - 1] = { from: last.from, to };
  }
  return merged;
}

/** Returns `intervals` minus `others`, in one pass. Both must be sorted. */
function subtract(intervals: Intervals, others: Intervals): Intervals {
  const left: Interval[] = [];
  let slot = 0;
  for (const { from: start, to } of intervals) {
    let from = start;
    while (slot < others.length && others[slot]!.to <= from) slot += 1;
    for (let at = slot; at < others.length && others[at]!.from < to; at += 1) {
      if (others[at]!.from > from) left.push({ from, to: others[at]!.from });
      from = others[at]!.to;
    }
    if (from < to) left.push({ from, to });
  }
  return left;
}

/** Returns the first slot whose interval starts after `key`. */
function upperBound(intervals: Intervals, key: string): number {
  return countBefore(intervals, key, startsBy);
}

const startsBy = ({ from }: Interval, key: string): boolean => from <= key;

function intervalOf({ key, rangeEnd }: KeySpan): Interval {
  const from = key.toString('latin1');
  if (rangeEnd.length === 0) return { from, to: from + ZERO };
  const to = rangeEnd.toString('latin1');
  return { from, to: to === ZERO ? END : to };
}

function spanOf({ from, to }: Interval): KeySpan {
  const rangeEnd = to === END ? ZERO : to;
  // A single key is returned with an empty range end.
  const isSingle = to === from + ZERO;
  return {
    key: Buffer.from(from, 'latin1'),
    rangeEnd: Buffer.from(isSingle ? '' : rangeEnd, 'latin1'),
  };
}
