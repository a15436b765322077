/**
 * Decides which keys a user's roles permit. The grants and the denials of each role are merged
 * once, into sorted intervals that neither overlap nor touch:
 *
 *   from  [ b     m     x ]
 *   to    [ d     q     END ]      b <= key < d, ...
 *
 * A range is permitted if the grants of all roles together cover it and no denial touches it. Roles
 * are not merged per user, because thousands of users may share a role with a thousand permissions.
 * The exception is a long chain of touching grants: then each set of roles is merged once.
 * Lookup is by binary search. Keys are latin-1 strings, which sort like their bytes.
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
type Intervals = readonly Interval[];

/** A user's effective permissions. */
export type KeyPermissions = {
  readonly read: Access;
  readonly write: Access;
  /** Whether one of the user's roles filters range reads to the readable keys. */
  readonly filtersRanges: boolean;
};

/** One role's merged grants and denials, for either reading or writing. */
type Rules = { readonly permitted: Intervals; readonly denied: Intervals };

/** The rules of all of a user's roles, for either reading or writing. */
export type Access = readonly Rules[];

/** Caches each role's rules. Entries cannot go stale, because a changed role is a new object. */
const RULES = new WeakMap<Role, { readonly read: Rules; readonly write: Rules }>();

/** A node of the cache of merged rules. The path to it is a set of roles. */
type Merged = { readonly next: WeakMap<Rules, Merged>; access?: Access };

const MERGED: Merged = { next: new WeakMap() };

/** A check follows this many touching grants before it uses the merged rules. */
const HOPS_MAX = 8;

/** Returns the union of what the roles permit, minus what any of them denies. */
export function mergePermissions(roles: readonly Role[]): KeyPermissions {
  const rules = roles.map(rulesOf);
  return {
    read: rules.map(({ read }) => read),
    write: rules.map(({ write }) => write),
    filtersRanges: roles.some(({ filtersRanges }) => filtersRanges),
  };
}

/** Returns whether all keys of a span are permitted. */
export function covers(access: Access, keys: KeySpan): boolean {
  const { from, to } = intervalOf(keys);
  const end = permittedUpTo(access, from, to);
  return end !== undefined && end >= to;
}

/** Returns the permitted parts of a span, in order. */
export function partsWithin(access: Access, keys: KeySpan): KeySpan[] {
  return intervalsWithin(access, intervalOf(keys)).map(spanOf);
}

/**
 * Returns the end of the permitted interval that contains a key, as a `rangeEnd` (FROM_KEY if
 * unbounded). Returns undefined if the key is not permitted.
 */
export function endOfContainingInterval(access: Access, key: Buffer): Buffer | undefined {
  const end = permittedUpTo(access, key.toString('latin1'), END);
  return end === undefined ? undefined : Buffer.from(end === END ? ZERO : end, 'latin1');
}

/** Returns where the permitted keys from `from` on end. It stops looking at `to`. */
function permittedUpTo(access: Access, from: string, to: string): string | undefined {
  let end = reachFrom(access, from);
  for (let hops = 0; end !== undefined && end < to; hops += 1) {
    const next = reachFrom(hops < HOPS_MAX ? access : merged(access), end);
    if (next === undefined) break;
    end = next;
  }
  return end;
}

/** Returns the same access as one set of rules. */
function merged(access: Access): Access {
  let node = MERGED;
  for (const rules of access)
    node = node.next.getOrInsertComputed(rules, () => ({ next: new WeakMap() }));
  node.access ??= [{ permitted: intervalsWithin(access, { from: '', to: END }), denied: [] }];
  return node.access;
}

function intervalsWithin(access: Access, span: Interval): Intervals {
  const permitted = merge(access.flatMap((rules) => clip(rules.permitted, span)));
  return subtract(permitted, merge(access.flatMap((rules) => clip(rules.denied, span))));
}

/** Returns how far one grant reaches from a key before any denial, or undefined if none does. */
function reachFrom(access: Access, key: string): string | undefined {
  let granted = key;
  let denial = END;
  for (const { permitted, denied } of access) {
    const grant = permitted[firstEndingAfter(permitted, key)];
    if (grant !== undefined && grant.from <= key && grant.to > granted) granted = grant.to;
    const next = denied[firstEndingAfter(denied, key)];
    if (next !== undefined && next.from < denial) denial = next.from;
  }
  // biome-ignore lint/complexity/useMathMinMax: these are strings
  const end = denial < granted ? denial : granted;
  return end > key ? end : undefined;
}

/** Returns the parts of the intervals that are within a span. Some may be empty. */
function clip(intervals: Intervals, { from, to }: Interval): Interval[] {
  return intervals
    .slice(firstEndingAfter(intervals, from), firstEndingAfter(intervals, to) + 1)
    .map((each) => ({
      from: each.from > from ? each.from : from,
      to: each.to < to ? each.to : to,
    }));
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

/** Returns the slot of the interval that contains `key`, or else of the next one. */
function firstEndingAfter(intervals: Intervals, key: string): number {
  return countBefore(intervals, key, endsBy);
}

const endsBy = ({ to }: Interval, key: string): boolean => to <= key;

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
