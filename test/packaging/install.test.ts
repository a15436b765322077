/**
 * The three ways to install kvorum, each ending in a put and a get in an empty directory, and the
 * packed package on the oldest supported Node. These tests download packages from the npm registry.
 *
 * The commands use kvorum's default ports, so they run in a network namespace of their own.
 */

import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { transformSync } from 'esbuild';
import t, { type Test } from 'tap';
import manifest from '../../package.json' with { type: 'json' };
import { Child } from '../support/child.ts';
import {
  copyCheckout,
  needsNamespace,
  openNamespace,
  ROOT,
  run,
  USER_ENV,
} from '../support/packaging/user.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** The first version in `engines`; NODE_VERSION=26.15.0 tries another. */
const OLDEST_NODE = process.env.NODE_VERSION ?? /\d+\.\d+\.\d+/.exec(manifest.engines.node)![0];

const home = temporaryDirectory(t);
t.setTimeout(1_200_000);

function makeDirectory(): string {
  return mkdtempSync(join(home, 'user-'));
}

/** Installs npm packages into an empty project. Returns its directory. */
async function install(...packages: readonly string[]): Promise<string> {
  const project = makeDirectory();
  writeFileSync(join(project, 'package.json'), '{}');
  await run(['npm', 'install', '--prefer-offline', ...packages], project);
  return project;
}

/** Installs a package globally, under a prefix of its own. Returns the path of its command. */
async function installGlobally(source: string): Promise<string> {
  const prefix = makeDirectory();
  await run(['npm', 'install', '--global', '--prefer-offline', '--prefix', prefix, source], home);
  return join(prefix, 'bin/kvorum');
}

/** An empty directory and a network namespace, and a way to run `kvorum` in them. */
async function openShell(t: Test, kvorum: readonly string[], env = USER_ENV) {
  const cwd = makeDirectory();
  const enter = [...(await openNamespace(t)), ...kvorum];
  const start = async (line: string, gatewayCount = 1): Promise<() => Promise<unknown>> => {
    const server = new Child([...enter, ...line.split(' ')], { cwd, inherited: env });
    const stop = async (): Promise<unknown> => (await server.stop('SIGTERM')).code;
    t.teardown(stop);
    await server.until(() => server.output.split('gateway started').length > gatewayCount);
    return stop;
  };
  const patient = { ...env, KVORUM_COMMAND_TIMEOUT: '60s' };
  return {
    cwd,
    start,
    kvorum: (line: string) => run([...enter, ...line.split(' ')], cwd, patient),
  };
}

async function putAndGet(t: Test, command: readonly string[], env = USER_ENV): Promise<void> {
  const { start, kvorum } = await openShell(t, command, env);
  t.match(await kvorum('version'), `kvorum version: ${manifest.version}\n`);
  const stop = await start('dev', 3);
  t.equal(await kvorum('put a 10'), 'OK\n');
  t.equal(await kvorum('get a'), 'a\n10\n');
  t.equal((await kvorum('member list')).trim().split('\n').length, 3);
  t.equal(await stop(), 0);
}

await run(['npm', 'pack', '--pack-destination', home], ROOT);
const tarball = join(home, `${manifest.name}-${manifest.version}.tgz`);

t.test('a global install of the tarball works', needsNamespace(), async (t) => {
  await putAndGet(t, [await installGlobally(tarball)]);
});

t.test('a global install from a git URL works', needsNamespace('git'), async (t) => {
  const repository = makeDirectory();
  await copyCheckout(repository);
  const git = ['git', '-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  for (const line of ['init', 'add .', 'commit --no-gpg-sign -m source']) {
    await run([...git, ...line.split(' ')], repository);
  }
  const command = await installGlobally(`git+file://${repository}`);
  const packages = readdirSync(join(command, '../../lib/node_modules/kvorum/node_modules'));
  t.notOk(packages.includes('typescript'), 'development dependencies are not installed');
  await putAndGet(t, [command]);
});

t.test('the standalone binary', needsNamespace('git'), async (t) => {
  const binary = join(makeDirectory(), 'kvorum');
  if (process.env.TEST_BINARY === undefined) await run(['make', 'target/kvorum'], ROOT);
  cpSync(process.env.TEST_BINARY ?? join(ROOT, 'target/kvorum'), binary);
  await t.test('runs a development cluster', (t) => putAndGet(t, [binary]));

  await t.test('runs a single node', async (t) => {
    const { start, kvorum } = await openShell(t, [binary]);
    await start('serve');
    t.equal(await kvorum('put a 10'), 'OK\n');
    t.equal(await kvorum('etcdctl get a'), 'a\n10\n');
  });

  await t.test('fails over to other members in nodes.conf when node 0 is down', async (t) => {
    const { start, kvorum } = await openShell(t, [binary]);
    await kvorum('init');
    await Promise.all([1, 2].map((id) => start(`serve --id ${id} --data-dir data/${id}`)));
    t.equal(await kvorum('put a 10'), 'OK\n');
    t.equal(await kvorum('get a'), 'a\n10\n');
    const health = kvorum('endpoint health --command-timeout 1s');
    await t.rejects(health, /127.0.0.1:7001 is unhealthy/, 'but not to check the health of node 0');
  });

  await t.test('keeps private keys out of git', async (t) => {
    const cwd = makeDirectory();
    await run(['git', 'init'], cwd);
    for (const line of ['init', 'issue --client ann'])
      await run([binary, 'cert', ...line.split(' ')], cwd);
    const added = await run(['git', 'ls-files', '--others', '--exclude-standard'], cwd);
    t.equal(added, 'certs/.gitignore\ncerts/ann.crt\ncerts/ca.crt\n');
  });
});

t.test(`the tarball on Node ${OLDEST_NODE}`, needsNamespace(), async (t) => {
  const runtime = `node-${process.platform}-${process.arch}`;
  const project = await install(tarball, `${runtime}@${OLDEST_NODE}`);
  const node = join(project, 'node_modules', runtime, 'bin/node');
  const env = { ...USER_ENV, PATH: `${dirname(node)}${delimiter}${USER_ENV.PATH}` };
  const kvorum = join(project, 'node_modules/.bin/kvorum');
  t.match(await run([kvorum, 'version'], project, env), `node version: ${OLDEST_NODE}\n`);
  await t.test('runs a development cluster', (t) => putAndGet(t, [kvorum], env));

  cpSync(
    join(import.meta.dirname, '../support/packaging/oldest-node.mjs'),
    join(project, 'oldest-node.mjs'),
  );
  const s3 = readFileSync(join(import.meta.dirname, '../support/backup/target/faulty-s3.ts'));
  writeFileSync(join(project, 'faulty-s3.mjs'), transformSync(s3, { loader: 'ts' }).code);
  mkdirSync(join(project, 'work'));
  const isolated = ['unshare', '-rn', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];
  const output = await run(
    [...isolated, node, '../oldest-node.mjs', kvorum],
    join(project, 'work'),
    env,
  );
  t.equal(output, 'all checks passed\n', 'TLS, the library, the gateway and backups work');
});
