/**
 * An esbuild plugin that lets Node.js code run in a browser by replacing Node's built-in modules
 * with the shims in src/sim/browser. An export without a shim becomes a function that throws when
 * called, so the bundle may include server code that the simulator never runs.
 */

import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import type { Plugin } from 'esbuild';

const SHIMS = resolve(import.meta.dirname, '../src/sim/browser');
const require = createRequire(import.meta.url);

/** The shim for Node's globals. Pass it to esbuild's `inject`. */
export const globals = join(SHIMS, 'globals.ts');

/** npm packages that port Node's built-in modules to browsers. */
const PACKAGES: Readonly<Record<string, string>> = {
  'node:stream': 'readable-stream',
  buffer: 'buffer/',
};

export const browserNode: Plugin = {
  name: 'browser-node',
  setup(build) {
    // readable-stream imports `nextTick` from a package with this name.
    build.onResolve({ filter: /^process\/$/ }, () => ({ path: join(SHIMS, 'event-loop.ts') }));
    build.onResolve({ filter: /^@node-rs\/crc32$/ }, () => ({ path: join(SHIMS, 'zlib.ts') }));
    build.onResolve({ filter: /^(?:node:.+|buffer|lmdb)$/ }, ({ path, importer }) => {
      const isOurs = importer === join(SHIMS, 'buffer.ts');
      const name = PACKAGES[isOurs ? path.replace('node:', '') : path];
      return name === undefined ? { path, namespace: 'node' } : { path: packageFile(name) };
    });
    build.onLoad({ filter: /./, namespace: 'node' }, ({ path }) => {
      const file = join(SHIMS, `${path.replace('node:', '')}.ts`);
      const there = existsSync(file) ? `require(${JSON.stringify(file)})` : '{}';
      const contents = `
        const absent = (_, name) => () => { throw new Error('no ${path} here: ' + String(name)); };
        module.exports = Object.assign(Object.create(new Proxy({}, { get: absent })), ${there});`;
      return { contents, resolveDir: SHIMS };
    });
  },
};

/** Resolves a package to its browser entry point. */
function packageFile(name: string): string {
  const file = require.resolve(name);
  return file.replace(/ours\/index\.js$/, 'ours/browser.js');
}
