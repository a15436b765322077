/**
 * Authorizes access to keys and leases (RBAC). The rules match recent etcd releases.
 *
 * - A request needs read permission for the keys that it compares or returns, including previous
 *   pairs, and write permission for the keys that it changes. For a transaction, both branches and
 *   all nested transactions are checked, whichever branch runs.
 * - A role can filter ranges, which etcd does not support: a range read outside a transaction then
 *   returns only the readable keys (filteredParts).
 * - Revoking or renewing a lease needs write permission for all its keys. So does attaching a key,
 *   which is then deleted together with the others.
 * - A v2 path is checked as the key with the same bytes. A directory also includes everything below
 *   it (checkV2Path).
 */

import {
  type Auth,
  AuthAction,
  type AuthRequest,
  CLUSTER,
  type DeleteRangeRequest,
  FROM_KEY,
  type KeySpan,
  NO_RANGE_END,
  OpKind,
  PermissionType,
  type Principal,
  type PutRequest,
  type TxnOp,
  type TxnRequest,
  V2Method,
  type V2WriteRequest,
  type WatchRequest,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { crc32 } from '../../base/crc32.ts';
import { isSingleKey } from '../reads/key-range.ts';

/** The byte value after '/'. */
const BYTE_AFTER_SLASH = 0x30;

/** The smallest key. A watch with an empty key starts here. */
const FIRST_KEY = Buffer.of(0);

/** Checks that a principal may read all keys of a watch. Returns the error code, or 0. */
export function checkWatch(
  auth: Auth,
  principal: Principal,
  { key, rangeEnd }: Pick<WatchRequest, 'key' | 'rangeEnd'>,
): ErrorCode | 0 {
  const from = key.length === 0 ? FIRST_KEY : key;
  return auth.checkKeys(principal, PermissionType.Read, { key: from, rangeEnd });
}

/**
 * Checks that a principal has a permission for a v2 path. Returns the error code, or 0.
 * @param includesDescendants whether the permission must also cover everything below the path
 */
export function checkV2Path(
  auth: Auth,
  principal: Principal,
  type: PermissionType,
  path: string,
  includesDescendants: boolean,
): ErrorCode | 0 {
  const errorCode = auth.checkKeys(principal, type, {
    key: Buffer.from(path),
    rangeEnd: NO_RANGE_END,
  });
  if (errorCode !== 0 || !includesDescendants) return errorCode;
  return auth.checkKeys(principal, type, descendantRange(path));
}

/** Returns the key range of all paths below a directory. */
function descendantRange(directory: string): KeySpan {
  const key = Buffer.from(directory === '/' ? directory : `${directory}/`);
  const rangeEnd = Buffer.from(key);
  rangeEnd[rangeEnd.length - 1] = BYTE_AFTER_SLASH;
  return { key, rangeEnd };
}

/**
 * Checks that a principal may make a v2 write. A prevValue comparison reveals the stored value, so
 * it also needs read permission. A POST's name is not known yet, so it needs the whole directory.
 *
 * @param isDirectory whether the path is a directory
 */
export function checkV2Write(
  auth: Auth,
  principal: Principal,
  { method, path, prevValue, isRecursive }: V2WriteRequest,
  isDirectory: boolean,
): ErrorCode | 0 {
  if (method === V2Method.Post) {
    return auth.checkKeys(principal, PermissionType.Write, descendantRange(path));
  }
  const type = prevValue.length > 0 ? PermissionType.ReadWrite : PermissionType.Write;
  const includesDescendants = isDirectory || (method === V2Method.Delete && isRecursive);
  return checkV2Path(auth, principal, type, path, includesDescendants);
}

/** Checks that a principal may make an auth change. Only the cluster may change tokens. */
export function checkAuthRequest(
  auth: Auth,
  principal: Principal,
  request: AuthRequest,
): ErrorCode | 0 {
  if (principal === CLUSTER) return 0;
  const { action } = request;
  const isClusterOnly = action === AuthAction.TokenGrant || action === AuthAction.TokenEnd;
  return isClusterOnly ? ErrorCode.PermissionDenied : auth.checkRoot(principal);
}

/**
 * Returns the readable parts of a range, in key order, if one of the principal's roles filters
 * ranges. Otherwise returns undefined, and the principal gets the whole range or nothing.
 */
export function filteredParts(
  auth: Auth,
  principal: Principal,
  keys: KeySpan,
): readonly KeySpan[] | undefined {
  if (isSingleKey(keys) || !auth.filtersRanges(principal)) return undefined;
  const parts = auth.readableParts(principal, keys);
  return typeof parts === 'number' ? [] : parts;
}

/** Returns a checksum of all keys that a principal may read, which is never 0. */
export function filterChecksumOf(auth: Auth, principal: Principal): number {
  const parts = filteredParts(auth, principal, { key: FIRST_KEY, rangeEnd: FROM_KEY }) ?? [];
  const bounds = parts.map(({ key, rangeEnd }) => [key.toString('hex'), rangeEnd.toString('hex')]);
  return crc32(Buffer.from(bounds.join())) || 1;
}

/** Checks that a principal may read a range. */
export function checkRange(auth: Auth, principal: Principal, keys: KeySpan): ErrorCode | 0 {
  const errorCode = auth.checkKeys(principal, PermissionType.Read, keys);
  if (errorCode === 0 || isSingleKey(keys)) return errorCode;
  return auth.filtersRanges(principal) ? 0 : errorCode;
}

/** Checks that a principal may put a key. */
export function checkPut(
  auth: Auth,
  principal: Principal,
  { key, prevKv }: PutRequest,
): ErrorCode | 0 {
  const type = prevKv ? PermissionType.ReadWrite : PermissionType.Write;
  return auth.checkKeys(principal, type, { key, rangeEnd: NO_RANGE_END });
}

/** Checks that a principal may delete a range. */
function checkDeleteRange(
  auth: Auth,
  principal: Principal,
  request: DeleteRangeRequest,
): ErrorCode | 0 {
  const type = request.prevKv ? PermissionType.ReadWrite : PermissionType.Write;
  return auth.checkKeys(principal, type, request);
}

/** Checks that a principal may run both branches of a transaction. */
export function checkTxn(auth: Auth, principal: Principal, request: TxnRequest): ErrorCode | 0 {
  // Check each lease once: many puts may name the same lease, which may have many keys.
  const leases = new Set<bigint>();
  return (
    auth.checkUser(principal) ||
    checkParts(auth, principal, request, leases) ||
    checkLeases(auth, principal, leases)
  );
}

function checkParts(
  auth: Auth,
  principal: Principal,
  { compares, success, failure }: TxnRequest,
  leases: Set<bigint>,
): ErrorCode | 0 {
  for (const compare of compares) {
    const errorCode = auth.checkKeys(principal, PermissionType.Read, compare);
    if (errorCode !== 0) return errorCode;
  }
  for (const op of [...success, ...failure]) {
    const errorCode = checkOp(auth, principal, op, leases);
    if (errorCode !== 0) return errorCode;
  }
  return 0;
}

function checkOp(auth: Auth, principal: Principal, op: TxnOp, leases: Set<bigint>): ErrorCode | 0 {
  switch (op.kind) {
    case OpKind.Range:
      return auth.checkKeys(principal, PermissionType.Read, op.request);
    case OpKind.Put:
      leases.add(op.request.lease);
      return checkPut(auth, principal, op.request);
    case OpKind.DeleteRange:
      return checkDeleteRange(auth, principal, op.request);
    case OpKind.Txn:
      return checkParts(auth, principal, op.request, leases);
  }
}

/** Checks that a principal may write all keys of these leases. */
export function checkLeases(
  auth: Auth,
  principal: Principal,
  leases: Iterable<bigint>,
): ErrorCode | 0 {
  for (const lease of leases) {
    const errorCode = lease === 0n ? 0 : auth.checkLease(principal, PermissionType.Write, lease);
    if (errorCode !== 0) return errorCode;
  }
  return 0;
}
