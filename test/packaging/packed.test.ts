/**
 * The package as a user gets it: packed, put into an empty project, imported by name. Runs every
 * example of docs/develop/embedding.md.
 */

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import manifest from '../../package.json' with { type: 'json' };
import { Child } from '../support/child.ts';
import { freePorts } from '../support/free-ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** Runs a command as a user would, without the test runner's NODE_OPTIONS. */
const PLAIN = ['-u', 'NODE_OPTIONS'];
const runFile = promisify(execFile);
const root = resolve(import.meta.dirname, '../..');

async function run(file: string, args: readonly string[], cwd = root): Promise<string> {
  return (await runFile('env', [...PLAIN, file, ...args], { cwd })).stdout;
}

/** Creates a project with the packed kvorum and the given dependencies. */
async function createProject(packed: string, dependencies: readonly string[]): Promise<string> {
  const project = await mkdtemp(join(tmpdir(), 'kvorum-project-'));
  const installed = join(project, 'node_modules', manifest.name);
  await mkdir(installed, { recursive: true });
  await run('tar', ['-xzf', packed, '--strip-components=1', '-C', installed]);
  for (const name of dependencies) {
    const place = join(project, 'node_modules', name);
    await mkdir(dirname(place), { recursive: true }); // a package may have a scope
    await symlink(join(root, 'node_modules', name), place);
  }
  await writeFile(join(project, 'package.json'), '{ "type": "module" }\n');
  return project;
}

/** The examples of the page: by the file name in each one's first line. */
async function readExamples(): Promise<Map<string, string>> {
  const page = await readFile(join(root, 'docs/develop/embedding.md'), 'utf8');
  const blocks = page.matchAll(/```js\n\/\/ (\S+)\n([\s\S]*?)```/g);
  return new Map([...blocks].map(([, name, code]) => [name ?? '', code ?? '']));
}

const shelf = await mkdtemp(join(tmpdir(), 'kvorum-packed-'));
const told = await run('npm', ['pack', '--json', '--pack-destination', shelf]);
// The output of prepack comes first, and may be JSON too.
const [{ filename }] = JSON.parse(told.slice(told.search(/^\[$/m)));
const project = await createProject(join(shelf, filename), Object.keys(manifest.dependencies));
const examples = await readExamples();
for (const [name, code] of examples) await writeFile(join(project, name), code);

// The same project has the client package too, as an application with tests would.
await run('npm', ['pack', './build/kvorum-client', '--pack-destination', shelf]);
const clientTarball = join(shelf, `kvorum-client-${manifest.version}.tgz`);
const clientFolder = join(project, 'node_modules/kvorum-client');
await mkdir(clientFolder);
await run('tar', ['-xzf', clientTarball, '--strip-components=1', '-C', clientFolder]);

t.setTimeout(600_000);
t.teardown(async () => {
  for (const path of [shelf, project]) await rm(path, { recursive: true, force: true });
});

function runExample(name: string): Promise<string> {
  return run(process.execPath, [name], project);
}

/** Type-checks a project file and the package's declarations, and returns the output. */
function checkTypes(file: string, how: readonly string[]): Promise<string> {
  const tsc = join(root, 'node_modules/.bin/tsc');
  const types = ['--typeRoots', join(root, 'node_modules/@types'), '--types', 'node'];
  const flags = ['--noEmit', '--strict', '--target', 'es2024', ...types, ...how];
  // TypeScript's own declarations need no check, and each thread would repeat most of the work.
  const thrifty = ['--skipDefaultLibCheck', '--singleThreaded'];
  return run(tsc, [...flags, ...thrifty, file], project).catch((error) => error.stdout);
}

t.test('the embedding page has standalone, cluster and Raft core examples', async (t) => {
  t.strictSame([...examples.keys()], ['alone.mjs', 'member.mjs', 'raft.mjs']);
});

t.test('an embedded standalone node keeps its data across restarts', async (t) => {
  t.equal(await runExample('alone.mjs'), 'hello at revision 2\n');
  t.equal(await runExample('alone.mjs'), 'hello at revision 3\n');
});

t.test('three programs that each embed a member form a cluster', async (t) => {
  const ports = (await freePorts(3)).map(String);
  const command = ['env', ...PLAIN, process.execPath, 'member.mjs'];
  const members = ['0', '1', '2'].map(
    (id) => new Child([...command, id, ...ports], { cwd: project }),
  );
  for (const [id, member] of members.entries())
    t.equal(await member.line(0), `member ${id} has written`);
  for (const member of members)
    t.strictSame(await member.stop('SIGTERM'), { code: 0, signal: null }, 'it stops gracefully');
});

t.test('three Raft cores in one process apply the same entries', async (t) => {
  t.equal(await runExample('raft.mjs'), '1: x=1,y=2\n2: x=1,y=2\n3: x=1,y=2\n');
});

t.test('the client library works without any dependency installed', async (t) => {
  const bare = await createProject(join(shelf, filename), []);
  t.teardown(() => rm(bare, { recursive: true, force: true }));
  const code = `
    import { connect } from 'kvorum';
    const client = connect({ endpoints: ['127.0.0.1:1'], requestTimeoutMs: 50 });
    await client.get('a').catch((error) => console.log(error.name));
    await client.close();
  `;
  const told = await run(process.execPath, ['--input-type=module', '-e', code], bare);
  t.equal(told, 'KvorumError\n');
});

t.test('the package can be loaded from CommonJS', async (t) => {
  const code = `
    console.log(typeof require('kvorum/raft').createRaft, typeof require('kvorum').connect);
    import('kvorum').then(({ connect }) => console.log(typeof connect));
  `;
  await writeFile(join(project, 'common.cjs'), code);
  const told = await run(process.execPath, ['common.cjs'], project);
  t.equal(told, 'function function\nfunction\n');
});

t.test('a bundled program that imports the client runs outside the project', async (t) => {
  const code = `
    import { connect } from 'kvorum';
    console.log(typeof connect);
  `;
  await writeFile(join(project, 'bundled.mjs'), code);
  const away = temporaryDirectory(t);
  const esbuild = join(root, 'node_modules/.bin/esbuild');
  const external = ['@node-rs/crc32', 'lmdb', 'pino', 'yaml', 'yargs'].map(
    (name) => `--external:${name}`,
  );
  const bundle = join(away, 'bundle.mjs');
  const how = ['--bundle', '--platform=node', '--format=esm', '--log-level=error', ...external];
  await run(esbuild, ['bundled.mjs', ...how, `--outfile=${bundle}`], project);
  t.equal(await run(process.execPath, [bundle], away), 'function\n');
});

t.test('the package contains every file that its README mentions', async (t) => {
  const installed = join(project, 'node_modules', manifest.name);
  const readme = await readFile(join(installed, 'README.md'), 'utf8');
  const inCode = [...readme.matchAll(/`((?:docs|include)\/[\w./-]*|[A-Z]+\.md)`/g)];
  const links = [...readme.matchAll(/\]\((?!https?:|#)([^)#]+)/g)];
  const named = new Set([...inCode, ...links].map(([, path]) => path ?? ''));
  t.ok(named.has('docs/README.md'));
  for (const path of named) t.ok(existsSync(join(installed, path)), path);
});

t.test('the type declarations accept valid code and reject invalid code', async (t) => {
  const code = `
    import { connect, createLock, createNode, type Client, type EmbeddedNode } from 'kvorum';
    import { createRaft, type Raft, type RaftOptions } from 'kvorum/raft';
    const node: EmbeddedNode = await createNode({ dataDir: 'data' });
    const client: Client = node.client();
    const token: number = (await createLock(client, 'a').acquire()).token;
    export const core = (options: RaftOptions): Raft => createRaft(options);
    export const other: Client = connect({ endpoints: [String(token)] });
    // @ts-expect-error: a member needs to know which one it is
    await createNode({ dataDir: 'data', cluster: '0 localhost 7001' });
  `;
  await writeFile(join(project, 'types.ts'), code);
  for (const module of ['nodenext', 'node16']) {
    t.equal(await checkTypes('types.ts', ['--module', module]), '', module);
  }
  const bundler = ['--module', 'esnext', '--moduleResolution', 'bundler'];
  t.equal(await checkTypes('types.ts', bundler), '', 'bundler');
});

t.test('the type declarations work from CommonJS', async (t) => {
  const code = `
    import type { Client } from 'kvorum' with { 'resolution-mode': 'import' };
    export async function open(): Promise<Client> {
      const { connect } = await import('kvorum');
      // @ts-expect-error: an endpoint is text
      connect({ endpoints: [7001] });
      return connect({ endpoints: ['127.0.0.1:7001'] });
    }
  `;
  await writeFile(join(project, 'types.cts'), code);
  for (const module of ['nodenext', 'node16']) {
    t.equal(await checkTypes('types.cts', ['--module', module]), '', module);
  }
});

t.test('kvorum-client installs under 2 MB, without an addon or install script', async (t) => {
  const user = await mkdtemp(join(shelf, 'user-'));
  await writeFile(join(user, 'package.json'), '{}');
  await run('npm', ['install', '--prefer-offline', '--no-audit', clientTarball], user);
  const files = await readdir(user, { recursive: true });
  let sizeBytes = 0;
  for (const file of files) sizeBytes += (await stat(join(user, file))).size;
  t.ok(sizeBytes < 2_000_000, `${sizeBytes} bytes`);
  t.notOk(files.some((file) => file.endsWith('.node')));
  const lock = await readFile(join(user, 'package-lock.json'), 'utf8');
  t.notMatch(lock, 'hasInstallScript');
  const code =
    "require('kvorum-client').connect('127.0.0.1:1').hashPassword('a', 4).then(console.log)";
  t.match(await run(process.execPath, ['-e', code], user), /^\$2a\$04\$/);
});

t.test('both packages work as ES modules and as CommonJS', async (t) => {
  const body = `
    const cluster = await testing.startCluster({ size: 1 });
    for (const { connect, KvorumError } of libraries) {
      const client = connect(cluster.endpoints, { requestTimeoutMs: 60_000 });
      const { value } = await client.json().update('n', (n = 0) => n + 1);
      const error = await cluster.client.revokeLease(1n).catch((thrown) => thrown);
      console.log(value, error instanceof KvorumError, (await client.hashPassword('a', 4)).length);
      await client.close();
    }
    await cluster.stop();
  `;
  for (const [file, load] of Object.entries({
    'both.mjs': 'await import',
    'both.cjs': 'require',
  })) {
    const imports = `const testing = ${load}('kvorum/testing');
      const libraries = [${load}('kvorum'), ${load}('kvorum-client')];`;
    await writeFile(join(project, file), `(async () => { ${imports} ${body} })();`);
    // As in Jest, `require` cannot load ES modules.
    const args = ['--no-experimental-require-module', file];
    t.equal(await run(process.execPath, args, project), '1 true 60\n2 true 60\n', file);
  }
});

t.test('both packages compile with every module resolution', async (t) => {
  const code = `
    import { connect, createLock, type ConnectedClient } from 'kvorum-client';
    import { connect as connectFull } from 'kvorum';
    import { startCluster } from 'kvorum/testing';
    export async function main(): Promise<number | undefined> {
      await using cluster = await startCluster();
      const clients: ConnectedClient[] = [cluster.client, connect(), connectFull()];
      await createLock(connectFull(), 'a').acquire();
      // @ts-expect-error: the collection holds numbers
      await connect().json<number>().put('a', 'one');
      return clients[0].json<number>().get('a');
    }
  `;
  for (const file of ['all.mts', 'all.cts', 'all.ts']) await writeFile(join(project, file), code);
  for (const module of ['nodenext', 'node16']) {
    t.equal(await checkTypes('all.mts', ['--module', module, 'all.cts']), '', module);
  }
  const bundler = ['--module', 'esnext', '--moduleResolution', 'bundler'];
  t.equal(await checkTypes('all.ts', bundler), '', 'bundler');
  // TypeScript 7 has dropped the resolution of `--module commonjs`, so use attw's older compiler.
  const attw = createRequire(import.meta.resolve('@arethetypeswrong/core'));
  const older = join(attw.resolve('typescript'), '../tsc.js');
  const types = ['--typeRoots', join(root, 'node_modules/@types'), '--types', 'node'];
  const flags = ['--noEmit', '--strict', '--skipLibCheck', '--target', 'es2022', ...types];
  const args = [older, ...flags, '--module', 'commonjs', 'all.ts'];
  t.equal(
    await run(process.execPath, args, project).catch((error) => error.stdout),
    '',
    'commonjs',
  );
});

t.test('publint and attw find no problem in either package', async (t) => {
  const check = (tool: string, ...args: string[]): Promise<string> =>
    run(join(root, 'node_modules/.bin', tool), args).then(
      () => '',
      (error) => `${error.stdout}${error.stderr}`,
    );
  for (const tarball of [clientTarball, join(shelf, filename)]) {
    t.equal(await check('publint', 'run', tarball, '--strict'), '');
    t.equal(await check('attw', tarball, '--no-definitely-typed'), '');
  }
});
