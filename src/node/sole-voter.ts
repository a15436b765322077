/**
 * Delays the client ports of a sole voter until it serves all that it has acknowledged. Scripts and
 * service managers take an open port of a single node to mean that it does.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { FOUNDING_WAIT_MS, NO_NODE, TICK_MS } from '../../include/node.ts';
import { isAlone } from '../model/configuration.ts';
import type { MemberLoop } from './member/options.ts';
import { isSoleVoter } from './raft/incarnations.ts';
import { lastIndex } from './raft/raft.ts';
import type { Standing } from './standing/standing.ts';

/** Polls after which the ports open anyway, so that health checks can report a stalled disk. */
const POLLS_MAX = (4 * FOUNDING_WAIT_MS) / TICK_MS;

/**
 * Resolves when a sole voter has founded or forced its cluster and has applied its log, or a peer
 * has contradicted it. The commit index is not synced, so after a crash the last acknowledged
 * entries are applied only after the next election.
 */
export async function awaitSoleVoter(member: MemberLoop, standing: Standing): Promise<void> {
  const { raft } = member;
  if (!isSoleVoter(raft.configuration, raft.id)) return;
  const isFounding = raft.isAwaitingPeers && isAlone(raft.configuration, raft.id);
  const index = lastIndex(raft);
  for (let count = 0; count < POLLS_MAX; count += 1) {
    if (standing.own.isRejoining || standing.conflict !== undefined || member.isStopped) return;
    const hasApplied = member.isInstalling || member.store.applied().index >= index;
    if (hasApplied && (!isFounding || raft.leader !== NO_NODE)) return;
    await sleep(TICK_MS);
  }
}
