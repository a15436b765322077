/**
 * The head of a timeline, `TIMELINE/timeline.json`: the only file that is ever replaced. It says
 * what the timeline must contain, which reveals the loss of a snapshot or of the newest changes.
 */

import {
  BACKUP_CHECK_MS_MAX,
  BackupError,
  type TimeMark,
  type TimeSpan,
} from '../../../include/backup.ts';
import { parseJsonObject } from '../../base/objects.ts';
import { bodyOf, readAll, type Target } from '../target/target.ts';
import { newerFormat } from './changes.ts';

/** A member stops all its backups if any head in the target has a higher version. */
const VERSION = 1;

/** The version of the fields of Extension. */
const EXTENSION_VERSION = 1;

const HEAD_BYTES_MAX = 4 * 1024 * 1024;

/** The fields that a head of release 0.3 lacks. */
type Extension = {
  /** Grows with each save, which shows without a clock that the timeline's cluster has run. */
  readonly saveCount: number;
  /** Milliseconds between the saves of an idle leader. Releases before 0.12 do not write it. */
  readonly saveMs: number;
  /** The state of the other timelines when this one's cluster last took over (lineage.ts). */
  readonly seen: Readonly<Record<string, string>>;
  /** The periods in which the times of writes are known, oldest first. */
  readonly spans: readonly TimeSpan[];
  /** For how long backups have run since each snapshot, by its name. */
  readonly agesMs: Readonly<Record<string, number>>;
  /** The size of each snapshot, by its name. Releases before 0.12 do not write it. */
  readonly sizesBytes: Readonly<Record<string, number>>;
  /** The states before this entry have expired or were lost. */
  readonly prunedIndex: number;
  /** The ids of the members that have ever joined the cluster. */
  readonly members: readonly number[];
};

const EMPTY_EXTENSION: Extension = {
  saveCount: 0,
  saveMs: BACKUP_CHECK_MS_MAX,
  seen: {},
  spans: [],
  agesMs: {},
  sizesBytes: {},
  prunedIndex: 0,
  members: [],
};

/** The content of a head. */
export type Head = Extension & {
  /** In hex, as `kvorum endpoint status` prints it. */
  readonly clusterId: string;
  /** The timeline that this one continues, after a restore or a recovery; empty if none. */
  readonly parent: string;
  /** The incarnations of the members' data directories. */
  readonly directories: readonly number[];
  readonly createdMs: number;
  /** The newest restorable log entry and the file that ends with it; 0 and empty if none. */
  readonly index: number;
  readonly newestFile: string;
  /** Every write that was applied before this time can be restored. */
  readonly currentMs: number;
  readonly snapshots: readonly string[];
};

/** The head of a timeline that has no files. */
export const EMPTY_HEAD: Head = {
  clusterId: '',
  parent: '',
  directories: [],
  createdMs: 0,
  index: 0,
  newestFile: '',
  currentMs: 0,
  snapshots: [],
  ...EMPTY_EXTENSION,
};

const EXAMPLE_MARK: TimeMark = { index: 0, revision: 0, timeMs: 0 };
const EXAMPLE_SPAN: TimeSpan = { term: 0, jumpMs: 0, from: EXAMPLE_MARK, to: EXAMPLE_MARK };

/** Reads a timeline's head. @throws BackupError */
export async function readHead(target: Target, timeline: string): Promise<Head> {
  const name = `${timeline}/timeline.json`;
  const url = `${target.url}/${name}`;
  const bytes = await readAll(target.get(name), HEAD_BYTES_MAX, url);
  const { version, extensionVersion, ...fields } = parseJsonObject(bytes.toString()) ?? {};
  if (typeof version === 'number' && version > VERSION) {
    throw new BackupError(newerFormat(url, version));
  }
  if (typeof extensionVersion === 'number' && extensionVersion > EXTENSION_VERSION) {
    throw new BackupError(newerFormat(url, `${version}.${extensionVersion}`));
  }
  const head = { ...EMPTY_EXTENSION, ...fields };
  const isValid =
    hasShape(head, EMPTY_HEAD) &&
    head.spans.every((span) => hasShape(span, EXAMPLE_SPAN)) &&
    Object.values(head.agesMs).every(Number.isFinite);
  if (!isValid) throw new BackupError(`${url} is truncated or altered`, 'corrupt');
  return head as Head;
}

/** Replaces a timeline's head. @throws BackupError */
export function writeHead(target: Target, timeline: string, head: Head): Promise<void> {
  const versions = { version: VERSION, extensionVersion: EXTENSION_VERSION };
  const text = `${JSON.stringify({ ...versions, ...head }, undefined, 2)}\n`;
  return target.put(`${timeline}/timeline.json`, bodyOf(Buffer.from(text)));
}

function hasShape(value: unknown, example: unknown): boolean {
  if (Array.isArray(example)) return Array.isArray(value);
  if (typeof value !== typeof example || value === null) return false;
  const fields = typeof example === 'object' ? Object.entries(example!) : [];
  return fields.every(([key, field]) => hasShape((value as Record<string, unknown>)[key], field));
}
