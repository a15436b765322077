/**
 * The names of backup files. A name holds everything that is needed to plan a restore and to detect
 * corruption, so a listing is the catalog, and no file is ever rewritten with other content.
 *
 *   TIMELINE/snapshots/INDEX-rREVISION-tTIME-FINGERPRINT-CHECKSUM.gz[.age]
 *   TIMELINE/changes/INDEX-fFIRST[s]-rREVISION-tTIME-FINGERPRINT-CHECKSUM.gz[.age]
 */

import type { Hash } from 'node:crypto';
import type { LogIndex, Term } from '../../../include/raft.ts';
import type { Listed } from '../target/target.ts';

/** The two kinds of files, by the name of their folder. */
export type FileKind = 'snapshots' | 'changes';

/** What a file's name says about it. */
export type FileFacts = {
  /** The last log entry that the file includes, and the revision and the time after it. */
  readonly index: LogIndex;
  readonly revision: number;
  readonly timeMs: number;
  /** The first entry of a changes file; 0 for a snapshot. */
  readonly firstIndex: LogIndex;
  /** Whether a changes file is the first after an interruption, and so has no predecessor. */
  readonly isStart: boolean;
  /** The fingerprint of the last entry, or the content hash of a snapshot. */
  readonly fingerprint: number;
  /** The start of the SHA-256 of the stored bytes, in hex. */
  readonly checksum: string;
  readonly isEncrypted: boolean;
  /** Undefined for a file that release 0.3 wrote. */
  readonly link?: Link;
};

/** What the name of a file's link adds (links.ts). */
export type Link = {
  /** The term of the leader that wrote the file. */
  readonly term: Term;
  /** Identifies the set of public keys that the file is encrypted to; 0 for none. */
  readonly keyId: number;
  /** The entry at which the running digest of the log starts; 0 for a snapshot. */
  readonly originIndex: LogIndex;
  /** That digest before the file's first entry, and after its last. */
  readonly before: number;
  readonly after: number;
};

/** A file in a target. */
export type BackupFile = FileFacts & { readonly name: string; readonly sizeBytes: number };

const NAME =
  /^(\d{16})(?:-f(\d+)(s?))?-r(\d+)-t(\d{1,15})-([0-9a-f]{8})-([0-9a-f]{32})\.gz(\.age)?$/;

/** Formats an index so that names sort by it. */
export function indexText(index: LogIndex): string {
  return String(index).padStart(16, '0');
}

/** Returns the index with which the last part of a name starts. */
export function indexOf(name: string): LogIndex {
  return Number.parseInt(name.slice(name.lastIndexOf('/') + 1), 10);
}

/** Finishes the SHA-256 of a file, and returns the checksum for its name. */
export function checksumOf(sha256: Hash): string {
  return sha256.digest('hex').slice(0, 32);
}

/** Names a new file of a timeline. */
export function nameFile(timeline: string, facts: FileFacts, sizeBytes: number): BackupFile {
  const { index, firstIndex, isStart, revision, timeMs, fingerprint, checksum } = facts;
  const kind: FileKind = firstIndex === 0 ? 'snapshots' : 'changes';
  const first = firstIndex === 0 ? '' : `-f${firstIndex}${isStart ? 's' : ''}`;
  const hashes = `${fingerprint.toString(16).padStart(8, '0')}-${checksum}`;
  const base = `${indexText(index)}${first}-r${revision}-t${timeMs}-${hashes}`;
  const name = `${timeline}/${kind}/${base}.gz${facts.isEncrypted ? '.age' : ''}`;
  return { ...facts, name, sizeBytes };
}

/** Returns the backup files of a listing in ascending order, and ignores other names. */
export function parseFiles(folder: string, listing: readonly Listed[]): BackupFile[] {
  const files = listing.flatMap(({ name, sizeBytes }) => {
    const match = NAME.exec(name);
    if (match === null) return [];
    const [, index, first = 0, start, revision, time, fingerprint = '', checksum = '', age] = match;
    return {
      name: folder + name,
      sizeBytes,
      index: Number(index),
      firstIndex: Number(first),
      isStart: start === 's',
      revision: Number(revision),
      timeMs: Number(time),
      fingerprint: Number.parseInt(fingerprint, 16),
      checksum,
      isEncrypted: age !== undefined,
    };
  });
  return files.sort(byIndex);
}

/** Orders files by their last entry, and then by time. */
export function byIndex(one: FileFacts, other: FileFacts): number {
  return one.index - other.index || one.timeMs - other.timeMs;
}
