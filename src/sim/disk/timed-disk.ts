/**
 * Adds latency, hangs and out-of-space errors to a FaultDisk. Operations complete in the order in
 * which they started, each after a delay.
 */

import type { Disk, DiskDone } from '../../node/disk/disk.ts';
import { EventKind, type Process } from '../world/host.ts';
import type { World } from '../world/world.ts';
import type { FaultDisk } from './fault-disk.ts';

/** The current condition of a host's disk. */
export type DiskCondition = {
  /** The minimum write latency and the maximum random addition to it, in milliseconds. */
  latencyMs: number;
  jitterMs: number;
  /** Writes fail with ENOSPC. */
  isFull: boolean;
  /** No operation completes. */
  isHung?: boolean;
  /** Writes succeed, but the free space is below the reserve. */
  isLow?: boolean;
};

/** Milliseconds between two checks of whether a disk still hangs. */
export const HUNG_POLL_MS = 50;

/** One in this many reads for a lagging follower finds a flipped bit. */
const CORRUPT_READ_ONE_IN = 20;

const DISK_BYTES = 64 * 1024 ** 3;

/** The parts of the simulation that a disk depends on. */
export type DiskEnvironment = {
  readonly world: World;
  readonly process: Process;
  readonly below: (bound: number) => number;
  readonly diskCondition: DiskCondition;
};

/** Returns one process's view of the disk. */
export function createTimedDisk(fault: FaultDisk, environment: DiskEnvironment): Disk {
  const { world, process, diskCondition } = environment;
  const later = (run: () => void): void => {
    const delayMs =
      diskCondition.latencyMs + (environment.below(1_000) / 1_000) * diskCondition.jitterMs;
    const unlessHung = (): void => {
      if (diskCondition.isHung) world.after(process, HUNG_POLL_MS, EventKind.Disk, unlessHung);
      else run();
    };
    world.after(process, delayMs, EventKind.Disk, unlessHung);
  };
  const finishLater = (): void => later(() => fault.finishOne());
  const { disk } = fault;
  const throwIfFull = (): void => {
    if (diskCondition.isFull) throw diskFullError();
  };
  const diskFullError = (): Error => {
    world.counters.count('write to a full disk');
    return noSpace();
  };
  return {
    ...disk,
    measureSpace: async () => {
      const freeBytes = diskCondition.isLow || diskCondition.isFull ? 0 : DISK_BYTES;
      return { totalBytes: DISK_BYTES, freeBytes, storeFileBytes: 0 };
    },
    // After a fatal disk fault a process still finishes the current event, but its files are gone.
    closeNow: (file) => {
      if (!process.isDead) disk.closeNow(file);
    },
    createNow: (path) => {
      throwIfFull();
      return disk.createNow(path);
    },
    writeNow: (file, chunks, offset) => {
      throwIfFull();
      disk.writeNow(file, chunks, offset);
    },
    read: (path, target, offset, done) => {
      disk.read(path, target, offset, (error) => {
        const isCorrupt = environment.below(CORRUPT_READ_ONE_IN) === 0;
        world.counters.count(isCorrupt ? 'corrupt read of the WAL' : 'read of the WAL');
        // Most of a small group's block is padding.
        if (isCorrupt) target[environment.below(Math.min(target.length, 100))]! ^= 1;
        done(error);
      });
      finishLater();
    },
    create: (path, done) => {
      if (diskCondition.isFull) return later(() => done(diskFullError(), -1));
      disk.create(path, done);
      finishLater();
    },
    write: (file, chunks, offset, done) => {
      if (diskCondition.isFull) return later(() => done(diskFullError()));
      disk.write(file, chunks, offset, done);
      finishLater();
    },
    rename: (from, to, done: DiskDone) => {
      disk.rename(from, to, done);
      finishLater();
    },
    remove: (path, done) => {
      disk.remove(path, done);
      finishLater();
    },
  };
}

/** Returns the error of a full disk. */
export function noSpace(): Error {
  return Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });
}
