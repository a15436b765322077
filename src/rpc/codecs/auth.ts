/**
 * Codecs for RBAC changes, queries and their replies.
 * Byte tables: docs/internals/protocol.md#requests, #replies.
 *
 * Names have a u32 length prefix, so that an overlong name can be decoded and rejected with a
 * specific error. Decoded byte fields are views of the frame.
 */

import {
  AuthAction,
  type AuthQuery,
  AuthQueryKind,
  type AuthQueryResult,
  type AuthRequest,
  CLUSTER_SECRET_BYTES,
  type Permission,
  PermissionType,
  TOKEN_DIGEST_BYTES,
} from '../../../include/kvstore.ts';
import type { AuthQueryReply, ReplyHeader, TokenUses } from '../../../include/rpc.ts';
import { type BodyReader, malformed } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';

/** Bytes of the shortest permission: type, flag, two lengths. */
const PERMISSION_BYTES_MIN = 10;

/** Bytes of the shortest name: its length. */
const NAME_BYTES_MIN = 4;

const TYPE_MAX: number = PermissionType.ReadWrite;
const QUERY_KIND_MAX: number = AuthQueryKind.RoleList;

// ---- changes ----

/** Encodes the body of an AUTH. */
export function putAuthRequest(writer: FrameWriter, request: AuthRequest): void {
  writer.u8(request.action);
  switch (request.action) {
    case AuthAction.Enable:
      return writer.bytes(request.secret);
    case AuthAction.Disable:
      return;
    case AuthAction.UserAdd:
    case AuthAction.UserPassword:
      putName(writer, request.user);
      return putName(writer, request.passwordHash);
    case AuthAction.UserDelete:
      return putName(writer, request.user);
    case AuthAction.UserGrantRole:
    case AuthAction.UserRevokeRole:
      putName(writer, request.user);
      return putName(writer, request.role);
    case AuthAction.RoleAdd:
    case AuthAction.RoleDelete:
      return putName(writer, request.role);
    case AuthAction.RoleGrantPermission:
      putName(writer, request.role);
      return putPermission(writer, request.permission);
    case AuthAction.RoleRevokePermission:
      putName(writer, request.role);
      writer.sized(request.key);
      return writer.sized(request.rangeEnd);
    case AuthAction.RoleFilterRanges:
      putName(writer, request.role);
      return writer.flag(request.filtersRanges);
    case AuthAction.TokenGrant:
      putName(writer, request.user);
      writer.u64(request.authRevision);
      return writer.bytes(request.digest);
    case AuthAction.TokenEnd:
      return putDigests(writer, request.digests);
  }
}

/** Reads the body of an AUTH. @throws KvorumError FrameMalformed */
export function readAuthRequest(body: BodyReader): AuthRequest {
  const action = body.u8('action') as AuthAction;
  switch (action) {
    case AuthAction.Enable:
      return { action, secret: body.bytes('secret', CLUSTER_SECRET_BYTES) };
    case AuthAction.Disable:
      return { action };
    case AuthAction.UserAdd:
    case AuthAction.UserPassword: {
      const user = readName(body, 'user');
      return { action, user, passwordHash: readName(body, 'password hash') };
    }
    case AuthAction.UserDelete:
      return { action, user: readName(body, 'user') };
    case AuthAction.UserGrantRole:
    case AuthAction.UserRevokeRole: {
      const user = readName(body, 'user');
      return { action, user, role: readName(body, 'role') };
    }
    case AuthAction.RoleAdd:
    case AuthAction.RoleDelete:
      return { action, role: readName(body, 'role') };
    case AuthAction.TokenGrant:
      return readTokenGrant(body);
    case AuthAction.TokenEnd:
      return { action, ...readDigests(body) };
    case AuthAction.RoleGrantPermission:
    case AuthAction.RoleRevokePermission:
    case AuthAction.RoleFilterRanges:
      return readRoleChange(body, action);
    default:
      throw malformed('action', `${action} is unknown`);
  }
}

type RoleChange = Extract<
  AuthRequest,
  {
    readonly action:
      | typeof AuthAction.RoleGrantPermission
      | typeof AuthAction.RoleRevokePermission
      | typeof AuthAction.RoleFilterRanges;
  }
>;

function readRoleChange(body: BodyReader, action: RoleChange['action']): RoleChange {
  const role = readName(body, 'role');
  switch (action) {
    case AuthAction.RoleGrantPermission:
      return { action, role, permission: readPermission(body) };
    case AuthAction.RoleRevokePermission: {
      const key = body.sized('key');
      return { action, role, key, rangeEnd: body.sized('range end') };
    }
    case AuthAction.RoleFilterRanges:
      return { action, role, filtersRanges: body.flag('filters ranges') };
  }
}

function readTokenGrant(body: BodyReader): AuthRequest {
  const user = readName(body, 'user');
  const authRevision = body.u64('auth revision');
  const digest = body.bytes('digest', TOKEN_DIGEST_BYTES);
  return { action: AuthAction.TokenGrant, user, authRevision, digest };
}

/** Encodes the body of a TOKEN_USES, or the fields after the action of a TokenEnd. */
export function putDigests(writer: FrameWriter, digests: readonly Buffer[]): void {
  writer.u32(digests.length);
  for (let slot = 0; slot < digests.length; slot += 1) writer.bytes(digests[slot]!);
}

/** Reads what putDigests wrote. @throws KvorumError FrameMalformed */
export function readDigests(body: BodyReader): TokenUses {
  const count = body.count('digests', TOKEN_DIGEST_BYTES);
  const digests: Buffer[] = [];
  for (let slot = 0; slot < count; slot += 1)
    digests.push(body.bytes('digest', TOKEN_DIGEST_BYTES));
  return { digests };
}

// ---- queries and replies ----

/** Encodes the body of an AUTH_ASK. */
export function putAuthQuery(writer: FrameWriter, query: AuthQuery): void {
  writer.u8(query.question);
  putName(writer, query.name);
}

/** Reads the body of an AUTH_ASK. @throws KvorumError FrameMalformed */
export function readAuthQuery(body: BodyReader): AuthQuery {
  const question = body.choice('question', QUERY_KIND_MAX);
  if (question === 0) throw malformed('question', '0 is unknown');
  return { question: question as AuthQueryKind, name: readName(body, 'name') };
}

/** Encodes the reply to an AUTH_ASK after its header. */
export function putAuthQueryResult(writer: FrameWriter, result: AuthQueryResult): void {
  const { status, names, permissions, filtersRanges } = result;
  writer.flag(status.isEnabled);
  writer.u64(status.revision);
  writer.flag(filtersRanges);
  writer.u32(names.length);
  for (const name of names) putName(writer, name);
  writer.u32(permissions.length);
  for (const permission of permissions) putPermission(writer, permission);
}

/** Reads the reply to an AUTH_ASK after its header. @throws KvorumError FrameMalformed */
export function readAuthQueryReply(body: BodyReader, header: ReplyHeader): AuthQueryReply {
  const isEnabled = body.flag('is enabled');
  const status = { isEnabled, revision: body.u64('auth revision') };
  const filtersRanges = body.flag('filters ranges');
  const nameCount = body.count('names', NAME_BYTES_MIN);
  const names = Array.from({ length: nameCount }, () => readName(body, 'name'));
  const count = body.count('permissions', PERMISSION_BYTES_MIN);
  const permissions = Array.from({ length: count }, () => readPermission(body));
  return { ...header, status, names, permissions, filtersRanges };
}

function putPermission(writer: FrameWriter, permission: Permission): void {
  writer.u8(permission.type);
  writer.flag(permission.isDenial);
  writer.sized(permission.key);
  writer.sized(permission.rangeEnd);
}

function readPermission(body: BodyReader): Permission {
  const type = body.choice('type of permission', TYPE_MAX) as PermissionType;
  const isDenial = body.flag('is denial');
  const key = body.sized('key');
  const rangeEnd = body.sized('range end');
  return { type, key, rangeEnd, isDenial };
}

/** Encodes a string as UTF-8, prefixed by its u32 length. */
export function putName(writer: FrameWriter, name: string): void {
  writer.sized(Buffer.from(name, 'utf8'));
}

/** Reads what putName wrote. @throws KvorumError FrameMalformed */
export function readName(body: BodyReader, field: string): string {
  return body.textOf(field, body.u32(field));
}
