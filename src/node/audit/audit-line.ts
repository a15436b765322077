/**
 * Formats a request for the audit log (include/audit.ts) as JSON object members, each preceded by a
 * comma.
 */

import { CopyAction } from '../../../include/copy.ts';
import {
  AuthAction,
  type AuthRequest,
  type KeySpan,
  OpKind,
  QuotaAction,
  type QuotaChange,
  type TxnOp,
  type TxnRequest,
  V2Method,
} from '../../../include/kvstore.ts';
import { FrameType, type OwnRequest, type Reply } from '../../../include/rpc.ts';
import { firstRange } from '../../rpc/codecs/request-keys.ts';
import { REQUEST_TYPES, REQUESTS } from '../../rpc/codecs/request-table.ts';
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
    case FrameType.Auth:
      return describeChange(out, request.body);
    case FrameType.V2Write:
      out.ascii(`,"method":"${V2_NAMES[request.body.method]}"`);
      return out.member('path', request.body.path);
  }
  out.ascii(METHODS.get(request.type)!);
  switch (request.type) {
    case FrameType.Put: {
      const { key, lease } = request.body;
      out.key('key', key);
      if (lease !== 0n) addLease(out, lease);
      return;
    }
    case FrameType.Txn:
      return addBranches(out, request.body, reply);
    case FrameType.Compact:
      return out.ascii(`,"compacted":${request.body.revision}`);
    case FrameType.LeaseGrant:
    case FrameType.LeaseRevoke:
    case FrameType.LeaseKeepAlive:
    case FrameType.LeaseTimeToLive:
      return addLease(out, reply?.type === FrameType.LeaseGrant ? reply.body.id : request.body.id);
    case FrameType.Copy:
      return out.member('action', Object.keys(CopyAction)[request.body.action]!);
    case FrameType.QuotaChange:
      return addQuotaChange(out, request.body);
    case FrameType.AuthQuery:
      return out.member('name', request.body.name);
    case FrameType.V2Read:
    case FrameType.V2Wait:
      return out.member('path', request.body.path);
    case FrameType.MoveLeader:
      return out.ascii(`,"target":${request.body.target}`);
    case FrameType.ClientControl: {
      const { action, by, name, seconds } = request.body;
      out.ascii(`,"action":"${action}","by":"${by}","seconds":${seconds}`);
      return out.member('name', name);
    }
    case FrameType.LogLevel:
      return out.member('level', request.body.level);
    default:
      if (REQUESTS[request.type].keys !== undefined) addKeys(out, firstRange(request));
  }
}

/** The `method` member of each request, formatted once. */
const METHODS: ReadonlyMap<number, string> = new Map(
  REQUEST_TYPES.map((type) => [type, `,"method":"${REQUESTS[type].audit.name}"`]),
);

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
    default:
      return REQUESTS[request.type].audit.isChange;
  }
}

function hasWrites({ success, failure }: TxnRequest, succeeded: boolean): boolean {
  return (succeeded ? success : failure).some(
    ({ kind, request }) =>
      kind === OpKind.Put ||
      kind === OpKind.DeleteRange ||
      (kind === OpKind.Txn && (hasWrites(request, true) || hasWrites(request, false))),
  );
}

function addQuotaChange(out: AuditBuffer, change: QuotaChange): void {
  const isSet = change.action === QuotaAction.SetQuota || change.action === QuotaAction.SetLimit;
  out.member('action', `${'limit' in change ? 'rate-limit' : 'quota'}-${isSet ? 'set' : 'delete'}`);
  if (!('limit' in change)) out.key('key', 'quota' in change ? change.quota.prefix : change.prefix);
  else if (change.limit.scope === 'prefix') out.key('key', change.limit.target);
  else out.member('name', change.limit.target.toString());
}

function addLease(out: AuditBuffer, id: bigint): void {
  out.ascii(`,"lease":"${id.toString(16)}"`);
}

function addKeys(out: AuditBuffer, { key, rangeEnd }: KeySpan): void {
  out.key('key', key);
  if (rangeEnd.length > 0) out.key('range_end', rangeEnd);
}
