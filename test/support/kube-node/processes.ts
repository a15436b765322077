/** Runs the commands and daemons of an isolated test, and waits for their effects. */

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Child } from '../child.ts';
import { until } from '../wait.ts';

/** Not a limit on speed: after it, a test fails with the daemons' logs instead of hanging. */
const WAIT_MS = 300_000;
/** Longer than the timeouts that the guides' commands set themselves. */
const COMMAND_MS = 900_000;
const POLL_MS_MAX = 1_000;
const LOG_LINES = 5;

/** A background process. It ends with the test's PID namespace at the latest. */
export type Daemon = {
  /** Resolves when the process has exited. */
  readonly stop: (signal?: NodeJS.Signals) => Promise<void>;
};

const logs = new Set<string>();

/** Runs a shell command. The output is stdout, followed by stderr if the command failed. */
export async function attempt(
  command: string,
  input = '',
): Promise<{ isOk: boolean; output: string }> {
  const shell = ['bash', '-e', '-o', 'pipefail', '-c', command];
  const { code, output, errorOutput } = await new Child(shell, {
    input,
    timeoutMs: COMMAND_MS,
  }).outcome();
  return { isOk: code === 0, output: code === 0 ? output : output + errorOutput };
}

/** Runs a shell command and returns its stdout. Rejects if it fails. */
export async function run(command: string, input = ''): Promise<string> {
  const { isOk, output } = await attempt(command, input);
  if (!isOk) throw new Error(`${command}: ${output}`);
  return output;
}

/** Starts a daemon, which logs to /var/log/NAME.log. */
export function startDaemon(name: string, args: readonly string[], program = name): Daemon {
  const path = `/var/log/${name}.log`;
  logs.add(path);
  const child = new Child([program, ...args], { logPath: path });
  child.process.unref();
  const stop = async (signal: NodeJS.Signals = 'SIGKILL'): Promise<void> => {
    child.process.ref();
    await child.stop(signal);
  };
  return { stop };
}

/** Like `until`, but an error counts as "not yet", and a timeout shows the daemons' logs. */
export function eventually<T>(subject: string, check: () => T | Promise<T>) {
  let cause: unknown = '';
  const probe = async () => {
    try {
      return await check();
    } catch (error) {
      cause = error;
      return undefined;
    }
  };
  const tail = (path: string) => readFileSync(path, 'utf8').split('\n').slice(-LOG_LINES);
  return until(probe, {
    what: () => [subject, cause, ...[...logs].flatMap((path) => [path, ...tail(path)])].join('\n'),
    pause: (probeCount) => sleep(Math.min(25 * 2 ** probeCount, POLL_MS_MAX)),
    timeoutMs: WAIT_MS,
  });
}

/** Repeats a shell command until it succeeds. */
export async function untilSucceeds(command: string): Promise<void> {
  await eventually(command, () => run(command).then(() => true));
}
