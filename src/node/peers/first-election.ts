/** Starts the first election early, so that a starting cluster does not wait out a timeout. */

import { NO_NODE } from '../../../include/node.ts';
import { majorityOf } from '../raft/quorum.ts';
import * as core from '../raft/raft.ts';
import type { Transport } from './transport.ts';

/** Triggers one election as soon as a majority is reachable after start-up. */
export class FirstElection {
  readonly #raft: core.Raft;
  readonly #transport: Pick<Transport, 'peers'>;
  #hasTriggered = false;

  constructor(raft: core.Raft, transport: Pick<Transport, 'peers'>) {
    this.#raft = raft;
    this.#transport = transport;
  }

  /** Triggers the election if a majority is reachable. Call it when a peer comes online. */
  trigger(): void {
    if (this.#hasTriggered || this.#raft.isAwaitingPeers) return;
    const { voters } = this.#raft.configuration;
    const others = this.#transport.peers().filter((peer) => voters.includes(peer.id));
    const missing = others.filter((peer) => !peer.isOnline);
    if (others.length - missing.length + 1 < majorityOf(voters.length)) return;
    this.#hasTriggered = true;
    // This member may have heard from a leader before its own link to that leader is up.
    if (this.#raft.leader !== NO_NODE) return;
    for (const { id } of missing) core.peerLost(this.#raft, id);
    core.electSoon(this.#raft);
  }
}
