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
  type KvorumError,
  type MemberChangeRequest,
  type OnceCommand,
  type Request,
} from '../../../include/rpc.ts';
import { reportAlarms } from '../../base/alarms.ts';
import { isHealthProbe } from '../../base/health-probe.ts';
import { authorize } from '../../kvstore/auth/check-access.ts';
import { checkRequest } from '../../kvstore/writes/check-request.ts';
import type { Member } from '../member/member.ts';
import { memberFamilies } from '../metrics/member-families.ts';
import * as core from '../raft/raft.ts';
import type { ReadRequest } from '../read/read-index-queue.ts';
import type { Responder } from '../respond/responder.ts';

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
  if (member.isStopped) return responder.reject(id, ErrorCode.Stopped, undefined);
  const { limits } = member.options;
  const rejection = checkRequest(command, limits);
  if (rejection !== 0) return responder.reject(id, rejection, undefined);
  if (isAnonymous(member, responder)) return responder.reject(id, ErrorCode.UserEmpty, undefined);
  const corruption = member.checkIntact(command);
  if (corruption !== 0) return responder.reject(id, corruption, undefined);
  if (member.raft.role !== Role.Leader) return member.redirect(responder, id);
  if (limits !== LIMITS && !member.writes.versions.admitsVersion(LARGER_REQUESTS_VERSION)) {
    const early = checkRequest(command);
    if (early !== 0) return responder.reject(id, early, undefined);
  }
  if (command.type === FrameType.Downgrade) {
    const early = member.writes.versions.checkDowngrade(command.body);
    if (early !== 0) return responder.reject(id, early, undefined);
  }
  // Permissions are checked at apply time. This check keeps invalid users from filling the log.
  const denial = member.store.auth.checkUser(responder.principal);
  if (denial !== 0) return responder.reject(id, denial, undefined);
  if (isOverloaded(member)) {
    // A full disk causes overload, and its error names the remedy.
    const code = member.background.fitness.admit(command, 0) || ErrorCode.TooManyRequests;
    return responder.reject(id, code, undefined);
  }
  member.writes.queue.add(responder, id, data, command);
}

/**
 * Returns true if authentication is enabled and the caller is anonymous or an unknown user. Such a
 * caller learns nothing, not even the leader. A user that a gateway vouches for is exempt, because
 * another member may already know that user.
 */
export function isAnonymous({ store: { auth } }: Member, { principal }: Responder): boolean {
  if (!auth.status().isEnabled || principal === CLUSTER) return false;
  return (
    principal === undefined || (!principal.isVouchedFor && auth.user(principal.user) === undefined)
  );
}

/** Rejects a request that the locally known permissions deny. Returns whether it did. */
export function rejectIfDenied(
  member: Member,
  responder: Responder,
  id: number,
  request: Request,
): boolean {
  const { auth } = member.store;
  if (!auth.status().isEnabled || request.type === FrameType.As) return false;
  const rejection = isAnonymous(member, responder)
    ? ErrorCode.UserEmpty
    : authorize(auth, responder.principal, request);
  if (rejection !== 0) responder.reject(id, rejection, undefined);
  return rejection !== 0;
}

/** Returns whether the member is so overloaded that another write would only time out. */
function isOverloaded({ applying, writes, isWriteOverdue }: Member): boolean {
  return (
    isWriteOverdue ||
    writes.proposals.count >= WRITES_WAITING_MAX ||
    applying.applier.backlog >= APPLY_BACKLOG_MAX
  );
}

/** Serves a read: at once if it may be stale, otherwise after a ReadIndex round. */
export function handleRead(
  member: Member,
  responder: Responder,
  id: number,
  request: ReadRequest,
): void {
  if (member.isStopped) return responder.reject(id, ErrorCode.Stopped, undefined);
  const rejection = checkRequest(request, member.options.limits);
  if (rejection !== 0) return responder.reject(id, rejection, undefined);
  if (isAnonymous(member, responder)) return responder.reject(id, ErrorCode.UserEmpty, undefined);
  const { raft } = member;
  const needsLeader =
    request.type === FrameType.LeaseKeepAlive || request.type === FrameType.LeaseTimeToLive;
  if (needsLeader && raft.role !== Role.Leader) return member.redirect(responder, id);
  if (!isLocal(request)) {
    // This member accepts no more entries, so it would never reach the read index.
    if (raft.isContradicted) return responder.reject(id, ErrorCode.CorruptCluster, undefined);
    if (member.reads.count >= READS_WAITING_MAX) {
      return responder.reject(id, ErrorCode.TooManyRequests, undefined);
    }
    const receivedMs = member.options.clock.nowMs();
    member.reads.add({ responder, id, request, term: raft.term, receivedMs });
    member.schedulePump();
  } else if (member.cluster.standing.isBehind && readsClientData(request)) {
    member.cluster.standing.hold(responder, id, () => handleRead(member, responder, id, request));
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

/** Lists all leases from local state, without a ReadIndex round. */
export function handleLeaseList(member: Member, responder: Responder, id: number): void {
  if (member.isStopped) return responder.reject(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return rejectWhileInstalling(responder, id);
  member.readServer.serveLeaseList(responder, id);
}

/** Lists sessions from local state, without a ReadIndex round. */
export function handleSessionList(
  member: Member,
  responder: Responder,
  id: number,
  from: number,
): void {
  if (member.isStopped) return responder.reject(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return rejectWhileInstalling(responder, id);
  const { store } = member;
  const body = { ...member.header(store.revision()), ...store.listSessions(from) };
  responder.respond(id, { type: FrameType.SessionList, body });
}

/** Serves a query about users and roles from local state. */
export function handleAuthQuery(
  member: Member,
  responder: Responder,
  id: number,
  query: AuthQuery,
): void {
  if (member.isStopped) return responder.reject(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return rejectWhileInstalling(responder, id);
  const { store } = member;
  const result = store.auth.runQuery(responder.principal, query);
  if (typeof result === 'number') return responder.reject(id, result, undefined);
  const body = { ...member.header(store.revision()), ...result };
  responder.respond(id, { type: FrameType.AuthAsk, body });
}

/** Hashes this member's key-value history (HashKV). */
export function handleHashKv(
  member: Member,
  responder: Responder,
  id: number,
  revision: number,
): void {
  if (member.isStopped) return responder.reject(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return rejectWhileInstalling(responder, id);
  member.readServer.serveHash(responder, id, revision);
}

/** Defragments this member's store, and responds when that has finished. */
export function handleDefragment(member: Member, responder: Responder, id: number): void {
  if (member.isStopped) return responder.reject(id, ErrorCode.Stopped, undefined);
  if (member.isInstalling) return rejectWhileInstalling(responder, id);
  member.background.defragmenter.request().then(
    (result) => {
      const body = { ...member.header(member.store.revision()), ...result };
      responder.respond(id, { type: FrameType.Defragment, body });
    },
    ({ code, message }: KvorumError) => responder.reject(id, code, message),
  );
}

/** Rejects a request because the store is unavailable while a snapshot is being installed. */
export function rejectWhileInstalling(responder: Responder, id: number): void {
  responder.reject(
    id,
    ErrorCode.TooManyRequests,
    'kvorum: a snapshot is being installed; retry the request',
  );
}

/** Serves a Status request. */
export function handleStatus(member: Member, responder: Responder, id: number): void {
  if (member.isInstalling) return rejectWhileInstalling(responder, id);
  responder.respond(id, { type: FrameType.Status, body: statusOf(member) });
}

/** Serves a Metrics request. */
export function handleMetrics(member: Member, responder: Responder, id: number): void {
  if (member.isInstalling) return rejectWhileInstalling(responder, id);
  const families = [
    ...memberFamilies(member, statusOf(member)),
    ...member.options.collectExternalMetrics(),
  ];
  const body = { ...member.header(member.store.revision()), families };
  responder.respond(id, { type: FrameType.Metrics, body });
}

/** Sets this member's log level. */
export function handleLogLevel(
  member: Member,
  responder: Responder,
  id: number,
  level: LogLevel,
): void {
  const { log } = member.options;
  log.setLevel(level);
  log.warn('log level set', { to: level });
  responder.respond(id, { type: FrameType.LogLevel, body: member.header(member.store.revision()) });
}

/** Responds with this member's most recent log events. */
export function handleLogTail(member: Member, responder: Responder, id: number): void {
  const body = { ...member.header(member.store.revision()), ...member.options.log.tail() };
  responder.respond(id, { type: FrameType.LogTail, body });
}

/** Starts a leadership transfer. */
export function handleMoveLeader(
  member: Member,
  responder: Responder,
  id: number,
  target: number,
): void {
  if (member.isStopped) return responder.reject(id, ErrorCode.Stopped, undefined);
  member.cluster.transfers.begin(responder, id, target);
  member.schedulePump();
}

/** Starts a membership change. */
export function handleMemberChange(
  member: Member,
  responder: Responder,
  id: number,
  request: MemberChangeRequest,
): void {
  if (member.isStopped) return responder.reject(id, ErrorCode.Stopped, undefined);
  member.cluster.membership.change(responder, id, request);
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
    quotaBytes: options.maintenance.quotaBytes,
    ...reportAlarms(member.background.maintenance.alarms),
    peers: options.transport.peers(),
  };
}
