/** The first commands of a new user, in a directory without a nodes.conf. */

import { existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createClient } from '../../../src/client/create-client.ts';
import { chooseDefaultEndpoints } from '../../../src/commands/line/context.ts';
import { readSettings } from '../../../src/commands/line/settings.ts';
import { readCluster, readDevCluster } from '../../../src/commands/server/conf-file.ts';
import { DEFAULT_SETTINGS } from '../../../src/server/settings/settings.ts';
import { NodeProcess } from '../../support/cluster/processes.ts';
import { runCommand } from '../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../support/commands/one-node.ts';
import { freePorts } from '../../support/free-ports.ts';

/** Changes into an empty directory until the test ends. */
function enterEmptyDirectory(t: Test): string {
  const directory = t.testdir({});
  t.chdir(directory);
  return directory;
}

async function serve(t: Test, flags: readonly string[]): Promise<NodeProcess> {
  const node = new NodeProcess(['serve', ...flags], process.cwd());
  t.teardown(() => node.stop('SIGTERM'));
  await node.logged('gateway started');
  return node;
}

async function choosePorts() {
  const [port, clientPort] = await freePorts(2);
  const endpoint = `127.0.0.1:${port}`;
  return { endpoint, clientPort, flags: [`--listen=${endpoint}`, `--client-port=${clientPort}`] };
}

t.setTimeout(300_000);

t.test('init writes the cluster that dev runs without a file, and never overwrites', async (t) => {
  enterEmptyDirectory(t);
  const builtIn = readDevCluster(DEFAULT_SETTINGS);
  t.equal(builtIn.nodes.length, 3);
  t.match(await runCommand(['init']), { exitCode: 0, out: /^Wrote nodes.conf/ });
  t.equal(readCluster(DEFAULT_SETTINGS).clusterId, builtIn.clusterId);
  const checkedIn = readFileSync(join(import.meta.dirname, '../../../nodes.conf'), 'utf8');
  const linesOf = (text) => text.split('\n').filter((line) => /^\d/.test(line));
  const compacting = linesOf(checkedIn).map((line) => `${line} when-full=compact`);
  t.strictSame(linesOf(readFileSync('nodes.conf', 'utf8')), compacting);

  writeFileSync('nodes.conf', 'mine');
  t.match(await runCommand(['init']), { exitCode: 6, err: /nodes.conf already exists/ });
  t.equal(readFileSync('nodes.conf', 'utf8'), 'mine');
  t.match(await runCommand(['init', '--conf', 'no/folder']), { exitCode: 6, err: /ENOENT/ });
});

t.test('a nodes.conf that is expected but unreadable is an error, not a new cluster', async (t) => {
  enterEmptyDirectory(t);
  const unreadable = { exitCode: 1, err: /cannot read \S+ \(ENOENT\).*kvorum init/ };
  t.match(await runCommand(['serve', '--id', '0']), unreadable);
  t.match(await runCommand(['serve', '--conf', 'other.conf']), unreadable);
  t.match(await runCommand(['serve', '--learner']), { exitCode: 1, err: /add --join/ });
  symlinkSync('unmounted/nodes.conf', 'nodes.conf');
  t.match(await runCommand(['serve']), unreadable);
  t.throws(() => readDevCluster(DEFAULT_SETTINGS), /cannot read nodes.conf/);
  t.notOk(existsSync('data'));
});

t.test('a single node keeps its data across a restart and a restore', async (t) => {
  enterEmptyDirectory(t);
  const { endpoint, clientPort, flags } = await choosePorts();
  const environment = { KVORUM_ENDPOINTS: endpoint, KVORUM_COMMAND_TIMEOUT: '60s' };
  const run = (line: string) => runCommand(line.split(' '), { environment });
  let node = await serve(t, flags);
  t.match(await run('put a 10'), { out: 'OK\n' });
  t.equal((await fetch(`http://127.0.0.1:${clientPort}/health`)).status, 200);
  await node.stop('SIGTERM');

  node = await serve(t, flags);
  t.match(await run('get a'), { out: 'a\n10\n' });
  t.match(await run('snapshot save backup'), { exitCode: 0 });
  await node.stop('SIGTERM');

  rmSync('data', { recursive: true });
  t.match(await run(`snapshot restore backup --listen ${endpoint}`), { exitCode: 0 });
  await serve(t, flags);
  t.match(await run('get a'), { out: 'a\n10\n' });
});

t.test('a single node serves with mutual TLS and authentication', async (t) => {
  const directory = enterEmptyDirectory(t);
  for (const line of ['init', 'issue --server one', 'issue --client root']) {
    t.match(await runCommand(['cert', ...line.split(' ')]), { exitCode: 0 });
  }
  const { endpoint, flags } = await choosePorts();
  const own = ['--cert-file=certs/one.crt', '--key-file=certs/one.key'];
  await serve(t, [...flags, ...own, '--trusted-ca-file=certs/ca.crt', '--client-cert-auth']);
  const at = (file: string): string => join(directory, 'certs', file);
  const tls = { trustedCaFile: at('ca.crt'), certFile: at('root.crt'), keyFile: at('root.key') };
  const client = createClient({ endpoints: [endpoint], tls, requestTimeoutMs: 60_000 });
  t.teardown(() => client.close());
  await client.addUser('root');
  await client.grantRole('root', 'root');
  await client.enableAuth();
  t.match(await client.put('a', '10'), { revision: 2 }, 'the certificate names the user');
  const plain = await runCommand(['--endpoints', endpoint, '--command-timeout=1s', 'get', 'a']);
  t.not(plain.exitCode, 0);
});

t.test('cert adds its keys to .gitignore once, and keeps what is there', async (t) => {
  enterEmptyDirectory(t);
  writeFileSync('.gitignore', 'node_modules');
  await runCommand(['cert', 'init', '--dir', '.']);
  await runCommand(['cert', 'issue', '--dir', '.', '--client', 'ann']);
  const lines = readFileSync('.gitignore', 'utf8').split('\n');
  const patterns = lines.filter((line) => !line.startsWith('#'));
  t.strictSame(patterns, ['node_modules', '/*.key', '/*.key.new', '']);
});

t.test('nodes.conf replaces the default endpoint only if that node is down', async (t) => {
  enterEmptyDirectory(t);
  const { endpoint: up } = await startOneNode(t);
  const [port, otherPort] = await freePorts(2);
  const [down, other] = [`127.0.0.1:${port}`, `127.0.0.1:${otherPort}`];
  const choose = (endpoints: string) =>
    chooseDefaultEndpoints(readSettings({ endpoints, 'dial-timeout': '60s' }, {}));
  t.strictSame(await choose(down), [down], 'without a file');

  writeFileSync('nodes.conf', `0 127.0.0.1 ${port}\r\n1 127.0.0.1 ${otherPort}\r\n`);
  t.strictSame(await choose(down), [other, down]);
  t.strictSame(await choose(up), [up]);
  const given = await runCommand(['--endpoints', down, '--command-timeout=100ms', 'get', 'a']);
  t.notMatch(given.err, other, 'endpoints that were given are never replaced');

  writeFileSync('nodes.conf', 'not a list of nodes');
  t.strictSame(await choose(up), [up]);
  await t.rejects(choose(down), /nodes.conf:1/);
});
