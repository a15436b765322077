/**
 * The handlers of client requests, with the checks that reject a request before it costs anything.
 *
 * The leader appends writes to its log; other members redirect the client to the leader. Every
 * member serves reads: linearizable ones after a ReadIndex round, serializable ones at once. Lease
 * keep-alive and time-to-live requests are linearizable reads that only the leader serves.
 */

import { type AuthQuery, CLUSTER, OpKind, type TxnOp } from '../../../include/kvstore.ts';
import { LARGER_REQUESTS_VERSION, LIMITS } from '../../../include/limits.ts';
import type { LogLevel } from '../../../include/log.ts';
import {
  APPLY_BACKLOG_MAX,
  type NodeStatus,
  READS_WAITING_MAX,
  Role,
  WRITES_WAITING_MAX,
} from '../../../include/node.ts';
import {
  type Command,
  ErrorCode,
  FrameType,
  type MemberChangeRequest,
  type OnceCommand,
  type Request,
} from '../../../include/rpc.ts';
import { reportAlarms } from '../../alarms.ts';
import { checkAccess } from '../../kvstore/auth/check-access.ts';
import { checkRequest } from '../../kvstore/writes/check-request.ts';
import type { Member } from '../member/member.ts';
import * as core from '../raft/raft.ts';
import type { Asker } from '../requests/asker.ts';
import type { ReadRequest } from '../requests/reads.ts';
import { completeWrite } from './complete-write.ts';
import { memberFamilies } from './metric-families.ts';

/**
 * Proposes a write.
 *
 * @param data the encoding of `command` as entry data; the log takes ownership of it
 */
export function requestWrite(
  member: Member,
  asker: Asker,
  id: number,
  data: Buffer,
  command: Command | OnceCommand,
): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  const { limits } = member.options;
  const refusal = checkRequest(command, limits);
  if (refusal !== 0) return asker.refuse(id, refusal, undefined);
  if (isNobody(member, asker)) return asker.refuse(id, ErrorCode.UserEmpty, undefined);
  // Alarms can still be disarmed: if all members are corrupt, no other member could do it.
  if (member.serving.isCorrupt && command.type !== FrameType.AlarmSet) {
    return asker.refuse(id, ErrorCode.CorruptCluster, undefined);
  }
  if (member.raft.role !== Role.Leader) return member.redirect(asker, id);
  if (limits !== LIMITS && !member.serving.versions.admitsVersion(LARGER_REQUESTS_VERSION)) {
    const early = checkRequest(command);
    if (early !== 0) return asker.refuse(id, early, undefined);
  }
  if (command.type === FrameType.Downgrade) {
    const early = member.serving.versions.refusalOf(command.body);
    if (early !== 0) return asker.refuse(id, early, undefined);
  }
  // Permissions are checked at apply time. This check keeps invalid users from filling the log.
  const denial = member.store.auth.checkUser(asker.who);
  if (denial !== 0) return asker.refuse(id, denial, undefined);
  const shortage = member.serving.fitness.admit(command, data.length);
  if (shortage !== 0) return asker.refuse(id, shortage, undefined);
  if (isFull(member)) return asker.refuse(id, ErrorCode.TooManyRequests, undefined);
  const write = completeWrite(member, { data, command });
  // A new leader does not know the v2 time until it has applied the first entry of its term.
  if (write === undefined) return asker.refuse(id, ErrorCode.NoLeader, undefined);
  member.proposer.proposeFor(asker, id, write.data, write.command);
}

/**
 * Returns true if authentication is enabled and the caller is anonymous or an unknown user. Such a
 * caller learns nothing, not even the leader. A user that a gateway vouches for is exempt, because
 * another member may already know that user.
 */
export function isNobody({ store: { auth } }: Member, { who }: Asker): boolean {
  if (!auth.status().isEnabled || who === CLUSTER) return false;
  return who === undefined || (!who.isVouchedFor && auth.user(who.user) === undefined);
}

/** Rejects a request that the locally known permissions deny. Returns whether it did. */
export function isRefused(member: Member, asker: Asker, id: number, request: Request): boolean {
  const { auth } = member.store;
  if (!auth.status().isEnabled || request.type === FrameType.As) return false;
  const refusal = isNobody(member, asker)
    ? ErrorCode.UserEmpty
    : checkAccess(auth, asker.who, request);
  if (refusal !== 0) asker.refuse(id, refusal, undefined);
  return refusal !== 0;
}

/** Returns whether the member is so overloaded that another write would only time out. */
function isFull({ serving, proposals, isLate }: Member): boolean {
  return isLate || proposals.count >= WRITES_WAITING_MAX || serving.backlog >= APPLY_BACKLOG_MAX;
}

/** Serves a read: at once if it may be stale, otherwise after a ReadIndex round. */
export function requestRead(member: Member, asker: Asker, id: number, request: ReadRequest): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  const refusal = checkRequest(request, member.options.limits);
  if (refusal !== 0) return asker.refuse(id, refusal, undefined);
  if (isNobody(member, asker)) return asker.refuse(id, ErrorCode.UserEmpty, undefined);
  const { raft } = member;
  const isOfLeader =
    request.type === FrameType.LeaseKeepAlive || request.type === FrameType.LeaseTimeToLive;
  if (isOfLeader && raft.role !== Role.Leader) return member.redirect(asker, id);
  if (!isLocal(request)) {
    // This member accepts no more entries, so it would never reach the read index.
    if (raft.isContradicted) return asker.refuse(id, ErrorCode.CorruptCluster, undefined);
    if (member.reads.count >= READS_WAITING_MAX) {
      return asker.refuse(id, ErrorCode.TooManyRequests, undefined);
    }
    const receivedMs = member.options.clock.nowMs();
    member.reads.add({ asker, id, request, term: raft.term, receivedMs });
    member.schedulePump();
  } else if (member.isInstalling) {
    refuseWhileInstalling(asker, id);
  } else {
    const receivedMs = member.times.beginLocal(request);
    member.serving.answerRead({ asker, id, request, term: raft.term, receivedMs });
  }
}

/** Returns whether a read may be served at once from local, possibly stale, state. */
function isLocal(request: ReadRequest): boolean {
  if (request.type === FrameType.Range) return request.body.serializable;
  if (request.type === FrameType.MemberList) return request.body.serializable;
  if (request.type === FrameType.V2Read) return !request.body.isLinearizable;
  if (request.type !== FrameType.Txn) return false;
  const ops = [...request.body.success, ...request.body.failure];
  const isStaleAllowed = (op: TxnOp): boolean =>
    op.kind === OpKind.Range && op.request.serializable;
  return ops.length > 0 && ops.every(isStaleAllowed);
}

/** Lists all leases from local state, without a ReadIndex round. */
export function requestLeaseList(member: Member, asker: Asker, id: number): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  member.serving.answerLeaseList(asker, id);
}

/** Lists sessions from local state, without a ReadIndex round. */
export function requestSessionList(member: Member, asker: Asker, id: number, from: number): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  const { store } = member;
  const body = { ...member.header(store.revision()), ...store.listSessions(from) };
  asker.answer(id, { type: FrameType.SessionList, body });
}

/** Serves a query about users and roles from local state. */
export function requestAuth(member: Member, asker: Asker, id: number, query: AuthQuery): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  const { store } = member;
  const answer = store.auth.ask(asker.who, query);
  if (typeof answer === 'number') return asker.refuse(id, answer, undefined);
  const body = { ...member.header(store.revision()), ...answer };
  asker.answer(id, { type: FrameType.AuthAsk, body });
}

/** Hashes this member's key-value history (HashKV). */
export function requestHash(member: Member, asker: Asker, id: number, revision: number): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  member.serving.answerHash(asker, id, revision);
}

/** Rejects a request because the store is unavailable while a snapshot is being installed. */
export function refuseWhileInstalling(asker: Asker, id: number): void {
  asker.refuse(id, ErrorCode.TooManyRequests, 'kvorum: a snapshot is being installed: ask again');
}

/** Serves a Status request. */
export function requestStatus(member: Member, asker: Asker, id: number): void {
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  asker.answer(id, { type: FrameType.Status, body: statusOf(member) });
}

/** Serves a Metrics request. */
export function requestMetrics(member: Member, asker: Asker, id: number): void {
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  const families = [...memberFamilies(member, statusOf(member)), ...member.options.measureOthers()];
  const body = { ...member.header(member.store.revision()), families };
  asker.answer(id, { type: FrameType.Metrics, body });
}

/** Sets this member's log level. */
export function requestLogLevel(member: Member, asker: Asker, id: number, level: LogLevel): void {
  const { log } = member.options;
  log.setLevel(level);
  log.warn('log level set', { to: level });
  asker.answer(id, { type: FrameType.LogLevel, body: member.header(member.store.revision()) });
}

/** Responds with this member's most recent log events. */
export function requestLogTail(member: Member, asker: Asker, id: number): void {
  const body = { ...member.header(member.store.revision()), ...member.options.log.tail() };
  asker.answer(id, { type: FrameType.LogTail, body });
}

/** Starts a leadership transfer. */
export function requestMoveLeader(member: Member, asker: Asker, id: number, target: number): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  member.transfers.begin(asker, id, target);
  member.schedulePump();
}

/** Starts a membership change. */
export function requestMemberChange(
  member: Member,
  asker: Asker,
  id: number,
  request: MemberChangeRequest,
): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  member.membership.change(asker, id, request);
  member.schedulePump();
}

/** Returns this member's status. */
export function statusOf(member: Member): NodeStatus {
  const { options, raft, store } = member;
  const status = core.raftStatus(raft);
  return {
    clusterId: options.clusterId,
    nodeId: raft.id,
    version: options.version,
    protocolVersion: options.protocolVersion,
    clusterVersion: store.clusterVersion(),
    role: status.role,
    isLearner: status.isLearner,
    leader: status.leader,
    term: status.term,
    lastIndex: status.lastIndex,
    commitIndex: status.commitIndex,
    appliedIndex: store.applied().index,
    revision: store.revision(),
    compactRevision: Math.max(0, store.compactRevision()),
    ...store.size(),
    quotaBytes: options.upkeep.quotaBytes,
    ...reportAlarms(member.serving.alarms),
    peers: options.transport.peers(),
  };
}
