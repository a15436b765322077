/**
 * The handlers of client requests. Their admission checks are in checks.ts.
 *
 * The leader appends writes to its log; other members redirect the client to the leader. Every
 * member serves reads: linearizable ones after a ReadIndex round, serializable ones at once. Lease
 * keep-alive and time-to-live requests are linearizable reads that only the leader serves.
 */

import { type AuthQuery, OpKind, type TxnOp } from '../../../include/kvstore.ts';
import type { LogLevel } from '../../../include/log.ts';
import type { NodeStatus } from '../../../include/node.ts';
import {
  type Command,
  FrameType,
  type KvorumError,
  type MemberChangeRequest,
  type OnceCommand,
} from '../../../include/rpc.ts';
import { reportAlarms } from '../../base/alarms.ts';
import { isHealthProbe } from '../../base/health-probe.ts';
import { clientFamilies } from '../clients/client-families.ts';
import type { Member } from '../member/member.ts';
import { memberFamilies } from '../metrics/member-families.ts';
import * as core from '../raft/raft.ts';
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
  if (isLinearizable) {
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

/** Lists sessions from local state, without a ReadIndex round. */
export function handleSessionList(
  member: Member,
  responder: Responder,
  id: number,
  from: number,
): void {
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
  const { store } = member;
  const result = store.auth.runQuery(responder.principal, query);
  if (typeof result === 'number') return responder.reject(id, result, undefined);
  const body = { ...member.header(store.revision()), ...result };
  responder.respond(id, { type: FrameType.AuthQuery, body });
}

/** Defragments this member's store, and responds when that has finished. */
export function handleDefragment(member: Member, responder: Responder, id: number): void {
  member.background.defragmenter.request().then(
    (result) => {
      const body = { ...member.header(member.store.revision()), ...result };
      responder.respond(id, { type: FrameType.Defragment, body });
    },
    ({ code, message }: KvorumError) => responder.reject(id, code, message),
  );
}

/** Serves a Status request. */
export function handleStatus(member: Member, responder: Responder, id: number): void {
  responder.respond(id, { type: FrameType.Status, body: statusOf(member) });
}

/** Serves a Metrics request. */
export function handleMetrics(member: Member, responder: Responder, id: number): void {
  const families = [
    ...memberFamilies(member, statusOf(member)),
    ...clientFamilies(member.clients, member.options.limits.limitLabels),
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
  member.cluster.transfers.begin(responder, id, target);
  member.cluster.priority.holdLeader(target);
  member.schedulePump();
}

/** Starts a membership change. */
export function handleMemberChange(
  member: Member,
  responder: Responder,
  id: number,
  request: MemberChangeRequest,
): void {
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
