/** Lowers the scheduling priority of threads, on Linux only: elsewhere it is per process. */

import { readdirSync, readFileSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';

/**
 * Gives threads a higher nice value than the main thread has, where that is permitted.
 *
 * @param name selects the threads by their name; by default, the calling thread
 */
export function lowerPriority(niceness: number, name?: string): void {
  if (process.platform !== 'linux') return;
  try {
    const value = Math.min(getPriority(process.pid) + niceness, constants.priority.PRIORITY_LOW);
    for (const id of name === undefined ? [0] : threadsNamed(name)) setPriority(id, value);
  } catch {
    // The normal priority only costs latency.
  }
}

function threadsNamed(name: string): number[] {
  return readdirSync('/proc/self/task')
    .filter((id) => readFileSync(`/proc/self/task/${id}/comm`, 'latin1').includes(name))
    .map(Number);
}
