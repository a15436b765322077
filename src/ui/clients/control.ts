/** Disconnects, blocks and unblocks clients on all members. */

import type {
  ClientControlRequest,
  ClientControlResult,
  MissingMember,
} from '../../../include/clients.ts';
import { sendPut } from '../api-client.ts';
import { nodeName } from '../member-names.ts';

/** The clients of a user, an address or a connection. */
export type Target = Pick<ClientControlRequest, 'by' | 'name'>;

/** Names the members that did not respond; empty if all did. */
export function describeMissing(missing: readonly MissingMember[]): string {
  return missing
    .map(({ nodeId, reason }) => `${nodeName(nodeId)} is left out: ${reason}.`)
    .join(' ');
}

/** @param seconds the duration of a block @throws Error unless every member has done it */
export async function control(
  action: ClientControlRequest['action'],
  target: Target,
  seconds = 0,
): Promise<void> {
  const query = new URLSearchParams({ action, ...target, seconds: String(seconds) });
  const { missing } = await sendPut<ClientControlResult>(`callers?${query}`);
  if (missing.length > 0) throw new Error(`${describeMissing(missing)} Repeat this later.`);
}
