/**
 * Decodes entries of etcd's Raft log (etcdserverpb.InternalRaftRequest) into kvorum commands.
 * Besides its id and header, a request has exactly one field set, which selects the operation.
 */

import type { EtcdAlarm } from '../../../include/etcd-files.ts';
import {
  AuthAction,
  type AuthRequest,
  CLUSTER_SECRET_BYTES,
  type PermissionType,
} from '../../../include/kvstore.ts';
import { TXN_OPS_CEILING } from '../../../include/limits.ts';
import { type Command, FrameType, type InternalCommand } from '../../../include/rpc.ts';
import { asCorruption, corruptFileError, decodeRecord } from '../../etcd/corruption.ts';
import { decode } from '../../etcd/protobuf/decode.ts';
import type { MessageType } from '../../etcd/protobuf/schema.ts';
import { ProtobufError, WireReader, WireType } from '../../etcd/protobuf/wire.ts';
import * as roles from '../../etcd/schema/auth-roles.ts';
import * as users from '../../etcd/schema/auth-users.ts';
import * as kv from '../../etcd/schema/kv.ts';
import { LeaseGrantRequest, LeaseRevokeRequest } from '../../etcd/schema/lease.ts';
import { AlarmRequest } from '../../etcd/schema/maintenance.ts';
import { LeaseCheckpointRequest, RequestHeader } from '../../etcd/schema/storage.ts';
import { RpcError } from '../../gateway/calls/call.ts';
import { deleteRequest, putRequest, txnRequest } from '../../gateway/v3/kv-requests.ts';

/** Fields of InternalRaftRequest. */
const Field = { Id: 1, Alarm: 10, Header: 100 } as const;

/** Values of AlarmRequest.action. The third, GET, changes nothing. */
const AlarmRequestAction = { Activate: 1, Deactivate: 2 } as const;

/** Padded standard base64, the only form in which etcd accepts a password hash. */
const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;

/** Requests that do not change the store: v2, reads, alarms, logins, members, versions. */
const WITHOUT_EFFECT = [2, 3, 10, 1012, 1013, 1102, 1106, 1107, 1202, 1300, 1301, 1302];

/** etcd's minimum lease TTL with its default timeouts, in seconds. */
const LEASE_SECONDS_MIN = 2;

/** A command that changes the store. */
export type Change = Command | Extract<InternalCommand, { type: typeof FrameType.LeaseCheckpoint }>;

/** The user in a request's header. Without authentication the name is empty and the revision 0. */
export type EtcdPrincipal = {
  readonly user: string;
  /** The auth revision at which etcd authenticated the user. */
  readonly authRevision: number;
};

/** A request that activates or deactivates an alarm. */
export type AlarmChange = EtcdAlarm & { readonly isActive: boolean };

/** Hashes a password. Before 3.5, etcd logged passwords in plaintext. */
type Hash = (password: string) => Promise<string>;

/**
 * Decodes a log entry into a command.
 *
 * @returns undefined if the entry does not change the store
 * @throws KvorumError FrameMalformed
 */
export async function changeOf(data: Buffer, hash: Hash): Promise<Change | undefined> {
  try {
    return await readChange(data, hash);
  } catch (cause) {
    const isCorrupt = cause instanceof ProtobufError || cause instanceof RpcError;
    throw isCorrupt ? corruptFileError(`its log has a malformed request: ${cause.message}`) : cause;
  }
}

/** Reads which user sent the request in an entry. @throws KvorumError FrameMalformed */
export function principalOf(data: Buffer): EtcdPrincipal {
  const header = findField(data, (field) => field === Field.Header);
  if (header === undefined) return { user: '', authRevision: 0 };
  if (header.bytes === undefined) throw corruptFileError('a request header is not a message');
  const { username, auth_revision } = decodeRecord(RequestHeader, header.bytes);
  return { user: username, authRevision: auth_revision };
}

/** Reads the alarm that an entry changes, if any. @throws KvorumError FrameMalformed */
export function alarmChangeOf(data: Buffer): AlarmChange | undefined {
  const request = findField(data, isRequestField);
  if (request?.field !== Field.Alarm || request.bytes === undefined) return undefined;
  const { action, memberID, alarm: kind } = decodeRecord(AlarmRequest, request.bytes);
  const isActive = action === AlarmRequestAction.Activate;
  if (!isActive && action !== AlarmRequestAction.Deactivate) return undefined;
  return { memberId: BigInt.asIntN(64, memberID), kind, isActive };
}

/** A field of a request. `bytes` is undefined if the field is not length-delimited. */
type FoundField = { readonly field: number; readonly bytes: Buffer | undefined };

/** Returns the first matching field of a message. @throws KvorumError FrameMalformed */
function findField(message: Buffer, matches: (field: number) => boolean): FoundField | undefined {
  const wire = new WireReader(message);
  try {
    while (wire.nextField(message.length)) {
      const { field, wireType, valueStart, position } = wire;
      if (!matches(field)) continue;
      const isSized = wireType === WireType.Sized;
      return { field, bytes: isSized ? message.subarray(valueStart, position) : undefined };
    }
    return undefined;
  } catch (error) {
    throw asCorruption(error);
  }
}

function isRequestField(field: number): boolean {
  return field !== Field.Id && field !== Field.Header;
}

async function readChange(data: Buffer, hash: Hash): Promise<Change | undefined> {
  const request = findField(data, isRequestField);
  if (request?.bytes === undefined || WITHOUT_EFFECT.includes(request.field)) return undefined;
  return changeIn(request.field, request.bytes, hash);
}

async function changeIn(field: number, bytes: Buffer, hash: Hash): Promise<Change | undefined> {
  const read = <T>(type: MessageType<T>): T => decode(type, bytes, 0, bytes.length);
  switch (field) {
    case 4:
      return { type: FrameType.Put, body: putRequest(read(kv.PutRequest)) };
    case 5:
      return { type: FrameType.DeleteRange, body: deleteRequest(read(kv.DeleteRangeRequest)) };
    case 6:
      return { type: FrameType.Txn, body: txnRequest(read(kv.TxnRequest), TXN_OPS_CEILING) };
    case 7:
      return { type: FrameType.Compact, body: read(kv.CompactionRequest) };
    case 8: {
      const { ID: id, TTL } = read(LeaseGrantRequest);
      const ttlSeconds = Math.max(LEASE_SECONDS_MIN, TTL);
      return { type: FrameType.LeaseGrant, body: { id, ttlSeconds } };
    }
    case 9:
      return { type: FrameType.LeaseRevoke, body: { id: read(LeaseRevokeRequest).ID } };
    case 11: {
      const checkpoints = read(LeaseCheckpointRequest).checkpoints.map(({ ID, remaining_TTL }) => ({
        id: ID,
        remainingSeconds: remaining_TTL,
      }));
      return { type: FrameType.LeaseCheckpoint, body: { checkpoints } };
    }
    default: {
      const body = await authChange(field, read, hash);
      return body && { type: FrameType.Auth, body };
    }
  }
}

type Read = <T>(type: MessageType<T>) => T;

/** Returns undefined for a request that etcd rejects as malformed when it applies it. */
async function authChange(field: number, read: Read, hash: Hash): Promise<AuthRequest | undefined> {
  const hashOf = async (password: string, hashed: string): Promise<string | undefined> => {
    if (hashed === '') return password === '' ? '' : hash(password);
    const isValid = BASE64.test(hashed.replace(/[\r\n]/g, ''));
    return isValid ? Buffer.from(hashed, 'base64').toString() : undefined;
  };
  switch (field) {
    case 1000:
      // A placeholder: the cluster generates its own secret once it has a leader.
      return { action: AuthAction.Enable, secret: Buffer.alloc(CLUSTER_SECRET_BYTES) };
    case 1011:
      return { action: AuthAction.Disable };
    case 1100: {
      const { name: user, password, hashedPassword, options } = read(users.AuthUserAddRequest);
      const passwordHash = options?.no_password ? '' : await hashOf(password, hashedPassword);
      if (passwordHash === undefined) return undefined;
      return { action: AuthAction.UserAdd, user, passwordHash };
    }
    case 1101:
      return { action: AuthAction.UserDelete, user: read(users.AuthUserDeleteRequest).name };
    case 1103: {
      const { name: user, password, hashedPassword } = read(users.AuthUserChangePasswordRequest);
      const passwordHash = await hashOf(password, hashedPassword);
      if (passwordHash === undefined) return undefined;
      return { action: AuthAction.UserPassword, user, passwordHash };
    }
    case 1104: {
      const { user, role } = read(users.AuthUserGrantRoleRequest);
      return { action: AuthAction.UserGrantRole, user, role };
    }
    case 1105: {
      const { name: user, role } = read(users.AuthUserRevokeRoleRequest);
      return { action: AuthAction.UserRevokeRole, user, role };
    }
    default:
      return roleChange(field, read);
  }
}

function roleChange(field: number, read: Read): AuthRequest | undefined {
  switch (field) {
    case 1200:
      return { action: AuthAction.RoleAdd, role: read(roles.AuthRoleAddRequest).name };
    case 1201:
      return { action: AuthAction.RoleDelete, role: read(roles.AuthRoleDeleteRequest).role };
    case 1203: {
      const { name: role, perm } = read(roles.AuthRoleGrantPermissionRequest);
      if (perm === undefined) return undefined;
      const { permType, key, range_end: rangeEnd } = perm;
      const permission = { type: permType as PermissionType, key, rangeEnd, isDenial: false };
      return { action: AuthAction.RoleGrantPermission, role, permission };
    }
    case 1204: {
      const { role, key, range_end: rangeEnd } = read(roles.AuthRoleRevokePermissionRequest);
      return { action: AuthAction.RoleRevokePermission, role, key, rangeEnd };
    }
    default:
      throw corruptFileError(
        `its log has a request type that this release does not support: ${field}`,
      );
  }
}
