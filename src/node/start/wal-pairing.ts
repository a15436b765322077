/**
 * The record that pairs a data directory with a WAL directory. Each holds a copy, the former as
 * `wal-pairing` and the latter as `owner`:
 *
 *   format 1
 *   pair 5f0c2a1e9b3d4c78       a random id, which only these two directories have
 *   count 12                    rises at each opening and each closing
 *   path "/var/lib/kvorum/0"    where the data directory was at that time
 *
 * Invariant: the WAL directory's copy is written first, so its count is that of the data directory
 * or, after a crash, one higher. Any other count means that one of them was rolled back alone.
 */

import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { FaultKind, NodeFault } from '../../../include/node.ts';
import { isExisting, writeFileAtomically } from './directory-files.ts';

/** The content of either copy. */
export type Pairing = { readonly id: string; readonly count: number; readonly dataDir: string };

/** What a start finds in the two directories. */
export type PairingFacts = {
  readonly dataDir: string;
  /** kvorum's subdirectory of `--wal-dir`. */
  readonly home: string;
  /** The data directory's copy. */
  readonly own: Pairing | undefined;
  /** The WAL directory's copy. Without one, that directory is free. */
  readonly owner: Pairing | undefined;
  /** Whether the data directory links to a WAL, and if so, whether `home` has it. */
  readonly log: 'unlinked' | 'present' | 'missing';
};

/** The name of the data directory's copy. */
export const PAIRING_NAME = 'wal-pairing';

/** The name of the WAL directory's copy. */
export const OWNER_NAME = 'owner';

const PATTERN = /^format 1\npair ([0-9a-f]{16})\ncount (\d{1,15})\npath (".*")\n$/s;

/**
 * Refuses two directories that do not belong together. Pure.
 *
 * @throws NodeFault LogForeign, LogMissing, LogRolledBack
 */
export function checkPairing({ dataDir, home, own, owner, log }: PairingFacts): void {
  const giveUp = giveUpRemedy(dataDir);
  if (owner !== undefined && owner.id !== own?.id) {
    const what = `this WAL directory belongs to another data directory, last at ${owner.dataDir}`;
    const remedy =
      'check --data-dir and --wal-dir, and that both disks are mounted. If that data directory ' +
      `is lost or was replaced on purpose, remove the file ${join(home, OWNER_NAME)}`;
    throw new NodeFault(FaultKind.LogForeign, what, { path: home, remedy });
  }
  if (log === 'missing') {
    const remedy = `mount its disk, or set --wal-dir to where it is now. ${giveUp}`;
    const what = `the WAL of ${dataDir} is missing`;
    throw new NodeFault(FaultKind.LogMissing, what, { path: home, remedy });
  }
  if (log === 'unlinked' || own === undefined || owner === undefined) return;
  if (owner.count === own.count || owner.count === own.count + 1) return;
  const [older, newer] = owner.count < own.count ? [home, dataDir] : [dataDir, home];
  const what = `this directory is an older copy than ${newer}, so the two do not belong together`;
  const remedy = `put its latest state back, or use copies of both from the same time. ${giveUp}`;
  throw new NodeFault(FaultKind.LogRolledBack, what, { path: older, remedy });
}

/** Returns the last resort for a data directory whose WAL cannot be brought back. */
export function giveUpRemedy(dataDir: string): string {
  return (
    `If the WAL is lost for good, remove the link ${join(dataDir, 'wal')}: the member then ` +
    'rejoins its cluster, or says how to recover without one'
  );
}

/** Reads a copy, if it exists. @throws NodeFault DirectoryCorrupt; file system errors */
export function readPairing(file: string): Pairing | undefined {
  if (!isExisting(file)) return undefined;
  try {
    const [, id, count, path] = PATTERN.exec(readFileSync(file, 'utf8')) ?? [];
    return { id: id!, count: Number(count), dataDir: JSON.parse(path ?? '') as string };
  } catch (cause) {
    if (!(cause instanceof SyntaxError)) throw cause;
    const remedy =
      `run the release that wrote it or, if it is corrupt, replace it with the other ` +
      `directory's copy: ${PAIRING_NAME} and ${OWNER_NAME} have the same content`;
    const where = { path: file, remedy, cause };
    throw new NodeFault(FaultKind.DirectoryCorrupt, 'the file cannot be parsed', where);
  }
}

/** Writes a copy durably. @throws NodeFault DirectoryUnusable */
export function writePairing(file: string, { id, count, dataDir }: Pairing): void {
  const text = `format 1\npair ${id}\ncount ${count}\npath ${JSON.stringify(dataDir)}\n`;
  writeFileAtomically(dirname(file), basename(file), text);
}
