/** Parses the JSON body of a v2 user or role request. Fields of the wrong type are ignored. */

import { isObject, parseJsonObject, type UncheckedObject } from '../../base/objects.ts';
import type { V2Permissions } from './auth-permissions.ts';
import { MessageError } from './messages.ts';

/** A requested change to a user. */
export type UserChange = {
  readonly password: string;
  readonly roles: readonly string[];
  readonly grant: readonly string[];
  readonly revoke: readonly string[];
};

/** A requested change to a role. */
export type RoleChange = {
  readonly permissions: V2Permissions;
  readonly grant: V2Permissions;
  readonly revoke: V2Permissions;
};

/** Parses a change to a user. @param name the user name from the path */
export function userChangeIn(body: string, name: string): UserChange {
  const fields = fieldsIn(body);
  if (textOf(fields, 'user') !== name) {
    throw new MessageError(400, 'User JSON name does not match the name in the URL');
  }
  return {
    password: textOf(fields, 'password'),
    roles: listOf(fields, 'roles'),
    grant: listOf(fields, 'grant'),
    revoke: listOf(fields, 'revoke'),
  };
}

/** Parses a change to a role. @param name the role name from the path */
export function roleChangeIn(body: string, name: string): RoleChange {
  const fields = fieldsIn(body);
  if (textOf(fields, 'role') !== name) {
    throw new MessageError(400, 'Role JSON name does not match the name in the URL');
  }
  return {
    permissions: permissionsOf(fields.permissions),
    grant: permissionsOf(fields.grant),
    revoke: permissionsOf(fields.revoke),
  };
}

function fieldsIn(body: string): UncheckedObject {
  const fields = parseJsonObject(Buffer.from(body, 'latin1').toString());
  if (fields !== undefined) return fields;
  throw new MessageError(400, 'Invalid JSON in request body.');
}

function permissionsOf(value: unknown): V2Permissions {
  const kv = isObject(value) && isObject(value.kv) ? value.kv : {};
  return { read: listOf(kv, 'read'), write: listOf(kv, 'write') };
}

function textOf(fields: UncheckedObject, name: string): string {
  const value = fields[name];
  return typeof value === 'string' ? value : '';
}

function listOf(fields: UncheckedObject, name: string): string[] {
  const value = fields[name];
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string') : [];
}
