/** The client port of a node that `createNode` starts. */

import { execFile } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { createNode, NO_LOG } from '../../../src/kvorum.ts';
import { Child } from '../../support/child.ts';
import { runCommand } from '../../support/commands/fake-terminal.ts';
import { freePorts, listenOnLoopback } from '../../support/free-ports.ts';
import { COMMAND } from '../../support/program.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const HOST = '127.0.0.1';

const root = temporaryDirectory(t);

async function loneMember() {
  const [port = 0, clientPort = 0] = await freePorts(2);
  const cluster = [{ id: 0, address: HOST, port, clientPort }];
  const options = { id: 0, cluster, dataDir: mkdtempSync(join(root, 'data-')), electionMs: 200 };
  return { options: { ...options, heartbeatMs: 20 }, port, clientPort };
}

t.test("an embedded node serves etcd's API on its client port until it stops", async (t) => {
  const { options, clientPort } = await loneMember();
  const node = await createNode(options);
  const client = node.client();
  await client.put('a', '10');
  await client.close();
  const body = JSON.stringify({ key: btoa('a') });
  const response = await fetch(`http://${HOST}:${clientPort}/v3/kv/range`, {
    method: 'POST',
    body,
  });
  t.match(await response.json(), { kvs: [{ value: btoa('10') }] });
  await node.stop();
  await t.resolves(listenOnLoopback(t, createServer(), clientPort));
});

t.test('servesClientPort: false leaves the port to the application', async (t) => {
  const { options, clientPort } = await loneMember();
  const node = await createNode({ ...options, servesClientPort: false });
  await t.resolves(listenOnLoopback(t, createServer(), clientPort));
  await node.stop();
});

t.test('a busy client port fails the start only if the port is required', async (t) => {
  const { options, clientPort } = await loneMember();
  await listenOnLoopback(t, createServer(), clientPort);
  await t.rejects(createNode({ ...options, servesClientPort: true }), /EADDRINUSE/);
  const warnings: string[] = [];
  const log = { ...NO_LOG, warn: (event: string) => void warnings.push(event) };
  const node = await createNode({ ...options, log });
  t.ok(warnings.includes('client port not served'));
  await node.stop();
});

t.test('a program that is run with --input-type serves client= and then exits', async (t) => {
  const { options, port, clientPort } = await loneMember();
  const given = { ...options, cluster: `0 ${HOST} ${port} client=${clientPort}` };
  const program = `
    import { createNode } from '${new URL('../../../src/kvorum.ts', import.meta.url)}';
    const node = await createNode(${JSON.stringify(given)});
    console.log((await fetch('http://${HOST}:${clientPort}/version')).status);
    await node.stop();`;
  const args = ['--input-type=module', '-e', program];
  t.equal((await promisify(execFile)(process.execPath, args)).stdout, '200\n');
});

t.test('createNode and dev start on a restored directory', async (t) => {
  const { options, port, clientPort } = await loneMember();
  const [file, conf] = [join(root, 'saved'), join(root, 'nodes.conf')];
  const run = async (...words: string[]): Promise<void> => {
    t.match(await runCommand(words), { exitCode: 0 }, words[1]);
  };
  const original = await createNode(options);
  const client = original.client();
  await client.put('a', 'saved').finally(() => client.close());
  await run('snapshot', 'save', file, `--endpoints=${HOST}:${port}`, '--command-timeout=60s');
  await original.stop();

  const alone = join(root, 'alone');
  writeFileSync(conf, '0 embedded 1\n');
  await run('snapshot', 'restore', file, '--id=0', `--conf=${conf}`, `--data-dir=${alone}`);
  const restored = await createNode({ dataDir: alone });
  const reader = restored.client();
  t.equal(`${(await reader.get('a').finally(() => reader.close()))?.value}`, 'saved');
  await restored.stop();

  const home = join(root, 'dev');
  writeFileSync(conf, `0 ${HOST} ${port} client=${clientPort}\n`);
  await run('snapshot', 'restore', file, '--id=0', `--conf=${conf}`, `--data-dir=${home}/node-0`);
  const dev = new Child([...COMMAND, 'dev', `--conf=${conf}`, `--data-dir=${home}`]).endWith(t);
  await dev.printed('gateway started');
  const request = { method: 'POST', body: JSON.stringify({ key: btoa('a') }) };
  const response = await fetch(`http://${HOST}:${clientPort}/v3/kv/range`, request);
  t.match(await response.json(), { kvs: [{ value: btoa('saved') }] });
  await dev.stop('SIGTERM');
});
