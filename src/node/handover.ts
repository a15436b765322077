/**
 * Giving up leadership before a stop (Raft thesis 3.10), so that clients need not wait for an
 * election.
 */

import { HANDOVER_TIMEOUT_MS, Role } from '../../include/node.ts';
import type { Clock } from '../clock.ts';
import type { Member } from './member/member.ts';
import { chooseSuccessor } from './peers/successor.ts';
import { type Asker, PATIENT } from './requests/asker.ts';

/** Milliseconds between two looks at whether the successor is still there. */
const LOOK_MS = 50;

/**
 * Hands leadership to the follower whose log is nearest to the leader's, if this member leads and
 * one is online. Resolves when another leads, or when waiting has no more point: a stop goes on
 * anyway.
 */
export async function handOver(member: Member): Promise<void> {
  if (member.raft.role !== Role.Leader) return;
  const { clock, log, transport } = member.options;
  // Not one that the change under way removes.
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
 * Resolves when the transfer that `begin` starts has an end, when its target is there no more (it
 * may stop as well, in the midst of its election), and at the latest after HANDOVER_TIMEOUT_MS.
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
