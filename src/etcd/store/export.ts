/**
 * Exports a store's snapshot as an etcd database followed by its SHA-256. etcdctl and etcdutl can
 * restore it, and etcd then serves the same revisions, versions, leases and users.
 *
 * Data that etcd has no place for goes into buckets that only kvorum reads (own-buckets.ts). For
 * etcd, keys that any role denies are removed from the permissions of every role. Sessions, tokens
 * and alarms belong to the running cluster and its members, and are omitted.
 *
 * The database states its size at its start, and etcd's quota counts all of it. So the node first
 * sends a preview, whose records are only measured. The conversion needs no disk space, and takes
 * one chunk per event-loop iteration.
 */

import { createHash, type Hash } from 'node:crypto';
import type { SnapshotFormat } from '../../../include/client.ts';
import { type Permission, PermissionType, type Role, Table } from '../../../include/kvstore.ts';
import { MemberGoal, type MemberRecord, type NodeId } from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { type Clock, sleep } from '../../base/clock.ts';
import { type Access, mergePermissions, partsWithin } from '../../kvstore/auth/key-permissions.ts';
import { readCounter, readLease } from '../../kvstore/records/key.ts';
import { QUOTAS_KEY } from '../../kvstore/records/quotas.ts';
import { isDeletion, storedValue, toKeyValue } from '../../kvstore/records/revision.ts';
import { SnapshotPairs } from '../../kvstore/snapshots/pairs.ts';
import { addAuthPair, createAuthTable, withoutSecret } from '../../kvstore/state/auth-table.ts';
import { decodeLease } from '../../kvstore/state/lease-table.ts';
import { decodeState, isStateKey } from '../../kvstore/state/store-state.ts';
import { BLOCK_KIND, clearedAfter } from '../../kvstore/state/v2-history.ts';
import { isNodeKey } from '../../kvstore/state/v2-table.ts';
import { sweptRevision } from '../../kvstore/writes/compaction.ts';
import { shownUrls } from '../../model/member-urls.ts';
import { BoltWriter, createTrialWriter } from '../bbolt/writer.ts';
import { Bucket, NO_ALARM_BUCKET, OwnBucket } from '../database/database.ts';
import {
  encodeLease,
  encodeMember,
  encodeRevisionKey,
  encodeRole,
  encodeUser,
  putRevision,
  putRevisionBump,
} from '../database/encode.ts';
import { CLUSTER_ID_KEY, ownBucketOf } from './own-buckets.ts';

const EVERYTHING = { key: Buffer.alloc(1), rangeEnd: Buffer.alloc(1) };

/** The exported cluster version. A newer etcd raises it. */
const CLUSTER_VERSION = '3.5.0';

/** Maximum attempts, and the pause between them, while a large range deletion is in progress. */
const ATTEMPTS_MAX = 600;
const PAUSE_MS = 100;

/**
 * Saves a snapshot as an etcd database. A large range deletion is a single revision that is written
 * incrementally, so this retries until it has finished.
 *
 * @param save downloads a snapshot in the given format
 * @param discardsV2 whether to leave out the v2 keys
 */
export async function saveDatabase<T>(
  clock: Clock,
  memberIdOf: MemberIdOf,
  save: (format: DatabaseFormat) => Promise<T>,
  discardsV2: boolean = false,
): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    const format = new DatabaseFormat(memberIdOf, discardsV2);
    try {
      return await save(format);
    } catch (cause) {
      if (!format.isDeleting || attempt === ATTEMPTS_MAX) throw cause;
      await sleep(clock, PAUSE_MS);
    }
  }
}

/** A kind of users' data that etcd has no place for. */
export type Omission =
  'v2 keys' | 'deny rules' | 'roles that filter ranges' | 'quotas or rate limits';

/** Returns the member ID by which etcd clients know a node. */
export type MemberIdOf = (clusterId: bigint, nodeId: NodeId) => bigint;

/** Produces the database file. Emits nothing until it is known that no deletion is in progress. */
class DatabaseFormat implements SnapshotFormat {
  sizeBytes = 0;
  /** Size of the database without the trailing checksum. Set by `begin`. */
  databaseBytes = 0;
  readonly #memberIdOf: MemberIdOf;
  readonly #discardsV2: boolean;
  readonly #hash: Hash = createHash('sha256');
  /** That of the preview, and after `begin` the real one. */
  #conversion: Conversion | undefined;
  #pieces: Buffer[] = [];

  constructor(memberIdOf: MemberIdOf, discardsV2: boolean) {
    this.#discardsV2 = discardsV2;
    this.#memberIdOf = memberIdOf;
  }

  /** True if the export failed because a large range deletion was in progress. */
  get isDeleting(): boolean {
    return this.#conversion?.isDeleting === true;
  }

  /** The snapshot's data that etcd will not see. It is complete after `end`. */
  get omissions(): ReadonlySet<Omission> {
    return this.#conversion?.omissions ?? new Set();
  }

  /** @throws KvorumError as `chunk` does */
  preview(clusterId: bigint, bytes: Buffer): void {
    this.#conversion ??= this.#convert(createTrialWriter(), clusterId);
    this.#conversion.write(bytes);
  }

  /** @throws KvorumError if the preview is incomplete */
  begin(clusterId: bigint): Buffer[] {
    if (this.#conversion === undefined) throw new KvorumError(ErrorCode.FrameMalformed, NO_STATE);
    const pageCount = this.#conversion.finish().pagesNeeded();
    const writer = new BoltWriter(pageCount, (piece) => this.#pieces.push(piece));
    this.#conversion = this.#convert(writer, clusterId);
    this.databaseBytes = writer.sizeBytes;
    return [];
  }

  /** @throws KvorumError if the stream is corrupt; SnapshotFailed while keys are being deleted */
  chunk(bytes: Buffer): Buffer[] {
    this.#conversion!.write(bytes);
    return this.#drainPieces();
  }

  *end(): Generator<Buffer, void> {
    const writer = this.#conversion!.finish();
    for (const piece of this.#drainPieces()) yield piece;
    for (const piece of writer.end()) yield this.#add(piece);
    this.sizeBytes += 32;
    yield this.#hash.digest();
  }

  #convert(writer: BoltWriter, clusterId: bigint): Conversion {
    return new Conversion(writer, clusterId, this.#memberIdOf, this.#discardsV2);
  }

  #drainPieces(): Buffer[] {
    const pieces = this.#pieces.map((piece) => this.#add(piece));
    this.#pieces = [];
    return pieces;
  }

  #add(piece: Buffer): Buffer {
    this.#hash.update(piece);
    this.sizeBytes += piece.length;
    return piece;
  }
}

/** Converts the chunks of one snapshot into etcd's buckets. */
class Conversion {
  isDeleting = false;
  readonly omissions: Set<Omission> = new Set();
  readonly #writer: BoltWriter;
  readonly #clusterId: bigint;
  readonly #memberIdOf: MemberIdOf;
  readonly #discardsV2: boolean;
  readonly #pairs = new SnapshotPairs((table, key, value) => this.#handlePair(table, key, value));
  /** The bucket being written. */
  #bucket: string | undefined;
  readonly #written = new Set<string>();
  #state: ReturnType<typeof decodeState> | undefined;
  /** The newest revision in the bucket of keys. An empty database is at 1. */
  #newestMain = 1;
  readonly #auth = createAuthTable();
  /** The pair that replaces the blocks of v2 events so far, until it is written. */
  #v2History: [key: Buffer, block: Buffer] | undefined;

  constructor(writer: BoltWriter, clusterId: bigint, memberIdOf: MemberIdOf, discardsV2: boolean) {
    this.#discardsV2 = discardsV2;
    this.#writer = writer;
    this.#clusterId = clusterId;
    this.#memberIdOf = memberIdOf;
    this.#writerFor(OwnBucket.Meta).put(CLUSTER_ID_KEY, counter(clusterId));
  }

  write(chunk: Buffer): void {
    this.#pairs.write(chunk);
  }

  /** Ends all buckets, and returns their writer. */
  finish(): BoltWriter {
    this.#pairs.finish();
    this.#endV2History();
    this.#endRevisions();
    this.#putUsers();
    this.#putMembers();
    this.#putMeta();
    const names = Object.values(Bucket).filter((name) => name !== Bucket.Alarm);
    for (const name of [...names, NO_ALARM_BUCKET]) {
      if (!this.#written.has(name)) this.#writerFor(name);
    }
    this.#writer.endBucket(this.#bucket!);
    return this.#writer;
  }

  #handlePair(table: Table, key: Buffer, value: Buffer): void {
    if (table > Table.Revisions) this.#endRevisions();
    if (table === Table.V2 && this.#discardsV2) return;
    if (table === Table.V2 && key[0] === BLOCK_KIND) {
      this.#v2History = clearedAfter(key, value);
      return;
    }
    this.#endV2History();
    const own = ownBucketOf(table, key);
    if (own !== undefined) {
      this.#writerFor(own).put(key, table === Table.Auth ? withoutSecret(key, value) : value);
    }
    if (table === Table.Revisions) {
      const main = readCounter(key, 0);
      this.#newestMain = main;
      const kv = toKeyValue(value, main, storedValue(value));
      putRevision(this.#writerFor(Bucket.Key), main, key.readUInt32BE(8), kv, isDeletion(value));
    } else if (table === Table.Leases) {
      const lease = decodeLease(readLease(key, 0), value);
      // By default etcd never clears a checkpoint, so each renewal would give only that time.
      this.#writerFor(Bucket.Lease).put(key, encodeLease({ ...lease, remainingSeconds: 0 }));
    } else if (table === Table.Auth) addAuthPair(this.#auth, key, value);
    else if (table === Table.Meta && isStateKey(key)) this.#handleState(value);
    else if (table === Table.Meta && key.equals(QUOTAS_KEY))
      this.omissions.add('quotas or rate limits');
    else if (table === Table.V2 && isNodeKey(key)) this.omissions.add('v2 keys');
  }

  #endV2History(): void {
    if (this.#v2History === undefined) return;
    this.#writerFor(OwnBucket.V2).put(...this.#v2History);
    this.#v2History = undefined;
  }

  /** etcd takes its revision from the last record. One that was skipped to has none yet. */
  #endRevisions(): void {
    if (this.#state === undefined) return;
    const { revision, compactRevision } = this.#state;
    if (revision <= Math.max(this.#newestMain, compactRevision)) return;
    putRevisionBump(this.#writerFor(Bucket.Key), revision);
    this.#newestMain = revision;
  }

  #handleState(record: Buffer): void {
    this.#state = decodeState(record, 'snapshot');
    this.isDeleting = this.#state.deletions.length > 0;
    if (!this.isDeleting) return;
    const reason =
      'kvorum: a large range deletion is in progress; retry the snapshot when it finishes';
    throw new KvorumError(ErrorCode.SnapshotFailed, reason);
  }

  /** Returns the writer for a bucket, ending the previous bucket if it is a different one. */
  #writerFor(name: string): BoltWriter {
    const writer = this.#writer;
    if (this.#bucket === name) return writer;
    if (this.#bucket !== undefined) writer.endBucket(this.#bucket);
    this.#bucket = name;
    this.#written.add(name);
    return writer;
  }

  #putUsers(): void {
    const { status, roles, users } = this.#auth;
    const auth = this.#writerFor(Bucket.Auth);
    auth.put(Buffer.from('authEnabled'), Buffer.of(status.isEnabled ? 1 : 0));
    auth.put(Buffer.from('authRevision'), counter(status.revision));
    const denials = [...roles.values()].filter(({ permissions }) =>
      permissions.some(({ isDenial }) => isDenial),
    );
    if (denials.length > 0) this.omissions.add('deny rules');
    for (const [name, role] of sorted(roles)) {
      if (role.filtersRanges) this.omissions.add('roles that filter ranges');
      const permissions = denials.length === 0 ? role.permissions : permittedBy(role, denials);
      this.#writerFor(Bucket.AuthRoles).put(Buffer.from(name), encodeRole(name, permissions));
    }
    for (const [name, { passwordHash, roles: names }] of sorted(users)) {
      this.#writerFor(Bucket.AuthUsers).put(
        Buffer.from(name),
        encodeUser(name, passwordHash, names),
      );
    }
  }

  #putMembers(): void {
    const members = this.#state?.applied.configuration.roster?.members ?? [];
    const encoded = members.map((member): [string, Buffer] => {
      const id = this.#idOf(member.id);
      return [id.toString(16), encodeMember({ id, ...describe(member) })];
    });
    for (const [id, text] of encoded.sort())
      this.#writerFor(Bucket.Members).put(Buffer.from(id), text);
    this.#writerFor(Bucket.Cluster).put(
      Buffer.from('clusterVersion'),
      Buffer.from(CLUSTER_VERSION),
    );
  }

  #putMeta(): void {
    if (this.#state === undefined) throw new KvorumError(ErrorCode.FrameMalformed, NO_STATE);
    const { applied, compactRevision } = this.#state;
    const meta = this.#writerFor(Bucket.Meta);
    const voters = applied.configuration.voters.map((id) => this.#idOf(id)).join();
    meta.put(Buffer.from('confState'), Buffer.from(`{"voters":[${voters}],"auto_leave":false}`));
    meta.put(Buffer.from('consistent_index'), counter(applied.index));
    const finished = sweptRevision(this.#state);
    if (finished > 0) meta.put(Buffer.from('finishedCompactRev'), encodeRevisionKey(finished));
    if (compactRevision > 0) {
      meta.put(Buffer.from('scheduledCompactRev'), encodeRevisionKey(compactRevision));
    }
    meta.put(Buffer.from('term'), counter(applied.term));
  }

  #idOf(nodeId: NodeId): bigint {
    return this.#memberIdOf(this.#clusterId, nodeId);
  }
}

const NO_STATE = 'kvorum: the snapshot is corrupt: it contains no state record';

/** Returns a role's permissions without the keys that any role denies. */
function permittedBy(role: Role, denials: readonly Role[]): Permission[] {
  const denied = denials.map(({ name, permissions }) => ({
    name,
    permissions: permissions.filter(({ isDenial }) => isDenial),
    filtersRanges: false,
  }));
  const { read, write } = mergePermissions([role, ...denied]);
  const permissionsOf = (access: Access, type: PermissionType): Permission[] =>
    partsWithin(access, EVERYTHING).map((keys) => ({ ...keys, type, isDenial: false }));
  const permissions = [
    ...permissionsOf(read, PermissionType.Read),
    ...permissionsOf(write, PermissionType.Write),
  ];
  return permissions.sort((a, b) => a.key.compare(b.key));
}

function describe(record: MemberRecord) {
  const { name, goal } = record;
  return { name, ...shownUrls(record, 'http'), isLearner: goal === MemberGoal.Learner };
}

function sorted<T>(named: ReadonlyMap<string, T>): [string, T][] {
  return [...named].sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
}

function counter(value: number | bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}
