/** Test helpers that enable authentication, add users and create clients. */

import type { Test } from 'tap';
import type { Client, ClientOptions } from '../../../../include/client.ts';
import {
  AuthAction,
  type AuthRequest,
  NO_RANGE_END,
  PermissionType,
  ROOT,
} from '../../../../include/kvstore.ts';
import { createClient } from '../../../../src/client/create-client.ts';

/** The lowest bcrypt cost. */
const COST = 4;

/** The password of all test users. */
export const PASSWORD = 'geheim';

/** A secret for a node's own gateways. */
export const GATEWAY_SECRET = '\x07'.repeat(32);

/** The secret with which members log in to each other after `enableAuth`. */
export const CLUSTER_SECRET: Buffer = Buffer.alloc(32, 8);

/** Adds a user, and a role of the same name that may read and write from `key` to `end`. */
export async function addUser(root: Client, user: string, key = '', end = ''): Promise<void> {
  const passwordHash = await root.hashPassword(PASSWORD, COST);
  await root.changeAuth({ action: AuthAction.UserAdd, user, passwordHash });
  if (user !== ROOT) await root.changeAuth({ action: AuthAction.RoleAdd, role: user });
  if (key !== '') await root.changeAuth(grant(user, key, end));
  await root.changeAuth({ action: AuthAction.UserGrantRole, user, role: user });
}

/** Lets a role read and write keys. */
export function grant(role: string, key: string, end = ''): AuthRequest {
  const rangeEnd = end === '' ? NO_RANGE_END : Buffer.from(end);
  const type = PermissionType.ReadWrite;
  const permission = { type, key: Buffer.from(key), rangeEnd, isDenial: false };
  return { action: AuthAction.RoleGrantPermission, role, permission };
}

/** Revokes a permission that `grant` gave. */
export function revoke(role: string, key: string, end = ''): AuthRequest {
  const rangeEnd = end === '' ? NO_RANGE_END : Buffer.from(end);
  return { action: AuthAction.RoleRevokePermission, role, key: Buffer.from(key), rangeEnd };
}

/** Enables authentication and returns root's client. */
export async function enableAuth(
  t: Test,
  endpoints: readonly string[],
  how: Pick<ClientOptions, 'tls'> = {},
): Promise<Client> {
  const anonymous = clientOf(t, endpoints, how);
  await anonymous.changeAuth({ action: AuthAction.RoleAdd, role: ROOT }).catch(() => {});
  await addUser(anonymous, ROOT);
  await anonymous.changeAuth({ action: AuthAction.Enable, secret: CLUSTER_SECRET });
  return clientOf(t, endpoints, { ...how, user: ROOT, password: PASSWORD });
}

/** A client that is closed with the test. */
export function clientOf(
  t: Test,
  endpoints: readonly string[],
  who: Pick<ClientOptions, 'user' | 'password' | 'token' | 'tls'> = {},
): Client {
  const client = createClient({ endpoints, requestTimeoutMs: 30_000, ...who });
  t.teardown(() => client.close());
  return client;
}
