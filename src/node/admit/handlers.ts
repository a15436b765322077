/**
 * Starts reads, and takes the writes and reads of the member's own process, which have no
 * connection. A client's request comes through dispatch.ts.
 *
 * Every member serves reads: linearizable ones after a ReadIndex round, serializable ones at once.
 * Lease keep-alive and time-to-live requests are linearizable reads that only the leader serves.
 */

import { type LogIndex, READS_WAITING_MAX, Role } from '../../../include/node.ts';
import { type Command, ErrorCode, FrameType, type OnceCommand } from '../../../include/rpc.ts';
import { countServed } from '../../base/served-count.ts';
import { Cell, isHold } from '../../model/admission-table.ts';
import { isHealthProbe } from '../../model/health-probe.ts';
import type { Member } from '../member/member.ts';
import type { ReadRequest } from '../read/read-index-queue.ts';
import type { Responder } from '../respond/responder.ts';
import { verdictOf } from '../standing/member-state.ts';
import { checkCommon, checkWrite } from './checks.ts';
import { isLocal, kindOfRead, kindOfWrite } from './request-kind.ts';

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
  const invalid = checkCommon(member, responder, command);
  if (invalid !== 0) return responder.reject(id, invalid, undefined);
  const verdict = verdictOf(member.facts, kindOfWrite(command), true);
  if (typeof verdict === 'object') return responder.reject(id, verdict.code, verdict.detail);
  const rejection = checkWrite(member, responder, command);
  if (rejection !== 0) responder.reject(id, rejection, undefined);
  else if (member.raft.role !== Role.Leader) member.redirect(responder, id);
  else member.writes.queue.add(responder, id, data, command);
}

/** Checks a read that this member can serve, and starts it. */
export function handleRead(
  member: Member,
  responder: Responder,
  id: number,
  request: ReadRequest,
): void {
  const verdict = verdictOf(member.facts, kindOfRead(request), true);
  const rejection = checkCommon(member, responder, request);
  if (rejection !== 0) responder.reject(id, rejection, undefined);
  else if (verdict === Cell.Serve) startRead(member, responder, id, request);
  else if (!isHold(verdict)) responder.reject(id, verdict.code, verdict.detail);
  else
    member.cluster.standing.hold(responder, id, () => handleRead(member, responder, id, request));
}

/**
 * Serves an admitted read: at once if it may be stale, otherwise once the leader is confirmed.
 *
 * @param confirmedIndex the read index, if the member that forwards the read has confirmed it
 * @param listsAlarmsEarly false if the caller takes a list of alarms as proof that the store has
 *   every acknowledged write
 */
export function startRead(
  member: Member,
  responder: Responder,
  id: number,
  request: ReadRequest,
  confirmedIndex?: LogIndex,
  listsAlarmsEarly = false,
): void {
  const { term } = member.raft;
  if (readsClientData(request)) countServed();
  if (isLocal(request)) {
    const receivedMs = member.latency.beginLocal(request);
    member.readServer.serveLocal({ responder, id, request, term, receivedMs });
  } else if (member.reads.count >= READS_WAITING_MAX) {
    responder.reject(id, ErrorCode.TooManyRequests, undefined);
  } else {
    const { type } = request;
    const isEarly =
      type === FrameType.LeaseKeepAlive || (type === FrameType.AlarmList && listsAlarmsEarly);
    const receivedMs = member.options.clock.nowMs();
    const read = { responder, id, request, term, receivedMs, isEarly };
    if (confirmedIndex === undefined) member.reads.add(read);
    else member.reads.addConfirmed(read, confirmedIndex);
    member.schedulePump();
  }
}

/** An idle member still serves its probes and its member list. */
function readsClientData(request: ReadRequest): boolean {
  if (request.type === FrameType.MemberList) return false;
  return request.type !== FrameType.Range || !isHealthProbe(request.body);
}
