/** Runs the benchmark in a test. */

import { join } from 'node:path';
import type { Test } from 'tap';
import { Child, type Outcome } from './child.ts';
import { ROOT } from './runner/suites.ts';

const MAIN = join(ROOT, 'test/programs/bench/main.ts');

/** Measures only kvorum, with short windows. */
export function runBench(t: Test, flags: readonly string[]): Promise<Outcome> {
  const command = [process.execPath, MAIN, '--system=kvorum', '--quick', ...flags];
  const child = new Child(command, { timeoutMs: 280_000 });
  // SIGKILL would leave the benchmark's members running.
  t.teardown(() => child.stop('SIGTERM'));
  return child.outcome();
}
