/** Reads a data directory of any layout and release, with the set-aside copies inside it. */

import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { type Ancestor, type Conflict, NO_INCARNATION } from '../../include/node.ts';
import { isDirectoryLocked } from '../node/disk/directory-lock.ts';
import type { OwnIncarnation } from '../node/standing/own-incarnation.ts';
import { hasFiles, smallFilesOf } from '../node/start/directory-files.ts';
import { leavesEmpty } from '../node/start/empty-directory.ts';
import {
  hasIncarnationsFormat,
  type Identity,
  isMovingWal,
  readIdentity,
} from '../node/start/identity-file.ts';
import { readIncarnationFile } from '../node/start/incarnation-file.ts';
import { openRunningFile } from '../node/start/running-file.ts';
import {
  isAutoRestored,
  readAncestorsFile,
  readConflictFile,
  readSyncedFile,
} from '../node/start/standing-files.ts';
import { checkWalLink, checkWalReadable, linkedWalDir } from '../node/start/wal-directory.ts';
import { PAIRING_NAME } from '../node/start/wal-pairing.ts';
import { inspectOwner } from '../node/wal/inspect.ts';
import {
  checkAnchor,
  databaseOf,
  dataDirAround,
  findOldNodeDir,
  isNodeDir,
  memberDirOf,
  nodeDirOf,
} from '../server/etcd-import/layout.ts';
import {
  BLANK_SOURCE,
  clusterText,
  type Findings,
  type Home,
  historyText,
  mergeFindings,
  type Source,
  unreadablePath,
} from './facts.ts';
import { readState } from './read-state.ts';

/** What a directory records besides its WAL and its store. */
type SmallFiles = {
  readonly identity: Identity;
  readonly own: OwnIncarnation | undefined;
  readonly conflict: Conflict | undefined;
  readonly ancestors: readonly Ancestor[];
  /** The timeline that it was restored from, or empty. */
  readonly timeline: string;
  readonly isAutoRestored: boolean;
};

const ASIDE_PREFIX = 'set-aside-';

/** What a start may leave in a directory before the member has stored anything. */
const UNUSED_NAMES = ['lock', 'events', 'incarnation', 'replica', 'wal', PAIRING_NAME, 'member'];

/** A start gives a returned copy a new incarnation, which no membership has recorded. */
const REPLACEMENT: OwnIncarnation = {
  incarnation: NO_INCARNATION,
  isRejoining: true,
  isUpgraded: false,
};

/** Reads a directory, given by its absolute path. Never rejects. */
export async function readDirectory(path: string): Promise<Findings> {
  if (basename(path).startsWith(ASIDE_PREFIX)) return readCopy(path, homeAt(dirname(path)));
  const home = homeAt(path);
  const all = [await guarded(path, () => readOwn(home))];
  try {
    for (const parent of new Set([home.dataDir, home.nodeDir])) {
      const names = existsSync(parent) ? readdirSync(parent).sort() : [];
      for (const name of names.filter((each) => each.startsWith(ASIDE_PREFIX))) {
        all.push(await readCopy(join(parent, name), home));
      }
    }
  } catch (cause) {
    if (all[0]!.unreadable.length === 0) all.push(unreadablePath(path, cause));
  }
  return mergeFindings(all);
}

/** Returns the home of a member whose WAL and store are in `nodeDir`. Reads no file. */
export function homeOfNodeDir(nodeDir: string): Home {
  const root = dataDirAround(nodeDir);
  return root !== undefined
    ? { dataDir: root, nodeDir, launcher: 'etcd' }
    : { dataDir: nodeDir, nodeDir, launcher: 'serve' };
}

function homeAt(path: string): Home {
  if (!existsSync(memberDirOf(path))) {
    const nodeDir = findOldNodeDir(path) ?? path;
    return nodeDir === path ? homeOfNodeDir(path) : { dataDir: path, nodeDir, launcher: 'etcd' };
  }
  return { dataDir: path, nodeDir: findOldNodeDir(path) ?? nodeDirOf(path), launcher: 'etcd' };
}

async function guarded(location: string, read: () => Promise<Source>): Promise<Findings> {
  try {
    return { sources: [await read()], unreadable: [] };
  } catch (cause) {
    return unreadablePath(location, cause);
  }
}

async function readOwn(home: Home): Promise<Source> {
  const { dataDir, nodeDir } = home;
  const blank: Source = {
    ...BLANK_SOURCE,
    kind: 'directory',
    location: dataDir,
    home: withWalDir(home, nodeDir),
  };
  if (isMovingWal(nodeDir)) {
    throw new Error('a move of its WAL was interrupted: start the member to complete it');
  }
  // A WAL on a disk that is not mounted must not count as lost.
  checkWalReadable(nodeDir);
  if (home.launcher === 'etcd' && nodeDir !== nodeDirOf(dataDir)) checkAnchor(dataDir, nodeDir);
  if (isNodeDir(nodeDir) || hasFiles(join(nodeDir, 'wal'))) return readNodeDir(nodeDir, blank);
  if (existsSync(databaseOf(dataDir))) {
    throw new Error("it holds etcd's data, which kvorum has not imported yet");
  }
  const isUnused = (name: string): boolean =>
    leavesEmpty(name) || UNUSED_NAMES.includes(name) || name.startsWith(ASIDE_PREFIX);
  if (readdirSync(dataDir).every(isUnused)) return blank;
  throw new Error('it is neither a data directory nor a backup target');
}

function readCopy(path: string, home: Home): Promise<Findings> {
  const blank: Source = { ...BLANK_SOURCE, kind: 'set-aside', location: path, home };
  return guarded(path, () => {
    const { nodeDir } = homeAt(path);
    checkWalLink(nodeDir);
    return readNodeDir(nodeDir, { ...blank, home: withWalDir(home, nodeDir) });
  });
}

/** Adds the `--wal-dir` that the data in `nodeDir` links to, or else the member's current data. */
function withWalDir(home: Home, nodeDir: string): Home {
  const walDir = linkedWalDir(nodeDir) ?? linkedWalDir(home.nodeDir);
  return walDir === undefined ? home : { ...home, walDir };
}

async function readNodeDir(nodeDir: string, blank: Source): Promise<Source> {
  const identity: Identity | undefined =
    readIdentity(nodeDir) ?? inspectOwner(join(nodeDir, 'wal'));
  if (identity === undefined) {
    if (!isNodeDir(nodeDir)) return blank;
    throw new Error('its identity file and its WAL are missing: restore the identity file');
  }
  const isInUse = await isDirectoryLocked(nodeDir);
  const isReturnedCopy = !isInUse && startsAsReturnedCopy(nodeDir, blank);
  const small = smallFilesOf(nodeDir);
  const holdsIncarnations = hasIncarnationsFormat(nodeDir);
  const directory = { isReturnedCopy, holdsIncarnations, syncedIndex: readSyncedFile(small) };
  const state = await readState(nodeDir, identity, isInUse, directory);
  if (isInUse && state.walFault + state.storeFault !== '') {
    throw new Error('its member is changing it: query that member with --endpoints, or stop it');
  }
  const files = {
    identity,
    own: isReturnedCopy ? REPLACEMENT : readIncarnationFile(nodeDir)?.own,
    conflict: readConflictFile(small),
    ancestors: readAncestorsFile(small),
    timeline: small.read('timeline') ?? '',
    isAutoRestored: isAutoRestored(small),
  };
  return { ...blank, ...state, ...describeFiles(files), isInUse };
}

/** A set-aside copy starts only after it has been copied back, so it becomes a returned one. */
function startsAsReturnedCopy(nodeDir: string, { kind, home }: Source): boolean {
  const volume = dataDirAround(home!.nodeDir);
  if (volume === undefined) return false;
  const { isOfVolume, isReturnedCopy } = openRunningFile(nodeDir, volume);
  return kind === 'set-aside' ? isOfVolume : isReturnedCopy;
}

/** Returns the facts that come from a directory's small files. */
export function describeFiles(files: SmallFiles): Partial<Source> {
  const { identity, own, conflict } = files;
  return {
    clusterId: clusterText(identity.clusterId),
    bornId: clusterText(identity.bornId),
    nodeId: identity.nodeId,
    ancestors: ancestorsOf(files),
    claim: own && { incarnation: own.incarnation, isRejoining: own.isRejoining },
    conflict: conflict && { ...conflict, history: historyText(conflict.history) },
    ...(files.isAutoRestored && { isAutoRestored: true }),
  };
}

function ancestorsOf({ ancestors, timeline }: SmallFiles): Source['ancestors'] {
  const recorded = ancestors.map(({ history, index }) => ({
    history: historyText(history),
    index,
  }));
  const [history = ''] = timeline.split('-');
  const isKnown = history === '' || recorded.some((each) => each.history === history);
  return isKnown ? recorded : [{ history, index: undefined }, ...recorded];
}
