/** Runs one test file in a plain Node process and reads the TAP that it prints. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { CPU_TIME_FD } from './cpu-time.ts';
import { readTap, watchFailures } from './read-tap.ts';
import { EXTENDED, nodeFlagsOf, suiteOf } from './suites.ts';

const START_FILE = join(import.meta.dirname, 'start-file.ts');

/** tap's timeout for a file that sets none, in seconds. */
const TAP_TIMEOUT_SECONDS = 300;

/** A file is killed after this time. tap's own timeout cannot fire while a test spins. */
const FILE_MS_MAX = 25 * 60_000;

/** The same for the extended suite, whose memory test alone takes longer than that. */
const EXTENDED_FILE_MS_MAX = 90 * 60_000;

/** Lines of output shown for a file that failed without a failed assertion. */
const TAIL_LINES = 30;

/** What happened in one test file. */
export type FileResult = {
  readonly path: string;
  /** Counts tests, not assertions. */
  readonly passed: number;
  /** At least 1 if the process failed or ran no test. */
  readonly failed: number;
  /** The title and reason of each skipped test. */
  readonly skips: readonly string[];
  /** The failed assertions with their diagnostics; empty if nothing failed. */
  readonly report: string;
  readonly seconds: number;
  /** Includes the processes that it started and waited for. Undefined if it was killed. */
  readonly cpuSeconds: number | undefined;
};

const running = new Set<ChildProcess>();

/** Passes a signal on to the running tests, which do not receive the terminal's signals. */
export function signalRunningFiles(signal: NodeJS.Signals): void {
  for (const child of running) signalGroup(child, signal);
}

function signalGroup({ pid }: ChildProcess, signal: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(-pid, signal);
  } catch {
    // All of its processes have exited.
  }
}

/**
 * Runs a file to its end.
 *
 * @param onFailure receives each failed assertion while the file runs. If the file fails in another
 *   way, it receives the report when the file ends.
 */
export async function runFile(
  path: string,
  cwd: string,
  environment: NodeJS.ProcessEnv,
  onFailure: (text: string) => void = () => {},
): Promise<FileResult> {
  const startedMs = performance.now();
  // tap would remove a test's directory before the teardown has stopped the servers that use it.
  const env = { TAP_TIMEOUT: String(TAP_TIMEOUT_SECONDS), TAP_SAVE_FIXTURE: '1', ...environment };
  const starter = environment.TEST_TAP === undefined ? [] : [START_FILE];
  const args = [...nodeFlagsOf(path), ...starter, path];
  // Linux shares the CPU between sessions first, where autogroups are enabled. In a session of its
  // own, a test with a few threads is not starved by one that starts dozens.
  const child = spawn(process.execPath, args, {
    cwd,
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
  });
  running.add(child);
  const pipes = [1, 2, CPU_TIME_FD].map((fd) => child.stdio[fd] as Readable);
  const outputs = pipes.map(collect);
  let isReported = false;
  const onLine = watchFailures((text) => {
    isReported = true;
    onFailure(text);
  });
  createInterface(pipes[0]!).on('line', onLine);
  const limitMs = suiteOf(path) === EXTENDED ? EXTENDED_FILE_MS_MAX : FILE_MS_MAX;
  const timer = setTimeout(() => {
    signalGroup(child, 'SIGKILL');
    // A process that the test left behind may hold the pipes open.
    for (const pipe of pipes) pipe.destroy();
  }, limitMs);
  const [code, signal] = await once(child, 'close');
  clearTimeout(timer);
  running.delete(child);
  removeFixtures(path, cwd);
  const seconds = (performance.now() - startedMs) / 1000;
  const [tap = '', stderr = '', cpuTime = ''] = outputs.map((pieces) => pieces.join(''));

  const { passed, skips, failures, ...counts } = readTap(tap);
  const isComplete = code === 0 && passed + skips.length > 0;
  const failed = Math.max(counts.failed, isComplete ? 0 : 1);
  const ending = `ended with ${signal ?? `exit code ${code}`} after ${passed} passed tests`;
  const parts = failures.length > 0 ? [...failures, tail(stderr)] : [tail(stderr), tail(tap)];
  const report = failed === 0 ? '' : [...parts.filter((part) => part !== ''), ending].join('\n');
  if (failed > 0 && !isReported) onFailure(report);
  const cpuSeconds = cpuTime === '' ? undefined : Number(cpuTime);
  return { path, passed, failed, skips, report, seconds, cpuSeconds };
}

/** Removes the directories that `t.testdir` has created, which are named after the file. */
function removeFixtures(path: string, cwd: string): void {
  for (const name of globSync(`.tap/fixtures/${path.replaceAll('/', '-')}*`, { cwd })) {
    rmSync(join(cwd, name), { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Returns an array that receives the stream's text as it arrives. */
function collect(stream: Readable): string[] {
  const pieces: string[] = [];
  stream.setEncoding('utf8').on('data', (text: string) => pieces.push(text));
  return pieces;
}

function tail(text: string): string {
  return text.trimEnd().split('\n').slice(-TAIL_LINES).join('\n');
}
