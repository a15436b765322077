/** Runs the commands and daemons of an isolated test, and waits for their effects. */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** Not a limit on speed: after it, a test fails with the daemons' logs instead of hanging. */
const WAIT_MS = 300_000;
const POLL_MS_MAX = 1_000;
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
const LOG_LINES = 5;

/** A background process. It ends with the test's PID namespace at the latest. */
export type Daemon = {
  /** Resolves when the process has exited. */
  readonly stop: (signal?: NodeJS.Signals) => Promise<void>;
};

const logs = new Set<string>();

/** Runs a shell command. The output is stdout, followed by stderr if the command failed. */
export function attempt(command: string, input = ''): Promise<{ isOk: boolean; output: string }> {
  const args = ['-e', '-o', 'pipefail', '-c', command];
  return new Promise((resolve) => {
    const child = execFile('bash', args, { maxBuffer: OUTPUT_BYTES_MAX }, (error, out, err) =>
      resolve({ isOk: error === null, output: error === null ? out : out + err }),
    );
    // The command need not read its input.
    child.stdin!.on('error', () => {}).end(input);
  });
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
  const log = openSync(path, 'a');
  const child = spawn(program, args, { stdio: ['ignore', log, log] });
  closeSync(log);
  child.unref();
  const exited = once(child, 'exit');
  const stop = async (signal: NodeJS.Signals = 'SIGKILL'): Promise<void> => {
    child.ref();
    child.kill(signal);
    await exited;
  };
  return { stop };
}

/** Polls until `check` returns a truthy value, and returns that. An error counts as "not yet". */
export async function until<T>(what: string, check: () => T | Promise<T>): Promise<NonNullable<T>> {
  const deadlineMs = Date.now() + WAIT_MS;
  let cause: unknown = '';
  for (let pauseMs = 50; Date.now() < deadlineMs; pauseMs = Math.min(2 * pauseMs, POLL_MS_MAX)) {
    try {
      const result = await check();
      if (result) return result;
    } catch (error) {
      cause = error;
    }
    await sleep(pauseMs);
  }
  const tails = [...logs].flatMap((path) => [
    path,
    ...readFileSync(path, 'utf8').split('\n').slice(-LOG_LINES),
  ]);
  throw new Error([`timed out waiting for ${what}`, cause, ...tails].join('\n'));
}

/** Repeats a shell command until it succeeds. */
export async function untilSucceeds(command: string): Promise<void> {
  await until(command, () => run(command).then(() => true));
}
