/**
 * Which modules each kind of command loads. Module loading dominates start-up time, so one extra
 * top-level import can cost more than the command's own work.
 */

import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { Child } from '../../support/child.ts';
import { serve, startFakeNode } from '../../support/client/fake-node.ts';
import { listenOnLoopback } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const ROOT = resolve(import.meta.dirname, '../../..');
const MAIN = join(ROOT, 'src/main.ts');
const LISTING = join(import.meta.dirname, '../../support/commands/list-loads.ts');

const node = await startFakeNode(0, serve(0));
t.teardown(() => node.close());
const directory = temporaryDirectory(t);

type Start = {
  readonly code: number | null;
  readonly complaint: string;
  /** What the main thread loaded: files from the root of the project, and packages. */
  readonly loads: readonly string[];
};

/** Runs the program to its end. */
async function start(args: readonly string[]): Promise<Start> {
  const command = [process.execPath, `--import=${LISTING}`, MAIN, ...args];
  const environment = { KVORUM_ENDPOINTS: node.endpoint };
  const { code, errorOutput } = await new Child(command, { environment }).outcome();
  const [complaint = '', list = ''] = errorOutput.split(/^loaded /m);
  const urls: readonly string[] = JSON.parse(list);
  const loads = urls.map((url) => (url.startsWith('file:') ? nameOf(fileURLToPath(url)) : url));
  return { code, complaint, loads };
}

function nameOf(path: string): string {
  const [, package_] = /node_modules\/((?:@[^/]+\/)?[^/]+)\/(?!.*node_modules)/.exec(path) ?? [];
  return package_ ?? relative(ROOT, path);
}

const SOME_COMMANDS = [
  ...['put', 'get', 'del', 'txn', 'lease'].map((word) => `src/commands/keys/${word}.ts`),
  ...['serve', 'dev'].map((word) => `src/commands/running/${word}.ts`),
];

/** The commands among what is loaded. */
function commandsOf(loads: readonly string[]): string[] {
  return SOME_COMMANDS.filter((command) => loads.includes(command));
}

t.test('get loads the client and the parser, but no server code or other command', async (t) => {
  const { loads } = await start(['get', 'a']);
  t.strictSame(commandsOf(loads), ['src/commands/keys/get.ts']);
  t.ok(loads.includes('src/client/create-client.ts'));
  t.ok(loads.includes('yargs'));
  t.strictSame(
    loads.filter((name) => /^src\/(server|node|kvstore|gateway|dns|etcd)\//.test(name)),
    [],
  );
  t.strictSame(
    loads.filter((name) => /^(lmdb|pino|yaml)$/.test(name)),
    [],
  );
  t.strictSame(
    loads.filter((name) => /^node:(child_process|crypto|zlib|readline|http)$/.test(name)),
    [],
  );
});

t.test("etcdctl get loads neither etcd's schema nor node:crypto", async (t) => {
  const { loads } = await start(['etcdctl', 'get', 'a', `--endpoints=${node.endpoint}`]);
  t.ok(loads.includes('src/commands/printers/etcdctl-printer.ts'));
  t.strictSame(
    loads.filter((name) => /^(src\/etcd\/|node:crypto)/.test(name)),
    [],
  );
});

t.test('cert show does not load the library that creates certificates', async (t) => {
  const { loads } = await start(['cert', 'show', '--dir', directory]);
  t.ok(loads.includes('src/commands/security/cert/show.ts'));
  t.strictSame(
    loads.filter((name) => /^(@peculiar|tsyringe|reflect-metadata)/.test(name)),
    [],
  );
});

t.test('--help loads all commands', async (t) => {
  const { loads } = await start(['--help']);
  t.equal(commandsOf(loads).length, SOME_COMMANDS.length);
});

t.test('a busy client port is found before anything is started or written', async (t) => {
  const busy = createServer();
  const port = await listenOnLoopback(t, busy);
  const dataDir = join(directory, 'data');
  const client = `http://127.0.0.1:${port}`;
  const places = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`];
  const { code, complaint, loads } = await start(['etcd', `--data-dir=${dataDir}`, ...places]);
  t.equal(code, 1);
  t.match(complaint, /^Error: cannot listen for clients on 127\.0\.0\.1:\d+: .*EADDRINUSE.*\n$/);
  t.notOk(existsSync(dataDir));

  t.ok(loads.includes('src/server/server.ts'));
  const otherSource =
    /^src\/((gateway|dns)\/(?!.*listen)|kvstore\/|commands\/(keys|running\/serve))/;
  t.strictSame(
    loads.filter((name) => otherSource.test(name) || /^(yargs|yaml)/.test(name)),
    [],
    'a server loads what it needs',
  );
  t.notOk(loads.includes('jose'), 'no JWTs');
});
