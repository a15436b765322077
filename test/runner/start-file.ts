/**
 * Runs a test file as `node FILE` would, with faster module resolution:
 * `TEST_TAP=BUNDLE node start-file.ts FILE`.
 *
 * tap is loaded from the runner's bundle instead of about 300 files. The project's own imports name
 * their files exactly, so they skip Node's search of the file system. Together this saves about
 * half a second of CPU time per test file.
 */

import { registerHooks } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

const TAP = pathToFileURL(process.env.TEST_TAP!).href;

registerHooks({
  resolve(specifier, context, nextResolve) {
    if (specifier === 'tap') return { url: TAP, format: 'module', shortCircuit: true };
    if (!specifier.startsWith('.') || !specifier.endsWith('.ts')) {
      return nextResolve(specifier, context);
    }
    const url = new URL(specifier, context.parentURL).href;
    return { url, format: 'module-typescript', shortCircuit: true };
  },
});

// tap names a file's fixture directories after the main script.
const path = resolve(process.argv[2]!);
process.argv.splice(1, 2, path);
await import(pathToFileURL(path).href);
