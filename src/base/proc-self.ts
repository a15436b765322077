/** What Linux reports about this process. */

import { readFileSync, writeFileSync } from 'node:fs';

/** Returns the contents of a file in /proc/self; empty if it cannot be read. */
export function readProcSelf(name: 'cmdline' | 'environ' | 'limits' | 'maps' | 'status'): string {
  try {
    return readFileSync(`/proc/self/${name}`, 'latin1');
  } catch {
    return '';
  }
}

/** Sets the name that `top` and `pgrep` show. `process.title` would overwrite the command line. */
export function setProcessName(name: string): void {
  try {
    writeFileSync('/proc/self/comm', name, { flag: 'r+' });
  } catch {
    // Other systems have no such file, and a sandbox may deny the write.
  }
}

/** Returns the limit on open files, or undefined if it cannot be read. */
export function readFileLimit(): number | undefined {
  const limit = /^Max open files +(\d+)/m.exec(readProcSelf('limits'))?.[1];
  return limit === undefined ? undefined : Number(limit);
}

/** Returns a size from the status file in bytes, or undefined if the file lacks it. */
export function statusBytes(
  field: 'VmSize' | 'RssAnon',
  status: string = readProcSelf('status'),
): number | undefined {
  const size = new RegExp(`^${field}:\\s+(\\d+) kB`, 'm').exec(status)?.[1];
  return size === undefined ? undefined : Number(size) * 1_024;
}
