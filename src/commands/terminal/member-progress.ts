/** Shows the catch-up progress of newly added members until they become voters. */

import { setTimeout as pause } from 'node:timers/promises';
import type { Client, Member } from '../../../include/client.ts';
import { MemberGoal } from '../../../include/node.ts';
import type { StatusReply } from '../../../include/rpc.ts';
import { ignoreRequestError } from '../../base/errors.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import { hexId } from '../printers/printer.ts';
import { ProgressLine, progressBar } from './progress-line.ts';
import type { Terminal } from './terminal.ts';

const POLL_MS = 200;

/** Waits until the members in `ids` that are to become voters are promoted or removed. */
export async function awaitVoters(
  client: Client,
  terminal: Terminal,
  ids: readonly number[],
): Promise<void> {
  const line = new ProgressLine(terminal);
  await showJoining(client, line, ids);
  line.show(ids.map((id) => `member ${hexId(id)} is in the cluster`).join('; '));
  line.end();
}

/** On a TTY, shows this member's progress until it votes, is stopped or a request fails. */
export async function showOwnJoining(
  client: Client,
  terminal: Terminal,
  id: number,
  stopped: AbortSignal,
): Promise<void> {
  const line = new ProgressLine(terminal);
  if (!line.isTty) return;
  await showJoining(client, line, [id], stopped).catch(ignoreRequestError);
  line.end();
}

async function showJoining(
  client: Client,
  line: ProgressLine,
  ids: readonly number[],
  stopped?: AbortSignal,
): Promise<void> {
  while (stopped?.aborted !== true) {
    const { members } = await client.members();
    const joining = members.filter((member) => {
      return ids.includes(member.id) && member.isLearner && member.goal === MemberGoal.Voter;
    });
    if (joining.length === 0) return;
    const leader = await leaderStatus(client, members).catch(ignoreRequestError);
    line.show(joining.map((member) => describe(member, leader)).join('; '));
    await pause(POLL_MS);
  }
}

/** Describes a member's catch-up progress as the leader sees it. */
export function describe({ id }: Member, leader: StatusReply | undefined): string {
  const label = `member ${hexId(id)}`;
  const peer = leader?.peers.find((one) => one.id === id);
  if (leader === undefined || peer === undefined) return `${label}: no leader`;
  if (!peer.isOnline) return `${label}: not started`;
  if (peer.snapshotSizeBytes > 0) {
    return `${label}: snapshot ${progressBar(peer.snapshotSentBytes, peer.snapshotSizeBytes)}`;
  }
  return `${label}: ${Math.max(0, leader.lastIndex - peer.matchIndex)} entries behind`;
}

/** Returns the leader's status, or undefined if there is no leader. */
async function leaderStatus(
  client: Client,
  members: readonly Member[],
): Promise<StatusReply | undefined> {
  const status = await client.status();
  const leader = members.find(({ id }) => id === status.leader);
  return leader && client.status({ endpoint: formatEndpoint(leader.address, leader.port) });
}
