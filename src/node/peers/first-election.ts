/**
 * Times a member's first election. An empty or forced member first waits for its peers to dial it,
 * because one of them may contradict its directory (docs/internals/recovery.md). The election then
 * starts as soon as a majority is reachable, so that a new cluster does not wait out a timeout.
 */

import { NO_NODE } from '../../../include/node.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { majorityOf } from '../raft/quorum.ts';
import * as core from '../raft/raft.ts';
import type { Transport } from './transport.ts';

/** What a FirstElection needs from its member. */
export type FirstElectionOptions = {
  readonly raft: core.Raft;
  readonly transport: Pick<Transport, 'peers' | 'haveAllBeenTried'>;
  readonly clock: Pick<Clock, 'after'>;
  /** Milliseconds to wait for peers; Infinity to wait for a leader; undefined not to wait. */
  readonly peerWaitMs?: number | undefined;
  readonly schedulePump: () => void;
};

/** Triggers one election after start-up. */
export class FirstElection {
  readonly #options: FirstElectionOptions;
  /** Whether the wait is over or was never needed. */
  #hasWaited: boolean;
  #timer: Timer | undefined;
  #hasTriggered = false;

  constructor(options: FirstElectionOptions) {
    this.#options = options;
    this.#hasWaited = !options.peerWaitMs;
    core.awaitPeers(options.raft, options.peerWaitMs !== undefined);
  }

  /** Starts the wait. Call it once the peer port is open. */
  start(): void {
    const { clock, peerWaitMs = 0, schedulePump } = this.#options;
    if (!this.#hasWaited && Number.isFinite(peerWaitMs)) {
      this.#timer = clock.after(peerWaitMs, () => {
        this.#hasWaited = true;
        this.trigger();
        schedulePump();
      });
    }
    this.trigger();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Triggers the election if it is due. Call it when a peer comes online, or a leader appears. */
  trigger(): void {
    const { raft, transport } = this.#options;
    const hasHeardAll = this.#hasWaited && transport.haveAllBeenTried();
    if (hasHeardAll || raft.leader !== NO_NODE) core.awaitPeers(raft, false);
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
}
