/** A cgroup with a memory limit that is removed however the program ends, except by SIGKILL. */

import { existsSync, rmdirSync } from 'node:fs';
import { createMemoryCgroup } from '../kube-node/cgroups.ts';

/** Time allowed for killed processes to leave the group. They may be waiting for the disk. */
const LEAVE_MS_MAX = 60_000;

const POLL_MS = 20;

/** The group's path in each hierarchy, and the prefix that runs a command in it. */
export type MemoryGroup = ReturnType<typeof createMemoryCgroup>;

/**
 * Creates a group that lasts until the program exits. The listener that kills its processes on
 * exit must already be registered.
 */
export function createMemoryGroup(name: string, memoryMib: number): MemoryGroup {
  const group = createMemoryCgroup(name, memoryMib);
  process.setMaxListeners(process.getMaxListeners() + 1);
  process.once('exit', () => group.groups.forEach(removeOnceEmpty));
  return group;
}

/** Removes a group. It blocks, because nothing asynchronous runs on exit. */
export function removeOnceEmpty(path: string): void {
  const deadlineMs = performance.now() + LEAVE_MS_MAX;
  while (existsSync(path)) {
    try {
      rmdirSync(path);
    } catch (error) {
      if (performance.now() > deadlineMs) return console.error(`cannot remove a cgroup: ${error}`);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
    }
  }
}
