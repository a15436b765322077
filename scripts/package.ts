/**
 * Packages build/ as one executable file, target/kvorum, for Linux on x64: a copy of the pinned
 * Node runtime with the program inside, a Node single executable application.
 *
 * 1. esbuild joins build/src and the packages it needs into chunks (package-chunks.ts).
 * 2. The program is used for a moment, and what V8 compiled of the chunks is kept
 *    (package-record.ts): a start of the binary then compiles next to nothing.
 * 3. pkg makes the executable: chunks, compiled code and lmdb's addon become its assets. It is
 *    used as a module, since its command line takes no assets as they are, and given the runtime,
 *    so that it downloads none. Runtime and addon are without what debuggers read
 *    (package-strip.ts).
 *
 * Rules for the code in src/, so that `node src/main.ts`, build/ and the binary behave alike:
 *
 * - `await import('x')` inside a function keeps what a command does not need from being loaded.
 *   No top-level await: the chunks are scripts, which have none.
 * - A worker thread has a file of its own for its body, and is started by src/thread.ts. Bodies
 *   stand in ENTRIES.
 * - `import.meta` serves to name such a file only: in the binary there are no others to be read.
 * - JSON comes by `import x from './x.json' with { type: 'json' }`, which the chunks include.
 * - A package that starts worker threads by file name does not work: pino writes through a stream
 *   made in the same thread, never through a transport.
 */

import {
  chmodSync,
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
import { NODE_FLAGS } from '../src/commands/server/heap.ts';
import { writeChunks } from './package-chunks.ts';
import { record } from './package-record.ts';
import { strip } from './package-strip.ts';

const root = resolve(import.meta.dirname, '..');
const built = join(root, 'build', 'src');
const staging = join(root, 'build', 'package');
const output = join(root, 'target', 'kvorum');
const require = createRequire(import.meta.url);
/** Of a CommonJS module, whose exports are the default one here. */
const { default: sea } = pkg;

/** The bodies of the program's threads. */
const ENTRIES = {
  main: join(built, 'main.js'),
  'dns-thread': join(built, 'commands', 'server', 'dns-thread.js'),
  'gateway-thread': join(built, 'commands', 'server', 'gateway-thread.js'),
  'node-thread': join(built, 'commands', 'server', 'node-thread.js'),
  'writer-thread': join(built, 'kvstore', 'lmdb', 'writer-thread.js'),
  'password-thread': join(built, 'passwords', 'password-thread.js'),
};

/** The addon for Node-API and glibc: it fits every Node version. */
const ADDON = '@lmdb/lmdb-linux-x64/node.napi.glibc.node';

await main();

async function main(): Promise<void> {
  rmSync(staging, { recursive: true, force: true });
  mkdirSync(staging, { recursive: true });
  mkdirSync(dirname(output), { recursive: true });
  rmSync(output, { force: true });

  await writeChunks(ENTRIES, staging);
  stripTo(require.resolve(ADDON), join(staging, 'lmdb.node'));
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

/** The text of a script here: text behind it sees its names when it is `cjs`. */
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
  const names = globSync(['*', '*/*.js'], { cwd: staging }).filter((name) => name.includes('.'));
  const assets = Object.fromEntries(names.map((name) => [name, join(staging, name)]));
  const target = { nodeRange: 'node24', platform: 'linux', arch: 'x64', output } as const;
  // pkg passes on what its types do not know.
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
