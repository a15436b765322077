/**
 * Packages build/ as one executable for Linux x64, target/kvorum. It is a Node single executable
 * application: a copy of the pinned Node runtime with the program embedded.
 *
 * 1. esbuild bundles build/src and its dependencies into chunks (package-chunks.ts).
 * 2. The program runs briefly to record V8's code cache for the chunks (package-record.ts), so that
 *    the binary compiles almost nothing at start-up.
 * 3. pkg builds the executable, with the chunks, the code caches and the addons as assets. It is
 *    called as a library because its command line cannot embed assets unchanged, and it is given
 *    the runtime so that it does not download one. The runtime and the addon are stripped of debug
 *    information (package-strip.ts).
 *
 * Code in src/ must follow these rules so that `node src/main.ts`, build/ and the binary behave the
 * same:
 *
 * - Use `await import('x')` inside a function to avoid loading code that a command does not need.
 *   Top-level await is not allowed, because the chunks are scripts.
 * - Give each worker thread its own entry file, list it in ENTRIES, and start it with
 *   src/base/thread.ts.
 * - Use `import.meta` only to name such an entry file. The binary has no other files to read.
 * - Load JSON with `import x from './x.json' with { type: 'json' }`, which bundles it.
 * - Packages that start worker threads by file name do not work. For example, pino must write to a
 *   stream created in the same thread, never to a transport.
 */

import {
  chmodSync,
  copyFileSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import pkg from '@yao-pkg/pkg/lib-es5/sea.js';
import { buildSync } from 'esbuild';
import { NODE_FLAGS } from '../src/server/threads/heap.ts';
import { ARCHIVE, writeArchive } from './package-archive.ts';
import { writeChunks } from './package-chunks.ts';
import { record } from './package-record.ts';
import { strip } from './package-strip.ts';

const root = resolve(import.meta.dirname, '..');
const built = join(root, 'build', 'src');
const staging = join(root, 'build', 'package');
const output = join(root, 'target', 'kvorum');
const require = createRequire(import.meta.url);
/** pkg is a CommonJS module, so the default import is its whole exports object. */
const { default: sea } = pkg;

/** The entry point of each thread. */
const ENTRIES = {
  main: join(built, 'main.js'),
  'backup-thread': join(built, 'server', 'backup', 'backup-thread.js'),
  'dns-thread': join(built, 'server', 'threads', 'dns-thread.js'),
  'gateway-thread': join(built, 'server', 'threads', 'gateway-thread.js'),
  'node-thread': join(built, 'server', 'dev', 'node-thread.js'),
  'writer-thread': join(built, 'kvstore', 'lmdb', 'writer-thread.js'),
  'password-thread': join(built, 'base', 'passwords', 'password-thread.js'),
};

/** The Node-API build for glibc, which works with every Node version. */
const ADDON = '@lmdb/lmdb-linux-x64/node.napi.glibc.node';

/** The addon that sends systemd's notifications. */
const SOCKET_ADDON = 'node-unix-socket-linux-x64-gnu';

await main();

async function main(): Promise<void> {
  rmSync(staging, { recursive: true, force: true });
  mkdirSync(staging, { recursive: true });
  mkdirSync(dirname(output), { recursive: true });
  rmSync(output, { force: true });

  await writeChunks(ENTRIES, staging);
  stripTo(require.resolve(ADDON), join(staging, 'lmdb.node'));
  copyFileSync(require.resolve(SOCKET_ADDON), join(staging, 'unix-socket.node'));
  const node = join(root, 'build', 'runtime');
  stripTo(join(dirname(require.resolve('node/package.json')), 'bin', 'node'), node);
  const loader = scriptOf('package-loader.ts', 'cjs');
  const recorder = scriptOf('package-recorder.ts', 'iife');
  writeFileSync(join(staging, 'loader.js'), `${recorder}\n${loader}`);
  await record(node, staging);
  writeFileSync(join(staging, 'loader.js'), loader);
  await makeExecutable(node, loader);
  process.stdout.write(`${output}: ${(statSync(output).size / 2 ** 20).toFixed(0)} MiB\n`);
}

function stripTo(file: string, path: string): void {
  writeFileSync(path, strip(readFileSync(file)), { mode: 0o755 });
}

/** Bundles a file of this directory. With `cjs`, appended code can see its top-level names. */
function scriptOf(name: string, format: 'cjs' | 'iife'): string {
  const { outputFiles } = buildSync({
    entryPoints: [join(import.meta.dirname, name)],
    write: false,
    bundle: true,
    platform: 'node',
    target: 'node24',
    format,
    logLevel: 'warning',
  });
  return outputFiles[0]!.text;
}

async function makeExecutable(node: string, loader: string): Promise<void> {
  const entry = join(root, 'build', 'executable.js');
  writeFileSync(entry, `${loader}\nstart('main');\n`);
  writeFileSync(join(staging, ARCHIVE), writeArchive(staging));
  const names = [ARCHIVE, 'loader.js', ...globSync('*.node', { cwd: staging })];
  const assets = Object.fromEntries(names.map((name) => [name, join(staging, name)]));
  const target = { nodeRange: 'node24', platform: 'linux', arch: 'x64', output } as const;
  // pkg passes on options that its types do not declare.
  const seaConfig = {
    assets,
    execArgv: NODE_FLAGS,
    useCodeCache: true,
    useSnapshot: false,
    disableExperimentalSEAWarning: true,
  };
  await sea(entry, { targets: [target], nodePath: node, seaConfig });
  chmodSync(output, 0o755);
}
