/**
 * Runs test files in parallel: `node test/programs/run-tests.ts [suite | path]...`. Prints each
 * failure when it happens, and one line per file. It ends with the skips, the full report of each
 * failed file, and `N passed, N failed, N skipped`.
 *
 * The files are node-tap tests, and `tap FILE` runs them too. tap's own runner is not used here
 * because it installs module hooks in each test and in every process that a test starts, which
 * costs about 0.7 s of CPU time per process.
 */

import { execFile } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { bundleDependencies, bundleProgram, bundleTap } from '../support/runner/bundle.ts';
import { type FileResult, runFile, signalRunningFiles } from '../support/runner/run-file.ts';
import { runJobs } from '../support/runner/scheduler.ts';
import { areExclusive, inStartOrder, QUICK, ROOT, selectFiles } from '../support/runner/suites.ts';

/** With fewer files, filling the compile cache beforehand costs more than it saves. */
const WARM_FILES_MIN = 50;

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => {
    signalRunningFiles(signal);
    process.kill(process.pid, signal);
  });
}

const selectors = process.argv.length > 2 ? process.argv.slice(2) : [QUICK];
try {
  const results = await runAll(selectFiles(selectors));
  process.exitCode = summarize(results) ? 0 : 1;
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 2;
}

async function runAll(files: readonly string[]): Promise<FileResult[]> {
  const script = join(import.meta.dirname, '../support/runner/warm-cache.ts');
  const warmed =
    files.length >= WARM_FILES_MIN &&
    promisify(execFile)(process.execPath, [script, ...files], { cwd: ROOT });
  mkdirSync(join(ROOT, 'build'), { recursive: true });
  const directory = mkdtempSync(join(ROOT, 'build', 'test-program-'));
  // Some tests run the program as another user.
  chmodSync(directory, 0o755);
  const results: FileResult[] = [];
  try {
    await bundleDependencies(directory);
    const environment = {
      ...process.env,
      TEST_PROGRAM: await bundleProgram(directory),
      TEST_TAP: await bundleTap(directory),
    };
    await warmed;
    const running = new Map<string, Promise<FileResult>>();
    const jobs = inStartOrder(files).map((path) => async (): Promise<void> => {
      const before = [...running].flatMap(([other, end]) => (areExclusive(path, other) ? end : []));
      const print = (text: string): void => console.log(`\n--- failure in ${path}\n${text}\n`);
      const ended = Promise.all(before).then(() => runFile(path, ROOT, environment, print));
      running.set(path, ended);
      const result = await ended;
      running.delete(path);
      results.push(result);
      console.log(formatResult(result));
    });
    await runJobs(jobs, Number(process.env.JOBS) || undefined);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  return results;
}

function formatResult({ path, failed, seconds, cpuSeconds }: FileResult): string {
  const [wall, cpu] = [seconds, cpuSeconds].map((time) => (time?.toFixed(1) ?? '?').padStart(6));
  return `${failed > 0 ? 'FAIL' : 'ok  '} ${wall} s ${cpu} s CPU  ${path}`;
}

/** Prints skips, failures and the totals. Returns true if nothing failed. */
function summarize(results: readonly FileResult[]): boolean {
  const total = { passed: 0, failed: 0, skipped: 0 };
  for (const { path, passed, failed, skips, report } of results) {
    total.passed += passed;
    total.failed += failed;
    total.skipped += skips.length;
    for (const skip of skips) console.log(`\nskipped in ${path}: ${skip}`);
    if (failed > 0) console.log(`\n=== ${path} failed\n${report}`);
  }
  console.log(`\n${total.passed} passed, ${total.failed} failed, ${total.skipped} skipped`);
  return total.failed === 0;
}
