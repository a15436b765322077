/**
 * The files of a data directory, and which of them move when something is set aside.
 * docs/internals/storage.md#data-directory describes each. Pure, so that the simulator can use it.
 */

/**
 * What a file belongs to:
 *
 *   data        the log and the store, which it describes. It moves with them
 *   member      the member. It stays when the data is set aside, and moves when the member is
 *   directory   the place. It never moves
 */
type Owner = 'data' | 'member' | 'directory';

/** Every name that kvorum gives to a file or a subdirectory, apart from temporary ones. */
export const DIRECTORY_FILES = {
  identity: 'member',
  incarnation: 'member',
  promise: 'member',
  events: 'member',
  'store.incoming': 'member',
  store: 'data',
  wal: 'data',
  'wal-synced': 'data',
  history: 'data',
  ancestors: 'data',
  manual: 'data',
  origin: 'data',
  timeline: 'data',
  conflict: 'data',
  mismatch: 'data',
  // A force flag that is still set must not act on the data that takes the old data's place.
  'force-used': 'directory',
  forced: 'directory',
  replica: 'directory',
  'wal-pairing': 'directory',
  lock: 'directory',
  running: 'directory',
  stopped: 'directory',
  fixtures: 'directory',
} as const satisfies Readonly<Record<string, Owner>>;

/** A key of DIRECTORY_FILES. */
export type FileName = keyof typeof DIRECTORY_FILES;

function namesOf(...owners: readonly Owner[]): readonly FileName[] {
  const names = Object.keys(DIRECTORY_FILES) as FileName[];
  return names.filter((name) => owners.includes(DIRECTORY_FILES[name]));
}

/** What moves when the log and the store are set aside. */
export const DATA_FILES: readonly FileName[] = namesOf('data');

/** What moves when a whole member is set aside. */
export const MEMBER_FILES: readonly FileName[] = namesOf('member', 'data');

/** The small text files of one data directory, on a disk or in the simulator. */
export type SmallFiles = {
  readonly path: string;
  /** Returns undefined if there is no such file. */
  readonly read: (name: FileName) => string | undefined;
  /** Writes a file atomically and durably, or removes it. @throws NodeFault */
  readonly write: (name: FileName, text: string | undefined) => void;
  /** Overwrites a file in place with a text of the same length, later. It ignores a failure. */
  readonly overwrite: (name: FileName, text: string) => void;
};
