/** Makes the n-th synchronous call that changes or syncs a file fail, in this thread. */

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { mock } from 'node:test';

const CALLS = [
  ...['mkdirSync', 'writeFileSync', 'symlinkSync'],
  ...['renameSync', 'rmSync', 'fsyncSync'],
] as const;

/**
 * Runs a function, and ignores its failure.
 *
 * @param kind after a `kill`, no later call has an effect either
 * @returns whether it made that many calls
 */
export async function failCall(
  number: number,
  kind: 'error' | 'kill',
  run: () => Promise<unknown>,
): Promise<boolean> {
  let count = 0;
  for (const name of CALLS) {
    const real = fs[name];
    mock.method(fs, name, (...args) => {
      count += 1;
      if (count < number || (count > number && kind === 'error')) return real(...args);
      throw Object.assign(new Error(`EIO: ${name}`), { code: 'EIO', syscall: name });
    });
  }
  syncBuiltinESMExports();
  try {
    await run();
  } catch (cause) {
    if (count < number) throw cause;
  } finally {
    mock.reset();
    syncBuiltinESMExports();
  }
  return count >= number;
}
