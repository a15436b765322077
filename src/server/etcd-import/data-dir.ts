/** Finds the node's directory within a data directory. The import's code is loaded on demand. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Log } from '../../../include/log.ts';
import { type ServerConfig, ServerError } from '../../../include/server.ts';
import { messageOf } from '../../base/errors.ts';
import { hasFiles, makeDirectory, unusableFault } from '../../node/start/directory-files.ts';
import type { StartObserver } from '../start-observer.ts';
import {
  checkAnchor,
  completeLayout,
  databaseOf,
  dataDirAround,
  findAside,
  findOldNodeDir,
  isNodeDir,
  moveWalAside,
  nodeDirOf,
  ownWalDirOf,
  shutOutEtcd,
  walDirOf,
} from './layout.ts';

/**
 * Finds the node's directory. If only etcd has used the data directory, imports its data.
 *
 * @returns the configuration to start with, whose data directory may be a subdirectory
 * @throws ServerError (as rejection)
 */
export async function prepareDataDir(
  config: ServerConfig,
  observer: StartObserver,
): Promise<ServerConfig> {
  const { dataDir, etcdImport } = config;
  const nodeDir = findNodeDir(config);
  const prepared = { ...config, dataDir: nodeDir };
  const etcdDir = etcdDirOf(config, nodeDir);
  if (etcdDir === undefined) return prepared;
  const hasDatabase = existsSync(databaseOf(etcdDir));
  if (isNodeDir(nodeDir)) {
    if (hasDatabase) await (await import('./import-data-dir.ts')).checkOrigin(etcdDir, nodeDir);
    else await checkAside(etcdDir, nodeDir);
    return prepared;
  }
  if (etcdImport === undefined) return prepared;
  const { token, walDir = walDirOf(dataDir) } = etcdImport;
  if (!hasDatabase && !hasFiles(walDir)) return prepared;
  const { importDataDir } = await import('./import-data-dir.ts');
  await importDataDir(config, { token, walDir }, observer);
  return prepared;
}

async function checkAside(etcdDir: string, nodeDir: string): Promise<void> {
  const aside = findAside(etcdDir);
  if (aside) await (await import('./import-data-dir.ts')).checkLeftover(aside, nodeDir);
}

/** Returns the directory that the node will run in. Changes nothing. @throws ServerError */
export function findNodeDir({ dataDir, etcdImport }: ServerConfig): string {
  const oldNodeDir = findOldNodeDir(dataDir);
  const nodeDir = oldNodeDir ?? nodeDirOf(dataDir);
  // Any server opens a directory that `kvorum etcd` or a restore with etcd's flags has made.
  if (etcdImport === undefined) {
    if (isNodeDir(nodeDir)) return nodeDir;
    if (!existsSync(databaseOf(dataDir)) && !findAside(dataDir)) return dataDir;
    const remedy = 'take it over with `kvorum etcd`, or choose another data directory';
    throw new ServerError(
      `${dataDir} holds etcd's data, which this server would ignore: ${remedy}`,
    );
  }
  if (oldNodeDir !== undefined) checkAnchor(dataDir, oldNodeDir);
  return nodeDir;
}

/** Returns whether a start would move etcd's database aside. Changes nothing. */
export function isTakeover({ dataDir }: ServerConfig): boolean {
  return existsSync(databaseOf(dataDirAround(dataDir) ?? dataDir));
}

/** Creates the node's directory if it is missing. @throws NodeFault */
export function createDataDir(nodeDir: string): void {
  const path = resolve(nodeDir);
  try {
    makeDirectory(path);
  } catch (cause) {
    throw unusableFault(path, cause);
  }
}

/** Returns the directory that etcd would be started on, if the member has etcd's layout. */
function etcdDirOf({ dataDir, etcdImport }: ServerConfig, nodeDir: string): string | undefined {
  if (etcdImport !== undefined) return dataDir;
  return isNodeDir(nodeDir) ? dataDirAround(nodeDir) : undefined;
}

/**
 * Keeps etcd and copy jobs away from a directory in etcd's layout. Call it before the node in
 * `nodeDir` can accept a write, but late, so that etcd can resume after most failed starts.
 *
 * @throws ServerError if etcd's database stays in place
 */
export function claimDataDir(config: ServerConfig, nodeDir: string, log: Log): void {
  const etcdDir = etcdDirOf(config, nodeDir);
  if (etcdDir === undefined) return;
  try {
    const path = shutOutEtcd(etcdDir);
    if (path !== undefined) log.info("moved etcd's database aside", { path });
    const walDir = importedWalDir(config, etcdDir, path !== undefined);
    const walPath = walDir && moveWalAside(walDir);
    if (walPath !== undefined) log.info("moved etcd's WAL aside", { path: walPath });
  } catch (cause) {
    const database = databaseOf(etcdDir);
    if (existsSync(database)) {
      const what = `cannot move ${database} aside (${messageOf(cause)})`;
      const remedy = 'let this user write to its directory, or move it away';
      throw new ServerError(`${what}, so an etcd could serve its old data: ${remedy}`);
    }
    log.warn('cannot write to member/ in the data directory', { reason: String(cause) });
  }
}

/**
 * Returns the directory of the WAL that belongs to the database which was taken over. Any other
 * WAL in `--wal-dir` belongs to another etcd, which may be running or kept for a rollback.
 */
function importedWalDir(
  { etcdImport, walDir: given = etcdImport?.walDir }: ServerConfig,
  etcdDir: string,
  isJustMoved: boolean,
): string | undefined {
  if (findAside(etcdDir) === undefined) return undefined;
  if (given === undefined || hasFiles(walDirOf(etcdDir))) return walDirOf(etcdDir);
  // Releases up to 0.11 left the WAL in place. A return to etcd begins with a new WAL directory.
  return isJustMoved || existsSync(ownWalDirOf(given)) ? given : undefined;
}

/** Marks a data directory in etcd's layout as that of a member that has started in `nodeDir`. */
export function markDataDir(
  { dataDir, etcdImport }: ServerConfig,
  nodeDir: string,
  log: Log,
): void {
  try {
    if (etcdImport !== undefined) completeLayout(dataDir, nodeDir);
  } catch (cause) {
    log.warn('cannot write to member/ in the data directory', { reason: String(cause) });
  }
}
