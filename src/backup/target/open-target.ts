/** Opens a backup target. The S3 library is loaded only to open a target that needs it. */

import { BACKUP_STALL_MS_MAX, type TargetConfig } from '../../../include/backup.ts';
import { DirectoryTarget } from './directory.ts';
import { describeIgnoredVariables } from './s3-ignored-variables.ts';
import { readS3Settings, type S3Settings } from './s3-settings.ts';
import { type Environment, type Patience, reasonOf, type Target } from './target.ts';

/** A restore reads thousands of files, and one busy moment of the server must not end it. */
const PATIENCE: Patience = { retryCount: 7, stallMsMax: BACKUP_STALL_MS_MAX };

/**
 * Checks a target's settings without contacting it.
 *
 * @returns warnings
 * @throws BackupError
 */
export function checkTarget(
  { location, credentialsFile }: TargetConfig,
  environment: Environment,
): string[] {
  if (location.kind !== 's3') return [];
  const settings = readS3Settings(location, credentialsFile, environment);
  return [...describeIgnoredVariables(settings, environment), ...describeBadProxy(settings)];
}

/** The variable is usually set for the whole machine, so a bad one must not stop a member. */
function describeBadProxy({ endpoint, region, proxyFor }: S3Settings): string[] {
  try {
    proxyFor(new URL(endpoint ?? `https://s3.${region}.amazonaws.com`));
    return [];
  } catch (cause) {
    return [`requests to the backup target will fail: ${reasonOf(cause)}`];
  }
}

/** Opens a target without contacting it. @throws BackupError if its settings are unusable */
export async function openTarget(
  { location, credentialsFile }: TargetConfig,
  environment: Environment,
  patience: Partial<Patience> = {},
): Promise<Target> {
  if (location.kind === 'directory') return new DirectoryTarget(location.path);
  const settings = readS3Settings(location, credentialsFile, environment);
  const { S3Target } = await import('./s3.ts');
  return new S3Target(location, settings, { ...PATIENCE, ...patience });
}
