/**
 * Groups sources by history (docs/internals/recovery.md). Pure.
 *
 * Sources that share a history's identity but contradict each other, as after a rollback, are
 * separate groups, because each may hold writes that the other lacks.
 */

import { type Configuration, ConflictKind } from '../../include/node.ts';
import { wasRemoved } from '../node/peers/roster.ts';
import {
  compareDescent,
  Descent,
  type Fork,
  hasAll,
  sortByDescent,
} from '../node/standing/descent.ts';
import { generationOf } from '../node/standing/evidence.ts';
import { hasOtherLog, isLive, isServing, type Source } from './facts.ts';

/** The sources that hold one sequence of entries. */
export type History = {
  /** A letter by which the report refers to it. */
  readonly name: string;
  readonly clusterId: string;
  /** Its number; empty before its first election, and in data of 0.2 or earlier. */
  readonly id: string;
  readonly bornId: string;
  readonly ancestors: Source['ancestors'];
  /** Whether another group has the same identity. */
  readonly isForked: boolean;
  /** The most recent membership that a source knows. */
  readonly configuration: Configuration | undefined;
  /** The most recent first. */
  readonly sources: readonly Source[];
};

type Unnamed = Omit<History, 'name'>;

/** Returns whether a source has no log entry, and so belongs to no history. */
export function isEmpty({ lastIndex, hasData }: Source): boolean {
  return lastIndex === 0 && !hasData;
}

/**
 * Groups the sources that are not empty. The order decides only where descent does not: histories
 * that serve come first, then those with more members, with a timeline, without a conflict, and
 * with more revisions. A timeline's age says nothing: an accidental empty cluster has the newest.
 */
export function groupByHistory(all: readonly Source[]): History[] {
  const sources = all.filter((source) => !isEmpty(source));
  const groups = new Map<string, Source[]>();
  for (const source of sources) {
    const key = source.clusterId === '' ? source.location : identityOf(source, sources);
    groups.getOrInsert(key, []).push(source);
  }
  const forks = [...groups.values()].flatMap((group) =>
    splitForks(group).map((fork, _, all) => describeGroup(fork, all.length > 1)),
  );
  const weights = ({ sources: own }: Unnamed): number[] => [
    own.filter(isServing).length,
    own.filter(isLive).length,
    own.filter(({ kind }) => kind === 'backup').length,
    Number(own.some(({ conflict }) => conflict === undefined)),
    own[0]!.revision,
  ];
  const byWeight = (a: Unnamed, b: Unnamed): number =>
    weights(b)
      .map((weight, slot) => weight - weights(a)[slot]!)
      .find(Boolean) ?? 0;
  return forks.sort(byWeight).map((fork, slot) => ({
    ...fork,
    name: slot < 26 ? String.fromCharCode(65 + slot) : String(slot + 1),
    ancestors: allAncestorsOf(fork, forks),
  }));
}

/** Returns how a source of one history relates to a source of the same or another one. */
export function compareSources(of: History, a: Source, otherOf: History, b: Source): Descent {
  if (of === otherOf) return compareInGroup(a, b);
  const placed = (own: History, source: Source, other: History) => ({
    ...source,
    history: own.id === other.id ? '' : own.id,
    ancestors: own.ancestors.map((fork) => ({ ...fork, hasGoneOn: hasGoneOn(own, fork, other) })),
    isIdle: own.id === '' && source.lastIndex <= (own.ancestors.at(-1)?.index ?? -1),
    isForked: own.isForked || source.isForked,
  });
  return compareDescent(placed(of, a, otherOf), placed(otherOf, b, of));
}

/** Returns whether an ancestor has gone on beside a history that was forced or restored from it. */
function hasGoneOn(own: History, { history, index }: Fork<string>, other: History): boolean {
  if (history !== other.id) return false;
  if (own.clusterId !== other.clusterId) {
    // Only a restore on a minority stops or waits for its ancestor (standing/verdict.ts). One that
    // has never had a leader would wait if it were started.
    if (own.sources.some(({ conflict }) => conflict?.history === history)) return true;
    const isWaiting = own.sources.some(({ running }) => running?.wait?.kind === 'majority');
    return (isWaiting || own.id === '') && other.sources.some(isServing);
  }
  const id = own.configuration?.roster?.members[0]?.id;
  return other.sources.some((each) => each.nodeId === id && each.commitIndex > (index ?? Infinity));
}

/**
 * Returns whether a source lacks an entry that another of its history shows to be committed. A
 * member has data only once its addition is committed, even if it has not recorded that.
 */
export function lacksCommitOf(source: Source, other: Source): boolean {
  return source.lastIndex < other.commitIndex || hasNeverKnown(source, other);
}

function hasNeverKnown({ configuration }: Source, { nodeId }: Source): boolean {
  return nodeId !== undefined && nodeId >= (configuration?.roster?.nextId ?? Infinity);
}

/** Compares two sources with one identity, even if one of them does not name it. */
function compareInGroup(a: Source, b: Source, mayBeForked = false): Descent {
  const placed = (source: Source) => ({
    ...source,
    history: 'shared',
    isForked: mayBeForked && source.isForked,
  });
  return compareDescent(placed(a), placed(b));
}

/** A source that names no history joins that of its cluster, unless there are several. */
function identityOf({ clusterId, history }: Source, all: readonly Source[]): string {
  const named = all.filter((each) => each.clusterId === clusterId && each.history !== '');
  const isUnique = named.every((each) => each.history === named[0]!.history);
  return `${clusterId} ${history || (isUnique ? (named[0]?.history ?? '') : '')}`;
}

function splitForks(group: readonly Source[]): Source[][] {
  // Leaders come first, so that their forks exist when their followers choose one.
  const rank = (source: Source): number =>
    8 * +isLive(source) + 2 * +isServing(source) + +isLeading(source) - 4 * +isContradicted(source);
  const forks: Source[][] = [];
  const timelines = group.filter(({ kind }) => kind === 'backup');
  const sorted = [timelines, group.filter((each) => !timelines.includes(each))].flatMap((part) =>
    sortByDescent(part, compareInGroup),
  );
  for (const source of sorted.sort((a, b) => rank(b) - rank(a))) {
    const fitting = forks.filter((each) => {
      // A cluster that serves writes the latest of its timelines, which comes first.
      const mayBeForked = !each.some(isServing);
      return each.every((other) => agree(source, other, mayBeForked));
    });
    // A later term alone does not show that a fork has this source's entries.
    const fork =
      fitting.find((each) => each.some((other) => endAlike(source, other))) ?? fitting[0];
    if (fork === undefined) forks.push([source]);
    else fork.push(source);
  }
  return forks;
}

/** Returns whether two logs end in one term with the same members, as those of one leader do. */
function endAlike(a: Source, b: Source): boolean {
  if (a.configuration === undefined || b.configuration === undefined) return false;
  return (
    a.lastTerm === b.lastTerm && generationOf(a.configuration) === generationOf(b.configuration)
  );
}

function isLeading(source: Source): boolean {
  return isServing(source) && source.running?.leader === source.nodeId;
}

function agree(a: Source, b: Source, mayBeForked: boolean): boolean {
  const descent = compareInGroup(a, b, mayBeForked);
  if (!hasAll(descent) && descent !== Descent.Contained) return false;
  if (hasAll(descent) ? hasNeverKnown(a, b) : hasNeverKnown(b, a)) return false;
  return !isLive(a) || !isLive(b) || !(contradicts(a, b) || contradicts(b, a));
}

/** Returns whether a member has stopped because its log cannot lead to a peer's. */
export function isContradicted({ conflict }: Source): boolean {
  return conflict?.kind === ConflictKind.RolledBack || conflict?.kind === ConflictKind.Diverged;
}

/** Returns whether `a` shows, by more than its position, that `b` has another log. */
function contradicts(a: Source, b: Source): boolean {
  if (hasOtherLog(a)) return true;
  if (isContradicted(a)) return !isContradicted(b);
  if (leadsAfterRemoval(a, b)) return true;
  // Nothing is committed without a sole voter, so no other member can be ahead of it.
  const { voters = [], outgoing = [] } = a.configuration ?? {};
  if (voters.join() !== String(a.nodeId) || outgoing.length > 0 || a.walFault !== '') return false;
  if (a.nodeId === b.nodeId && b.configuration?.voters.length === 1) return false;
  return hasGrown(a.configuration!, b.configuration) || (!a.isInUse && b.commitIndex > a.lastIndex);
}

/** Returns whether `a` still leads, although `b` shows that a later term has removed it. */
function leadsAfterRemoval(a: Source, b: Source): boolean {
  if (!isLeading(a) || b.configuration === undefined) return false;
  return wasRemoved(b.configuration, a.nodeId!) && (b.lastTerm ?? 0) > (a.lastTerm ?? Infinity);
}

/** Returns whether `other` has a member or a voter that a sole voter has never had. */
function hasGrown(sole: Configuration, other: Configuration | undefined): boolean {
  if (sole.roster === undefined || other?.roster === undefined) return false;
  const hasPromoted = other.voters.length > 1 && other.outgoing.length === 0;
  const isLater = generationOf(other) > generationOf(sole);
  return other.roster.nextId > sole.roster.nextId || (hasPromoted && isLater);
}

function describeGroup(group: readonly Source[], isForked: boolean): Unnamed {
  const byId = group.toSorted((a, b) => (a.nodeId ?? 0) - (b.nodeId ?? 0));
  const sources = sortByDescent(byId, compareInGroup);
  const first = (field: 'history' | 'bornId'): string =>
    sources.find((source) => source[field] !== '')?.[field] ?? '';
  // A backup knows its parent, but not the index, so a member's record takes precedence.
  const named = sources.flatMap((source) => source.ancestors);
  const recorded = named.filter(({ index }) => index !== undefined);
  const isRecorded = ({ history }: Fork<string>): boolean =>
    recorded.some((each) => each.history === history);
  const ancestors = [...named.filter((each) => !isRecorded(each)), ...recorded];
  const configured = sources.filter(({ configuration }) => configuration?.roster !== undefined);
  return {
    isForked,
    clusterId: sources[0]!.clusterId,
    id: first('history'),
    bornId: first('bornId'),
    ancestors: [...new Map(ancestors.map((each) => [each.history, each])).values()],
    configuration: (configured.find(isLive) ?? configured[0])?.configuration,
    sources,
  };
}

/**
 * Adds the histories that it has superseded, which a snapshot or a timeline may not record, and the
 * ancestors' own ancestors, which a directory that release 0.10 has restored does not record.
 */
function allAncestorsOf(history: Unnamed, all: readonly Unnamed[]): History['ancestors'] {
  const found = new Map(history.ancestors.toReversed().map((each) => [each.history, each]));
  const isSuperseded = ({ conflict }: Source): boolean =>
    conflict?.kind === ConflictKind.Superseded && conflict.history === history.id;
  for (const { id, sources } of all) {
    const isNew = id !== '' && history.id !== '' && id !== history.id && !found.has(id);
    if (isNew && sources.some(isSuperseded)) found.set(id, { history: id, index: undefined });
  }
  for (const id of found.keys()) {
    const earlier = all.find((each) => each.id === id)?.ancestors.toReversed() ?? [];
    for (const each of earlier)
      if (found.get(each.history)?.index === undefined) found.set(each.history, each);
  }
  return [...found.values()].reverse();
}
