/**
 * Times a member's first election. An empty, forced or restored member first waits for its peers
 * to dial it, because one of them may contradict its directory (docs/internals/recovery.md). The
 * election starts once a majority is reachable, so that a new cluster does not wait out a timeout.
 *
 * A member that is about to bootstrap a cluster may also wait without a time limit: for a listed
 * member that has not answered, because of its backup target, or because the working majority of
 * another cluster dials it. A leader ends every wait.
 */

import type { Log } from '../../../include/log.ts';
import {
  type Explanation,
  FOUNDING_WAIT_MS,
  type FoundingObstacle,
  NO_NODE,
  type NodeId,
  type PeerStatus,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { majorityOf } from '../raft/quorum.ts';
import * as core from '../raft/raft.ts';
import type { Transport } from './transport.ts';

/** Milliseconds between two attempts to read a backup target. */
const RECHECK_MS = 1_000;

/** Milliseconds without a call after which another cluster's majority counts as gone. */
const MAJORITY_GONE_MS = 3 * FOUNDING_WAIT_MS;

const MAJORITY_REMEDY =
  'if this member belongs to that cluster, stop it, move its data directory away and start it ' +
  'with its usual flags. Otherwise stop that cluster, or remove this address from its members';

/** What a member that is about to found a history waits for. */
export type Founding = {
  /** Milliseconds for which it lets peers dial it. */
  readonly waitMs: number;
  /** Set if every listed member must answer, with what the operator can do about a silent one. */
  readonly silenceRemedy?: string | undefined;
  /** What the backup target showed at the start. */
  readonly obstacle?: FoundingObstacle | undefined;
  /** Reads the backup target again. */
  readonly findObstacle?: (() => Promise<FoundingObstacle | undefined>) | undefined;
};

/** What a FirstElection needs from its member. */
export type FirstElectionOptions = {
  readonly raft: core.Raft;
  readonly transport: Pick<Transport, 'peers' | 'haveAllBeenTried'>;
  readonly clock: Pick<Clock, 'after' | 'nowMs'>;
  readonly log: Log;
  /** Undefined if the member has a history, and so does not wait. */
  readonly founding?: Founding | undefined;
  /** Returns whether a peer is refused for its cluster id, but has shown no later data. */
  readonly hasUnusedRestore: (peer: NodeId) => boolean;
  readonly schedulePump: () => void;
  readonly onFatal: (cause: unknown) => void;
};

/** Triggers one election after start-up. */
export class FirstElection {
  readonly #options: FirstElectionOptions;
  /** Whether the wait is over or was never needed. */
  #hasWaited: boolean;
  #obstacle: FoundingObstacle | undefined;
  #waitTimer: Timer | undefined;
  #recheckTimer: Timer | undefined;
  #loggedReason: string | undefined;
  /** The other cluster that holds this member back, and when one of its members last dialled. */
  #majority: { readonly reason: string; readonly calledMs: number } | undefined;
  #hasHadLeader = false;
  #hasTriggered = false;
  #isStopped = false;

  constructor(options: FirstElectionOptions) {
    this.#options = options;
    this.#hasWaited = !options.founding?.waitMs;
    this.#obstacle = options.founding?.obstacle;
    core.awaitPeers(options.raft, options.founding !== undefined);
  }

  /** Why the backup target keeps this member from bootstrapping a cluster, if it does. */
  get obstacle(): FoundingObstacle | undefined {
    return this.#obstacle;
  }

  /** Whether the member had to wait at its start, and has had no leader since. */
  get isBeginning(): boolean {
    const { raft, founding } = this.#options;
    return founding !== undefined && !this.#hasHadLeader && raft.leader === NO_NODE;
  }

  /** Names the working majority of another cluster that holds this member back, if any. */
  get majority(): Explanation | undefined {
    if (this.#majority === undefined || !this.isBeginning) return undefined;
    const { reason, calledMs } = this.#majority;
    const isGone = this.#options.clock.nowMs() - calledMs > MAJORITY_GONE_MS;
    return isGone ? undefined : { reason, remedy: MAJORITY_REMEDY };
  }

  /** Makes a member that is beginning wait, because a member of a working majority has dialled. */
  holdBack(peer: NodeId, address: string): void {
    const { raft, clock } = this.#options;
    assert(this.isBeginning, 'a member that has had a leader is not held back', peer);
    // The first caller stays in the text, so that the log has one line for the whole majority.
    const reason =
      this.majority?.reason ??
      `no leader: another cluster has a working majority, whose node ${peer} (${address}) dials ` +
        'this member as one of its own';
    this.#majority = { reason, calledMs: clock.nowMs() };
    core.awaitPeers(raft, true);
  }

  /** Names the members that must still answer before this one bootstraps a cluster, if any. */
  get silence(): Explanation | undefined {
    const { raft, transport, founding, hasUnusedRestore } = this.#options;
    const remedy = founding?.silenceRemedy;
    // A peer that shows data makes this member rejoin before its link is online. The member then
    // has no vote, so a link that is online stands for a peer without data.
    if (remedy === undefined || raft.claim?.isRejoining === true) return undefined;
    const silent = transport.peers().filter((peer) => !peer.isOnline && !hasUnusedRestore(peer.id));
    return silent.length === 0 ? undefined : { reason: describeSilence(silent), remedy };
  }

  /** Starts the wait. Call it once the peer port is open. */
  start(): void {
    const { clock, founding, schedulePump } = this.#options;
    if (founding !== undefined && !this.#hasWaited) {
      this.#waitTimer = clock.after(founding.waitMs, () => {
        this.#hasWaited = true;
        this.trigger();
        schedulePump();
      });
    }
    this.#recheckLater();
    this.trigger();
  }

  stop(): void {
    this.#isStopped = true;
    this.#waitTimer?.cancel();
    this.#recheckTimer?.cancel();
  }

  /** Ends every wait. Call it when a leader appears. */
  noteLeader(): void {
    this.#hasHadLeader = true;
    if (this.#options.raft.isAwaitingPeers) this.trigger();
  }

  /** Triggers the election if it is due. Call it when a peer comes online. */
  trigger(): void {
    const { raft, transport } = this.#options;
    if (raft.isAwaitingPeers && (raft.leader !== NO_NODE || this.#mayFound()))
      core.awaitPeers(raft, false);
    if (this.#hasTriggered || raft.isAwaitingPeers) return;
    const { voters } = raft.configuration;
    const others = transport.peers().filter((peer) => voters.includes(peer.id));
    const missing = others.filter((peer) => !peer.isOnline);
    if (others.length - missing.length + 1 < majorityOf(voters.length)) return;
    this.#hasTriggered = true;
    // This member may have heard from a leader before its own link to that leader is up.
    if (raft.leader !== NO_NODE) return;
    for (const { id } of missing) core.peerLost(raft, id);
    core.electSoon(raft);
  }

  /** Returns whether the wait is over. Logs each new reason for which it has no end in sight. */
  #mayFound(): boolean {
    const { transport, log } = this.#options;
    const hasHeardAll = this.#hasWaited && transport.haveAllBeenTried();
    const cause = this.#obstacle ?? this.majority ?? (hasHeardAll ? this.silence : undefined);
    if (cause === undefined) return hasHeardAll;
    const { reason, remedy } = cause;
    if (reason !== this.#loggedReason) log.warn('not founding a new cluster', { reason, remedy });
    this.#loggedReason = reason;
    return false;
  }

  /** Keeps reading a backup target that has not answered, for as long as the member waits. */
  #recheckLater(): void {
    const { raft, clock, founding, onFatal } = this.#options;
    if (this.#isStopped || !raft.isAwaitingPeers || this.#obstacle?.isUnchecked !== true) return;
    this.#recheckTimer = clock.after(RECHECK_MS, () => {
      // The member's next tick calls `trigger`.
      void founding?.findObstacle?.().then((obstacle) => {
        this.#obstacle = obstacle;
        this.#recheckLater();
      }, onFatal);
    });
  }
}

function describeSilence(peers: readonly PeerStatus[]): string {
  const names = peers.map(({ id, address, port }) => `node ${id} (${address}:${port})`).join(', ');
  return `no leader: it bootstraps no cluster without an answer from ${names}, which may have data`;
}
