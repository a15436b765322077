/**
 * Bundles the program for the tests that start it as a process.
 *
 * Started from src/, each thread of a server resolves and loads several hundred modules, which
 * takes twice the CPU time of a start from this bundle.
 */

import { globSync, rmSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { build, type Plugin } from 'esbuild';

const ROOT = resolve(import.meta.dirname, '../..');

/** Replaces src/thread.ts: in the bundle, all thread bodies are in one directory. */
const THREAD_STARTER = `
  import { basename } from 'node:path';
  import { Worker } from 'node:worker_threads';
  export const startThread = (body, options) =>
    new Worker(new URL(basename(body.pathname, '.ts') + '.js', import.meta.url), options);
`;

/** Bundled CommonJS packages load Node's modules with `require`. */
const DEFINE_REQUIRE = `const require = process.getBuiltinModule('node:module')
  .createRequire(import.meta.url);`;

const flatThreads: Plugin = {
  name: 'flat-threads',
  setup(esbuild) {
    esbuild.onLoad({ filter: /\/src\/thread\.ts$/ }, () => ({ contents: THREAD_STARTER }));
  },
};

/**
 * Bundles the current source.
 *
 * @param directory replaced; must be inside the project, where lmdb and the web UI resolve
 * @returns the path of the main file
 */
export async function bundleProgram(directory: string): Promise<string> {
  rmSync(directory, { recursive: true, force: true });
  const entries = globSync(['src/main.ts', 'src/**/*-thread.ts'], { cwd: ROOT });
  await build({
    absWorkingDir: ROOT,
    entryPoints: entries.map((path) => ({ in: path, out: basename(path, '.ts') })),
    outdir: directory,
    bundle: true,
    platform: 'node',
    format: 'esm',
    conditions: [],
    external: ['lmdb', '#ui', '#lab'],
    banner: { js: DEFINE_REQUIRE },
    plugins: [flatThreads],
    logLevel: 'warning',
  });
  return join(directory, 'main.js');
}
