/**
 * Preloaded into a node process (`node --import`) to inject the disk fault that is written in the
 * file named by TEST_DISK_FAULT. The node still writes through node:fs, and only its WAL writes
 * are affected.
 */

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { basename, dirname } from 'node:path';

/** The faults that can be injected into a WAL write. */
export const DiskFault = {
  /** The first sector is written, then the disk fails. */
  Torn: 'torn',
  /** The data is written, but the sync of the O_DSYNC write fails. */
  Unsynced: 'unsynced',
  /** A short write, which the kernel may do and which is not an error. */
  Short: 'short',
  /** The disk is full. */
  Full: 'full',
} as const;
/** One of the values of DiskFault. */
export type DiskFault = (typeof DiskFault)[keyof typeof DiskFault];

/** Less than the used part of any WAL group. Most of a group's block is zeros. */
const PART_BYTES = 100;

/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512;

type Written = (error: NodeJS.ErrnoException | null, written: number) => void;
type Write = (done: Written) => void;

const faultPath = process.env.TEST_DISK_FAULT;
if (faultPath !== undefined) spoil(faultPath);

function spoil(path: string): void {
  const { write, writev } = fs;

  const writeSpoilt = (
    file: number,
    bytes: Buffer,
    offset: number,
    whole: Write,
    done: Written,
  ) => {
    const part = Math.min(bytes.length, PART_BYTES);
    const sector = Math.min(bytes.length, SECTOR_BYTES);
    switch (isOfLog(file) ? read(path) : '') {
      case DiskFault.Torn:
        return write(file, bytes, 0, sector, offset, () => done(fault('EIO', 'i/o error'), 0));
      case DiskFault.Unsynced:
        return whole(() => done(fault('EIO', 'i/o error'), 0));
      case DiskFault.Short:
        return write(file, bytes, 0, part, offset, done);
      case DiskFault.Full:
        return process.nextTick(done, fault('ENOSPC', 'no space left on device'), 0);
      default:
        return whole(done);
    }
  };

  const spoiltWrite = (
    file: number,
    bytes: Buffer,
    from: number,
    length: number,
    offset: number,
    done: Written,
  ): void => {
    const whole: Write = (told) => write(file, bytes, from, length, offset, told);
    writeSpoilt(file, bytes.subarray(from, from + length), offset, whole, done);
  };
  const spoiltWritev = (
    file: number,
    chunks: readonly Buffer[],
    offset: number,
    done: Written,
  ): void => {
    const whole: Write = (told) => writev(file, chunks, offset, told);
    writeSpoilt(file, Buffer.concat(chunks), offset, whole, done);
  };
  Object.assign(fs, { write: spoiltWrite, writev: spoiltWritev });
  syncBuiltinESMExports();
}

/** Returns the fault to inject now, or an empty string. A test may remove the file at any time. */
function read(path: string): string {
  try {
    return fs.readFileSync(path, 'utf8');
  } catch (error) {
    if (error.code === 'ENOENT') return '';
    throw error;
  }
}

function isOfLog(file: number): boolean {
  return basename(dirname(fs.readlinkSync(`/proc/self/fd/${file}`))) === 'wal';
}

function fault(code: string, what: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${code}: ${what}, write`), { code });
}
