/**
 * What a server with a backup target does before its node starts: it checks the settings, and
 * restores the member of a new cluster.
 */

import { type BackupConfig, BackupError } from '../../../include/backup.ts';
import { BUMP_BY_CLOCK } from '../../../include/kvstore.ts';
import type { NodeConfig } from '../../../include/node.ts';
import { type ServerConfig, ServerError } from '../../../include/server.ts';
import type { Reader } from '../../backup/format/stored-file.ts';
import { chooseTimeline } from '../../backup/restore/choose-timeline.ts';
import { planRestore, type RestorePlan } from '../../backup/restore/plan.ts';
import { checkTarget, openTarget } from '../../backup/target/open-target.ts';
import type { Target } from '../../backup/target/target.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import { readIdentity } from '../../node/start/identity-file.ts';
import { AUTOMATIC_ORIGIN } from '../../node/start/standing-files.ts';
import type { MemberIdentity } from '../bootstrap/join.ts';
import type { StartObserver } from '../start-observer.ts';
import { countRunning, createProbe, findOtherCluster } from './probe-peers.ts';

/**
 * Checks the keys and credentials without contacting the target.
 *
 * @returns warnings
 * @throws ServerError (as rejection)
 */
export async function checkBackupConfig(backup: BackupConfig): Promise<string[]> {
  let warnings: string[];
  try {
    warnings = checkTarget(backup, process.env);
    if (backup.recipients.length === 0) return warnings;
    (await import('../../backup/format/encryption.ts')).checkRecipients(backup.recipients);
  } catch (cause) {
    throw cause instanceof BackupError ? new ServerError(cause.message) : cause;
  }
  if (!backup.restoresAtFirstStart || backup.identityFile === undefined) return warnings;
  try {
    (await import('../../backup/format/encryption.ts')).readIdentities(backup.identityFile);
    return warnings;
  } catch (cause) {
    // Only a restore needs the private key, so an operator may keep it off the server until then.
    if (!(cause instanceof BackupError)) throw cause;
    return [...warnings, `--backup-auto-restore would fail: ${cause.message}`];
  }
}

/**
 * Restores the target's latest state if the member has no data and its cluster does not exist yet.
 * A member that has lost its disk must instead rejoin its cluster, which has newer data. If that
 * cluster appears only later, the node gives the restore up (standing/verdict.ts).
 *
 * @returns the identity to start with
 * @throws ServerError, NodeFault, StoreError (as rejection)
 */
export async function restoreAtFirstStart(
  config: ServerConfig,
  backup: BackupConfig,
  identity: MemberIdentity,
  observer: StartObserver,
): Promise<MemberIdentity> {
  const isJoining = identity.cluster.nodes.length === 0;
  if (isJoining || readIdentity(config.dataDir)) return identity;
  const target = await openTarget(backup, process.env);
  try {
    const { clusterIdOf, restoreMember } = await import('../../backup/restore/restore.ts');
    const { cluster, id: nodeId } = identity;
    const { dataDir } = config;
    const member = { dataDir, cluster, nodeId, token: '', bumpRevision: BUMP_BY_CLOCK };
    // Peers are asked last. If the plan is of the new cluster's own backups, they are running.
    const plan = await planLatest(target);
    if (plan === undefined) return identity;
    const peers = cluster.nodes.filter(({ id }) => id !== nodeId);
    const probe = createProbe(config);
    if (plan instanceof BackupError) {
      if ((await countRunning(peers, probe)) > cluster.nodes.length / 2) return identity;
      throw plan;
    }
    const clusterId = clusterIdOf(plan, member);
    const ids = { listed: cluster.clusterId, restored: clusterId };
    const other = await findOtherCluster(peers, ids, probe);
    if (typeof other === 'object') throw unidentifiedError(other);
    if (other === 'own') {
      observer.onNotice?.('Not restoring the backup: the cluster is running; joining it\n');
      return identity;
    }
    observer.onNotice?.(`Restoring timeline ${plan.timeline} of ${target.url}\n`);
    const reader = await openReader(target, backup, plan, observer);
    const revision = await restoreMember(reader, plan, { ...member, origin: AUTOMATIC_ORIGIN });
    observer.onNotice?.(`Restored ${dataDir}: revision ${revision}\n`);
    return { ...identity, cluster: { ...cluster, clusterId } };
  } catch (cause) {
    if (!(cause instanceof BackupError)) throw cause;
    throw new ServerError(`--backup-auto-restore failed: ${cause.message}`);
  } finally {
    target.close();
  }
}

function unidentifiedError({ id, address, port }: NodeConfig): BackupError {
  const what = `${formatEndpoint(address, port)} leads to a running node that is not node ${id}`;
  const remedy = 'correct the address, or start without this flag if the node is of this cluster';
  return new BackupError(`${what}: ${remedy}`);
}

/** Returns undefined for an empty target, and the error for one that cannot be restored. */
async function planLatest(target: Target): Promise<RestorePlan | BackupError | undefined> {
  try {
    const timeline = await chooseTimeline(target, undefined);
    return timeline && (await planRestore({ target, identities: [] }, timeline, {}));
  } catch (cause) {
    if (cause instanceof BackupError) return cause;
    throw cause;
  }
}

async function openReader(
  target: Target,
  { identityFile }: BackupConfig,
  plan: RestorePlan,
  { onImportProgress }: StartObserver,
): Promise<Reader> {
  let doneBytes = 0;
  const onRead = (sizeBytes: number): void => {
    doneBytes += sizeBytes;
    onImportProgress?.(doneBytes, plan.sizeBytes);
  };
  if (identityFile === undefined) return { target, identities: [], onRead };
  const { readIdentities } = await import('../../backup/format/encryption.ts');
  return { target, identities: readIdentities(identityFile), onRead };
}
