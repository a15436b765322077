/**
 * Reads a process's CPU time (all threads) and resident memory from /proc.
 *
 * RssAnon is the process's anonymous memory. RssFile is pages of mapped files (LMDB and bbolt
 * databases, executables), which the kernel can drop under memory pressure.
 */

import { readFileSync } from 'node:fs';

/** Length of a clock tick in /proc/PID/stat. USER_HZ is 100 on Linux. */
const TICK_MICROS = 10_000;

/** Resident memory of a process, in bytes. */
export type Memory = {
  readonly rssBytes: number;
  readonly anonBytes: number;
};

/** Returns the total CPU time of the processes since they started, in microseconds. */
export function cpuMicros(pids: readonly number[]): number {
  let ticks = 0;
  for (const pid of pids) {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The name in parentheses may contain spaces, so count fields after it. utime and stime are
    // fields 14 and 15 of the line, or 12 and 13 after the closing parenthesis.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    ticks += Number(fields[11]) + Number(fields[12]);
  }
  return ticks * TICK_MICROS;
}

/** Returns a process's current resident memory. */
export function memoryOf(pid: number): Memory {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  return { rssBytes: kibField(status, 'VmRSS'), anonBytes: kibField(status, 'RssAnon') };
}

/** Returns the largest resident set and the largest anonymous memory among the processes. */
export function memoryOfLargest(pids: readonly number[]): Memory {
  const all = pids.map(memoryOf);
  return {
    rssBytes: Math.max(...all.map((memory) => memory.rssBytes)),
    anonBytes: Math.max(...all.map((memory) => memory.anonBytes)),
  };
}

/** Returns the largest anonymous memory among the processes, in MiB. */
export function anonMibOfLargest(pids: readonly number[]): number {
  return memoryOfLargest(pids).anonBytes / 2 ** 20;
}

/** Returns the total anonymous memory of the processes. */
export function anonBytes(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + memoryOf(pid).anonBytes, 0);
}

function kibField(status: string, name: string): number {
  const match = new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(status);
  if (match === null) throw new Error(`/proc status has no ${name}`);
  return Number(match[1]) * 1024;
}
