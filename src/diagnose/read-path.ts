/** Finds out what kind of source a path or URL is, and reads it. */

import { statSync } from 'node:fs';
import { parseLocation } from '../backup/target/location.ts';
import { checkTarget } from '../backup/target/open-target.ts';
import type { Environment } from '../backup/target/target.ts';
import { codeOf } from '../base/errors.ts';
import { type Findings, unreadablePath } from './facts.ts';
import { describeSnapshot, readBackup, type SnapshotState } from './read-archives.ts';
import { readDirectory } from './read-directory.ts';
import { readJsonReport } from './report-file.ts';

/** What the caller provides for reading backup targets and snapshot files. */
export type PathAccess = {
  readonly credentialsFile: string | undefined;
  readonly environment: Environment;
  readonly warn: (warning: string) => void;
  /** Reads and verifies a snapshot in kvorum's or etcd's format. */
  readonly readSnapshot: (path: string) => Promise<SnapshotState>;
};

/** Reads a report, a snapshot file, a backup target or a data directory. Never rejects. */
export async function readPath(given: string, access: PathAccess): Promise<Findings> {
  // A URL that is rejected may hold a secret.
  let shown = 'a URL';
  try {
    const location = parseLocation('the source', given);
    const isLocal = location.kind === 'directory';
    shown = isLocal ? location.path : given;
    if (isLocal && statSync(shown).isFile()) {
      return readJsonReport(shown) ?? readSnapshot(shown, access);
    }
    const config = { location, credentialsFile: access.credentialsFile };
    for (const warning of checkTarget(config, access.environment)) access.warn(warning);
    const backup = await readBackup(shown, config, access.environment);
    if (backup !== undefined) return backup;
    return isLocal ? readDirectory(shown) : unreadablePath(shown, 'it holds no backups');
  } catch (cause) {
    const isMissing = codeOf(cause) === 'ENOENT';
    const missing = 'it does not exist; to query a running member, use --endpoints';
    return unreadablePath(shown, isMissing ? missing : cause);
  }
}

async function readSnapshot(path: string, access: PathAccess): Promise<Findings> {
  try {
    return { sources: [describeSnapshot(path, await access.readSnapshot(path))], unreadable: [] };
  } catch (cause) {
    if (!(cause instanceof Error)) throw cause;
    return unreadablePath(path, cause.message.replace(`${path}: `, ''));
  }
}
