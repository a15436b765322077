/**
 * Transfers leadership before shutdown (Raft thesis 3.10), so that clients need not wait for an
 * election.
 */

import { HANDOVER_TIMEOUT_MS, Role } from '../../include/node.ts';
import type { Clock } from '../clock.ts';
import type { Member } from './member/member.ts';
import { chooseSuccessor } from './peers/successor.ts';
import { type Asker, PATIENT } from './requests/asker.ts';

/** Milliseconds between checks that the successor is still online. */
const LOOK_MS = 50;

/**
 * Transfers leadership to the most up-to-date online voter, if this member is the leader. Resolves
 * when the transfer succeeds, fails or times out, because shutdown continues in every case.
 */
export async function handOver(member: Member): Promise<void> {
  if (member.raft.role !== Role.Leader) return;
  const { clock, log, transport } = member.options;
  // Exclude any member that a configuration change in progress removes.
  const { voters } = member.raft.configuration;
  const { fitness } = member.serving;
  const target =
    chooseSuccessor(member.raft, transport, (id) => voters.includes(id) && fitness.isFit(id)) ??
    chooseSuccessor(member.raft, transport, (id) => voters.includes(id));
  if (target === undefined) return;
  log.info('handing leadership over', { target });
  const isThere = (): boolean =>
    transport.peers().some(({ id, isOnline }) => id === target && isOnline);
  await untilTaken(clock, isThere, (asker) => {
    member.transfers.begin(asker, 0, target);
    member.schedulePump();
  });
}

/**
 * Resolves when the transfer that `begin` starts has ended, when its target goes offline (it may
 * also shut down, during its election), or after HANDOVER_TIMEOUT_MS at the latest.
 */
export function untilTaken(
  clock: Clock,
  isThere: () => boolean,
  begin: (asker: Asker) => void,
): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      limit.cancel();
      look.cancel();
      resolve();
    };
    const limit = clock.after(HANDOVER_TIMEOUT_MS, end);
    const look = clock.every(LOOK_MS, () => {
      if (!isThere()) end();
    });
    begin({ ...PATIENT, answer: end, refuse: end, redirect: end });
  });
}
