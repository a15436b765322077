/** Detects a data directory that etcd has used. The import's code is loaded only for one. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ServerConfig } from '../../../include/server.ts';
import { readIdentity } from '../../node/start/data-directory.ts';
import type { StartObserver } from '../start-observer.ts';

/** etcd's subdirectory of the data directory. */
const ETCD_MEMBER_DIRECTORY = 'member';

/** kvorum's subdirectory of a data directory that etcd has used. */
const KVORUM_DIRECTORY = 'kvorum';

/**
 * If etcd has used the data directory, imports its data once.
 *
 * @returns the configuration to start with, whose data directory is then a subdirectory
 * @throws ServerError (as rejection)
 */
export async function prepareDataDir(
  config: ServerConfig,
  observer: StartObserver,
): Promise<ServerConfig> {
  const { dataDir, etcdImport } = config;
  if (etcdImport === undefined || readIdentity(dataDir) !== undefined) return config;
  const own = join(dataDir, KVORUM_DIRECTORY);
  const isImported = readIdentity(own) !== undefined;
  const hasEtcd = existsSync(join(dataDir, ETCD_MEMBER_DIRECTORY));
  if (!isImported && !hasEtcd) return config;
  if (hasEtcd) {
    const { checkOrigin, importDataDir } = await import('./import-data-dir.ts');
    if (isImported) await checkOrigin(dataDir, own);
    else await importDataDir(config, etcdImport.token, own, observer);
  }
  // An import creates a single-member cluster, so there is nothing left to force.
  const forceNewCluster = isImported ? config.forceNewCluster : undefined;
  return { ...config, dataDir: own, forceNewCluster };
}
