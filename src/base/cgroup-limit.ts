/**
 * Finds this process's memory limits: the lowest of its cgroup and that cgroup's ancestors.
 * `process.constrainedMemory()` ignores the ancestors, and does not tell the limits apart.
 */

import { readFileSync } from 'node:fs';

const MOUNT = '/sys/fs/cgroup';

/**
 * Returns a limit in bytes, or Infinity.
 * @param kind the kernel kills a process at `max`, and all but stops it at `high`. Version 1 has
 *   only the first
 * @param read returns '' for a file that is missing
 */
export function cgroupLimitBytes(
  kind: 'max' | 'high',
  read: (path: string) => string = readOrEmpty,
): number {
  const groups = read('/proc/self/cgroup');
  const v1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups)?.[1];
  const names = (v1 ?? /^0::(.*)$/m.exec(groups)?.[1] ?? '').split('/');
  // A container may have its own cgroup at the mount's root, where the longer paths do not exist.
  const limits = names.map((_, depth) => {
    const path = names.slice(0, depth + 1).join('/');
    if (v1 === undefined) return read(`${MOUNT}${path}/memory.${kind}`);
    if (kind === 'high') return '';
    // This figure includes the ancestors that a container cannot see.
    const stat = read(`${MOUNT}/memory${path}/memory.stat`);
    const inherited = /^hierarchical_memory_limit (\d+)$/m.exec(stat)?.[1];
    return inherited ?? read(`${MOUNT}/memory${path}/memory.limit_in_bytes`);
  });
  return Math.min(...limits.map((text) => Number(text) || Number.POSITIVE_INFINITY));
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
