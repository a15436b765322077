/**
 * Orders copies of a cluster's state by descent: data directories, running members, snapshots and
 * backup timelines (docs/internals/recovery.md#which-data-is-the-latest). Peers, restores and
 * `kvorum diagnose` all decide with it. Pure.
 *
 * A history is one cluster's sequence of committed entries. A force (`--force-new-cluster`) or a
 * restore starts a new one, which descends from the old one, its ancestor. Log positions count only
 * within one history, because after a fork both sides use the same indexes for different entries.
 * A timeline is the folder of a backup target to which one cluster writes. No clock takes part.
 *
 * Two copies are compared in one of three ways:
 *
 *   one history                by their logs, as Raft does
 *   a history and an ancestor  the descendant is later. It contains the other copy if that ends at
 *                              or before the fork. Otherwise it only replaces it, with the two
 *                              exceptions in judgeSuccessor
 *   two backup timelines       by which cluster took over from the other (src/backup/lineage.ts)
 */

/** A history that a copy was forced or restored from. */
export type Fork<History> = {
  readonly history: History;
  /** The last entry that the copy took over; undefined if that was not recorded. */
  readonly index: number | undefined;
  /**
   * Whether that history kept serving after the fork, because only a copy of a member's directory
   * was forced, or only a minority was restored.
   */
  readonly hasGoneOn?: boolean;
};

/** What is known about one copy. All copies must name histories alike: as numbers or as text. */
export type Copy<History = string | number> = {
  /** 0 or empty if it is unknown. */
  readonly history: History;
  /** Oldest first. */
  readonly ancestors: readonly Fork<History>[];
  /** It was restored and has never had a leader, so it is still a state of its last ancestor. */
  readonly isIdle?: boolean;
  readonly lastIndex: number;
  readonly lastTerm?: number | undefined;
  /** The entries up to here are known to be committed. Later ones may be too. */
  readonly commitIndex: number;
  /** The store's revision after the last entry. */
  readonly revision?: number;
  /** False if `revision` is only a lower bound, because some entries are not applied. */
  readonly isRevisionExact?: boolean;
  /** Set if the copy is a backup timeline: its id. */
  readonly timeline?: string;
  /** For a timeline: the related ones that have not been written since its cluster took over. */
  readonly replaces?: readonly string[];
  /**
   * Whether the history has several branches under one name, as after a rollback of all members.
   * This has nothing to do with `ancestors`: unlike a Fork, a branch starts no new history.
   */
  readonly isForked?: boolean;
};

/** How one copy relates to another. */
export const Descent = {
  /** Both end with the same entry. */
  Same: 'same',
  /** It has every committed entry of the other, and is later. */
  Contains: 'contains',
  Contained: 'contained',
  /** It took the other's place, but the other may have writes that it lacks. */
  Replaces: 'replaces',
  Replaced: 'replaced',
  /** Neither is known to be later. */
  Unknown: 'unknown',
} as const;
/** One of the values of Descent. */
export type Descent = (typeof Descent)[keyof typeof Descent];

/** Returns how `a` relates to `b`. Swapping the two gives the opposite result. */
export function compareDescent(a: Copy, b: Copy): Descent {
  const [forwards, backwards] = [follows(a, b), follows(b, a)];
  if (backwards === undefined) return forwards ?? Descent.Unknown;
  // Each follows the other: they are equal or, in different histories, contradict each other.
  if (forwards !== undefined) return a.history === b.history ? Descent.Same : Descent.Unknown;
  return backwards === Descent.Contains ? Descent.Contained : Descent.Replaced;
}

/** Returns whether a copy is later than the other. */
export function isLater(descent: Descent): boolean {
  return descent === Descent.Contains || descent === Descent.Replaces;
}

/** Returns whether a copy is proved to have every committed entry of the other. */
export function hasAll(descent: Descent): boolean {
  return descent === Descent.Contains || descent === Descent.Same;
}

/** Drops each copy that has a later one. If several remain, none is known to be the latest. */
export function findLatest<T extends Copy>(copies: readonly T[]): T[] {
  return copies.filter((copy) => !copies.some((other) => isLater(compareDescent(other, copy))));
}

/** Sorts the latest first. Items of equal rank keep their order. */
export function sortByDescent<T>(items: readonly T[], compare: (a: T, b: T) => Descent): T[] {
  const ranks = new Map(
    items.map((item) => [item, items.filter((other) => isLater(compare(other, item))).length]),
  );
  return items.toSorted((a, b) => ranks.get(a)! - ranks.get(b)!);
}

/** Returns Contains or Replaces if `a` is known to be at least as late as `b`, else undefined. */
function follows(a: Copy, b: Copy): Descent | undefined {
  if (a.timeline && b.timeline && a.timeline !== b.timeline) {
    // Descent alone does not order two timelines: a trial restore descends from production, but
    // production keeps writing its own timeline.
    return a.replaces?.includes(b.timeline) ? judgeSuccessor(findFork(a, b), b) : undefined;
  }
  if (isSameHistory(a, b)) {
    // If the history has several timelines, nothing shows to which of them a directory or a
    // snapshot belongs. Two directories or snapshots still have their logs to go by.
    const mayBeOnOtherBranch = (a.isForked || b.isForked) && a.timeline !== b.timeline;
    return !mayBeOnOtherBranch && continuesLog(a, b) ? Descent.Contains : undefined;
  }
  const fork = findFork(a, b);
  return fork === undefined ? undefined : judgeSuccessor(fork, b);
}

/** Returns false if the history is unknown, because two such copies may be unrelated. */
function isSameHistory(a: Copy, b: Copy): boolean {
  return Boolean(a.history) && a.history === b.history;
}

/** Returns the point at which `a` left the history of `b`, if it descends from that history. */
function findFork(a: Copy, b: Copy): Fork<Copy['history']> | undefined {
  if (isSameHistory(a, b)) return undefined;
  // Suppose that a backup is restored twice, and only `a` is started. Neither descends from the
  // other, but `b` still holds just the backup's entries, so it counts as a copy of that history.
  // If neither was started, each would count as the other's ancestor, so the rule does not apply.
  const history = b.isIdle && !a.isIdle ? b.ancestors.at(-1)?.history : b.history;
  return a.ancestors.findLast((fork) => fork.history === history);
}

/**
 * Returns how a copy that came after `older` relates to it, or undefined if it must not outrank it.
 *
 * @param fork where the copy left the history of `older`; undefined if it does not descend from it
 */
function judgeSuccessor(fork: Fork<Copy['history']> | undefined, older: Copy): Descent | undefined {
  // If the history has several branches, the fork's index may refer to another one than `older`.
  const hasTakenAll = fork?.index !== undefined && older.lastIndex <= fork.index && !older.isForked;
  if (hasTakenAll) return Descent.Contains;
  // From here on, `older` may have writes that the copy lacks. Suppose that an operator restored
  // and started Monday's backup, and has restored Tuesday's (`older`) without starting it yet. The
  // operator may want either, so neither outranks the other.
  if (older.isIdle) return undefined;
  // A forced copy or a restored minority must not outrank the cluster that kept serving.
  return fork?.hasGoneOn ? undefined : Descent.Replaces;
}

/**
 * Returns whether the log of `a` is at least as up to date as that of `b` (thesis 3.6.1), and the
 * two can be one sequence of entries.
 */
function continuesLog(a: Copy, b: Copy): boolean {
  if (a.lastTerm !== undefined && b.lastTerm !== undefined && a.lastTerm !== b.lastTerm) {
    // A leader of a later term appends after every committed entry. If `a` does not reach past the
    // commit index of `b`, it has lost entries, and its term does not make it later.
    return a.lastTerm > b.lastTerm && a.lastIndex > b.commitIndex;
  }
  if (a.lastIndex < b.lastIndex) return false;
  if (!a.isRevisionExact || !b.isRevisionExact) return true;
  // A rolled-back cluster can use a term again. Only the revisions then show two different logs.
  return a.lastIndex === b.lastIndex ? a.revision === b.revision : a.revision! >= b.revision!;
}
