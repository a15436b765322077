/** A shell script to run as a job, whose processes a test can follow. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { temporaryDirectory } from '../temporary-directory.ts';
import { nextPoll, until } from '../wait.ts';

/** `step NAME [WRAPPER…]` writes its process ID to the file NAME, and then sleeps. */
const PRELUDE = `step() {
  name=$1; shift
  "$@" sh -c 'echo $$ >$0.new; mv $0.new $0; exec sleep 600' $name
}`;

/** Returns false for a process that has exited, even if it is a zombie. */
export function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'));
  } catch {
    return false;
  }
}

/** Writes the file `job`. `started` waits for its steps, which end with the test. */
export function writeJob(t: Test, script: string) {
  const cwd = temporaryDirectory(t);
  writeFileSync(join(cwd, 'job'), `exec >output 2>&1\n${PRELUDE}\n${script}\n`);
  const started = async (steps: readonly string[]) => {
    const created = (name: string) =>
      until(() => existsSync(join(cwd, name)), { what: name, pause: nextPoll });
    const read = (name: string): string => readFileSync(join(cwd, name), 'utf8');
    for (const name of steps) await created(name);
    const pids = new Map(steps.map((name) => [name, Number(read(name))]));
    const running = (): string[] => steps.filter((name) => isRunning(pids.get(name)!));
    t.teardown(() => {
      for (const name of running()) process.kill(pids.get(name)!, 'SIGKILL');
    });
    const create = (name: string): void => writeFileSync(join(cwd, name), '');
    return { pids, running, created, create, read };
  };
  return { cwd, started };
}
