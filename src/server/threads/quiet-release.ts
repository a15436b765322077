/**
 * Returns memory to the system when a server's load has ended.
 *
 * The rule: a process releases memory when it has been quiet for QUIET_CHECKS checks in a row, if
 * it has had load or has grown by GROWTH_BYTES since the last release. Under a moderate load, each
 * check only trims the allocator. Near the memory limit, it is trimmed whatever the load.
 */

import { randomInt } from 'node:crypto';
import { MEMORY_SPARE_BYTES } from '../../../include/memory.ts';
import { type Clock, createSystemClock } from '../../base/clock.ts';
import { detectMemoryBytes } from '../../base/memory.ts';
import { anonymousBytes } from '../../base/memory-use.ts';
import { requestRelease, TURN_COUNT } from '../../base/release-memory.ts';
import { trimAllocator } from './trim-allocator.ts';
import { CAN_TUNE_V8 } from './v8-tuning.ts';

const MIB = 1024 * 1024;

/** Milliseconds between checks. */
export const CHECK_MS = 5_000;

/** Milliseconds for which a thread may collect its garbage before the allocator is trimmed. */
export const TURN_MS = 250;

/** A process is quiet while it uses less than this fraction of one core. */
export const QUIET_CORES = 0.25;

/** Checks are counted instead of time, so that a suspended process does not count as quiet. */
export const QUIET_CHECKS = 6;

/** Growth in bytes that is worth another release. */
export const GROWTH_BYTES: number = 8 * MIB;

/** A larger process is not trimmed under load: it would pause, and then need the pages again. */
export const TRIMMED_BYTES_MAX: number = 160 * MIB;

/** Within this many bytes of its threshold, a process is checked every NEAR_CHECK_MS. */
const NEAR_BYTES = 256 * MIB;
const NEAR_CHECK_MS = { changing: 100, idle: 1_000 } as const;

/** The process whose memory is released. */
export type ReleasedProcess = {
  /** Returns the CPU time of all threads so far. */
  readonly cpuMs: () => number;
  readonly sizeBytes: () => number;
  /** Makes the next thread drop its spare memory and shrink its heap. */
  readonly nextTurn: () => void;
  /** Returns the allocator's free pages. */
  readonly trim: () => void;
};

/** Applies the rule to this process, which the server must own. Call it once. */
export function releaseWhenQuiet(): void {
  if (!CAN_TUNE_V8) return;
  const clock = createSystemClock();
  const target: ReleasedProcess = {
    cpuMs: () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1_000;
    },
    sizeBytes: anonymousBytes,
    nextTurn: requestRelease,
    trim: trimAllocator,
  };
  // Members that start together on one machine should not release at the same moment.
  followLoad(clock, randomInt(CHECK_MS), target);
  trimAbove(clock, detectMemoryBytes() - MEMORY_SPARE_BYTES, target);
}

/**
 * Trims a process that is larger than `thresholdBytes` each time that it has grown by GROWTH_BYTES.
 * Under heavy writes, a third of it can be free pages, and a pause is better than being killed.
 */
export function trimAbove(
  clock: Pick<Clock, 'after'>,
  thresholdBytes: number,
  target: Pick<ReleasedProcess, 'sizeBytes' | 'trim'>,
): void {
  let lowestBytes = 0;
  let lastBytes = 0;
  const check = (): void => {
    const sizeBytes = target.sizeBytes();
    lowestBytes = Math.min(lowestBytes, sizeBytes);
    if (sizeBytes > Math.max(thresholdBytes, lowestBytes + GROWTH_BYTES)) {
      target.trim();
      lowestBytes = target.sizeBytes();
    }
    const nearMs = NEAR_CHECK_MS[sizeBytes === lastBytes ? 'idle' : 'changing'];
    lastBytes = sizeBytes;
    clock.after(sizeBytes > thresholdBytes - NEAR_BYTES ? nearMs : CHECK_MS, check);
  };
  check();
}

/** Applies the rule to a process. */
export function followLoad(
  clock: Pick<Clock, 'after'>,
  firstCheckMs: number,
  target: ReleasedProcess,
): void {
  let lastCpuMs = target.cpuMs();
  /** The size after the last release, or 0 if there has been load since. */
  let releasedBytes = target.sizeBytes();
  let quietCount = 0;
  const release = (turnsLeft: number): void => {
    // The pause grows with the memory that is returned, so each thread's share is trimmed alone.
    target.trim();
    if (turnsLeft > 0) {
      target.nextTurn();
      clock.after(TURN_MS, () => release(turnsLeft - 1));
      return;
    }
    // The release itself must not count as load.
    lastCpuMs = target.cpuMs();
    releasedBytes = target.sizeBytes();
    // A light load regrows its garbage at once, so the next release waits twice as long.
    quietCount = -QUIET_CHECKS;
    clock.after(CHECK_MS, check);
  };
  const check = (): void => {
    const [cpuMs, sizeBytes] = [target.cpuMs(), target.sizeBytes()];
    const isQuiet = cpuMs - lastCpuMs < QUIET_CORES * CHECK_MS;
    quietCount = isQuiet ? quietCount + 1 : 0;
    lastCpuMs = cpuMs;
    if (!isQuiet) {
      releasedBytes = 0;
      if (sizeBytes <= TRIMMED_BYTES_MAX) target.trim();
    }
    const isDue = quietCount >= QUIET_CHECKS && sizeBytes >= releasedBytes + GROWTH_BYTES;
    if (isDue) release(TURN_COUNT);
    else clock.after(CHECK_MS, check);
  };
  clock.after(firstCheckMs, check);
}
