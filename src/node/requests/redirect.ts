/** Responses for requests that this member cannot serve: a redirect, or an explanatory error. */

import type { MemberRecord, NodeId } from '../../../include/node.ts';
import { ERRORS, ErrorCode } from '../../../include/rpc.ts';
import type { Transport } from '../peers/transport.ts';
import type { Asker } from './asker.ts';

/** Returns the text of an error, followed by the members that this one cannot reach. */
export function explain(code: ErrorCode, transport: Transport): string {
  const unreached = transport
    .peers()
    .filter((peer) => !peer.isOnline)
    .map((peer) => `node ${peer.id} (${peer.address}:${peer.port})`);
  const text = ERRORS.get(code)?.text ?? '';
  return unreached.length === 0 ? text : `${text}: not reached: ${unreached.join(', ')}`;
}

/** What `redirect` needs from its member. */
export type Surroundings = {
  /** Returns a member's record. */
  readonly record: (id: NodeId) => MemberRecord | undefined;
  readonly transport: Transport;
};

/**
 * Redirects a client to the leader, or rejects the request with NoLeader. A leader that cannot
 * serve the request also returns NoLeader, because it is about to be replaced.
 */
export function redirect(
  asker: Asker,
  id: number,
  { self, leader }: { readonly self: NodeId; readonly leader: NodeId },
  { record, transport }: Surroundings,
): void {
  const there = record(leader);
  if (there === undefined || there.id === self) {
    asker.refuse(id, ErrorCode.NoLeader, explain(ErrorCode.NoLeader, transport));
  } else {
    const { address, port } = there;
    asker.redirect(id, { leaderId: there.id, address, port });
  }
}
