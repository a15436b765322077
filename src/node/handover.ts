/**
 * Transfers leadership before shutdown (Raft thesis 3.10), so that clients need not wait for an
 * election.
 */

import { LEADER_TRANSFER_TIMEOUT_MS, Role } from '../../include/node.ts';
import type { Clock } from '../base/clock.ts';
import type { Member } from './member/member.ts';
import { NO_FLOW_CONTROL, type Responder } from './respond/responder.ts';

/** Milliseconds between checks that the successor is still online. */
const POLL_MS = 50;

/**
 * Transfers leadership to the best remaining voter, if this member is the leader. Resolves
 * when the transfer succeeds, fails or times out, because shutdown continues in every case.
 */
export async function handOver(member: Member): Promise<void> {
  if (member.raft.role !== Role.Leader) return;
  const { clock, log, transport } = member.options;
  // Exclude any member that a configuration change in progress removes.
  const { voters } = member.raft.configuration;
  const { fitness } = member.background;
  const target =
    fitness.successors.choose((id) => voters.includes(id) && fitness.isFit(id)) ??
    fitness.successors.choose((id) => voters.includes(id));
  if (target === undefined) return;
  log.info('handing leadership over', { target });
  const isTargetOnline = (): boolean =>
    transport.peers().some(({ id, isOnline }) => id === target && isOnline);
  await waitForTransfer(clock, isTargetOnline, (responder) => {
    member.cluster.transfers.begin(responder, 0, target);
    member.schedulePump();
  });
}

/**
 * Resolves when the transfer that `begin` starts has ended, when its target goes offline (it may
 * also shut down, during its election), or after LEADER_TRANSFER_TIMEOUT_MS at the latest.
 */
export function waitForTransfer(
  clock: Clock,
  isTargetOnline: () => boolean,
  begin: (responder: Responder) => void,
): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      limit.cancel();
      poll.cancel();
      resolve();
    };
    const limit = clock.after(LEADER_TRANSFER_TIMEOUT_MS, end);
    const poll = clock.every(POLL_MS, () => {
      if (!isTargetOnline()) end();
    });
    begin({ ...NO_FLOW_CONTROL, respond: end, reject: end, redirect: end });
  });
}
