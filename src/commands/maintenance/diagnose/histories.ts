/**
 * Groups sources by history (docs/internals/recovery.md). Pure.
 *
 * Members that share a history's identity but contradict each other, as after a rollback, are
 * separate groups, because each may hold writes that the other lacks.
 */

import { type Configuration, ConflictKind } from '../../../../include/node.ts';
import { byRecency, isLive, isServing, type Source } from './facts.ts';

/** The sources that hold one sequence of entries. */
export type History = {
  /** A letter by which the report refers to it. */
  readonly name: string;
  readonly clusterId: string;
  /** Its number; empty before its first election, and if its release does not report one. */
  readonly id: string;
  readonly bornId: string;
  readonly ancestors: Source['ancestors'];
  /** The most recent membership that a source knows. */
  readonly configuration: Configuration | undefined;
  /** The most recent first. */
  readonly sources: readonly Source[];
};

/** Returns whether a source has no log entry, and so belongs to no history. */
export function isEmpty({ lastIndex, hasData }: Source): boolean {
  return lastIndex === 0 && !hasData;
}

/** Groups the sources that are not empty. Histories that serve come first, then larger ones. */
export function groupByHistory(all: readonly Source[]): History[] {
  const sources = all.filter((source) => !isEmpty(source));
  const groups = new Map<string, Source[]>();
  for (const source of sources) {
    const key = source.clusterId === '' ? source.location : identityOf(source, sources);
    groups.set(key, [...(groups.get(key) ?? []), source]);
  }
  const count = (group: readonly Source[], is: typeof isLive): number => group.filter(is).length;
  return [...groups.values()]
    .flatMap(splitForks)
    .sort(
      (a, b) => count(b, isServing) - count(a, isServing) || count(b, isLive) - count(a, isLive),
    )
    .map(describeGroup);
}

/** A source that names no history joins that of its cluster, unless there are several. */
function identityOf({ clusterId, history }: Source, all: readonly Source[]): string {
  const named = all.filter((each) => each.clusterId === clusterId && each.history !== '');
  const isUnique = named.every((each) => each.history === named[0]!.history);
  return `${clusterId} ${history || (isUnique ? (named[0]?.history ?? '') : '')}`;
}

function splitForks(group: readonly Source[]): Source[][] {
  const rank = (source: Source): number =>
    Number(isServing(source)) - 2 * Number(isContradicted(source));
  const live = group.filter(isLive).sort((a, b) => rank(b) - rank(a) || b.lastIndex - a.lastIndex);
  const forks: Source[][] = [[]];
  for (const source of live) {
    const agrees = (other: Source): boolean =>
      !contradicts(source, other) && !contradicts(other, source);
    const fork = forks.find((each) => each.every(agrees));
    if (fork === undefined) forks.push([source]);
    else fork.push(source);
  }
  forks[0]!.push(...group.filter((source) => !isLive(source)));
  return forks;
}

function isContradicted({ conflict }: Source): boolean {
  return conflict?.kind === ConflictKind.RolledBack || conflict?.kind === ConflictKind.Diverged;
}

/** Returns whether `a` shows that its log and that of `b` are not one sequence of entries. */
function contradicts(a: Source, b: Source): boolean {
  if (isContradicted(a)) return !isContradicted(b);
  // Running members of older releases name no history, but those of two follow different leaders.
  const areUnnamed = a.history === '' && b.history === '' && isServing(a) && isServing(b);
  if (areUnnamed && a.running?.leader !== b.running?.leader) return true;
  // A leader of a later term has every committed entry.
  if ((a.lastTerm ?? 0) > (b.lastTerm ?? Infinity) && a.lastIndex <= b.commitIndex) return true;
  const isComparable = a.isRevisionExact && b.isRevisionExact && byRecency(a, b) === 0;
  if (isComparable && a.revision !== b.revision) return true;
  // Nothing is committed without a sole voter, so no other member can be ahead of it.
  const { voters = [], outgoing = [], roster } = a.configuration ?? {};
  if (voters.join() !== String(a.nodeId) || outgoing.length > 0 || a.walFault !== '') return false;
  if (a.nodeId === b.nodeId && b.configuration?.voters.length === 1) return false;
  const hasGrown = (b.configuration?.roster?.nextId ?? 0) > (roster?.nextId ?? Infinity);
  return hasGrown || (!a.isInUse && b.commitIndex > a.lastIndex);
}

function describeGroup(group: readonly Source[], slot: number): History {
  const sources = group.toSorted((a, b) => byRecency(a, b) || (a.nodeId ?? 0) - (b.nodeId ?? 0));
  const first = (field: 'history' | 'bornId'): string =>
    sources.find((source) => source[field] !== '')?.[field] ?? '';
  // A backup knows its parent, but not the index, so a member's record takes precedence.
  const ancestors = sources
    .flatMap((source) => source.ancestors)
    .sort((a, b) => Number(a.index !== undefined) - Number(b.index !== undefined));
  const configured = sources.filter(({ configuration }) => configuration?.roster !== undefined);
  return {
    name: slot < 26 ? String.fromCharCode(65 + slot) : String(slot + 1),
    clusterId: sources[0]!.clusterId,
    id: first('history'),
    bornId: first('bornId'),
    ancestors: [...new Map(ancestors.map((each) => [each.history, each])).values()],
    configuration: (configured.find(isLive) ?? configured[0])?.configuration,
    sources,
  };
}

/** Returns whether a later history took over every entry that these sources of `old` have. */
export function isContainedIn(later: History, old: History, sources: readonly Source[]): boolean {
  const index = later.ancestors.find(({ history }) => history === old.id)?.index;
  return index !== undefined && sources.every(({ lastIndex }) => lastIndex <= index);
}
