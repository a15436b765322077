/**
 * Imports the data directory of a stopped etcd: its database plus the WAL entries that follow it.
 * etcd's files are not modified, and kvorum's are stored next to them:
 *
 *   member/          etcd's files
 *   kvorum/          the node's data directory
 *   kvorum/origin    the state of etcd's database that was imported
 *
 * etcd can therefore be started there again. If that happens, continuing from kvorum's state would
 * lose the writes made to etcd meanwhile, so the operator must choose which state to keep.
 *
 * The WAL of a single-member cluster holds every acknowledged write. A member of a larger cluster
 * may lack some, so it is rejected unless a new cluster is forced.
 */

import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { EtcdAlarm, EtcdMeta } from '../../../include/etcd-files.ts';
import { AlarmKind } from '../../../include/kvstore.ts';
import { KvorumError } from '../../../include/rpc.ts';
import { type ServerConfig, ServerError } from '../../../include/server.ts';
import { BoltReader } from '../../etcd/bbolt/reader.ts';
import { corruptFileError } from '../../etcd/corruption.ts';
import { countMembers, readAlarms, readMeta } from '../../etcd/database/database.ts';
import { withFile } from '../../etcd/file-source.ts';
import { importEtcdFile } from '../../etcd/store/import.ts';
import { createLog, type EtcdLog, type LoggedEntry, readSegment } from '../../etcd/wal/read-log.ts';
import { firstConfiguration } from '../../node/peers/roster.ts';
import { ORIGIN_NAME, restoreDirectory, restoredClusterId } from '../../node/start/restore.ts';
import { newClusterOf } from '../discovery/new-cluster.ts';
import type { StartObserver } from '../start-observer.ts';
import { memberAddress } from '../urls.ts';
import { alarmsAt, replay } from './replay.ts';

const SEGMENT_PATTERN = /^[0-9a-f]{16}-([0-9a-f]{16})\.wal$/;

const CORRUPT_WARNING =
  'Warning: etcd had an active CORRUPT alarm, which is not carried over. Verify the data.\n';

/** Metadata read from etcd's database before the import. */
type DatabaseInfo = {
  readonly meta: EtcdMeta;
  readonly memberCount: number;
  readonly alarms: readonly EtcdAlarm[];
  readonly transaction: number;
};

/**
 * Creates a node's data directory from etcd's.
 *
 * @param token the token of the new single-member cluster
 * @param targetDir the directory to create
 * @throws ServerError with the reason and an alternative if the import is not possible
 */
export async function importDataDir(
  config: ServerConfig,
  token: string,
  targetDir: string,
  observer: StartObserver,
): Promise<void> {
  const { dataDir, name = 'default' } = config;
  const path = databaseOf(dataDir);
  try {
    checkEtcdStopped(path);
    const { meta, memberCount, alarms: stored, transaction } = await inspectDatabase(path);
    if (memberCount > 1 && config.forceNewCluster === undefined) {
      throw importError(
        dataDir,
        `it is one of ${memberCount} members, and may lack writes that the others have`,
      );
    }
    const log = await readLog(join(dataDir, 'member', 'wal'), meta.consistentIndex);
    // A sole member is its own quorum, so entries past its commit index are applied too.
    const entries = entriesAfter(
      log,
      meta.consistentIndex,
      memberCount > 1 ? log.commit : undefined,
    );
    let alarms = alarmsAt(log, meta.consistentIndex, stored);
    const self = { name, ...memberAddress(config.advertisePeerUrls[0]) };
    const cluster = newClusterOf([self], token, dataDir);
    const sha256 = createHash('sha256').update(`etcd ${transaction} ${log.lastIndex}`).digest();
    const { revision } = await restoreDirectory({
      dataDir: targetDir,
      nodeId: cluster.nodes[0]!.id,
      bornId: cluster.clusterId,
      clusterId: restoredClusterId(cluster.clusterId, sha256, token),
      configuration: firstConfiguration(cluster.nodes),
      bumpRevision: 0,
      marksCompacted: false,
      origin: originOf(transaction),
      fill: async (fill, to) => {
        const map = await importEtcdFile(fill, path, to, (done, size) =>
          observer.onImportProgress?.(done, size),
        );
        alarms = await replay(map, to, entries, alarms);
        return map;
      },
    });
    observer.onImported?.(join(dataDir, 'member'), revision);
    if (alarms.some(({ kind }) => kind === AlarmKind.Corrupt)) observer.onNotice?.(CORRUPT_WARNING);
  } catch (cause) {
    if (!(cause instanceof KvorumError)) throw cause;
    throw importError(dataDir, cause.message);
  }
}

/** Refuses to start if etcd has written to its database since the import. @throws ServerError */
export async function checkOrigin(dataDir: string, targetDir: string): Promise<void> {
  const path = databaseOf(dataDir);
  if (!existsSync(path)) return;
  const origin = join(targetDir, ORIGIN_NAME);
  const { transaction } = await inspectDatabase(path);
  if (!existsSync(origin) || readFileSync(origin, 'utf8') === originOf(transaction)) return;
  const what = `etcd has run in ${dataDir} since kvorum imported it`;
  const etcdDir = join(dataDir, 'member');
  const choice = `move ${targetDir} away to import again, or ${etcdDir} to continue`;
  throw new ServerError(`${what}: ${choice} without the newer writes to etcd`);
}

function databaseOf(dataDir: string): string {
  return join(dataDir, 'member', 'snap', 'db');
}

function originOf(transaction: number): string {
  return `etcd's database as of its transaction ${transaction}\n`;
}

function inspectDatabase(path: string): Promise<DatabaseInfo> {
  return withFile(path, (file) => {
    const database = new BoltReader(file);
    const { transaction } = database;
    const memberCount = countMembers(database);
    return { meta: readMeta(database), memberCount, alarms: readAlarms(database), transaction };
  });
}

/** Reads the segment that holds the entry at `after`, and all later ones, in full. */
async function readLog(directory: string, after: number): Promise<EtcdLog> {
  const segments = readdirSync(directory)
    .sort()
    .flatMap((name) => {
      const firstIndex = SEGMENT_PATTERN.exec(name)?.[1];
      return firstIndex === undefined ? [] : [{ name, firstIndex: Number(`0x${firstIndex}`) }];
    });
  const from = segments.findLastIndex(({ firstIndex }) => firstIndex <= after);
  const log = createLog();
  for (const { name } of segments.slice(Math.max(0, from))) {
    await withFile(join(directory, name), (file) => readSegment(log, file, name, 0));
  }
  return log;
}

/** Returns the log entries after `index`, up to and including `to`. */
function entriesAfter(log: EtcdLog, index: number, to = log.lastIndex): LoggedEntry[] {
  const entries: LoggedEntry[] = [];
  for (let next = index + 1; next <= to; next += 1) {
    const entry = log.entries.get(next);
    if (entry === undefined) throw corruptFileError(`its log lacks entry ${next}`);
    entries.push(entry);
  }
  return entries;
}

/** Throws if etcd is running, which shows as a lock on its database in /proc/locks. */
function checkEtcdStopped(path: string): void {
  if (!existsSync(path))
    throw new ServerError(`${path} does not exist: check that this is etcd's data directory`);
  const { ino, dev } = statSync(path);
  const hex = (number: number): string => number.toString(16).padStart(2, '0');
  const file = `${hex((dev >> 8) & 0xfff)}:${hex((dev & 0xff) | ((dev >> 12) & 0xfff00))}:${ino}`;
  const locks = existsSync('/proc/locks') ? readFileSync('/proc/locks', 'utf8') : '';
  const lock = locks.split('\n').find((text) => text.includes(` ${file} `));
  if (lock === undefined) return;
  const pid = /WRITE +(-?\d+)/.exec(lock)?.[1];
  throw new ServerError(`etcd is running (process ${pid}) and holds ${path}: stop it first`);
}

function importError(dataDir: string, reason: string): Error {
  const what = `cannot import the etcd data in ${dataDir}: ${reason}`;
  const save = 'save it while etcd runs with `etcdctl snapshot save FILE`';
  return new ServerError(
    `${what}; ${save}, and make each member's directory with \`kvorum snapshot restore FILE\``,
  );
}
