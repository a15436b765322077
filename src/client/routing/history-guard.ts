/**
 * Keeps a client in one history (docs/internals/recovery.md), judging by each node's HELLO.
 *
 * A node of another history is refused before the client logs in. The guard then dials all known
 * nodes. Only if none of them serves the client's history does it decide: the client moves to a
 * history that was restored or forced from its own, and fails its requests for any other.
 *
 * Invariant: the client never returns to a history that it remembers having left.
 */

import { ANCESTORS_MAX, NO_INCARNATION } from '../../../include/node.ts';
import {
  ErrorCode,
  FrameType,
  KvorumError,
  type Lineage,
  REQUEST_TIMEOUT_MS,
  type StandingReply,
} from '../../../include/rpc.ts';
import { type Backoff, backoffMs } from '../../base/backoff.ts';
import type { Link } from './link.ts';
import type { ProbeOptions } from './probe.ts';

/** The delay between requests for the history of a cluster that is being founded. */
const POLL: Backoff = { minMs: 1, maxMs: 1_000 };

/** A history, and those that came before it. */
export type KnownHistory = Pick<Lineage, 'history' | 'ancestors'>;

/** How a node's history relates to the client's. */
export type Kinship = 'same' | 'successor' | 'undecided' | 'superseded' | 'unrelated';

const REFUSALS: Readonly<Record<Exclude<Kinship, 'same'>, string>> = {
  successor: 'was restored or recovered by force, but the original cluster may still be running',
  undecided: 'has new or restored data, and has not joined a cluster yet',
  superseded:
    'has the data from before a restore or forced recovery: stop it, or create a new client',
  unrelated:
    'belongs to another cluster, or was restored from data that this client cannot trace to its ' +
    'own: check the endpoints, then create a new client',
};

/**
 * Compares a node's history with the client's.
 *
 * @param node undefined if the node's HELLO has no lineage
 * @param hasSameId the node has accepted the client's cluster ID
 */
export function kinshipOf(
  own: KnownHistory | undefined,
  node: Lineage | undefined,
  hasSameId: boolean,
): Kinship {
  const byId = hasSameId ? 'same' : 'unrelated';
  if (own === undefined || node === undefined) return byId;
  if (node.history === own.history) return 'same';
  if (node.history === NO_INCARNATION) return node.isUpgraded ? byId : 'undecided';
  if (own.ancestors.includes(node.history)) return 'superseded';
  // A second restore of one backup descends from an ancestor of the first.
  const known = [...own.ancestors, own.history];
  if (node.ancestors.some((history) => known.includes(history))) return 'successor';
  return node.isUpgraded ? byId : 'unrelated';
}

/** The search for a node of the client's history. `error` is unset once it met a successor. */
type Search = { readonly sinceMs: number; error: KvorumError | undefined };

/** Admits the nodes of one history. */
export class HistoryGuard {
  readonly #options: ProbeOptions;
  readonly #onMove: () => void;
  #own: KnownHistory | undefined = undefined;
  #search: Search | undefined = undefined;
  /** The links to nodes that had no history yet at the handshake. */
  readonly #founding: WeakSet<Link> = new WeakSet();
  #polled: StandingReply | undefined = undefined;
  #pollCount = 0;
  #pollDueMs = Number.NEGATIVE_INFINITY;

  /** @param onMove called when the client moves to a successor, before it sends anything to it */
  constructor(options: ProbeOptions, onMove: () => void) {
    this.#options = options;
    this.#onMove = onMove;
  }

  /** Judges a node's HELLO. @throws KvorumError ClusterMismatch to refuse the connection */
  admit(link: Link, lineage: Lineage | undefined, hasSameId: boolean): void {
    const kinship = kinshipOf(this.#own, lineage, hasSameId);
    if (kinship !== 'same') {
      const reason = `${link.endpoint.name} ${REFUSALS[kinship]}`;
      const error = new KvorumError(ErrorCode.ClusterMismatch, reason);
      if (kinship === 'undecided') throw error;
      this.#searchOthers(kinship === 'successor' ? undefined : error);
      if (kinship !== 'successor' || !this.#haveAllFailed(link)) throw error;
    }
    this.#search = undefined;
    if (lineage === undefined) return;
    if (lineage.history !== NO_INCARNATION) this.#adopt(lineage, kinship === 'successor');
    else if (!lineage.isUpgraded) this.#founding.add(link);
  }

  /** Judges the node from which a snapshot is downloaded. @throws KvorumError ClusterMismatch */
  checkSource(name: string, lineage: Lineage | undefined): void {
    const kinship = kinshipOf(this.#own, lineage, true);
    if (kinship !== 'unrelated' && kinship !== 'superseded') return;
    throw new KvorumError(ErrorCode.ClusterMismatch, `${name} ${REFUSALS[kinship]}`);
  }

  /** Ends the search with an error, once it has found only unrelated nodes. */
  takeMismatch(): KvorumError | undefined {
    const error = this.#search?.error;
    if (error === undefined || !this.#haveAllFailed()) return undefined;
    this.#search = undefined;
    return error;
  }

  /** Requests a node's history, if the client connected before the cluster had one. */
  poll(link: Link): void {
    if (this.#own !== undefined || !this.#founding.has(link) || !link.isConnected) return;
    const { clock, send } = this.#options;
    if (clock.nowMs() < this.#pollDueMs) return;
    this.#pollDueMs = Number.POSITIVE_INFINITY;
    const pause = (): void => {
      this.#pollCount += 1;
      this.#pollDueMs = clock.nowMs() + backoffMs(POLL, this.#pollCount);
    };
    send(
      { type: FrameType.Standing },
      link.endpoint,
      REQUEST_TIMEOUT_MS,
      (reply) => {
        pause();
        if (reply.type === FrameType.Standing) this.#onStanding(reply.body);
      },
      pause,
    );
  }

  /** Adopts a polled history once the log that first named it is committed. */
  #onStanding(standing: StandingReply): void {
    const { history, commitIndex, ancestors } = standing;
    if (this.#own !== undefined || history === NO_INCARNATION) return;
    if (this.#polled?.history !== history) this.#polled = standing;
    if (commitIndex < this.#polled.lastIndex) return;
    this.#adopt({ history, ancestors: ancestors.map((each) => each.history) }, false);
  }

  #adopt({ history, ancestors }: KnownHistory, isMove: boolean): void {
    const earlier = new Set([...(this.#own?.ancestors ?? []), ...ancestors]);
    if (isMove) earlier.add(this.#own!.history);
    this.#own = { history, ancestors: [...earlier].slice(-ANCESTORS_MAX) };
    if (isMove) this.#onMove();
  }

  #searchOthers(error: KvorumError | undefined): void {
    const { nodes, clock } = this.#options;
    if (nodes.all.some((link) => link.isConnected)) return;
    this.#search ??= { sinceMs: clock.nowMs(), error };
    if (error === undefined) this.#search.error = undefined;
    for (const link of nodes.all) if (link.failureMs < this.#search.sinceMs) link.reconnect();
  }

  #haveAllFailed(except?: Link): boolean {
    const sinceMs = this.#search?.sinceMs ?? Number.POSITIVE_INFINITY;
    return this.#options.nodes.all.every((link) => link === except || link.failureMs >= sinceMs);
  }
}
