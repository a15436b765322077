/**
 * Delays the client ports of a sole member that is founding or forcing its cluster until it leads.
 * Scripts and service managers take an open port of a single node to mean that it serves.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { FOUNDING_WAIT_MS, NO_NODE, TICK_MS } from '../../include/node.ts';
import { isAlone } from '../base/configuration.ts';
import type { Node } from '../node/node.ts';

/** Polls after which the ports open anyway, so that health checks can report a stalled disk. */
const POLLS_MAX = (2 * FOUNDING_WAIT_MS) / TICK_MS;

/** Resolves when the node leads, or a peer has contradicted it, or it was not waiting alone. */
export async function awaitFounding({ member }: Node): Promise<void> {
  const { raft } = member;
  const { standing } = member.cluster;
  if (!raft.isAwaitingPeers || !isAlone(raft.configuration, raft.id)) return;
  for (let count = 0; count < POLLS_MAX; count += 1) {
    const isContradicted = standing.own.isRejoining || standing.conflict !== undefined;
    if (raft.leader !== NO_NODE || isContradicted || member.isStopped) return;
    await sleep(TICK_MS);
  }
}
