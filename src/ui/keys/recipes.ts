/**
 * Recognizes the keys of recipes (include/recipes.ts) under a prefix: the holder and waiters of a
 * lock or election, the parties in a barrier, or the items in a queue.
 */

import { fromBase64, type Pair } from '../api-client.ts';
import { textOf } from '../key-text.ts';
import { showLease } from '../lease-list.ts';

/** The recipe that the keys under a prefix belong to. */
export type Recipe =
  | {
      /** A lock or election. The first contender holds it, and the others wait in order. */
      readonly kind: 'turns';
      readonly contenders: readonly Pair[];
    }
  | { readonly kind: 'barrier'; readonly inside: readonly Pair[] }
  | { readonly kind: 'queue'; readonly items: readonly Pair[] };

/** The part of a queue item's key after the name: priority, revision and random suffix. */
const ITEM = /^[0-9a-f]{4}\/[0-9a-f]{14}-[0-9a-f]{8}$/;

/** The folder of a barrier's parties. */
const WAITERS = /(^|\/)waiters\/$/;

/** Returns the recipe that the keys under a prefix belong to, or undefined if there is none. */
export function recipeOf(prefix: Uint8Array, pairs: readonly Pair[]): Recipe | undefined {
  if (pairs.length === 0 || prefix.at(-1) !== 0x2f) return undefined;
  const names = pairs.map(({ key }) => textOf(fromBase64(key).subarray(prefix.length)) ?? '');
  if (names.every((name) => ITEM.test(name))) return { kind: 'queue', items: pairs };
  if (!pairs.every((pair, slot) => names[slot] === leaseOf(pair))) return undefined;
  if (WAITERS.test(textOf(prefix) ?? '')) return { kind: 'barrier', inside: pairs };
  const byAge = (a: Pair, b: Pair): number => Number(a.create_revision) - Number(b.create_revision);
  return { kind: 'turns', contenders: pairs.toSorted(byAge) };
}

/** Returns a pair's lease ID in hex, as recipe keys contain it; empty if it has no lease. */
export function leaseOf({ lease = '0' }: Pair): string {
  return lease === '0' ? '' : showLease(lease);
}

/** A lock or election, found through the keys attached to leases. */
export type Contended = {
  /** The lock's or election's key prefix, in base64. */
  readonly prefix: string;
  /** Number of contenders, including the holder. */
  readonly count: number;
};

/** Returns the prefixes of the locks and elections among the leases' keys, in key order. */
export function findContended(
  leases: readonly { readonly ID: string; readonly keys?: readonly string[] }[],
): readonly Contended[] {
  const counts = new Map<string, number>();
  for (const { ID, keys = [] } of leases) {
    const end = `/${showLease(ID)}`;
    for (const key of keys.map(atob)) {
      if (!key.endsWith(end) || WAITERS.test(key.slice(0, 1 - end.length))) continue;
      const prefix = key.slice(0, 1 - end.length);
      counts.set(prefix, (counts.get(prefix) ?? 0) + 1);
    }
  }
  const found = [...counts].sort(([a], [b]) => (a < b ? -1 : 1));
  return found.map(([prefix, count]) => ({ prefix: btoa(prefix), count }));
}
