/**
 * What clients may ask of a member, and what is refused before it costs anything.
 *
 * Writes go into the leader's log; elsewhere the client is pointed at the leader. Reads are
 * answered by every member: linearizable ones after a read index, serializable ones at once. What
 * concerns the time of a lease is a linearizable read that only the leader answers.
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
 * @param data the entry's data, of which `command` is the decoded form; owned by the log from here
 * on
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
  // Alarms are disarmed all the same: where all members are corrupt, nobody else could.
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
  // What he may do is looked at when it is applied. Who may do nothing fills no log.
  const denial = member.store.auth.checkUser(asker.who);
  if (denial !== 0) return asker.refuse(id, denial, undefined);
  const shortage = member.serving.fitness.admit(command, data.length);
  if (shortage !== 0) return asker.refuse(id, shortage, undefined);
  if (isFull(member)) return asker.refuse(id, ErrorCode.TooManyRequests, undefined);
  const write = completeWrite(member, { data, command });
  // It does not know yet what time it is: for the moment that its first entry takes.
  if (write === undefined) return asker.refuse(id, ErrorCode.NoLeader, undefined);
  member.proposer.proposeFor(asker, id, write.data, write.command);
}

/**
 * Whether nobody asks where one has to be somebody: told nothing, not even who leads. Nobody is
 * also whose name is no user's. Of whom a gateway names, another member may know more.
 */
export function isNobody({ store: { auth } }: Member, { who }: Asker): boolean {
  if (!auth.status().isEnabled || who === CLUSTER) return false;
  return who === undefined || (!who.isVouchedFor && auth.user(who.user) === undefined);
}

/** Refuses at once what somebody may not ask, as this member knows his rights. */
export function isRefused(member: Member, asker: Asker, id: number, request: Request): boolean {
  const { auth } = member.store;
  if (!auth.status().isEnabled || request.type === FrameType.As) return false;
  const refusal = isNobody(member, asker)
    ? ErrorCode.UserEmpty
    : checkAccess(auth, asker.who, request);
  if (refusal !== 0) asker.refuse(id, refusal, undefined);
  return refusal !== 0;
}

/** Whether so much waits already that a write would only wait as well, and be given up. */
function isFull({ serving, proposals, isLate }: Member): boolean {
  return isLate || proposals.count >= WRITES_WAITING_MAX || serving.backlog >= APPLY_BACKLOG_MAX;
}

/** Reads from the state, after a read index unless it may be stale. */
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
    // It takes no entries any more: what it would have to wait for never comes.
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

/** Whether a read may be answered from this member's state at once, maybe stale. */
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

/** Names all leases that this member knows of, at once. */
export function requestLeaseList(member: Member, asker: Asker, id: number): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  member.serving.answerLeaseList(asker, id);
}

/** Names sessions that this member knows of, at once. */
export function requestSessionList(member: Member, asker: Asker, id: number, from: number): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  const { store } = member;
  const body = { ...member.header(store.revision()), ...store.listSessions(from) };
  asker.answer(id, { type: FrameType.SessionList, body });
}

/** Says what this member knows of users and roles. */
export function requestAuth(member: Member, asker: Asker, id: number, query: AuthQuery): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  const { store } = member;
  const answer = store.auth.ask(asker.who, query);
  if (typeof answer === 'number') return asker.refuse(id, answer, undefined);
  const body = { ...member.header(store.revision()), ...answer };
  asker.answer(id, { type: FrameType.AuthAsk, body });
}

/** Hashes the history of keys that this member has. */
export function requestHash(member: Member, asker: Asker, id: number, revision: number): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  member.serving.answerHash(asker, id, revision);
}

/** The store is being swapped: it answers nothing until then. */
export function refuseWhileInstalling(asker: Asker, id: number): void {
  asker.refuse(id, ErrorCode.TooManyRequests, 'kvorum: a snapshot is being installed: ask again');
}

/** Says how this member is. */
export function requestStatus(member: Member, asker: Asker, id: number): void {
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  asker.answer(id, { type: FrameType.Status, body: statusOf(member) });
}

/** Says what this member measures about itself. */
export function requestMetrics(member: Member, asker: Asker, id: number): void {
  if (member.isInstalling) return refuseWhileInstalling(asker, id);
  const families = [...memberFamilies(member, statusOf(member)), ...member.options.measureOthers()];
  const body = { ...member.header(member.store.revision()), families };
  asker.answer(id, { type: FrameType.Metrics, body });
}

/** Sets how much this member logs. */
export function requestLogLevel(member: Member, asker: Asker, id: number, level: LogLevel): void {
  const { log } = member.options;
  log.setLevel(level);
  log.warn('log level set', { to: level });
  asker.answer(id, { type: FrameType.LogLevel, body: member.header(member.store.revision()) });
}

/** Says what this member has logged last. */
export function requestLogTail(member: Member, asker: Asker, id: number): void {
  const body = { ...member.header(member.store.revision()), ...member.options.log.tail() };
  asker.answer(id, { type: FrameType.LogTail, body });
}

/** Hands leadership over. */
export function requestMoveLeader(member: Member, asker: Asker, id: number, target: number): void {
  if (member.isStopped) return asker.refuse(id, ErrorCode.Stopped, undefined);
  member.transfers.begin(asker, id, target);
  member.schedulePump();
}

/** Changes who the members are. */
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

/** How this member is. */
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
    alarms: member.serving.alarms,
    peers: options.transport.peers(),
  };
}
