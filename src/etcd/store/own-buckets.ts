/**
 * kvorum's own buckets in an etcd database. They hold what etcd's cannot, as the store's own
 * records, and etcd ignores them:
 *
 *   kvorum.meta   `cluster` -> the cluster id u64; the state record, which has the history's
 *                 identity and the format version; the cluster's ancestors; the cluster version,
 *                 quotas, rate limits and the times of revisions
 *   kvorum.auth   the status without the secret, and the roles with their deny rules and filters
 *   kvorum.v2     the V2 table with a cleared history, whose events would hold deleted values
 *
 * etcd also carries them along unchanged while it changes the rest. They describe the database only
 * until then, and an import must ignore them afterwards. To show that, an export lacks the bucket
 * `alarm`, which every etcd server creates when it starts, and no restore does.
 */

import { type AppliedPosition, type BulkLoad, Table } from '../../../include/kvstore.ts';
import { isVersionKey } from '../../kvstore/records/cluster-version.ts';
import { LINEAGE_KEY } from '../../kvstore/records/lineage.ts';
import { QUOTAS_KEY } from '../../kvstore/records/quotas.ts';
import { isValidPair } from '../../kvstore/snapshots/pairs.ts';
import {
  addAuthPair,
  createAuthTable,
  isRoleKey,
  isStatusKey,
} from '../../kvstore/state/auth-table.ts';
import { decodeState, isStateKey } from '../../kvstore/state/store-state.ts';
import { isTimeBlockKey } from '../../kvstore/state/time-index.ts';
import { isNodeKey } from '../../kvstore/state/v2-table.ts';
import type { BoltReader } from '../bbolt/reader.ts';
import { corruptFileError } from '../corruption.ts';
import { Bucket, NO_ALARM_BUCKET, OwnBucket } from '../database/database.ts';

/** The key of the cluster id. It sorts before all records of the Meta table that are kept. */
export const CLUSTER_ID_KEY: Buffer = Buffer.from('cluster');

/** The store from which a database was exported. */
export type ExportedStore = {
  readonly clusterId: bigint;
  readonly applied: AppliedPosition;
  readonly revision: number;
  readonly keyCount: number;
  readonly authRevision: number;
};

/** Returns the bucket that keeps a record of the store, or undefined if none does. */
export function ownBucketOf(table: Table, key: Buffer): string | undefined {
  if (table === Table.V2) return OwnBucket.V2;
  if (table === Table.Auth) return isRoleKey(key) || isStatusKey(key) ? OwnBucket.Auth : undefined;
  if (table !== Table.Meta) return undefined;
  const isKept = isStateKey(key) || isVersionKey(key) || isTimeBlockKey(key);
  return isKept || key.equals(QUOTAS_KEY) || key.equals(LINEAGE_KEY) ? OwnBucket.Meta : undefined;
}

/** Returns whether a database holds v2 keys of kvorum, which no tool of etcd can delete. */
export function hasOwnV2Keys(database: BoltReader): boolean {
  for (const [key] of database.pairs(OwnBucket.V2)) if (isNodeKey(key)) return true;
  return false;
}

/**
 * Returns whether an etcd server has run on an export, or on any earlier restore of it. Returns
 * undefined for an export of 0.11 or earlier, which does not show that.
 */
export function wasServedByEtcd({ names }: BoltReader): boolean | undefined {
  return names.includes(NO_ALARM_BUCKET) ? names.includes(Bucket.Alarm) : undefined;
}

/**
 * Describes the store that a database was exported from.
 *
 * @returns undefined if the database has no buckets of kvorum
 * @throws KvorumError FrameMalformed; StoreError if they have an unknown format
 */
export function readExportedStore(database: BoltReader): ExportedStore | undefined {
  if (!database.names.includes(OwnBucket.Meta)) return undefined;
  let clusterId: bigint | undefined;
  let state: ReturnType<typeof decodeState> | undefined;
  for (const [key, value] of database.pairs(OwnBucket.Meta)) {
    if (key.equals(CLUSTER_ID_KEY) && value.length === 8) clusterId = value.readBigUInt64BE();
    else if (isStateKey(key)) state = decodeState(value, `in the bucket ${OwnBucket.Meta}`);
  }
  if (clusterId === undefined || state === undefined) throw invalidRecord(OwnBucket.Meta);
  const auth = createAuthTable();
  for (const [key, value] of database.pairs(OwnBucket.Auth)) {
    if (!isValidPair(Table.Auth, key, value)) throw invalidRecord(OwnBucket.Auth);
    if (isStatusKey(key)) addAuthPair(auth, key, value);
  }
  const { applied, revision, keyCount } = state;
  return { clusterId, applied, revision, keyCount, authRevision: auth.status.revision };
}

/**
 * Loads the records of the buckets, except for those that describe the exported store.
 *
 * @throws KvorumError FrameMalformed (as rejection)
 */
export async function loadOwnBuckets(database: BoltReader, fill: BulkLoad): Promise<void> {
  const tables = [
    [Table.Meta, OwnBucket.Meta],
    [Table.Auth, OwnBucket.Auth],
    [Table.V2, OwnBucket.V2],
  ] as const;
  for (const [table, name] of tables) {
    for (const [key, value] of database.pairs(name)) {
      if (table === Table.Meta && (isStateKey(key) || key.equals(CLUSTER_ID_KEY))) continue;
      const isValid = ownBucketOf(table, key) === name && isValidPair(table, key, value);
      if (!isValid || !fill.put(table, key, value)) throw invalidRecord(name);
      await fill.settle();
    }
  }
}

function invalidRecord(bucket: string): Error {
  return corruptFileError(`the bucket ${bucket} lacks a record, or has an invalid one`);
}
