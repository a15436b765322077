/**
 * Bundles the code that tests load again and again: the program, tap and some dependencies.
 *
 * Started from src/, each thread of a server resolves and loads several hundred modules, which
 * takes twice the CPU time of a start from this bundle.
 */

import { globSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, resolve } from 'node:path';
import { type BuildOptions, build, type Plugin } from 'esbuild';

const ROOT = resolve(import.meta.dirname, '../../..');

/** Replaces src/base/thread.ts: in the bundle, all thread bodies are in one directory. */
const THREAD_STARTER = `
  import { basename } from 'node:path';
  import { Worker } from 'node:worker_threads';
  export const startThread = (body, options) =>
    new Worker(new URL(basename(body.pathname, '.ts') + '.js', import.meta.url), {
      name: basename(body.pathname, '-thread.ts'),
      ...options,
    });
`;

/** Bundled CommonJS packages load Node's modules with `require`. */
const DEFINE_REQUIRE = `const require = process.getBuiltinModule('node:module')
  .createRequire(import.meta.url);`;

const COMMON: BuildOptions = {
  bundle: true,
  platform: 'node',
  format: 'esm',
  conditions: [],
  banner: { js: DEFINE_REQUIRE },
  logLevel: 'warning',
};

/** Replaces the module of release 0.1 that locates the body of the store's writer thread. */
const WRITER_BODY = `export const WRITER_BODY = {
  code: import.meta.dirname + '/lmdb-writer-thread.js',
  eval: false,
};`;

/** Replaces a module of tap that loads React at once, to print elements that few tests have. */
const LAZY_REACT = `
  import { createRequire } from 'node:module';
  export default (...args) =>
    createRequire(import.meta.url)('react-element-to-jsx-string').default(...args);
`;

/**
 * Replaces the package with which tap finds the test that caused an uncaught error. Its async hooks
 * track every promise, which costs a tenth of the CPU time. start-file.ts reports such errors.
 */
const NO_DOMAINS = 'export class Domain { destroy() {} }';

/**
 * Bundles the source of kvorum.
 *
 * @param directory must be inside `root`, where the web UI resolves
 * @param root the project, or an unpacked earlier release
 * @returns the path of the main file. `start-thread.js` beside it can stand in for
 *   src/base/thread.ts.
 */
export async function bundleProgram(directory: string, root = ROOT): Promise<string> {
  const entries = globSync(['src/main.ts', 'src/**/*-thread.ts'], { cwd: root });
  await build({
    ...COMMON,
    absWorkingDir: root,
    entryPoints: entries.map((path) => ({ in: path, out: basename(path, '.ts') })),
    outdir: directory,
    external: ['#ui', '#lab', '@node-rs/crc32', 'node-unix-socket'],
    plugins: [
      ...addonPlugins(),
      replace(/\/src\/(base\/)?thread\.ts$/, THREAD_STARTER),
      replace(/\/src\/kvstore\/lmdb-writer-body\.ts$/, WRITER_BODY),
    ],
  });
  writeFileSync(join(directory, 'start-thread.js'), THREAD_STARTER);
  return join(directory, 'main.js');
}

/**
 * Bundles tap.
 *
 * @param directory must be inside the project
 * @returns the path of the bundle
 */
export async function bundleTap(directory: string): Promise<string> {
  // tap recognizes its own stack frames by this path, and leaves them out of failure reports.
  const outfile = join(directory, 'node_modules/@tapjs/bundle.mjs');
  await build({
    ...COMMON,
    absWorkingDir: ROOT,
    entryPoints: ['tap'],
    outfile,
    plugins: [
      replace(/\/tcompare\/.*\/react-element-to-jsx-string\.js$/, LAZY_REACT),
      replace(/\/async-hook-domain\/.*\.js$/, NO_DOMAINS),
    ],
  });
  return outfile;
}

/**
 * Bundles the dependencies that consist of many files and that many tests load.
 *
 * @param directory that of bundleProgram; start-file.ts expects `NAME.js` there for each package
 */
export async function bundleDependencies(directory: string): Promise<void> {
  await build({
    ...COMMON,
    absWorkingDir: ROOT,
    entryPoints: { lmdb: 'lmdb', yargs: 'yargs' },
    outdir: directory,
    plugins: addonPlugins(),
  });
}

function addonPlugins(): Plugin[] {
  return [
    replace(/\/node-gyp-build-optional-packages\/index\.js$/, addonLoader()),
    // As in the binary, msgpackr runs without its optional addon.
    replace(/\/msgpackr-extract\/index\.js$/, 'module.exports = undefined;'),
  ];
}

/** Returns a replacement for the package that searches for lmdb's addon in every thread. */
function addonLoader(): string {
  const lmdb = join(ROOT, 'node_modules/lmdb');
  const addon = createRequire(join(lmdb, 'index.js'))('node-gyp-build-optional-packages').path(
    lmdb,
  );
  return `module.exports = () => {
    const addon = { exports: {} };
    process.dlopen(addon, ${JSON.stringify(addon)});
    return addon.exports;
  };`;
}

function replace(filter: RegExp, contents: string): Plugin {
  return { name: 'replace', setup: (esbuild) => esbuild.onLoad({ filter }, () => ({ contents })) };
}
