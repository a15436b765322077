/**
 * The files from which a member judges its own data (docs/internals/storage.md#data-directory).
 * Each is absent while it has nothing to record. These begin with the line `format 1`:
 *
 *   conflict                mismatch       ancestors
 *   kind rival              after 4700     history 00000a1b2c3d index 4711    one per ancestor
 *   peer 2                  commit 4711
 *   history 00000a1b2c3d
 *
 *   history                 force-used
 *   origin restored         `forced at HOST:PORT` or `restored` (forced-start.ts)
 *   after 00000a1b2c3d
 *   age 86400000
 *
 * `manual` is empty, and exists if an operator has forced or restored the directory. `wal-synced`
 * has an index of 16 digits. Only a restore writes `origin` and `timeline`, which are plain text.
 */

import { join } from 'node:path';
import {
  type Ancestor,
  type Conflict,
  ConflictKind,
  FaultKind,
  type LogIndex,
  type Mismatch,
  NO_INCARNATION,
  NodeFault,
  ORIGINS,
} from '../../../include/node.ts';
import {
  type ForceUse,
  formatIncarnation,
  type HistoryRecord,
  type StandingStorage,
} from '../standing/own-incarnation.ts';
import { DATA_FILES, type FileName, type SmallFiles } from './directory-table.ts';

/** The file that keeps a member with a conflict stopped. */
export const CONFLICT_NAME: FileName = 'conflict';

/** The name of the file that records where a restored directory's state came from. */
export const ORIGIN_NAME: FileName = 'origin';

/** The content of that file in a directory that `--backup-auto-restore` has filled. */
export const AUTOMATIC_ORIGIN = 'restored automatically\n';

/** The name of the file that records which backup timeline a directory was restored from. */
export const TIMELINE_NAME: FileName = 'timeline';

/** The file that keeps a force flag from acting again. */
export const FORCE_USED_NAME: FileName = 'force-used';

const FORMAT_VERSION = 1;
const FORMAT_PATTERN = /^format (\d{1,9})\n/;
const CONFLICT_PATTERN = /^kind ([a-z-]+)\npeer (\d{1,10})\nhistory ([0-9a-f]{12})\n$/;
const MISMATCH_PATTERN = /^after (\d{1,16})\ncommit (\d{1,16})\n$/;
const FORCED_AT_PATTERN = /^forced at (.+)\n$/;
const ANCESTOR_PATTERN = /^history ([0-9a-f]{12}) index (\d{1,15})$/;
const HISTORY_PATTERN = /^origin ([a-z-]+)\nafter ([0-9a-f]{12})\nage (-?\d{1,15})\n$/;
const SYNCED_DIGITS = 16;

/** These files of an open directory. */
export type StandingFiles = StandingStorage & {
  /** Writes the files `origin` and `timeline`. @throws NodeFault DirectoryUnusable */
  readonly saveSource: (source: { readonly origin?: string; readonly timeline?: string }) => void;
  /** Removes `wal-synced`, whose WAL is gone. @throws NodeFault DirectoryUnusable */
  readonly forgetSynced: () => void;
  /** Removes every file that describes data, which is gone. @throws NodeFault DirectoryUnusable */
  readonly forgetData: () => void;
};

/**
 * Reads these files of a directory that the caller holds.
 *
 * @throws NodeFault DirectoryCorrupt, DirectoryNewer
 */
export function openStandingFiles(files: SmallFiles): StandingFiles {
  let known = readAll(files);
  return {
    conflict: () => known.conflict,
    saveConflict: (conflict) => {
      const lines = conflict && [
        `kind ${conflict.kind}`,
        `peer ${conflict.peer}`,
        `history ${formatIncarnation(conflict.history)}`,
      ];
      writeLines(files, 'conflict', lines);
      known.conflict = conflict;
    },
    mismatch: () => known.mismatch,
    saveMismatch: (mismatch) => {
      const lines = mismatch && [`after ${mismatch.afterIndex}`, `commit ${mismatch.commitIndex}`];
      writeLines(files, 'mismatch', lines);
      known.mismatch = mismatch;
    },
    ancestors: () => known.ancestors,
    historyRecord: () => known.record,
    saveHistory: (record, ancestors) => {
      const { origin, ageMs } = record;
      const lines = [`origin ${origin}`, `after ${parentOf(ancestors)}`, `age ${ageMs}`];
      // The record counts only once the ancestors match it, so a crash cannot leave half of each.
      writeLines(files, 'history', lines);
      if (ancestors !== known.ancestors) writeLines(files, 'ancestors', ancestors.map(lineOf));
      known = { ...known, record, ancestors };
    },
    isManual: () => known.isManual,
    saveManual: () => {
      files.write('manual', '');
      known.isManual = true;
    },
    isAutoRestored: () => known.isAutoRestored,
    forceUse: () => readForceUsedFile(files),
    saveForceUse: (use) => {
      const line = use?.kind === 'forced' ? `forced at ${use.address}` : use?.kind;
      writeLines(files, 'force-used', line === undefined ? [] : [line]);
    },
    syncedIndex: () => readSyncedFile(files),
    noteSynced: (index) =>
      files.overwrite('wal-synced', `${String(index).padStart(SYNCED_DIGITS, '0')}\n`),
    forgetSynced: () => files.write('wal-synced', undefined),
    saveSource: ({ origin, timeline }) => {
      files.write('origin', origin);
      files.write('timeline', timeline);
    },
    forgetData: () => {
      for (const name of DATA_FILES) {
        if (name !== 'store' && name !== 'wal') files.write(name, undefined);
      }
      known = readAll(files);
    },
  };
}

/** What is read once, and kept up to date by each write. */
type Known = {
  conflict: Conflict | undefined;
  mismatch: Mismatch | undefined;
  ancestors: readonly Ancestor[];
  record: HistoryRecord | undefined;
  isManual: boolean;
  isAutoRestored: boolean;
};

function readAll(files: SmallFiles): Known {
  const ancestors = readAncestorsFile(files);
  return {
    conflict: readConflictFile(files),
    mismatch: readMismatchFile(files),
    ancestors,
    record: readHistoryFile(files, ancestors),
    isManual: files.read('manual') !== undefined,
    isAutoRestored: isAutoRestored(files),
  };
}

/** Returns whether `--backup-auto-restore` has filled a directory. */
export function isAutoRestored(files: SmallFiles): boolean {
  return files.read('origin') === AUTOMATIC_ORIGIN;
}

/** Reads the `conflict` file, if any. @throws NodeFault DirectoryCorrupt, DirectoryNewer */
export function readConflictFile(files: SmallFiles): Conflict | undefined {
  const body = readBody(files, 'conflict');
  if (body === undefined) return undefined;
  const [, name, peer, history = ''] = CONFLICT_PATTERN.exec(body) ?? [];
  const kind = Object.values(ConflictKind).find((each) => each === name);
  // Ignoring an unreadable file would let a stopped member serve again.
  if (kind === undefined) throw corruptFault(files, 'conflict');
  return { kind, peer: Number(peer), history: Number.parseInt(history, 16) };
}

function readMismatchFile(files: SmallFiles): Mismatch | undefined {
  const body = readBody(files, 'mismatch');
  if (body === undefined) return undefined;
  const [, after, commit] = MISMATCH_PATTERN.exec(body) ?? [];
  if (after === undefined) throw corruptFault(files, 'mismatch');
  return { afterIndex: Number(after), commitIndex: Number(commit) };
}

/** Reads the `ancestors` file, oldest first. @throws NodeFault DirectoryCorrupt, DirectoryNewer */
export function readAncestorsFile(files: SmallFiles): readonly Ancestor[] {
  const lines = readBody(files, 'ancestors')?.trimEnd().split('\n') ?? [];
  return lines.map((line) => {
    const [, history, index] = ANCESTOR_PATTERN.exec(line) ?? [];
    if (history === undefined) throw corruptFault(files, 'ancestors');
    return { history: Number.parseInt(history, 16), index: Number(index) };
  });
}

function lineOf({ history, index }: Ancestor): string {
  return `history ${formatIncarnation(history)} index ${index}`;
}

function parentOf(ancestors: readonly Ancestor[]): string {
  return formatIncarnation(ancestors.at(-1)?.history ?? NO_INCARNATION);
}

/** Ignores the record of an earlier history, which a force by the previous release leaves. */
function readHistoryFile(
  files: SmallFiles,
  ancestors: readonly Ancestor[],
): HistoryRecord | undefined {
  const body = readBody(files, 'history');
  if (body === undefined) return undefined;
  const [, name, parent, age] = HISTORY_PATTERN.exec(body) ?? [];
  const origin = ORIGINS.find((each) => each === name);
  if (origin === undefined) throw corruptFault(files, 'history');
  return parent === parentOf(ancestors) ? { origin, ageMs: Number(age) } : undefined;
}

/** Returns how far the WAL was synced, or 0 if unknown. A crash may leave the file empty. */
export function readSyncedFile(files: SmallFiles): LogIndex {
  return Number(files.read('wal-synced')) || 0;
}

function readForceUsedFile(files: SmallFiles): ForceUse | undefined {
  // Release 0.10 left the file empty.
  if (files.read('force-used') === '') return { kind: 'forced', address: undefined };
  const body = readBody(files, 'force-used');
  if (body === undefined) return undefined;
  if (body === 'restored\n') return { kind: 'restored' };
  const [, address] = FORCED_AT_PATTERN.exec(body) ?? [];
  if (address === undefined) throw corruptFault(files, 'force-used');
  return { kind: 'forced', address };
}

/** Returns the text after the format line, or undefined if there is no such file. */
function readBody(files: SmallFiles, name: FileName): string | undefined {
  const text = files.read(name);
  if (text === undefined) return undefined;
  const [line, format] = FORMAT_PATTERN.exec(text) ?? [];
  if (line === undefined) throw corruptFault(files, name);
  if (Number(format) <= FORMAT_VERSION) return text.slice(line.length);
  const what = `the file has format ${format}, but this release supports format ${FORMAT_VERSION}`;
  const remedy = 'run the release that wrote it, or a newer one';
  throw new NodeFault(FaultKind.DirectoryNewer, what, { path: join(files.path, name), remedy });
}

function writeLines(files: SmallFiles, name: FileName, lines: readonly string[] = []): void {
  const text = `format ${FORMAT_VERSION}\n${lines.join('\n')}\n`;
  files.write(name, lines.length > 0 ? text : undefined);
}

function corruptFault({ path }: SmallFiles, name: FileName): NodeFault {
  return new NodeFault(FaultKind.DirectoryCorrupt, 'the file cannot be parsed', {
    path: join(path, name),
    remedy: 'compare the members with kvorum diagnose, then move this file away',
  });
}
