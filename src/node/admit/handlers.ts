/**
 * The two ways into a member: a write and a read. Their admission checks are in checks.ts.
 *
 * The leader appends writes to its log; other members redirect the client to the leader. Every
 * member serves reads: linearizable ones after a ReadIndex round, serializable ones at once. Lease
 * keep-alive and time-to-live requests are linearizable reads that only the leader serves.
 */

import { OpKind, type TxnOp } from '../../../include/kvstore.ts';
import { type Command, FrameType, type OnceCommand } from '../../../include/rpc.ts';
import { isHealthProbe } from '../../base/health-probe.ts';
import { countServed } from '../../base/served-count.ts';
import type { Member } from '../member/member.ts';
import type { ReadRequest } from '../read/read-index-queue.ts';
import type { Responder } from '../respond/responder.ts';
import { checkRead, checkWrite, rejectWhileInstalling, turnAway } from './checks.ts';

/**
 * Proposes a write.
 *
 * @param data the encoding of `command` as entry data; the log takes ownership of it
 */
export function handleWrite(
  member: Member,
  responder: Responder,
  id: number,
  data: Buffer,
  command: Command | OnceCommand,
): void {
  const verdict = checkWrite(member, responder, command);
  if (verdict !== 0) return turnAway(member, responder, id, verdict);
  member.writes.queue.add(responder, id, data, command);
}

/** Serves a read: at once if it may be stale, otherwise after a ReadIndex round. */
export function handleRead(
  member: Member,
  responder: Responder,
  id: number,
  request: ReadRequest,
): void {
  const isLinearizable = !isLocal(request);
  const verdict = checkRead(member, responder, request, isLinearizable);
  if (verdict !== 0) return turnAway(member, responder, id, verdict);
  const { raft } = member;
  const { standing } = member.cluster;
  const isClientRead = readsClientData(request);
  if (isClientRead) countServed();
  const isHeld = standing.isBehind && isClientRead && !member.isCorrupt;
  if ((isLinearizable || isHeld) && member.snapshotWait.isLong) {
    member.snapshotWait.reject(responder, id);
  } else if (isLinearizable) {
    const receivedMs = member.options.clock.nowMs();
    member.reads.add({ responder, id, request, term: raft.term, receivedMs });
    member.schedulePump();
  } else if (isHeld) {
    standing.hold(responder, id, () => handleRead(member, responder, id, request));
  } else if (member.isInstalling) {
    rejectWhileInstalling(responder, id);
  } else {
    const receivedMs = member.latency.beginLocal(request);
    member.readServer.serveLocal({ responder, id, request, term: raft.term, receivedMs });
  }
}

/** Returns whether a read may be served at once from local, possibly stale, state. */
function isLocal(request: ReadRequest): boolean {
  if (request.type === FrameType.Range) return request.body.serializable;
  if (request.type === FrameType.MemberList) return request.body.serializable;
  if (request.type === FrameType.Usage) return true;
  if (request.type === FrameType.V2Read) return !request.body.isLinearizable;
  if (request.type !== FrameType.Txn) return false;
  const ops = [...request.body.success, ...request.body.failure];
  const isStaleAllowed = (op: TxnOp): boolean =>
    op.kind === OpKind.Range && op.request.serializable;
  return ops.length > 0 && ops.every(isStaleAllowed);
}

/**
 * Returns whether a local read could mislead a client if this member is behind. The member list and
 * the liveness probe must work then too, because a restart would not help it to catch up.
 */
function readsClientData(request: ReadRequest): boolean {
  if (request.type === FrameType.MemberList) return false;
  return request.type !== FrameType.Range || !isHealthProbe(request.body);
}
