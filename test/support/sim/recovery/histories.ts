/**
 * The ground truth about histories, built only from the entries that members apply. It reads the
 * members' history numbers only to learn which history a restored backup came from.
 *
 * A history is a tree of states. It is a chain unless it has forked, which means that two members
 * have applied different entries at one index.
 */

import { crc32 } from 'node:zlib';
import type { Configuration, Entry, LogIndex, Term } from '../../../../include/node.ts';
import type { Store } from '../../../../src/kvstore/store.ts';
import type { Identity } from '../../../../src/node/start/identity-file.ts';

/** The state of a store after one sequence of entries. */
export type State = {
  readonly history: History;
  readonly parent: State | undefined;
  readonly children: State[];
  readonly index: LogIndex;
  readonly term: Term;
  /** A checksum of all entries that lead to the state. */
  readonly checksum: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly configuration: Configuration;
  /** When a member first reached it. */
  readonly atMs: number;
  /** The hash of the store, once a member has computed it. */
  hash: number | undefined;
};

/** How a history began. */
export type Origin = 'founded' | 'restored' | 'forced';

/** One founding, restore or force, with all states that follow from it. */
export class History {
  readonly origin: Origin;
  readonly name: string;
  /** Counts the histories of a run, in the order in which they began. */
  readonly number: number;
  readonly clusterId: bigint;
  /** The cluster id that empty members compute from the member list. */
  readonly bornId: bigint;
  /** The history from which this one was forced. */
  readonly ancestor: History | undefined;
  /** The history whose backup was restored to begin this one, and those that the backup names. */
  restoredFrom: readonly History[] = [];
  /** By checksum, oldest first. */
  readonly states: Map<number, State> = new Map();
  isForked = false;
  /** When a member first led it, or was forced into it. */
  beganMs = 0;
  /** Whether it was forced from a copy at another address, and so replaces nothing. */
  isCopy = false;
  /** Whether its members restored a backup by themselves. */
  isAutoRestored = false;
  /** Whether a copy has gained a member outside staging, where it passes for a successor. */
  hasTakenOver = false;
  /** Whether it was forced before its cluster had a history number, and so names no ancestor. */
  isForcedUnrecorded = false;
  #newest: State | undefined;

  constructor(origin: Origin, number: number, { clusterId, bornId }: Identity, ancestor?: History) {
    this.origin = origin;
    this.name = `${origin} ${number}`;
    this.number = number;
    this.clusterId = clusterId;
    this.bornId = bornId ?? clusterId;
    this.ancestor = ancestor;
  }

  /** The state that was reached last. */
  get newest(): State {
    return this.#newest!;
  }

  /** Adds a store's current state. @param parent undefined for the first state */
  add(parent: State | undefined, checksum: number, store: Store, atMs: number): State {
    const { index, term, configuration } = store.applied();
    const revisions = { revision: store.revision(), compactRevision: store.compactRevision() };
    return this.#link(parent, { index, term, configuration, checksum, atMs, ...revisions });
  }

  /** Copies a state of another history and all states before it. Returns the copy. */
  inherit(state: State): State {
    return this.#link(state.parent && this.inherit(state.parent), state);
  }

  /** Returns whether members that start with a cluster id take this history's places. */
  isAt(clusterId: bigint): boolean {
    return !this.isCopy && (this.clusterId === clusterId || this.bornId === clusterId);
  }

  /** Returns whether this history is the given one, or was forced from it in one or more steps. */
  descendsFrom(other: History): boolean {
    return this === other || this.ancestor?.descendsFrom(other) === true;
  }

  /**
   * Returns whether an operator has put this history in the place of one whose backup it continues.
   * After an automatic restore, that takes a force.
   */
  isRestoredFrom(other: History, isForcedSince = false): boolean {
    if (this.restoredFrom.includes(other)) return isForcedSince || !this.isAutoRestored;
    return this.ancestor?.isRestoredFrom(other, true) === true;
  }

  #link(
    parent: State | undefined,
    facts: Omit<State, 'history' | 'parent' | 'children' | 'hash'>,
  ): State {
    const state = { ...facts, history: this, parent, children: [], hash: undefined };
    parent?.children.push(state);
    this.states.set(state.checksum, state);
    this.#newest = state;
    return state;
  }
}

/** Returns the checksum of a state that no entry leads to: an empty, restored or bumped store. */
export function checksumOfBase(store: Store): number {
  const { index, term } = store.applied();
  return crc32(`${index} ${term}`);
}

/** Returns the checksum of the state that an entry leads to. */
export function checksumAfter({ checksum }: State, { term, type, data }: Entry): number {
  return crc32(data, crc32(`${term} ${type} `, checksum));
}

/** Returns the last state up to an index on the way to `state`, or else the first one. */
export function stateAt(state: State, index: LogIndex): State {
  let found = state;
  while (found.index > index && found.parent !== undefined) found = found.parent;
  return found;
}

/** Returns whether `later` is `earlier` or follows from it. */
export function leadsTo(earlier: State, later: State): boolean {
  return stateAt(later, earlier.index) === earlier;
}

/** Counts the steps of all members up to a state: each joins as a learner, votes, and leaves. */
export function countMemberSteps(state: State): number {
  const idsOf = ({ configuration: { voters, outgoing, learners } }: State): number[] => [
    ...voters,
    ...outgoing,
    ...learners,
  ];
  const known = new Set<number>();
  for (let at: State | undefined = state; at !== undefined; at = at.parent) {
    for (const id of idsOf(at)) known.add(id);
  }
  const present = new Set(idsOf(state));
  return 3 * known.size - present.size - state.configuration.learners.length;
}

/** Returns whether a client has stored anything in a state. */
export function hasData(state: State | undefined): state is State {
  return state !== undefined && state.revision > 1;
}

/** Names a state in a report. */
export function nameOf(state: State | undefined): string {
  return state === undefined ? 'nothing' : `${state.history.name} at ${state.index}/${state.term}`;
}
