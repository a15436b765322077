/**
 * The rules that recognize the cases which the manual lists as undetectable
 * (docs/internals/recovery.md). The fault generator does not avoid these cases, and nothing
 * else excuses a violation.
 */

import { NO_NODE, type Term } from '../../../../include/node.ts';
import { RECONNECT_MAX_MS } from '../../../../include/rpc.ts';
import type { Source } from '../../../../src/diagnose/facts.ts';
import { incarnationRecord } from '../../../../src/node/raft/raft.ts';
import type { Period } from './backups.ts';
import {
  countMemberSteps,
  type History,
  hasData,
  leadsTo,
  type State,
  stateAt,
} from './histories.ts';
import type { Run } from './machine.ts';
import { UndetectableCase } from './properties.ts';
import type { Site } from './site.ts';

/** Milliseconds within which a running peer has dialled a member and introduced itself. */
const REACH_MS = RECONNECT_MAX_MS + 500;

/**
 * Returns whether a snapshot has replaced the other side of a fork, although its index and term
 * were those of a later state. Nothing else of it can be compared with the receiver's log.
 */
export function isSilentReplacement(before: State, after: State): boolean {
  return !leadsTo(before, after) && after.term >= before.term;
}

/** Returns whether a member that follows a copy had no data with which to tell it apart. */
export function isTakenOver({ state }: Run): boolean {
  return !hasData(state) || state.history.isCopy;
}

/**
 * Returns the case that excuses a process for serving beside a majority that lists its machine.
 *
 * @param state the last state that the majority has acknowledged
 */
export function excuseSecondCluster(run: Run, state: State): UndetectableCase | undefined {
  const { history, configuration } = state;
  const own = run.state;
  if (own === undefined || own.history === history) return undefined;
  if (countMemberSteps(own) >= countMemberSteps(state)) return UndetectableCase.Outgrown;
  const { id } = configuration.roster!.members.find(({ port }) => port === run.machine.port)!;
  return incarnationRecord(configuration, id) ? undefined : UndetectableCase.NeverRan;
}

/**
 * Returns whether a history looks as if wiped members of a copy had restored its file again. The
 * copy was forced from the same restore before that had a number, so it cannot name its original.
 */
export function isLikeRepeatedRestore(own: History, copy: History): boolean {
  const isSameRestore = own.origin === 'restored' && own.clusterId === copy.clusterId;
  const hasGrown = copy.newest.configuration.voters.length > 1;
  return copy.isCopy && copy.isForcedUnrecorded && isSameRestore && hasGrown;
}

/** Returns whether nothing shows that a source's history, or its branch, is the later one. */
export function isUnordered(
  source: Source,
  own: History | undefined,
  other: History | undefined,
): boolean {
  return own === other ? own?.isForked === true : source.kind === 'snapshot';
}

/** Returns whether two states are on different branches, although their terms agree. */
export function isHiddenFork(one: State | undefined, other: State | undefined): boolean {
  if (one === undefined || one.history !== other?.history || one.index > other.index) return false;
  return !leadsTo(one, other) && stateAt(other, one.index).term === one.term;
}

/** Returns whether an old cluster opened its timeline again after a later one's last write. */
export function isLikeDrill(later: Period | undefined, old: Period | undefined): boolean {
  return later !== undefined && old !== undefined && old.openedMs > later.toMs;
}

/** What each member could have known, and the terms in which an undetectable loss took part. */
export class Excuses {
  readonly #site: Site;
  /** For each cluster id and term, the directories' excuses and what their peers had shown them. */
  readonly #terms: Map<bigint, Map<Term, Map<Run, Participation>>> = new Map();
  /** For each process, those that listed it when its port opened, with their states then. */
  readonly #witnesses: WeakMap<Run, readonly { peer: Run; state: State }[]> = new WeakMap();

  constructor(site: Site) {
    this.#site = site;
  }

  /** Records the peers that may warn a member whose port has just opened. */
  started(run: Run): void {
    const witnesses = this.#site.runs.flatMap((peer) => {
      return peer !== run && peer.state && peer.lists(run) ? [{ peer, state: peer.state }] : [];
    });
    this.#witnesses.set(run, witnesses);
  }

  /**
   * Returns the states that a member's peers could show it: those of peers that have been running,
   * connected to it and listing it ever since it started.
   */
  witnessedStates(run: Run): readonly State[] {
    return (this.#witnesses.get(run) ?? [])
      .filter(({ peer }) => !peer.process.isDead && peer.lists(run))
      .filter(({ peer }) => this.#site.connectedSinceMs(peer.machine, run.machine) <= run.startedMs)
      .map(({ state }) => state);
  }

  /** Records whether a member takes part in its current term. Call it after each of its events. */
  observe(run: Run): void {
    const loss = run.volume.provenance.memoryLoss;
    const raft = run.member?.raft;
    if (loss === undefined || raft === undefined) return;
    if (loss.excuse === undefined || (raft.vote === NO_NODE && raft.leader === NO_NODE)) return;
    const terms = this.#terms.get(run.clusterId) ?? new Map<Term, Map<Run, Participation>>();
    const runs = terms.get(raft.term) ?? new Map<Run, Participation>();
    this.#terms.set(run.clusterId, terms.set(raft.term, runs));
    if (runs.get(run)?.excuse === loss.excuse) return;
    const isReached = this.#site.world.nowMs - run.startedMs >= REACH_MS;
    const isWarned = isReached && loss.excuse === UndetectableCase.RolledBack;
    const shown = isWarned ? this.witnessedStates(run) : [];
    runs.set(run, { excuse: loss.excuse, shown, sinceMs: this.#site.world.nowMs });
  }

  /** Returns whether a directory with an undetectable loss has taken part in a cluster. */
  hasAny(clusterId: bigint): boolean {
    return this.#terms.has(clusterId);
  }

  /** Returns the case that excuses leaders of these terms for lacking a committed state, if any. */
  excuseFork(lost: State, terms: readonly Term[]): UndetectableCase | undefined {
    const known = this.#terms.get(lost.history.clusterId);
    return terms
      .flatMap((term) => [...(known?.get(term)?.values() ?? [])])
      .find(({ shown }) => !shown.some((state) => leadsTo(lost, state)))?.excuse;
  }

  /**
   * Returns the case that excuses a later leader for overwriting a write, if any: a directory with
   * an undetectable loss took part in the write's term or a later one, or in any term after the
   * write. A rolled-back majority may begin its branch in an earlier term than that of the write.
   */
  excuseOverwrite(clusterId: bigint, term: Term, atMs: number): UndetectableCase | undefined {
    return [...(this.#terms.get(clusterId) ?? [])].flatMap(([each, runs]) =>
      [...runs.values()].filter(({ sinceMs }) => each >= term || sinceMs > atMs),
    )[0]?.excuse;
  }
}

type Participation = {
  readonly excuse: UndetectableCase;
  readonly shown: readonly State[];
  readonly sinceMs: number;
};
