/** A cluster that starts need not wait out a timeout for a leader that cannot be there yet. */

import { NO_NODE } from '../../../include/node.ts';
import * as core from '../raft/raft.ts';
import type { Transport } from './transport.ts';

/** Asks for an election once, as soon as a majority can be reached after the start. */
export class FirstElection {
  readonly #raft: core.Raft;
  readonly #transport: Pick<Transport, 'peers'>;
  #hasHurried = false;

  constructor(raft: core.Raft, transport: Pick<Transport, 'peers'>) {
    this.#raft = raft;
    this.#transport = transport;
  }

  /** To be called when a peer has come online. */
  hurry(): void {
    if (this.#hasHurried || this.#raft.isAwaitingPeers) return;
    const { voters } = this.#raft.configuration;
    const others = this.#transport.peers().filter((peer) => voters.includes(peer.id));
    const missing = others.filter((peer) => !peer.isOnline);
    if (others.length - missing.length + 1 <= voters.length / 2) return;
    this.#hasHurried = true;
    // One that leads may have been heard of before it can be reached.
    if (this.#raft.leader !== NO_NODE) return;
    for (const { id } of missing) core.peerLost(this.#raft, id);
    core.electSoon(this.#raft);
  }
}
