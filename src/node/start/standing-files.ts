/**
 * A data directory's `conflict`, `mismatch` and `ancestors` files (include/standing.ts), and the
 * file `force-used` (forced-start.ts). Each is absent while it has nothing to record, and begins
 * with its format version.
 *
 *   format 1                format 1       format 1
 *   kind rival              after 4700     history 00000a1b2c3d index 4711    one per ancestor
 *   peer 2                  commit 4711
 *   history 00000a1b2c3d
 *
 * `force-used` has the line `forced at HOST:PORT` or `restored`. Release 0.10 left it empty.
 * `manual` is an empty file, which exists if an operator has forced or restored the directory.
 * Only a restore writes `origin` and `timeline` (restore.ts), which are plain text.
 */

import * as fs from 'node:fs';
import { join } from 'node:path';
import {
  type Ancestor,
  type Conflict,
  ConflictKind,
  FaultKind,
  type Mismatch,
  NodeFault,
} from '../../../include/node.ts';
import { syncDirectoryNow } from '../../base/sync-directory.ts';
import {
  type ForceUse,
  formatIncarnation,
  type IncarnationStorage,
} from '../standing/own-incarnation.ts';
import { type WriteGuard, writeFileAtomically } from './directory-files.ts';

/** The file that keeps a member with a conflict stopped. */
export const CONFLICT_NAME = 'conflict';

/** The file that records that the log differs from another member's. */
export const MISMATCH_NAME = 'mismatch';

/** The file that lists the histories from which a directory was forced or restored. */
export const ANCESTORS_NAME = 'ancestors';

/** The file that marks a directory which an operator has forced or restored. */
export const MANUAL_NAME = 'manual';

/** The name of the file that records where a restored directory's state came from. */
export const ORIGIN_NAME = 'origin';

/** The origin of a directory that `--backup-auto-restore` has filled. */
export const AUTOMATIC_ORIGIN = 'restored automatically\n';

/** The name of the file that records which backup timeline a directory was restored from. */
export const TIMELINE_NAME = 'timeline';

/** The file that keeps a force flag from acting again. */
export const FORCE_USED_NAME = 'force-used';

const FORMAT_VERSION = 1;
const FORMAT_PATTERN = /^format (\d{1,9})\n/;
const CONFLICT_PATTERN = /^kind ([a-z-]+)\npeer (\d{1,10})\nhistory ([0-9a-f]{12})\n$/;
const MISMATCH_PATTERN = /^after (\d{1,16})\ncommit (\d{1,16})\n$/;
const FORCED_AT_PATTERN = /^forced at (.+)\n$/;
const ANCESTOR_PATTERN = /^history ([0-9a-f]{12}) index (\d{1,15})$/;

/**
 * Reads these files of a directory that the caller holds.
 *
 * @throws NodeFault DirectoryCorrupt, DirectoryNewer
 */
export function openStandingFiles(
  path: string,
  guard: WriteGuard,
): Pick<
  IncarnationStorage,
  | 'conflict'
  | 'saveConflict'
  | 'mismatch'
  | 'saveMismatch'
  | 'ancestors'
  | 'saveAncestors'
  | 'isManual'
  | 'saveManual'
  | 'isAutoRestored'
  | 'forceUse'
  | 'saveForceUse'
> {
  let conflict = readConflictFile(path);
  let mismatch = readMismatchFile(path);
  let ancestors = readAncestorsFile(path);
  let isManual = fs.existsSync(join(path, MANUAL_NAME));
  const wasAutoRestored = isAutoRestored(path);
  return {
    conflict: () => conflict,
    saveConflict: (next) => {
      guard(() => writeConflictFile(path, next));
      conflict = next;
    },
    mismatch: () => mismatch,
    saveMismatch: (next) => {
      const lines = next ? [`after ${next.afterIndex}`, `commit ${next.commitIndex}`] : [];
      guard(() => writeLines(path, MISMATCH_NAME, lines));
      mismatch = next;
    },
    ancestors: () => ancestors,
    saveAncestors: (next) => {
      guard(() => writeAncestorsFile(path, next));
      ancestors = next;
    },
    isManual: () => isManual,
    saveManual: (next) => {
      guard(() =>
        next ? writeFileAtomically(path, MANUAL_NAME, '') : removeFile(path, MANUAL_NAME),
      );
      isManual = next;
    },
    isAutoRestored: () => wasAutoRestored,
    forceUse: () => readForceUsedFile(path),
    saveForceUse: (use) => {
      const line = use?.kind === 'forced' ? `forced at ${use.address}` : use?.kind;
      guard(() => writeLines(path, FORCE_USED_NAME, line === undefined ? [] : [line]));
    },
  };
}

/** Returns whether `--backup-auto-restore` has filled a directory. */
export function isAutoRestored(path: string): boolean {
  const file = join(path, ORIGIN_NAME);
  return fs.existsSync(file) && fs.readFileSync(file, 'utf8') === AUTOMATIC_ORIGIN;
}

/** Reads the `conflict` file, if any. @throws NodeFault DirectoryCorrupt, DirectoryNewer */
export function readConflictFile(path: string): Conflict | undefined {
  const body = readBody(path, CONFLICT_NAME);
  if (body === undefined) return undefined;
  const [, name, peer, history = ''] = CONFLICT_PATTERN.exec(body) ?? [];
  const kind = Object.values(ConflictKind).find((each) => each === name);
  // Ignoring an unreadable file would let a stopped member serve again.
  if (kind === undefined) throw corruptFault(path, CONFLICT_NAME);
  return { kind, peer: Number(peer), history: Number.parseInt(history, 16) };
}

/** Writes the `conflict` file, or removes it. @throws NodeFault DirectoryUnusable */
function writeConflictFile(path: string, conflict: Conflict | undefined): void {
  const lines = conflict && [
    `kind ${conflict.kind}`,
    `peer ${conflict.peer}`,
    `history ${formatIncarnation(conflict.history)}`,
  ];
  writeLines(path, CONFLICT_NAME, lines ?? []);
}

/** Reads the `mismatch` file, if any. @throws NodeFault DirectoryCorrupt, DirectoryNewer */
function readMismatchFile(path: string): Mismatch | undefined {
  const body = readBody(path, MISMATCH_NAME);
  if (body === undefined) return undefined;
  const [, after, commit] = MISMATCH_PATTERN.exec(body) ?? [];
  if (after === undefined) throw corruptFault(path, MISMATCH_NAME);
  return { afterIndex: Number(after), commitIndex: Number(commit) };
}

/** Reads the `ancestors` file, oldest first. @throws NodeFault DirectoryCorrupt, DirectoryNewer */
export function readAncestorsFile(path: string): readonly Ancestor[] {
  const lines = readBody(path, ANCESTORS_NAME)?.trimEnd().split('\n') ?? [];
  return lines.map((line) => {
    const [, history, index] = ANCESTOR_PATTERN.exec(line) ?? [];
    if (history === undefined) throw corruptFault(path, ANCESTORS_NAME);
    return { history: Number.parseInt(history, 16), index: Number(index) };
  });
}

/** Writes the `ancestors` file, or removes it. @throws NodeFault DirectoryUnusable */
function writeAncestorsFile(path: string, ancestors: readonly Ancestor[]): void {
  const lines = ancestors.map(
    ({ history, index }) => `history ${formatIncarnation(history)} index ${index}`,
  );
  writeLines(path, ANCESTORS_NAME, lines);
}

/** Reads the `force-used` file, if any. @throws NodeFault DirectoryCorrupt, DirectoryNewer */
function readForceUsedFile(path: string): ForceUse | undefined {
  const isEmpty = fs.statSync(join(path, FORCE_USED_NAME), { throwIfNoEntry: false })?.size === 0;
  if (isEmpty) return { kind: 'forced', address: undefined };
  const body = readBody(path, FORCE_USED_NAME);
  if (body === undefined) return undefined;
  if (body === 'restored\n') return { kind: 'restored' };
  const [, address] = FORCED_AT_PATTERN.exec(body) ?? [];
  if (address === undefined) throw corruptFault(path, FORCE_USED_NAME);
  return { kind: 'forced', address };
}

/** Returns the text after the format line, or undefined if there is no such file. */
function readBody(path: string, name: string): string | undefined {
  const file = join(path, name);
  if (!fs.existsSync(file)) return undefined;
  const text = fs.readFileSync(file, 'utf8');
  const [line, format] = FORMAT_PATTERN.exec(text) ?? [];
  if (line === undefined) throw corruptFault(path, name);
  if (Number(format) <= FORMAT_VERSION) return text.slice(line.length);
  const what = `the file has format ${format}, but this release supports format ${FORMAT_VERSION}`;
  const remedy = 'run the release that wrote it, or a newer one';
  throw new NodeFault(FaultKind.DirectoryNewer, what, { path: file, remedy });
}

function writeLines(path: string, name: string, lines: readonly string[]): void {
  if (lines.length > 0) {
    writeFileAtomically(path, name, `format ${FORMAT_VERSION}\n${lines.join('\n')}\n`);
  } else removeFile(path, name);
}

function removeFile(path: string, name: string): void {
  if (!fs.existsSync(join(path, name))) return;
  fs.rmSync(join(path, name));
  syncDirectoryNow(path);
}

function corruptFault(path: string, name: string): NodeFault {
  return new NodeFault(FaultKind.DirectoryCorrupt, 'the file cannot be parsed', {
    path: join(path, name),
    remedy: 'compare the members with kvorum diagnose, then move this file away',
  });
}
