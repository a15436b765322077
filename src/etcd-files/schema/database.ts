/**
 * What etcd keeps in its database, bucket by bucket (etcd 3.4 to 3.6):
 *
 *   key         revision -> mvccpb.KeyValue; of a deletion the key alone
 *   lease       id u64 -> leasepb.Lease
 *   auth        authEnabled -> u8, authRevision -> u64
 *   authUsers   name -> authpb.User
 *   authRoles   name -> authpb.Role
 *   meta        consistent_index, term -> u64; scheduledCompactRev, finishedCompactRev -> revision;
 *               confState -> JSON; storageVersion
 *   cluster     clusterVersion, downgrade
 *   members     id in hexadecimals -> JSON; members_removed
 *   alarm       etcdserverpb.AlarmMember -> nothing
 *
 * A revision is main u64 | '_' | sub u64, and of a deletion a 't' behind it. Big-endian.
 */

import type { EtcdAlarm, EtcdLease, EtcdMeta } from '../../../include/etcd-files.ts';
import type { Permission, PermissionType } from '../../../include/kvstore.ts';
import type { BoltReader } from '../bbolt/reader.ts';
import { damaged } from '../damaged.ts';
import { FieldReader } from './fields.ts';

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
  MembersRemoved: 'members_removed',
  Meta: 'meta',
} as const;

/** Bytes of a revision, and of that of a deletion. */
export const REVISION_BYTES = 17;
export const DELETION_BYTES = 18;

/** What stands in a revision between its numbers, and behind that of a deletion. */
export const REVISION_MARK = 0x5f;
export const DELETION_MARK = 0x74;

const fields = new FieldReader();
const inner = new FieldReader();

/** The main of a revision. */
export function mainOf(revision: Buffer): number {
  checkRevisionKey(revision, 0, revision.length);
  return readCounter(revision, 0, 'a revision');
}

/** Whether a part of bytes is a revision. @returns whether it is that of a deletion */
export function checkRevisionKey(bytes: Buffer, start: number, end: number): boolean {
  const sizeBytes = end - start;
  const isDeletion =
    sizeBytes === DELETION_BYTES && bytes[start + REVISION_BYTES] === DELETION_MARK;
  if (!isDeletion && sizeBytes !== REVISION_BYTES) {
    throw damaged(`a revision has ${sizeBytes} bytes`);
  }
  return isDeletion;
}

/** Reads the small buckets that say where a database stands. */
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

/** A number, or the main of a revision; 0 when it is not there. */
function counterOf(pairs: ReadonlyMap<string, Buffer>, name: string): number {
  const value = pairs.get(name);
  return value === undefined || value.length < 8 ? 0 : readCounter(value, 0, name);
}

/** How many members the cluster has. */
export function countMembers(database: BoltReader): number {
  return readPairs(database, Bucket.Members).size;
}

/** Reads the active alarms. */
export function readAlarms(database: BoltReader): EtcdAlarm[] {
  return [...readPairs(database, Bucket.Alarm).keys()].map((key) => {
    let memberId = 0n;
    let kind = 0;
    fields.open(Buffer.from(key, 'latin1'));
    while (fields.next()) {
      if (fields.field === 1) memberId = fields.int64;
      else if (fields.field === 2) kind = fields.number;
    }
    return { memberId, kind };
  });
}

/** Reads the leases. */
export function* readLeases(database: BoltReader): Generator<EtcdLease, void> {
  for (const leaf of database.leaves(Bucket.Lease)) {
    for (let slot = 0; slot < leaf.count; slot += 1) {
      let ttlSeconds = 0;
      let remainingSeconds = 0;
      let id = 0n;
      fields.open(leaf.value(slot));
      while (fields.next()) {
        if (fields.field === 1) id = fields.int64;
        else if (fields.field === 2) ttlSeconds = fields.number;
        else if (fields.field === 3) remainingSeconds = fields.number;
      }
      yield { id, ttlSeconds, remainingSeconds };
    }
  }
}

/** Reads the users. */
export function* readUsers(database: BoltReader) {
  for (const leaf of database.leaves(Bucket.AuthUsers)) {
    for (let slot = 0; slot < leaf.count; slot += 1) {
      const roles: string[] = [];
      let passwordHash = '';
      fields.open(leaf.value(slot));
      while (fields.next()) {
        if (fields.field === 2) passwordHash = fields.bytes.toString();
        else if (fields.field === 3) roles.push(fields.bytes.toString());
      }
      yield { name: leaf.key(slot).toString(), passwordHash, roles };
    }
  }
}

/** Reads the roles. */
export function* readRoles(database: BoltReader) {
  for (const leaf of database.leaves(Bucket.AuthRoles)) {
    for (let slot = 0; slot < leaf.count; slot += 1) {
      const permissions: Permission[] = [];
      fields.open(leaf.value(slot));
      while (fields.next()) {
        if (fields.field === 2) permissions.push(decodePermission(fields.bytes));
      }
      yield { name: leaf.key(slot).toString(), permissions };
    }
  }
}

function decodePermission(bytes: Buffer): Permission {
  let type = 0;
  let key: Buffer = Buffer.alloc(0);
  let rangeEnd: Buffer = Buffer.alloc(0);
  inner.open(bytes);
  while (inner.next()) {
    if (inner.field === 1) type = inner.number;
    else if (inner.field === 2) key = Buffer.from(inner.bytes);
    else if (inner.field === 3) rangeEnd = Buffer.from(inner.bytes);
  }
  if (type > 2) throw damaged(`a permission has type ${type}`);
  return { type: type as PermissionType, key, rangeEnd, isDenial: false };
}

/** The pairs of a bucket that has few. */
function readPairs(database: BoltReader, name: string): ReadonlyMap<string, Buffer> {
  const pairs = new Map<string, Buffer>();
  for (const leaf of database.leaves(name)) {
    for (let slot = 0; slot < leaf.count; slot += 1) {
      pairs.set(leaf.key(slot).toString('latin1'), leaf.value(slot));
    }
  }
  return pairs;
}

/** Reads 64 bits. @throws KvorumError FrameMalformed: no counter is so large */
export function readCounter(bytes: Buffer, offset: number, what: string): number {
  const value = bytes.readUInt32BE(offset) * 0x1_0000_0000 + bytes.readUInt32BE(offset + 4);
  if (value > Number.MAX_SAFE_INTEGER) throw damaged(`${what} is ${value}`);
  return value;
}
