/**
 * Formats a request for the audit log (include/audit.ts) as JSON object members, each preceded by a
 * comma.
 */

import {
  AuthAction,
  type AuthRequest,
  type KeySpan,
  OpKind,
  type TxnOp,
  type TxnRequest,
  V2Method,
} from '../../../include/kvstore.ts';
import { type Command, FrameType, type OwnRequest, type Reply } from '../../../include/rpc.ts';
import type { AuditBuffer } from './audit-buffer.ts';

/** Appends the fields of a request. @param reply shows which branch a transaction took */
export function describeRequest(
  out: AuditBuffer,
  request: OwnRequest,
  reply: Reply | undefined,
): void {
  switch (request.type) {
    case FrameType.Once:
      return describeRequest(out, request.command, reply);
    case FrameType.Put: {
      const { key, lease } = request.body;
      out.ascii(',"method":"put"');
      out.key('key', key);
      if (lease !== 0n) addLease(out, lease);
      return;
    }
    case FrameType.Txn:
      out.ascii(',"method":"txn"');
      return addBranches(out, request.body, reply);
    case FrameType.Auth:
      return describeChange(out, request.body);
    case FrameType.V2Write:
      out.ascii(`,"method":"${V2_NAMES[request.body.method]}"`);
      return out.member('path', request.body.path);
  }
  out.ascii(`,"method":"${NAMES[request.type]}"`);
  switch (request.type) {
    case FrameType.Range:
    case FrameType.DeleteRange:
    case FrameType.WatchCreate:
      return addKeys(out, request.body);
    case FrameType.Compact:
      return out.ascii(`,"compacted":${request.body.revision}`);
    case FrameType.LeaseGrant:
    case FrameType.LeaseRevoke:
    case FrameType.LeaseKeepAlive:
    case FrameType.LeaseTimeToLive:
      return addLease(out, reply?.type === FrameType.LeaseGrant ? reply.body.id : request.body.id);
    case FrameType.AuthAsk:
      return out.member('name', request.body.name);
    case FrameType.V2Read:
    case FrameType.V2Wait:
      return out.member('path', request.body.path);
    case FrameType.MoveLeader:
      return out.ascii(`,"target":${request.body.target}`);
    case FrameType.LogLevel:
      return out.member('level', request.body.level);
  }
}

/** Method names. They match the etcdctl and kvorum subcommands where those exist. */
const NAMES = {
  [FrameType.Range]: 'get',
  [FrameType.DeleteRange]: 'del',
  [FrameType.Compact]: 'compaction',
  [FrameType.WatchCreate]: 'watch',
  [FrameType.WatchCancel]: 'watch-cancel',
  [FrameType.WatchProgress]: 'watch-progress',
  [FrameType.LeaseGrant]: 'lease-grant',
  [FrameType.LeaseRevoke]: 'lease-revoke',
  [FrameType.LeaseKeepAlive]: 'lease-keep-alive',
  [FrameType.LeaseTimeToLive]: 'lease-timetolive',
  [FrameType.LeaseList]: 'lease-list',
  [FrameType.SessionOpen]: 'session-open',
  [FrameType.SessionEnd]: 'session-end',
  [FrameType.SessionList]: 'session-list',
  [FrameType.AlarmList]: 'alarm-list',
  [FrameType.AlarmSet]: 'alarm-set',
  [FrameType.Downgrade]: 'downgrade',
  [FrameType.SnapshotSave]: 'snapshot-save',
  [FrameType.HashKv]: 'endpoint-hashkv',
  [FrameType.MemberList]: 'member-list',
  [FrameType.MemberChange]: 'member-change',
  [FrameType.Metrics]: 'metrics',
  [FrameType.Observe]: 'observe',
  [FrameType.Times]: 'times',
  [FrameType.Standing]: 'standing',
  [FrameType.Status]: 'endpoint-status',
  [FrameType.MoveLeader]: 'move-leader',
  [FrameType.LogLevel]: 'log-level',
  [FrameType.LogTail]: 'log-tail',
  [FrameType.Defragment]: 'defrag',
  [FrameType.AuthAsk]: 'auth-ask',
  [FrameType.Login]: 'login',
  [FrameType.V2Read]: 'v2-get',
  [FrameType.V2Wait]: 'v2-wait',
} as const;

/** Method names of v2 writes. */
const V2_NAMES: Readonly<Record<V2Method, string>> = {
  [V2Method.Put]: 'v2-put',
  [V2Method.Post]: 'v2-post',
  [V2Method.Delete]: 'v2-delete',
};

/** Method names of user and role changes, taken from their subcommands. */
const CHANGES: Readonly<Record<AuthAction, string>> = {
  [AuthAction.Enable]: 'auth-enable',
  [AuthAction.Disable]: 'auth-disable',
  [AuthAction.UserAdd]: 'user-add',
  [AuthAction.UserDelete]: 'user-delete',
  [AuthAction.UserPassword]: 'user-passwd',
  [AuthAction.UserGrantRole]: 'user-grant-role',
  [AuthAction.UserRevokeRole]: 'user-revoke-role',
  [AuthAction.RoleAdd]: 'role-add',
  [AuthAction.RoleDelete]: 'role-delete',
  [AuthAction.RoleGrantPermission]: 'role-grant-permission',
  [AuthAction.RoleRevokePermission]: 'role-revoke-permission',
  [AuthAction.RoleFilterRanges]: 'role-filter-ranges',
  [AuthAction.TokenGrant]: 'token-grant',
  [AuthAction.TokenEnd]: 'token-end',
};

function describeChange(out: AuditBuffer, request: AuthRequest): void {
  out.ascii(`,"method":"${CHANGES[request.action]}"`);
  if ('user' in request) out.member('name', request.user);
  if ('role' in request) out.member('role', request.role);
  if (request.action === AuthAction.RoleGrantPermission) {
    const { type, isDenial } = request.permission;
    out.ascii(`,"permission":${type},"denies":${isDenial}`);
    addKeys(out, request.permission);
  } else if (request.action === AuthAction.RoleRevokePermission) {
    addKeys(out, request);
  } else if (request.action === AuthAction.RoleFilterRanges) {
    out.ascii(`,"filters":${request.filtersRanges}`);
  }
}

/** Appends the operations of the branch taken, or of both if the transaction did not run. */
function addBranches(out: AuditBuffer, txn: TxnRequest, reply: Reply | undefined): void {
  if (reply?.type !== FrameType.Txn) return addOps(out, [...txn.success, ...txn.failure]);
  const { succeeded } = reply.body;
  out.ascii(`,"succeeded":${succeeded}`);
  addOps(out, succeeded ? txn.success : txn.failure);
}

/** Appends operations. Each starts with its number, so all other members can follow a comma. */
function addOps(out: AuditBuffer, ops: readonly TxnOp[]): void {
  out.ascii(',"ops":[');
  for (const [position, op] of ops.entries()) {
    out.ascii(`${position === 0 ? '' : ','}{"op":${position + 1}`);
    describeOp(out, op);
    out.ascii('}');
  }
  out.ascii(']');
}

function describeOp(out: AuditBuffer, op: TxnOp): void {
  switch (op.kind) {
    case OpKind.Put:
      return describeRequest(out, { type: FrameType.Put, body: op.request }, undefined);
    case OpKind.Range:
      return describeRequest(out, { type: FrameType.Range, body: op.request }, undefined);
    case OpKind.DeleteRange:
      return describeRequest(out, { type: FrameType.DeleteRange, body: op.request }, undefined);
    case OpKind.Txn:
      return describeRequest(out, { type: FrameType.Txn, body: op.request }, undefined);
  }
}

/** Returns whether a completed request counts as a change: a write, login or admin action. */
export function isChange(request: OwnRequest, reply: Reply): boolean {
  switch (request.type) {
    case FrameType.Once:
      return isChange(request.command, reply);
    case FrameType.Txn:
      return reply.type === FrameType.Txn && hasWrites(request.body, reply.body.succeeded);
    case FrameType.Login:
    case FrameType.MemberChange:
    case FrameType.MoveLeader:
    case FrameType.LogLevel:
      return true;
    default:
      return COMMANDS.has(request.type);
  }
}

/** Commands that count as changes. SessionOpen does not, because clients send it automatically. */
const COMMANDS: ReadonlySet<number> = new Set<Command['type']>([
  ...[FrameType.Put, FrameType.DeleteRange, FrameType.Compact, FrameType.LeaseGrant],
  ...[FrameType.LeaseRevoke, FrameType.SessionEnd, FrameType.AlarmSet, FrameType.Auth],
  ...[FrameType.V2Write, FrameType.Downgrade],
]);

function hasWrites({ success, failure }: TxnRequest, succeeded: boolean): boolean {
  return (succeeded ? success : failure).some(
    ({ kind, request }) =>
      kind === OpKind.Put ||
      kind === OpKind.DeleteRange ||
      (kind === OpKind.Txn && (hasWrites(request, true) || hasWrites(request, false))),
  );
}

function addLease(out: AuditBuffer, id: bigint): void {
  out.ascii(`,"lease":"${id.toString(16)}"`);
}

function addKeys(out: AuditBuffer, { key, rangeEnd }: KeySpan): void {
  out.key('key', key);
  if (rangeEnd.length > 0) out.key('range_end', rangeEnd);
}
