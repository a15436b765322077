/**
 * Imports an etcd database into a kvorum store, with everything that clients can observe: every
 * uncompacted revision, versions, leases with their TTLs, users with their password hashes, and
 * roles.
 *
 * A key's version and create revision are taken from each revision's record, because its first
 * revision may be compacted. Members are not imported, and neither are alarms, because the members
 * that raised them are not part of the new cluster.
 *
 * kvorum's own buckets are imported too, unless etcd has used the database since its export.
 */

import { join } from 'node:path';
import type { EtcdMeta } from '../../../include/etcd-files.ts';
import {
  AUTH_NAME_BYTES_MAX,
  type BulkLoad,
  type ByteMap,
  KEY_BYTES_MAX,
  NEVER_COMPACTED,
  OLD_KEY_BYTES_MAX,
  PASSWORD_HASH_BYTES_MAX,
  REQUEST_BYTES_MAX,
  ROLE_BYTES_MAX,
  ROOT,
  Table,
} from '../../../include/kvstore.ts';
import { REQUEST_BYTES_CEILING } from '../../../include/limits.ts';
import { isRoleTooLarge } from '../../kvstore/auth/change-auth.ts';
import { Arena } from '../../kvstore/map/arena.ts';
import { saveClusterVersion } from '../../kvstore/records/cluster-version.ts';
import { encodeRevisionKey, headKey, headMain } from '../../kvstore/records/key.ts';
import { noOversized, type OversizedCounts } from '../../kvstore/records/oversized.ts';
import { DATA_VERSIONS } from '../../kvstore/records/replay-rules.ts';
import { encodeRevision, RevisionKind } from '../../kvstore/records/revision.ts';
import {
  type AuthTable,
  createAuthTable,
  saveRole,
  saveStatus,
  saveUser,
} from '../../kvstore/state/auth-table.ts';
import { attachKey, putLease } from '../../kvstore/state/lease-table.ts';
import { loadState, SUB_MAX, saveState } from '../../kvstore/state/store-state.ts';
import { BoltReader } from '../bbolt/reader.ts';
import { corruptFileError } from '../corruption.ts';
import {
  checkStorageVersion,
  readLeases,
  readMeta,
  readRoles,
  readUsers,
} from '../database/database.ts';
import { RevisionReader } from '../database/revisions.ts';
import { withFile } from '../file-source.ts';
import { addStep, encodeLeaseId, KeyChains, type KeySinks } from './key-chains.ts';
import { hasOwnV2Keys, loadOwnBuckets, readExportedStore, wasServedByEtcd } from './own-buckets.ts';
import { PairSorter } from './pair-sorter.ts';

// Finds keys and values above an older release's limits (records/oversized.ts) during an import.

/** The oversized keys and values found so far. */
class OversizedTracker {
  #hasAny = false;
  #longCount = 0;
  /** Pairs that are too large although their keys are not too long, with their revisions. */
  readonly #large: { readonly key: Buffer; readonly revision: Buffer }[] = [];

  /** Checks a revision. Call it once per revision. */
  trackRevision(revision: RevisionReader): void {
    const { keyStart, keyEnd, valueStart, valueEnd, main, sub } = revision;
    const keyBytes = keyEnd - keyStart;
    const isLong = keyBytes > OLD_KEY_BYTES_MAX;
    if (!isLong && keyBytes + valueEnd - valueStart <= REQUEST_BYTES_MAX) return;
    this.#hasAny = true;
    if (isLong) return;
    this.#large.push({ key: Buffer.from(revision.key), revision: encodeRevisionKey(main, sub) });
  }

  /** Checks a pair that is being written to a table. */
  trackPair(table: Table, key: Buffer): void {
    if (table === Table.Keys && key.length > OLD_KEY_BYTES_MAX) this.#longCount += 1;
  }

  /**
   * Returns the totals. If anything was oversized, the latest revision counts as its last change.
   */
  count(map: ByteMap, newestMain: number): OversizedCounts {
    if (!this.#hasAny) return noOversized();
    const live = this.#large.filter(({ key, revision }) => {
      const record = map.get(Table.Keys, key);
      return record !== undefined && headKey(record).equals(revision);
    });
    return { longCount: this.#longCount, largeCount: live.length, newestMain };
  }
}

/** Bytes processed per event-loop iteration. A pair counts as its value plus PAIR_BYTES. */
const YIELD_INTERVAL_BYTES = 512 * 1024;
const PAIR_BYTES = 256;

/** A database that etcd's tool has restored holds v2 keys of kvorum, which may be out of date. */
export class DoubtfulV2Keys extends Error {
  override readonly name = 'DoubtfulV2Keys';
}

/**
 * Imports an etcd database file into a map.
 *
 * @param directory for temporary files
 * @param onRead receives the bytes read so far and the total
 * @param isJustRestored see importEtcdDatabase
 */
export function importEtcdFile(
  fill: BulkLoad,
  path: string,
  directory: string,
  onRead: (doneBytes: number, sizeBytes: number) => void,
  isJustRestored: boolean = false,
): Promise<ByteMap> {
  return withFile(path, ({ sizeBytes, read }) => {
    // The file is read twice, so each byte counts half.
    let doneBytes = 0;
    const reading = (offset: number, readBytes: number): Buffer => {
      doneBytes += readBytes / 2;
      onRead(Math.min(doneBytes, sizeBytes), sizeBytes);
      return read(offset, readBytes);
    };
    const open = (): BoltReader => new BoltReader({ sizeBytes, read: reading });
    return importEtcdDatabase(fill, open, directory, isJustRestored);
  });
}

/**
 * Imports an etcd database into a map, and ends the fill.
 *
 * @param open returns a new reader on each call
 * @param directory for temporary files
 * @param isJustRestored etcd's restore has written the database, and etcd has not run on it since
 * @throws KvorumError FrameMalformed if the database is corrupt or exceeds kvorum's limits
 * @throws DoubtfulV2Keys, only if `isJustRestored`
 */
export async function importEtcdDatabase(
  fill: BulkLoad,
  open: () => BoltReader,
  directory: string,
  isJustRestored: boolean = false,
): Promise<ByteMap> {
  const database = open();
  checkStorageVersion(open());
  const meta = readMeta(database);
  const { scheduledCompaction, finishedCompaction } = meta;
  if (finishedCompaction > scheduledCompaction)
    throw corruptFileError('the finished compaction is ahead of the scheduled compaction');
  const auth = readAuth(database, meta);
  const counts = await new Importer(fill, meta, directory).run(open);
  // The file that etcd's tool has restored may come from an etcd that ran on an export.
  const wasServed = database.isUnchangedExport
    ? false
    : !isJustRestored || wasServedByEtcd(database);
  const source = wasServed === true ? undefined : readExportedStore(open());
  const isSource =
    source !== undefined &&
    counts.changedRevision <= source.revision &&
    counts.keyCount === source.keyCount &&
    auth.status.revision === source.authRevision;
  // etcd keeps its v2 keys outside the database, so a change of those leaves no trace in it.
  if (isSource && wasServed === undefined && hasOwnV2Keys(open())) throw new DoubtfulV2Keys();
  if (isSource) await loadOwnBuckets(open(), fill);

  const map = await fill.end();
  const state = loadState(map, 'of a database');
  state.compactRevision = compactRevisionOf(meta);
  state.sweptMain = finishedCompaction;
  state.sweptSub = SUB_MAX;
  state.revision = Math.max(1, scheduledCompaction, counts.revision);
  state.keyCount = counts.keyCount;
  state.tombstoneCount = counts.tombstoneCount;
  state.oversized = counts.oversized.count(map, state.revision);
  state.applied = { ...state.applied, index: indexOf(meta), term: Math.max(1, meta.term) };
  // etcd's restore starts the log again, but a session's ID must never be reused.
  if (isSource) {
    state.applied = { ...source.applied, index: Math.max(source.applied.index, indexOf(meta)) };
  }
  // etcd's keys may have any length.
  state.clusterVersion = Math.max(state.clusterVersion, DATA_VERSIONS.oversized);
  saveClusterVersion(map, state.clusterVersion);
  saveStatus(map, auth);
  if (!isSource) for (const name of auth.roles.keys()) saveRole(map, auth, name);
  for (const name of auth.users.keys()) saveUser(map, auth, name);
  saveState(state);
  await map.flush();
  return map;
}

function compactRevisionOf({ scheduledCompaction }: EtcdMeta): number {
  return scheduledCompaction === 0 ? NEVER_COMPACTED : scheduledCompaction;
}

/** Returns the applied index, at least 1: a session's ID is its entry's index, and 0 means none. */
function indexOf({ consistentIndex }: EtcdMeta): number {
  return Math.max(1, consistentIndex);
}

/** Reads users and roles, and checks them against kvorum's limits. */
function readAuth(database: BoltReader, meta: EtcdMeta): AuthTable {
  const auth = createAuthTable();
  auth.status = { isEnabled: meta.isAuthEnabled, revision: Math.max(1, meta.authRevision) };
  for (const { name, permissions } of readRoles(database)) {
    if (name === '' || Buffer.byteLength(name) > AUTH_NAME_BYTES_MAX) {
      throw corruptFileError(
        `role ${JSON.stringify(name)} must have a name of 1 to ${AUTH_NAME_BYTES_MAX} bytes`,
      );
    }
    if (isRoleTooLarge(permissions)) {
      throw corruptFileError(
        `role ${JSON.stringify(name)} has more than ${ROLE_BYTES_MAX} bytes of permission keys`,
      );
    }
    auth.roles.set(name, { name, permissions, filtersRanges: false });
  }
  for (const { name, passwordHash, roles } of readUsers(database)) {
    const isLong =
      Buffer.byteLength(name) > AUTH_NAME_BYTES_MAX ||
      Buffer.byteLength(passwordHash) > PASSWORD_HASH_BYTES_MAX;
    if (name === '' || isLong)
      throw corruptFileError(
        `user ${JSON.stringify(name)} must have a name of 1 to ${AUTH_NAME_BYTES_MAX} bytes ` +
          `and a password hash of at most ${PASSWORD_HASH_BYTES_MAX} bytes`,
      );
    const known = roles.filter((role) => role === ROOT || auth.roles.has(role));
    auth.users.set(name, { name, passwordHash, roles: known, passwordRevision: 1 });
  }
  return auth;
}

/**
 * Checks that a revision is valid and within kvorum's limits.
 * @throws KvorumError FrameMalformed
 */
function checkRevision(revision: RevisionReader): void {
  const { main, sub, isDeletion, createRevision, version } = revision;
  const keyBytes = revision.keyEnd - revision.keyStart;
  if (keyBytes > KEY_BYTES_MAX) {
    const what = `revision ${main} has a key of ${keyBytes} bytes`;
    throw corruptFileError(`${what}; kvorum's limit is ${KEY_BYTES_MAX}`);
  }
  const valueBytes = revision.valueEnd - revision.valueStart;
  if (valueBytes > REQUEST_BYTES_CEILING) {
    const what = `revision ${main} has a value of ${valueBytes} bytes`;
    throw corruptFileError(`${what}; kvorum's limit is ${REQUEST_BYTES_CEILING}`);
  }
  if (sub > SUB_MAX) throw corruptFileError(`revision ${main} has more than ${SUB_MAX} changes`);
  if (!isDeletion && (version < 1 || createRevision < 1 || createRevision > main)) {
    throw corruptFileError(
      `revision ${main} has an invalid create revision (${createRevision}) or version (${version})`,
    );
  }
}

/**
 * Bulk-loads the tables that grow with the store, each in key order: keys and tombstones, leases,
 * and revisions. Data that etcd stores in a different order is sorted on disk.
 */
class Importer {
  readonly #fill: BulkLoad;
  readonly #meta: EtcdMeta;
  readonly #arena = new Arena();
  /** The changes ("steps") that revisions make, sorted by key. */
  readonly #steps: PairSorter;
  readonly #sinks: KeySinks;
  readonly #oversized = new OversizedTracker();

  constructor(fill: BulkLoad, meta: EtcdMeta, directory: string) {
    this.#fill = fill;
    this.#meta = meta;
    this.#steps = new PairSorter(join(directory, 'sorted-keys'));
    this.#sinks = {
      put: (table, key, value) => this.#put(table, key, value),
      before: new PairSorter(join(directory, 'sorted-revisions')),
      leased: new PairSorter(join(directory, 'sorted-leases')),
    };
  }

  async run(open: () => BoltReader) {
    try {
      const revisions = await this.#sortSteps(open());
      const { keyCount, tombstoneCount } = await this.#importKeys();
      const database = open();
      await this.#importLeases(database);
      await this.#importRevisions(database);
      return { ...revisions, keyCount, tombstoneCount, oversized: this.#oversized };
    } finally {
      for (const sorter of [this.#steps, this.#sinks.before, this.#sinks.leased]) sorter.close();
    }
  }

  /** Adds every revision to the step sorter. @returns the latest, and the latest change */
  async #sortSteps(database: BoltReader): Promise<{ revision: number; changedRevision: number }> {
    const yielder = new EventLoopYielder(this.#fill);
    const revision = new RevisionReader(database);
    let changedRevision = 0;
    while (revision.next()) {
      changedRevision = revision.main;
      checkRevision(revision);
      this.#oversized.trackRevision(revision);
      addStep(this.#steps, revision);
      if (yielder.isDue(revision.valueEnd - revision.valueStart)) await yielder.next();
    }
    return { revision: revision.main, changedRevision };
  }

  async #importKeys(): Promise<KeyChains> {
    const chains = new KeyChains(this.#sinks, this.#arena, compactRevisionOf(this.#meta));
    const yielder = new EventLoopYielder(this.#fill);
    for (const step of this.#steps.pairs()) {
      chains.add(step);
      if (yielder.isDue(0)) await yielder.next();
    }
    chains.end();
    this.#steps.close();
    return chains;
  }

  /** Imports the leases, and attaches keys to those that exist. */
  async #importLeases(database: BoltReader): Promise<void> {
    const target = { map: { put: this.#sinks.put }, arena: this.#arena };
    const grantIndex = indexOf(this.#meta);
    const leased = this.#sinks.leased.pairs();
    const yielder = new EventLoopYielder(this.#fill);
    let next = leased.next().value;
    for (const lease of readLeases(database)) {
      if (lease.id === 0n || lease.ttlSeconds <= 0)
        throw corruptFileError(
          `lease ${lease.id} has a zero ID or an invalid TTL (${lease.ttlSeconds} s)`,
        );
      putLease(target, { ...lease, grantIndex });
      const id = encodeLeaseId(lease.id);
      for (; next !== undefined && next.key.compare(id) <= 0; next = leased.next().value) {
        if (next.key.equals(id)) attachKey(target, lease.id, next.rest);
        if (yielder.isDue(0)) await yielder.next();
      }
      if (yielder.isDue(0)) await yielder.next();
    }
  }

  async #importRevisions(database: BoltReader): Promise<void> {
    const chains = this.#sinks.before.pairs();
    const yielder = new EventLoopYielder(this.#fill);
    const revision = new RevisionReader(database);
    let next = chains.next().value;
    while (revision.next()) {
      checkRevision(revision);
      const key = encodeRevisionKey(revision.main, revision.sub);
      const hasChain = next?.key.equals(key) === true;
      this.#put(Table.Revisions, key, this.#encode(revision, hasChain ? next?.rest : undefined));
      if (hasChain) next = chains.next().value;
      if (yielder.isDue(revision.valueEnd - revision.valueStart)) await yielder.next();
    }
  }

  /** @param chain the key's record before this revision */
  #encode(revision: RevisionReader, chain: Buffer | undefined): Buffer {
    const { isDeletion, key, value } = revision;
    const kind = isDeletion ? RevisionKind.Deletion : RevisionKind.Put;
    const startsNewChain = chain !== undefined && headMain(chain) <= compactRevisionOf(this.#meta);
    return encodeRevision(this.#arena, kind, chain, startsNewChain, revision, key, value);
  }

  #put(table: Table, key: Buffer, value: Buffer): void {
    this.#oversized.trackPair(table, key);
    if (!this.#fill.put(table, key, value))
      throw corruptFileError(`the keys of table ${table} are out of order`);
  }
}

/** Yields to the event loop periodically, so that signals are handled and the disk keeps up. */
class EventLoopYielder {
  readonly #fill: BulkLoad;
  #sizeBytes = 0;

  constructor(fill: BulkLoad) {
    this.#fill = fill;
  }

  /** Counts a pair and its value's size. Returns true when it is time to yield. */
  isDue(valueBytes: number): boolean {
    this.#sizeBytes += PAIR_BYTES + valueBytes;
    return this.#sizeBytes >= YIELD_INTERVAL_BYTES;
  }

  async next(): Promise<void> {
    this.#sizeBytes = 0;
    await new Promise((resolve) => void setImmediate(resolve));
    await this.#fill.settle();
  }
}
