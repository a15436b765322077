/** Test helpers: stores with users and roles, and auth requests. */

import {
  AuthAction,
  type AuthRequest,
  type AuthResult,
  type Identity,
  type Permission,
  PermissionType,
  ROOT,
  type Store,
  type StoreLocation,
} from '../../../../include/kvstore.ts';
import { ERRORS, type ErrorCode } from '../../../../include/rpc.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { entry } from '../entries.ts';

/** The cluster secret in tests. */
export const SECRET: Buffer = Buffer.alloc(32, 7);

/** Parses a rule: `read a`, `write a b`, `readwrite a *` (all keys from a on) or `deny …`. */
export function permissionOf(text: string): Permission {
  const words = text.split(' ');
  const isDenial = words[0] === 'deny';
  const [type, key = '', end = ''] = isDenial ? words.slice(1) : words;
  const types: Record<string, PermissionType> = {
    read: PermissionType.Read,
    write: PermissionType.Write,
    readwrite: PermissionType.ReadWrite,
  };
  const rangeEnd = Buffer.from(end === '*' ? '\0' : end);
  return { type: types[type ?? '']!, key: Buffer.from(key), rangeEnd, isDenial };
}

/** The name of an error, or ok. */
export function nameOf(answer: ErrorCode | 0 | object): string {
  if (typeof answer === 'object' || answer === 0) return 'ok';
  return ERRORS.get(answer)?.name ?? `error ${answer}`;
}

/** Applies a change as an entry of its own. */
export function change(store: Store, request: AuthRequest): AuthResult | ErrorCode {
  return entry(store, () => store.auth.apply(request));
}

/** Returns a user's identity at the current auth revision. */
export function userNow(store: Store, user: string): Identity {
  return { user, authRevision: store.auth.status().revision, isVouchedFor: false };
}

/** Makes a user, and a role of the same name with these rules. */
export function addUser(store: Store, user: string, ...rules: readonly string[]): void {
  change(store, { action: AuthAction.UserAdd, user, passwordHash: `hash of ${user}` });
  change(store, { action: AuthAction.RoleAdd, role: user });
  for (const rule of rules) {
    const permission = permissionOf(rule);
    change(store, { action: AuthAction.RoleGrantPermission, role: user, permission });
  }
  change(store, { action: AuthAction.UserGrantRole, user, role: user });
}

/** A store with auth enabled, and root. */
export async function guardedStore(home: StoreLocation = createMemoryLocation()): Promise<Store> {
  const store = await openStore(home);
  change(store, { action: AuthAction.UserAdd, user: ROOT, passwordHash: 'hash of root' });
  change(store, { action: AuthAction.UserGrantRole, user: ROOT, role: ROOT });
  change(store, { action: AuthAction.Enable, secret: SECRET });
  return store;
}
