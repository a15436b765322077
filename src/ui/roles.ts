/** Reads users and roles, and formats the keys of their rules. */

import type { RoleView } from '../../include/dashboard.ts';
import { fromBase64, getJson, readGateway } from './api-client.ts';
import { compare, prefixEnd, showKey } from './key-text.ts';
import type { KeyRange } from './keys/folder.ts';

/** A user, with the names of its roles. */
export type User = { readonly name: string; readonly roles: readonly string[] };

/** Reads a user's roles. @throws ApiError */
export async function readUser(name: string, signal: AbortSignal): Promise<User> {
  const { roles = [] } = await readGateway<{ roles?: string[] }>('auth/user/get', { name }, signal);
  return { name, roles };
}

/** Reads a role's grants and deny rules. @throws ApiError */
export function readRole(name: string, signal: AbortSignal): Promise<RoleView> {
  return getJson(`role?${new URLSearchParams({ name })}`, signal);
}

/** Returns the prefix whose keys a range covers, or undefined if there is none. */
export function prefixOf({ key, range_end }: KeyRange): Uint8Array | undefined {
  const [first, end] = [fromBase64(key), fromBase64(range_end)];
  // A zero byte is the smallest key, and as an end it means that there is none.
  const zero = Uint8Array.of(0);
  if (compare(first, zero) <= 0 && compare(end, zero) === 0) return new Uint8Array(0);
  return compare(end, prefixEnd(first)) === 0 ? first : undefined;
}

/** Formats a rule's keys as a prefix (`app/…`), a single key or a range. */
export function showRange(range: KeyRange): string {
  const prefix = prefixOf(range);
  if (prefix !== undefined) return prefix.length === 0 ? 'all keys' : `${showKey(prefix)}…`;
  const first = showKey(fromBase64(range.key));
  return range.range_end === '' ? first : `${first} to ${showKey(fromBase64(range.range_end))}`;
}
