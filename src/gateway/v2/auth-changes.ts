/** Parses the JSON body of a v2 user or role request. Fields of the wrong type are ignored. */

import type { RoleChange, UserChange } from './auth.ts';
import type { V2Permissions } from './auth-permissions.ts';
import { MessageError } from './messages.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Parses a change to a user. @param name the user name from the path */
export function userChangeIn(body: string, name: string): UserChange {
  const fields = fieldsIn(body);
  const user = textOf(fields, 'user');
  if (user !== name) {
    throw new MessageError(400, 'User JSON name does not match the name in the URL');
  }
  return {
    user,
    password: textOf(fields, 'password'),
    roles: listOf(fields, 'roles'),
    grant: listOf(fields, 'grant'),
    revoke: listOf(fields, 'revoke'),
  };
}

/** Parses a change to a role. @param name the role name from the path */
export function roleChangeIn(body: string, name: string): RoleChange {
  const fields = fieldsIn(body);
  const role = textOf(fields, 'role');
  if (role !== name) {
    throw new MessageError(400, 'Role JSON name does not match the name in the URL');
  }
  return {
    role,
    permissions: permissionsOf(fields.permissions),
    grant: permissionsOf(fields.grant),
    revoke: permissionsOf(fields.revoke),
  };
}

function fieldsIn(body: string): Fields {
  try {
    const parsed: unknown = JSON.parse(Buffer.from(body, 'latin1').toString());
    if (isFields(parsed)) return parsed;
  } catch {
    // Reported below.
  }
  throw new MessageError(400, 'Invalid JSON in request body.');
}

function permissionsOf(value: unknown): V2Permissions {
  const kv = isFields(value) && isFields(value.kv) ? value.kv : {};
  return { read: listOf(kv, 'read'), write: listOf(kv, 'write') };
}

function textOf(fields: Fields, name: string): string {
  const value = fields[name];
  return typeof value === 'string' ? value : '';
}

function listOf(fields: Fields, name: string): string[] {
  const value = fields[name];
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string') : [];
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
