/** Finds the node's directory within a data directory. The import's code is loaded on demand. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Log } from '../../../include/log.ts';
import type { ServerConfig } from '../../../include/server.ts';
import { hasFiles, makeDirectory, unusableFault } from '../../node/start/directory-files.ts';
import type { StartObserver } from '../start-observer.ts';
import {
  checkAnchor,
  completeLayout,
  databaseOf,
  findOldNodeDir,
  isNodeDir,
  nodeDirOf,
  updateDowngradeLink,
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
  const { dataDir } = config;
  const prepared = await findOrImport(config, observer);
  if (prepared.dataDir !== nodeDirOf(dataDir)) return prepared;
  try {
    updateDowngradeLink(dataDir, config.etcdImport?.hasOnlyRegularFiles !== true);
  } catch (cause) {
    const what = `Warning: cannot update the link to member/kvorum in ${dataDir} (${cause})`;
    observer.onNotice?.(`${what}. Run kvorum 0.2 only with --data-dir ${prepared.dataDir}.\n`);
  }
  return prepared;
}

/** Returns the directory that the node will run in. Changes nothing. @throws ServerError */
export function findNodeDir({ dataDir, etcdImport }: ServerConfig): string {
  const oldNodeDir = findOldNodeDir(dataDir);
  const nodeDir = oldNodeDir ?? nodeDirOf(dataDir);
  // Any server opens a directory that `kvorum etcd` or a restore with etcd's flags has made.
  if (etcdImport === undefined) return isNodeDir(nodeDir) ? nodeDir : dataDir;
  if (oldNodeDir !== undefined) checkAnchor(dataDir, oldNodeDir);
  return nodeDir;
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

async function findOrImport(config: ServerConfig, observer: StartObserver): Promise<ServerConfig> {
  const { dataDir, etcdImport } = config;
  const nodeDir = findNodeDir(config);
  const prepared = { ...config, dataDir: nodeDir };
  if (etcdImport === undefined) return prepared;
  const { token, walDir = walDirOf(dataDir) } = etcdImport;
  const hasDatabase = existsSync(databaseOf(dataDir));
  if (isNodeDir(nodeDir)) {
    if (hasDatabase) await (await import('./import-data-dir.ts')).checkOrigin(dataDir, nodeDir);
    return prepared;
  }
  if (!hasDatabase && !hasFiles(walDir)) return prepared;
  const { importDataDir } = await import('./import-data-dir.ts');
  const isImported = await importDataDir(config, { token, walDir }, observer);
  // The import has already dropped the other members, so there is nothing left to force.
  return isImported ? { ...prepared, forceNewCluster: undefined } : prepared;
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
