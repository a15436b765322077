/**
 * The ground truth: the history of the data, revision by revision, as the members applied it. Each
 * member's store is watched in-process. The first member to report a revision defines it, and all
 * others must report the same changes.
 */

import { EventKind, type WatchEvent } from '../../../include/kvstore.ts';
import type { NodeId } from '../../../include/node.ts';
import { countBefore } from '../../base/bisect.ts';
import { must } from '../world/violation.ts';
import { V2GroundTruth } from './v2-ground-truth.ts';

/** A key's value and metadata. */
export type Pair = {
  readonly value: string;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: bigint;
};

/** The change that a revision made to a key. */
export type Change = {
  readonly key: string;
  /** Undefined if the key was deleted. */
  readonly pair: Pair | undefined;
};

/** One revision. */
export type Revision = {
  readonly number: number;
  readonly changes: readonly Change[];
  /** Each member's clock reading when the first member applied the revision. */
  readonly clocksMs: readonly number[];
};

/** The revision of the first write. An empty store is at revision 1. */
const FIRST = 2;

/** The history of the data. */
export class GroundTruth {
  readonly #revisions: Revision[] = [];
  /** The revisions that changed each key, in ascending order. */
  readonly #keys: Map<string, Revision[]> = new Map();
  readonly #clocksMs: () => readonly number[];
  /** The ground truth for the v2 store. */
  readonly tree: V2GroundTruth;

  constructor(clocksMs: () => readonly number[]) {
    this.#clocksMs = clocksMs;
    this.tree = new V2GroundTruth(clocksMs);
  }

  /** The latest known revision. */
  get last(): number {
    return FIRST - 1 + this.#revisions.length;
  }

  /** All revisions, in ascending order. */
  get revisions(): readonly Revision[] {
    return this.#revisions;
  }

  /** Returns a revision, or undefined if it is not known. */
  at(revision: number): Revision | undefined {
    return this.#revisions[revision - FIRST];
  }

  /** Records a complete revision from a member, or checks it against the one already recorded. */
  record(node: NodeId, revision: number, events: readonly WatchEvent[]): void {
    const changes = events.map(changeOf);
    const known = this.at(revision);
    if (known !== undefined) {
      const isSame = sameChanges(known.changes, changes);
      must(isSame, 'members report the same history', () => {
        return `member ${node}, revision ${revision}: ${show(changes)}, not ${show(known.changes)}`;
      });
      return;
    }
    const isNext = revision === this.last + 1;
    must(
      isNext,
      'no revision is left out',
      () => `member ${node}: ${revision}, not ${this.last}+1`,
    );
    const added = { number: revision, changes, clocksMs: this.#clocksMs() };
    this.#revisions.push(added);
    for (const { key } of changes) {
      const ofKey = this.#keys.getOrInsert(key, []);
      if (ofKey.at(-1) !== added) ofKey.push(added);
    }
  }

  /** Returns the first revision that deleted a key. */
  findDeletion(key: string): Revision | undefined {
    return this.#keys
      .get(key)
      ?.find(({ changes }) => changes.some((one) => one.key === key && one.pair === undefined));
  }

  /** Returns a key's state at a revision, or undefined if the key did not exist. */
  pairAt(key: string, revision: number): Pair | undefined {
    const ofKey = this.#keys.get(key) ?? [];
    const count = countBefore(ofKey, revision, ({ number }, last) => number <= last);
    // If a revision changes a key several times, the last change wins.
    return ofKey[count - 1]?.changes.findLast((change) => change.key === key)?.pair;
  }
}

/** Converts a watch event to a Change. */
export function changeOf({ kind, kv }: WatchEvent): Change {
  const key = kv.key.toString('latin1');
  if (kind === EventKind.Delete) return { key, pair: undefined };
  const { modRevision, createRevision, version, lease } = kv;
  const value = kv.value.toString('latin1');
  return { key, pair: { value, modRevision, createRevision, version, lease } };
}

/** Returns whether two lists of changes are equal. */
export function sameChanges(one: readonly Change[], other: readonly Change[]): boolean {
  return one.length === other.length && one.every((change, at) => isSameChange(change, other[at]!));
}

function isSameChange(one: Change, other: Change): boolean {
  return one.key === other.key && isSamePair(one.pair, other.pair);
}

/** Returns whether two pairs are equal or both absent. */
export function isSamePair(one: Pair | undefined, other: Pair | undefined): boolean {
  if (one === undefined || other === undefined) return one === other;
  return (
    one.value === other.value &&
    one.modRevision === other.modRevision &&
    one.createRevision === other.createRevision &&
    one.version === other.version &&
    one.lease === other.lease
  );
}

function show(changes: readonly Change[]): string {
  return changes
    .map(({ key, pair }) => `${key}=${pair?.value.replace(/\.+$/, '') ?? 'deleted'}`)
    .join(' ');
}
