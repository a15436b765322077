/**
 * Reads etcd's backend database. Its buckets in etcd 3.4 to 3.7 are:
 *
 *   key         revision -> mvccpb.KeyValue; a tombstone has only the key, and the revision
 *               that `snapshot restore --bump-revision` adds has an empty value
 *   lease       id u64 -> leasepb.Lease
 *   auth        authEnabled -> u8, authRevision -> u64
 *   authUsers   name -> authpb.User
 *   authRoles   name -> authpb.Role
 *   meta        consistent_index, term -> u64; scheduledCompactRev, finishedCompactRev -> revision;
 *               confState -> JSON; storageVersion
 *   cluster     clusterVersion, downgrade
 *   members     id in hex -> JSON; members_removed
 *   alarm       etcdserverpb.AlarmMember -> nothing
 *
 * A revision is main u64 | '_' | sub u64, followed by 't' for a tombstone. Big-endian.
 */

import { createHash } from 'node:crypto';
import type { EtcdAlarm, EtcdLease, EtcdMeta } from '../../../include/etcd-files.ts';
import type { Permission, PermissionType } from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import type { BoltReader } from '../bbolt/reader.ts';
import { corruptFileError, decodeRecord } from '../corruption.ts';
import {
  StoredAlarm,
  StoredLease,
  type StoredPermission,
  StoredRole,
  StoredUser,
} from '../schema/storage.ts';

/** Names of buckets. */
export const Bucket = {
  Alarm: 'alarm',
  Auth: 'auth',
  AuthRoles: 'authRoles',
  AuthUsers: 'authUsers',
  Cluster: 'cluster',
  Key: 'key',
  Lease: 'lease',
  Members: 'members',
  Meta: 'meta',
} as const;

/** Names of the buckets that kvorum adds (store/own-buckets.ts). */
export const OwnBucket = { Auth: 'kvorum.auth', Meta: 'kvorum.meta', V2: 'kvorum.v2' } as const;

/** An empty bucket that marks an export which had no bucket of alarms (store/own-buckets.ts). */
export const NO_ALARM_BUCKET = 'kvorum.no-alarm';

/** Size of a revision key, and of a tombstone's revision key. */
export const REVISION_BYTES = 17;
export const TOMBSTONE_BYTES = 18;

/** The separator in a revision key ('_'), and the suffix of a tombstone ('t'). */
export const REVISION_MARK = 0x5f;
export const TOMBSTONE_MARK = 0x74;

/** Returns the main revision of a revision key. */
export function mainOf(revision: Buffer): number {
  checkRevisionKey(revision, 0, revision.length);
  return readCounter(revision, 0, 'a revision');
}

/** Validates a revision key. @returns true if it is a tombstone */
export function checkRevisionKey(bytes: Buffer, start: number, end: number): boolean {
  const sizeBytes = end - start;
  const isDeletion =
    sizeBytes === TOMBSTONE_BYTES && bytes[start + REVISION_BYTES] === TOMBSTONE_MARK;
  if (!isDeletion && sizeBytes !== REVISION_BYTES) {
    throw corruptFileError(`a revision key has ${sizeBytes} bytes; expected ${REVISION_BYTES}`);
  }
  return isDeletion;
}

/** Reads the index, term, compaction and auth status from the meta and auth buckets. */
export function readMeta(database: BoltReader): EtcdMeta {
  const meta = readPairs(database, Bucket.Meta);
  const auth = readPairs(database, Bucket.Auth);
  return {
    consistentIndex: counterOf(meta, 'consistent_index'),
    term: counterOf(meta, 'term'),
    scheduledCompaction: counterOf(meta, 'scheduledCompactRev'),
    finishedCompaction: counterOf(meta, 'finishedCompactRev'),
    isAuthEnabled: auth.get('authEnabled')?.[0] === 1,
    authRevision: counterOf(auth, 'authRevision'),
  };
}

/** The newest minor version of etcd 3 whose storage schema is known to equal that of 3.6. */
const STORAGE_MINOR_MAX = 8;

/** @throws KvorumError VersionMismatch if the database may hold data that an import would drop */
export function checkStorageVersion(database: BoltReader): void {
  const stored = readPairs(database, Bucket.Meta).get('storageVersion')?.toString() ?? '';
  const [version, major, minor] = /^(\d{1,9})\.(\d{1,9})/.exec(stored) ?? [];
  if (version === undefined || (major === '3' && Number(minor) <= STORAGE_MINOR_MAX)) return;
  const what = `etcd's storage version ${version} is newer than 3.${STORAGE_MINOR_MAX}`;
  throw new KvorumError(ErrorCode.VersionMismatch, `${what}: upgrade kvorum, or downgrade etcd`);
}

/** Returns a u64 value or a revision key's main revision; 0 if it is absent. */
function counterOf(pairs: ReadonlyMap<string, Buffer>, name: string): number {
  const value = pairs.get(name);
  return value === undefined || value.length < 8 ? 0 : readCounter(value, 0, name);
}

/** Returns the ids of the cluster's members. */
export function readMemberIds(database: BoltReader): bigint[] {
  return [...readPairs(database, Bucket.Members).keys()].map((key) => {
    if (/^[0-9a-f]{1,16}$/.test(key)) return BigInt(`0x${key}`);
    throw corruptFileError(`a member has the id ${JSON.stringify(key)}`);
  });
}

/** Returns the SHA-256 of what clients have stored, in etcd's buckets and in kvorum's. */
export function hashContent(database: BoltReader): Buffer {
  const hash = createHash('sha256');
  const names = [Bucket.Key, Bucket.Lease, Bucket.AuthUsers, Bucket.AuthRoles];
  for (const name of [...names, ...Object.values(OwnBucket)]) {
    for (const [key, value] of database.pairs(name)) hash.update(key).update(value);
  }
  return hash.digest();
}

/** Reads the active alarms. */
export function readAlarms(database: BoltReader): EtcdAlarm[] {
  return [...readPairs(database, Bucket.Alarm).keys()].map((key) => {
    const { memberID = 0n, alarm } = decodeRecord(StoredAlarm, Buffer.from(key, 'latin1'));
    return { memberId: memberID, kind: alarm };
  });
}

/** Reads the leases. */
export function* readLeases(database: BoltReader): Generator<EtcdLease, void> {
  for (const [, value] of database.pairs(Bucket.Lease)) {
    const { ID, TTL, RemainingTTL } = decodeRecord(StoredLease, value);
    yield { id: ID, ttlSeconds: TTL, remainingSeconds: RemainingTTL };
  }
}

/** Reads the users. */
export function* readUsers(database: BoltReader) {
  for (const [key, value] of database.pairs(Bucket.AuthUsers)) {
    const { password, roles } = decodeRecord(StoredUser, value);
    yield { name: key.toString(), passwordHash: password, roles };
  }
}

/** Reads the roles. */
export function* readRoles(database: BoltReader) {
  for (const [key, value] of database.pairs(Bucket.AuthRoles)) {
    const { keyPermission } = decodeRecord(StoredRole, value);
    yield { name: key.toString(), permissions: keyPermission.map(toPermission) };
  }
}

function toPermission({ permType, key, range_end }: StoredPermission): Permission {
  if (permType > 2) throw corruptFileError(`a permission has unknown type ${permType}`);
  return {
    type: permType as PermissionType,
    key: Buffer.from(key ?? []),
    rangeEnd: Buffer.from(range_end),
    isDenial: false,
  };
}

/** Reads all pairs of a small bucket. */
function readPairs(database: BoltReader, name: string): ReadonlyMap<string, Buffer> {
  const pairs = new Map<string, Buffer>();
  for (const [key, value] of database.pairs(name)) pairs.set(key.toString('latin1'), value);
  return pairs;
}

/** Reads a big-endian u64. @throws KvorumError FrameMalformed if it is not a safe integer */
export function readCounter(bytes: Buffer, offset: number, what: string): number {
  const value = bytes.readUInt32BE(offset) * 0x1_0000_0000 + bytes.readUInt32BE(offset + 4);
  if (value > Number.MAX_SAFE_INTEGER) throw corruptFileError(`${what} is ${value}`);
  return value;
}
