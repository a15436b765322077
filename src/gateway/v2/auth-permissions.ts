/**
 * A role's permissions in v2 form: lists of readable and writable patterns. `/a` matches that key,
 * and `/a*` matches a prefix. Any other range, which only v3 can grant, is shown as `[from,to)`.
 */

import {
  AuthAction,
  AuthQueryKind,
  type AuthRequest,
  FROM_KEY,
  NO_RANGE_END,
  type Permission,
  PermissionType,
  ROOT,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import type { Json } from '../../base/go-json.ts';
import { prefixEnd } from '../../client/requests/key-requests.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Caller } from '../calls/principal.ts';
import { type HashPassword, queryAuth } from '../v3/auth.ts';
import { MessageError, translate } from './messages.ts';

/** The context of an auth request: the node, the caller and the password hasher. */
export type AuthCall = {
  readonly node: NodeClient;
  readonly caller: Caller;
  readonly hash: HashPassword;
};

/** The key patterns that a role may read and write. */
export type V2Permissions = { readonly read: readonly string[]; readonly write: readonly string[] };

/** The root role has every permission. */
const ALL: V2Permissions = { read: ['/*'], write: ['/*'] };

/** Returns a role and its permissions. */
export async function getRole(call: AuthCall, role: string): Promise<Json> {
  const kv = role === ROOT ? ALL : await permissionsOf(call, role);
  return { role, permissions: { kv } };
}

/**
 * Returns the v3 requests that grant and revoke patterns. One v3 permission per pattern covers both
 * reading and writing.
 */
export async function changePermissions(
  call: AuthCall,
  role: string,
  grant: V2Permissions,
  revoke: V2Permissions,
): Promise<AuthRequest[]> {
  const held = await permissionsOf(call, role);
  checkGrant('read', held.read, grant.read);
  checkGrant('write', held.write, grant.write);
  const read = apply(held.read, grant.read, revoke.read);
  const write = apply(held.write, grant.write, revoke.write);
  const named = [grant.read, grant.write, revoke.read, revoke.write].flat();
  return [...new Set(named)].flatMap((pattern): AuthRequest[] => {
    const was = typeOf(held.read.includes(pattern), held.write.includes(pattern));
    const type = typeOf(read.has(pattern), write.has(pattern));
    if (type === was) return [];
    const keys = keysOf(pattern);
    if (type === undefined) return [{ action: AuthAction.RoleRevokePermission, role, ...keys }];
    const permission = { type, ...keys, isDenial: false };
    return [{ action: AuthAction.RoleGrantPermission, role, permission }];
  });
}

async function permissionsOf({ node, caller }: AuthCall, name: string): Promise<V2Permissions> {
  const { permissions } = await queryAuth(node, AuthQueryKind.RoleGet, name, caller).catch(
    translate(ErrorCode.RoleNotFound, 404, `auth: Role ${name} does not exist.`),
  );
  const patterns = (other: PermissionType): string[] =>
    permissions
      .filter(({ isDenial, type }) => !isDenial && type !== other)
      .map(patternOf)
      .sort();
  return { read: patterns(PermissionType.Write), write: patterns(PermissionType.Read) };
}

function checkGrant(kind: string, held: readonly string[], granted: readonly string[]): void {
  const twice = granted.find((pattern) => held.includes(pattern));
  if (twice === undefined) return;
  throw new MessageError(409, `auth: Granting duplicate ${kind} permission ${twice}`);
}

function apply(
  held: readonly string[],
  granted: readonly string[],
  revoked: readonly string[],
): Set<string> {
  const patterns = new Set([...held, ...granted]);
  for (const pattern of revoked) patterns.delete(pattern);
  return patterns;
}

function typeOf(mayRead: boolean, mayWrite: boolean): PermissionType | undefined {
  if (mayRead && mayWrite) return PermissionType.ReadWrite;
  if (mayRead) return PermissionType.Read;
  return mayWrite ? PermissionType.Write : undefined;
}

function keysOf(pattern: string): Pick<Permission, 'key' | 'rangeEnd'> {
  if (!pattern.endsWith('*')) return { key: Buffer.from(pattern), rangeEnd: NO_RANGE_END };
  const prefix = Buffer.from(pattern.slice(0, -1));
  if (prefix.length === 0) return { key: FROM_KEY, rangeEnd: FROM_KEY };
  return { key: prefix, rangeEnd: prefixEnd(prefix) };
}

function patternOf({ key, rangeEnd }: Permission): string {
  if (rangeEnd.length === 0) return key.toString();
  if (key.equals(FROM_KEY) && rangeEnd.equals(FROM_KEY)) return '*';
  return prefixEnd(key).equals(rangeEnd) ? `${key}*` : `[${key},${rangeEnd})`;
}
