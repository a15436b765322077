/** Reads the backup settings, and checks that they fit together. */

import { type BackupConfig, BackupError, type TargetConfig } from '../../../include/backup.ts';
import { ServerError } from '../../../include/server.ts';
import { parseLocation } from '../../backup/target/location.ts';
import type { ServerSettings } from './settings.ts';
import { SETTING_NAMES } from './table.ts';

/** Returns undefined if backups are off. @throws ServerError */
export function readBackup(settings: ServerSettings): BackupConfig | undefined {
  const { get, isGiven, label } = settings;
  const target = readBackupTarget(settings);
  if (target === undefined) {
    const stray = SETTING_NAMES.find((name) => name.startsWith('backup-') && isGiven(name));
    if (stray === undefined) return undefined;
    throw new ServerError(`${label(stray)} has no effect without ${label('backup-target')}`);
  }
  const recipients = get('backup-recipients') ?? [];
  if (recipients.length === 0 && isGiven('backup-recipients')) {
    throw new ServerError(`${label('backup-recipients')} is empty: give an age public key`);
  }
  if (recipients.length === 0 && isGiven('backup-identity-file')) {
    const what = `${label('backup-identity-file')} only decrypts`;
    throw new ServerError(`${what}: set ${label('backup-recipients')} to encrypt new backups`);
  }
  return {
    ...target,
    intervalMs: get('backup-interval'),
    snapshotIntervalMs: get('backup-snapshot-interval'),
    keepMs: get('backup-keep-age'),
    keepCount: get('backup-keep-count'),
    recipients,
    restoresAtFirstStart: get('backup-auto-restore'),
    allowsNewCluster: get('backup-allow-new-cluster'),
    identityFile: get('backup-identity-file'),
  };
}

/** Returns undefined if no target is set. @throws ServerError */
export function readBackupTarget({ get, label }: ServerSettings): TargetConfig | undefined {
  const url = get('backup-target');
  if (url === undefined) return undefined;
  try {
    const location = parseLocation(label('backup-target'), url);
    return { location, credentialsFile: get('backup-credentials-file') };
  } catch (cause) {
    throw cause instanceof BackupError ? new ServerError(cause.message) : cause;
  }
}
