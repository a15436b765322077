/**
 * Imports the data directory of a stopped etcd: its database, the WAL entries that follow it, and
 * its v2 keys. etcd's files are not modified, and the file `origin` in the node's directory records
 * the state of the database that was imported.
 *
 * etcd can run there again until the node first starts (layout.ts), or once an operator has put its
 * database back. Continuing from kvorum's state would then lose the writes made to etcd meanwhile,
 * so the operator must choose which state to keep.
 *
 * The WAL of a single-member cluster holds every acknowledged write. The members of a cluster that
 * etcd's tools have just restored all hold the same data. A member of any other cluster may lack
 * writes, so it is rejected unless a new cluster is forced.
 *
 * Restored or forced data may be older than what clients have seen, so it skips revisions. Any
 * other import continues etcd's history.
 */

import { createHash } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { EtcdAlarm, EtcdMeta } from '../../../include/etcd-files.ts';
import { AlarmKind, BUMP_BY_CLOCK, type ByteMap } from '../../../include/kvstore.ts';
import type { ClusterConfig, NodeId } from '../../../include/node.ts';
import { KvorumError } from '../../../include/rpc.ts';
import { type ServerConfig, ServerError } from '../../../include/server.ts';
import { createSystemClock } from '../../base/clock.ts';
import { memoryBudget } from '../../base/memory.ts';
import { parseEndpoint } from '../../client/routing/endpoint.ts';
import { BoltReader } from '../../etcd/bbolt/reader.ts';
import { hashContent, readAlarms, readMemberIds, readMeta } from '../../etcd/database/database.ts';
import { withFile } from '../../etcd/file-source.ts';
import { DoubtfulV2Keys, importEtcdFile } from '../../etcd/store/import.ts';
import { importV2Keys } from '../../etcd/store/import-v2.ts';
import { readV2Store } from '../../etcd/v2/read-store.ts';
import type { EtcdV2Tree } from '../../etcd/v2/tree.ts';
import { countMembers, type RestoredCluster, readRestoredCluster } from '../../etcd/wal/members.ts';
import { entriesAfter } from '../../etcd/wal/read-log.ts';
import { listSegments, readSegments } from '../../etcd/wal/segments.ts';
import { locationOfMap } from '../../kvstore/snapshots/restore.ts';
import { openStore } from '../../kvstore/store.ts';
import { describeFullLeases, describeFullQuota, leaseCountMax } from '../../model/capacity.ts';
import { firstConfiguration } from '../../node/peers/roster.ts';
import { smallFilesOf } from '../../node/start/directory-files.ts';
import { restoreDirectory, restoredClusterId } from '../../node/start/restore.ts';
import { isAutoRestored, ORIGIN_NAME } from '../../node/start/standing-files.ts';
import { newClusterOf } from '../discovery/new-cluster.ts';
import { SKIP_NOTICE, type StartObserver } from '../start-observer.ts';
import { memberAddress } from '../urls.ts';
import {
  type Aside,
  databaseOf,
  findAside,
  memberDirOf,
  nodeDirOf,
  ownWalDirOf,
  WAL_ASIDE_NAME,
  walDirOf,
} from './layout.ts';
import { alarmsAt, replay } from './replay.ts';

/** Metadata read from etcd's database before the import. */
type DatabaseInfo = {
  readonly meta: EtcdMeta;
  readonly memberIds: readonly bigint[];
  readonly alarms: readonly EtcdAlarm[];
  readonly transaction: number;
};

/** The cluster that an import creates, and this member's place in it. */
type NewCluster = {
  readonly cluster: ClusterConfig;
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
};

/** The token of the new cluster, and the directory of etcd's WAL. */
export type ImportSettings = { readonly token: string; readonly walDir: string };

/**
 * Creates the node's data directory from etcd's files, unless etcd never completed a start.
 *
 * @throws ServerError with the reason and an alternative if the import is not possible
 */
export async function importDataDir(
  config: ServerConfig,
  settings: ImportSettings,
  observer: StartObserver,
): Promise<void> {
  const { dataDir } = config;
  const path = databaseOf(dataDir);
  const segments = listSegments(settings.walDir, 0);
  if (!existsSync(path)) {
    if (segments.length === 0 && findAside(dataDir) === undefined) return;
    throw missingDatabaseError(dataDir);
  }
  try {
    checkEtcdStopped([path, ...segments]);
    const database = await inspectDatabase(path);
    const { consistentIndex } = database.meta;
    const walDir = await findWal(dataDir, settings.walDir, consistentIndex);
    if (listSegments(walDir, 0).length === 0) {
      if (consistentIndex === 0 && !existsSync(join(walDir, WAL_ASIDE_NAME))) return;
      const remedy =
        `set --wal-dir as for etcd, move back what a takeover has put into ${WAL_ASIDE_NAME}/, ` +
        'or restore the database with snapshot restore --skip-hash-check';
      throw new ServerError(`${walDir} holds no WAL for ${path}: ${remedy}`);
    }
    await importFiles(config, { ...settings, walDir }, database, observer);
  } catch (cause) {
    if (cause instanceof DoubtfulV2Keys) throw doubtfulV2Error(dataDir);
    if (!(cause instanceof KvorumError)) throw cause;
    throw importError(dataDir, cause.message);
  }
}

/**
 * Returns the directory of the database's WAL. etcd's restore rejects a `--wal-dir` that exists, so
 * operators leave that flag out.
 *
 * @throws ServerError if the WAL may be older than the database
 */
async function findWal(dataDir: string, walDir: string, appliedIndex: number): Promise<string> {
  const isRestored = async (directory: string): Promise<boolean> => {
    const segments = listSegments(directory, 0);
    if (segments.length !== 1) return false;
    return readRestoredCluster(await readSegments(segments), appliedIndex) !== undefined;
  };
  const inside = walDirOf(dataDir);
  if (walDir !== inside && (await isRestored(inside))) {
    if (listSegments(walDir, 0).length === 0) return inside;
    // etcd may have run on a copy of the restored WAL, and its database need not show that.
    const choice = 'move the files of the first away after a restore, and otherwise the second';
    throw new ServerError(`both ${walDir} and ${inside} hold a WAL of etcd: ${choice}`);
  }
  // Releases up to 0.11 left etcd's WAL in place at a takeover.
  const own = ownWalDirOf(walDir);
  const isSuspect = existsSync(own) && listSegments(walDir, 0).length > 0;
  if (!isSuspect || (await isRestored(walDir))) return walDir;
  const what = `etcd's WAL in ${walDir} may be from before a takeover, and older than the database`;
  const restore = 'if you have restored a snapshot, do so again with `kvorum etcdutl`';
  throw new ServerError(`${what}: ${restore}; if etcd last ran on both, move ${own} away`);
}

async function importFiles(
  config: ServerConfig,
  { token, walDir }: ImportSettings,
  database: DatabaseInfo,
  observer: StartObserver,
): Promise<void> {
  const { dataDir } = config;
  const { meta, transaction } = database;
  const path = databaseOf(dataDir);
  const log = await readSegments(listSegments(walDir, meta.consistentIndex));
  const restored = readRestoredCluster(log, meta.consistentIndex);
  const memberCount = countMembers(log, database.memberIds, meta.consistentIndex);
  const isForced = config.forceNewCluster !== undefined;
  const isAlone = memberCount <= 1 || isForced;
  if (!isAlone && restored === undefined) {
    const reason = `it is one of ${memberCount} members, and may lack writes that the others have`;
    throw importError(dataDir, reason);
  }
  if (isForced && restored !== undefined && memberCount > 1) {
    throw forcedRestoreError(dataDir, memberCount);
  }
  // A force skips by itself, but only if its start gets that far. No flag exempts restored data,
  // because a server's flags may be left over from an earlier start.
  const skips = restored !== undefined || (isForced && config.forceNewCluster.bumpRevision !== 0);
  const { cluster, clusterId, nodeId } =
    isAlone || restored === undefined
      ? singleMember(config, token, `etcd ${transaction} ${log.lastIndex}`)
      : await restoredMembers(restored, token, path);
  // An imported store is at index 1 or later. That entry adds a member, and changes no key.
  const appliedIndex = Math.max(1, meta.consistentIndex);
  // The stored commit index lags, so any entry of the log may have been acknowledged.
  const entries = entriesAfter(log, appliedIndex, log.lastIndex);
  const v2 = await readV2Store(dirname(path), walDir, log.lastIndex, meta.term === 0);
  let v2Warnings: readonly string[] = [];
  // etcd's restore keeps the alarms of the old cluster's members.
  const alarms = restored ? [] : alarmsAt(log, meta.consistentIndex, database.alarms);
  const { revision } = await restoreDirectory({
    dataDir: nodeDirOf(dataDir),
    nodeId,
    bornId: cluster.clusterId,
    clusterId,
    configuration: firstConfiguration(cluster.nodes),
    bumpRevision: skips ? BUMP_BY_CLOCK : 0,
    marksCompacted: false,
    origin: originOf(transaction),
    fill: async (fill, to) => {
      const onRead = (done: number, size: number): void => observer.onImportProgress?.(done, size);
      const map = await importEtcdFile(fill, path, to, onRead, restored !== undefined);
      const active = await replay(map, to, entries, alarms);
      if (active.some(({ kind }) => kind === AlarmKind.Corrupt)) throw corruptError(dataDir);
      if (v2 !== undefined) v2Warnings = await importV2(config, map, v2);
      // After a disaster there is no etcd to go back to.
      if (restored === undefined && !isForced) await checkCapacity(config, map, to);
      return map;
    },
  });
  observer.onImported?.(memberDirOf(dataDir), revision);
  if (skips) observer.onNotice?.(SKIP_NOTICE);
  for (const warning of v2Warnings) observer.onNotice?.(`Warning: ${warning}\n`);
}

/** @throws ServerError if the member would reject writes at once or soon */
async function checkCapacity(config: ServerConfig, map: ByteMap, path: string): Promise<void> {
  const store = await openStore(locationOfMap(map, path));
  let leaseCount = 0;
  store.visitLeases(() => {
    leaseCount += 1;
  });
  const countMax = leaseCountMax(memoryBudget(config.limits), store.auth.sizeBytes());
  const excess =
    describeFullQuota(store.size().dbSizeInUseBytes, config.maintenance.quotaBytes) ??
    describeFullLeases(leaseCount, countMax);
  if (excess === undefined) return;
  throw new ServerError(
    `the etcd data in ${config.dataDir} was not taken over. With it, ${excess}`,
  );
}

/** @returns warnings @throws ServerError if the member would serve the v2 API without some keys */
async function importV2(
  { dataDir, gateway }: ServerConfig,
  map: ByteMap,
  tree: EtcdV2Tree,
): Promise<readonly string[]> {
  const { omission, warnings } = await importV2Keys(map, tree, createSystemClock().wallMs());
  if (omission === undefined) return warnings;
  if (!gateway.hasV2) return [...warnings, `${omission.reason}. They remain in etcd's files.`];
  const remedy = `${omission.remedy}, or start once without --enable-v2 to give them up`;
  throw new ServerError(`cannot import the etcd data in ${dataDir}: ${omission.reason}; ${remedy}`);
}

/** Describes a cluster of this member alone. @param state identifies the imported state */
function singleMember(config: ServerConfig, token: string, state: string): NewCluster {
  const self = { name: config.name ?? 'default', ...memberAddress(config.advertisePeerUrls[0]) };
  const cluster = newClusterOf([self], token, config.dataDir);
  const sha256 = createHash('sha256').update(state).digest();
  const clusterId = restoredClusterId(cluster.clusterId, sha256, token);
  return { cluster, clusterId, nodeId: cluster.nodes[0]!.id };
}

/**
 * Describes the cluster that etcd's restore has defined. Its id depends only on the restore, so
 * members accept each other exactly if they were restored from the same data and member list.
 */
async function restoredMembers(
  { members, self, clusterId: etcdId }: RestoredCluster,
  token: string,
  path: string,
): Promise<NewCluster> {
  const listed = members.map(({ name, peerUrls: [url = ''] }) => ({
    name,
    ...memberAddress(parseEndpoint(url)),
  }));
  const cluster = newClusterOf(listed, token, path);
  const sha256 = await withFile(path, (file) => hashContent(new BoltReader(file)));
  const nodeId = cluster.nodes.find(({ name }) => name === self.name)!.id;
  return { cluster, clusterId: restoredClusterId(etcdId, sha256, '', BUMP_BY_CLOCK), nodeId };
}

/** Refuses to start if etcd's database has writes that were not imported. @throws ServerError */
export async function checkOrigin(dataDir: string, nodeDir: string): Promise<void> {
  const path = databaseOf(dataDir);
  const origin = join(nodeDir, ORIGIN_NAME);
  const { transaction, meta } = await inspectDatabase(path);
  const isImported = existsSync(origin);
  if (isImported && readFileSync(origin, 'utf8') === originOf(transaction)) return;
  if (!isImported && meta.consistentIndex === 0) return;
  const what = isImported
    ? `etcd has run in ${dataDir} since kvorum imported it`
    : `${dataDir} holds the data of both etcd and kvorum`;
  const own = nodeDir === dataDir ? 'everything but member/' : nodeDir;
  const choice = `move ${own} away to import etcd's data, or ${dirname(path)} to keep kvorum's`;
  throw new ServerError(`${what}: ${choice}`);
}

/**
 * Refuses to start if etcd has written to its database since that was moved aside. An etcd on
 * another host goes unnoticed by the import, and keeps its file open.
 *
 * @throws ServerError
 */
export async function checkLeftover(aside: Aside, nodeDir: string): Promise<void> {
  const origin = join(nodeDir, ORIGIN_NAME);
  if (!existsSync(origin) || isAutoRestored(smallFilesOf(nodeDir))) return;
  // An operator may have deleted or truncated the leftover to free its space.
  const database = await inspectDatabase(aside.database).catch(() => undefined);
  if (database === undefined) return;
  if (readFileSync(origin, 'utf8') === originOf(database.transaction)) return;
  const { path } = aside;
  const what = `etcd has written to ${path} since kvorum imported it`;
  const choice = `undo the takeover to keep etcd's data, or move ${path} away to keep kvorum's`;
  throw new ServerError(`${what}: ${choice}`);
}

function originOf(transaction: number): string {
  return `etcd's database as of its transaction ${transaction}\n`;
}

function inspectDatabase(path: string): Promise<DatabaseInfo> {
  return withFile(path, (file) => {
    const database = new BoltReader(file);
    const { transaction } = database;
    const memberIds = readMemberIds(database);
    return { meta: readMeta(database), memberIds, alarms: readAlarms(database), transaction };
  });
}

/**
 * Throws if etcd is running, which shows as a lock in /proc/locks. That file omits the lock on the
 * database if etcd is in another PID namespace. Those on its WAL belong to no process, and show.
 */
function checkEtcdStopped(paths: readonly string[]): void {
  const locks = existsSync('/proc/locks') ? readFileSync('/proc/locks', 'utf8').split('\n') : [];
  const hex = (number: bigint): string => number.toString(16).padStart(2, '0');
  for (const path of paths) {
    const { ino, dev } = statSync(path, { bigint: true });
    const device = `${hex((dev >> 8n) & 0xfffn)}:${hex((dev & 0xffn) | ((dev >> 12n) & 0xfff00n))}`;
    const lock = locks.find((text) => text.includes(` ${device}:${ino} `));
    if (lock === undefined) continue;
    const pid = /WRITE +([1-9]\d*)/.exec(lock)?.[1];
    const where = pid === undefined ? 'perhaps in another container' : `process ${pid}`;
    throw new ServerError(`etcd is running (${where}) and holds ${path}: stop it first`);
  }
}

function missingDatabaseError(dataDir: string): Error {
  const path = databaseOf(dataDir);
  const aside = findAside(dataDir);
  if (aside === undefined)
    return new ServerError(`${path} does not exist: check that this is etcd's data directory`);
  const what = `kvorum has taken over ${dataDir}, but ${nodeDirOf(dataDir)} is missing`;
  const again =
    `replace the file ${aside.from} with ${aside.path} and move the WAL out of ` +
    `${WAL_ASIDE_NAME}/ to import etcd's old data again`;
  const empty = `move ${memberDirOf(dataDir)} and any --wal-dir away to start empty`;
  return new ServerError(`${what}: put it back, ${again}, or ${empty}`);
}

function forcedRestoreError(dataDir: string, memberCount: number): Error {
  const what = `${dataDir} was restored as one of ${memberCount} members, and has never run`;
  const why = 'so --force-new-cluster would make a separate cluster of each';
  return new ServerError(`${what}, ${why}: remove the flag, or restore with only this member`);
}

function doubtfulV2Error(dataDir: string): Error {
  const what = `cannot import ${dataDir}: it has v2 keys that kvorum 0.11 or earlier has saved`;
  const why = 'which are out of date if etcd has run on that data since';
  const remedy =
    `move ${memberDirOf(dataDir)} away, and restore the same file with ` +
    '`kvorum etcdutl snapshot restore`, which can tell';
  return new ServerError(`${what}, ${why}; ${remedy}`);
}

function corruptError(dataDir: string): Error {
  const what = `cannot import the etcd data in ${dataDir}: it has an active CORRUPT alarm`;
  const why = 'so it is corrupt, or a migration has fenced it and later writes are elsewhere';
  const remedy = 'if the data is right, start etcd and run `etcdctl alarm disarm`';
  return new ServerError(`${what}, ${why}; ${remedy}`);
}

function importError(dataDir: string, reason: string): Error {
  const what = `cannot import the etcd data in ${dataDir}: ${reason}`;
  const save = 'save it while etcd runs with `etcdctl snapshot save FILE`';
  return new ServerError(
    `${what}; ${save}, and make each member's directory with \`kvorum snapshot restore FILE\``,
  );
}
