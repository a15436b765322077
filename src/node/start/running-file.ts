/**
 * Recognizes a copy of a running member's files that was put back in their place, as kubeadm does
 * after a failed upgrade. Such a copy has forgotten votes and entries, and its store may be torn.
 *
 * The file `running` exists from a start until a clean stop. It names its own inode and that of the
 * volume, the directory around `member/`. After a crash both match. In a copy elsewhere neither
 * does: that may be a crashed member's move to a new disk, so it opens as usual.
 */

import {
  type BigIntStats,
  existsSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

/** The `running` file of a held data directory. */
export type RunningFile = {
  /** Whether the file was a returned copy when the directory was opened. */
  readonly isReturnedCopy: boolean;
  /** Whether a run in this volume wrote it. A copy that is made of it is then a returned one. */
  readonly isOfVolume: boolean;
  /** Replaces the file with that of this run. @throws file system errors */
  readonly write: () => void;
  /** Removes the file, unless it is a returned copy. @throws file system errors */
  readonly remove: () => void;
};

/** Reads the file in `directory`. @throws file system errors */
export function openRunningFile(directory: string, volume: string): RunningFile {
  const path = join(directory, 'running');
  const head = `format 1\nvolume ${inodeOf(statSync(volume, { bigint: true }))}\n`;
  const textFor = (stats: BigIntStats): string => `${head}file ${inodeOf(stats)}\n`;
  const isReturnedCopy = (): boolean => {
    const stats = statSync(path, { bigint: true, throwIfNoEntry: false });
    if (stats === undefined) return false;
    const text = readFileSync(path, 'utf8');
    return text.startsWith(head) && text !== textFor(stats);
  };
  return {
    isReturnedCopy: isReturnedCopy(),
    isOfVolume: existsSync(path) && readFileSync(path, 'utf8').startsWith(head),
    write: () => {
      rmSync(path, { force: true });
      writeFileSync(path, '', { mode: 0o600 });
      // Without statx(2), Node reports the time of the last change as that of the creation.
      writeFileSync(path, textFor(statSync(path, { bigint: true })));
      if (isReturnedCopy()) rmSync(path);
    },
    remove: () => {
      // A start that was refused must leave the evidence, or the next one would accept the copy.
      if (!isReturnedCopy()) rmSync(path, { force: true });
    },
  };
}

/** Inode numbers are reused, so the creation time is part of the name. */
function inodeOf({ ino, birthtimeNs }: BigIntStats): string {
  return `${ino} ${birthtimeNs}`;
}
