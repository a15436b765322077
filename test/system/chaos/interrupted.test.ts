/** An interrupted chaos run cleans up after itself. */

import { chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import t from 'tap';
import { isAlive } from '../../support/chaos/system.ts';
import { Child } from '../../support/child.ts';
import { until } from '../../support/wait.ts';

const MAIN = resolve(import.meta.dirname, '../../programs/chaos.ts');
const SERVER = resolve(import.meta.dirname, '../../../src/main.ts');

/** Processes whose command line names a directory of the run. */
function processesOf(name: string): number[] {
  return readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry))
    .map(Number)
    .filter((pid) => {
      try {
        return readFileSync(`/proc/${pid}/environ`, 'latin1').includes(name);
      } catch {
        return false;
      }
    });
}

t.test('SIGINT removes the processes, namespaces, mounts and files of a run', async (t) => {
  const mark = `CHAOS_TEST=${process.pid}`;
  const binary = join(t.testdir(), 'kvorum');
  writeFileSync(binary, `#!/bin/sh\nexec '${process.execPath}' '${SERVER}' "$@"\n`);
  chmodSync(binary, 0o755);
  const environment = { BINARY: binary, MINUTES: '1', CHAOS_TEST: `${process.pid}` };
  const run = new Child([process.execPath, MAIN], { environment });
  t.teardown(() => run.kill('SIGINT'));
  await run.printed('round 1:');
  // The run and its three nodes.
  await until(() => processesOf(mark).length >= 4);
  t.strictSame(await run.stop('SIGINT'), { code: 130, signal: null });
  const name = `kvorum-chaos-${run.pid}-`;
  for (const pid of processesOf(mark)) await until(() => !isAlive(pid));
  t.strictSame(
    readdirSync(tmpdir()).filter((one) => one.startsWith(name)),
    [],
  );
  t.notMatch(readFileSync('/proc/mounts', 'utf8'), name);
  t.notOk(
    readdirSync('/var/run').includes('netns') &&
      readdirSync('/var/run/netns').some((one) => one.startsWith(name)),
  );
});
