/**
 * Runs a test file as `node FILE` would, with faster module resolution:
 * `node start-file.ts FILE`, with the runner's TEST_TAP and TEST_PROGRAM.
 *
 * - tap, lmdb and yargs are loaded from the runner's bundles instead of several hundred files.
 * - Worker threads, such as the writer of each store, start from the bundle of the program.
 * - The project's own imports name their files exactly, so they skip Node's file system search.
 */

import { registerHooks } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { reportPendingWaits } from '../wait.ts';
import { reportCpuTime } from './cpu-time.ts';

const PROGRAM = pathToFileURL(process.env.TEST_PROGRAM!);
const PACKAGES = new Map([
  ['tap', pathToFileURL(process.env.TEST_TAP!).href],
  ['lmdb', new URL('lmdb.js', PROGRAM).href],
  ['yargs', new URL('yargs.js', PROGRAM).href],
]);
const THREAD_SOURCE = new URL('../../../src/base/thread.ts', import.meta.url).href;
const THREAD_BUNDLE = new URL('start-thread.js', PROGRAM).href;

registerHooks({
  resolve(specifier, context, nextResolve) {
    const bundle = PACKAGES.get(specifier);
    if (bundle !== undefined) return { url: bundle, format: 'module', shortCircuit: true };
    if (!specifier.startsWith('.') || !specifier.endsWith('.ts')) {
      return nextResolve(specifier, context);
    }
    const url = new URL(specifier, context.parentURL).href;
    if (url === THREAD_SOURCE) return { url: THREAD_BUNDLE, format: 'module', shortCircuit: true };
    return { url, format: 'module-typescript', shortCircuit: true };
  },
});

process.once('exit', reportCpuTime);
process.once('exit', reportPendingWaits);

// tap names a file's fixture directories after the main script.
const path = resolve(process.argv[2]!);
process.argv.splice(1, 2, path);
const { default: root } = await import('tap');
// At the timeout of a file, tap may end the process with a signal.
root.once('timeout', reportPendingWaits);
// An uncaught error or rejection fails the innermost test that is running.
process.on('uncaughtException', (error) => {
  // The simulator has a handler of its own while it runs.
  if (process.listenerCount('uncaughtException') > 1) return;
  let test = root;
  while (test.activeSubtests?.size > 0) test = [...test.activeSubtests][0] as typeof root;
  test.threw(error);
});
await import(pathToFileURL(path).href);
