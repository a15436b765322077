/** Cluster bootstrap through DNS SRV records and through a discovery service. */

import t, { type Test } from 'tap';
import { createClient } from '../../../src/client/create-client.ts';
import { startDns } from '../../support/cluster/dns-server.ts';
import { NodeProcess, runCommand } from '../../support/cluster/processes.ts';
import { startOneNode } from '../../support/commands/one-node.ts';
import { startEtcd, startGateways } from '../../support/conformance/servers.ts';
import { freePorts } from '../../support/free-ports.ts';
import { needs } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

t.setTimeout(300_000);

const SIZE_KEY = '/_etcd/registry/abc/_config/size';

/** Nodes that are given nothing but a way to find each other. */
async function createNodes(t: Test, count: number) {
  const directory = temporaryDirectory(t);
  const ports = await freePorts(count);
  const endpoints = ports.map((port) => `127.0.0.1:${port}`);
  const flagsOf = (id: number, more: readonly string[]): string[] => {
    return ['serve', '--listen', endpoints[id]!, '--data-dir', `node-${id}`, ...more];
  };
  return {
    ports,
    endpoints,
    start: (id: number, ...more: readonly string[]) =>
      new NodeProcess(flagsOf(id, more), directory).endWith(t),
    refused: async (id: number, ...more: readonly string[]) => {
      const { code, errorOutput } = await runCommand(flagsOf(id, more), { cwd: directory });
      t.equal(code, 1, errorOutput);
      return errorOutput;
    },
  };
}

async function putAndGet(t: Test, endpoints: readonly string[]): Promise<void> {
  const client = createClient({ endpoints, requestTimeoutMs: 30_000 });
  await client.put('a', '10');
  t.equal(String((await client.get('a'))?.value), '10');
  t.equal((await client.members()).members.length, endpoints.length);
  await client.close();
}

t.test('SRV records bootstrap a cluster, and a restart does not need DNS', async (t) => {
  const { ports, endpoints, start } = await createNodes(t, 3);
  const records = ports.map((port) => ({ host: '127.0.0.1', port }));
  const dns = await startDns(t, '_kvorum._tcp.example.test', records);
  const flags = ['--discovery-srv', 'example.test', '--discovery-dns', dns];
  const nodes = [0, 1, 2].map((id) => start(id, ...flags));
  await Promise.all(nodes.map((node) => node.logged('node started')));
  await putAndGet(t, endpoints);

  nodes[0]!.kill('SIGKILL');
  await nodes[0]!.ended;
  const gone = ['--discovery-srv', 'example.test', '--discovery-dns', '127.0.0.1:1'];
  await start(0, ...gone).logged('node started');
  await putAndGet(t, endpoints);
});

t.test('start-up fails if SRV records are missing or omit this node', async (t) => {
  const { ports, refused } = await createNodes(t, 2);
  const dns = await startDns(t, '_kvorum._tcp.example.test', [
    { host: '127.0.0.1', port: ports[1]! },
  ]);
  const by = ['--discovery-dns', dns];
  t.match(
    await refused(0, '--discovery-srv', 'none.test', ...by),
    /error querying DNS SRV records for _kvorum._tcp.none.test/,
  );
  t.match(
    await refused(0, '--discovery-srv', 'example.test', ...by),
    /does not list 127.0.0.1:\d+: this node must be reachable at one of/,
  );
});

t.test('start-up fails if two SRV records lead to this node', async (t) => {
  const { ports, refused } = await createNodes(t, 1);
  const records = ['localhost', '127.1'].map((host) => ({ host, port: ports[0]! }));
  const dns = await startDns(t, '_kvorum._tcp.example.test', records);
  t.match(
    await refused(0, '--discovery-srv', 'example.test', '--discovery-dns', dns),
    /127.1:\d+ and localhost:\d+ lead to this node/,
  );
});

/** Three members register at a URL. A fourth, a duplicate and a wrong token are rejected. */
async function collect(t: Test, url: string, putSize: () => Promise<unknown>): Promise<void> {
  const { endpoints, start, refused } = await createNodes(t, 4);
  t.match(
    await refused(0, '--discovery', url),
    /discovery: size key not found: the token is wrong/,
  );
  await putSize();
  const first = start(0, '--discovery', url, '--name', 'm0');
  const second = start(1, '--discovery', url, '--name', 'm1');
  const third = start(2, '--discovery', url, '--name', 'm2');
  const nodes = [first, second, third];
  await Promise.all(nodes.map((node) => node.logged('node started')));
  await putAndGet(t, endpoints.slice(0, 3));

  t.match(
    await refused(3, '--discovery', url, '--name', 'm3'),
    /discovery: cluster is full: it has m/,
  );
  t.match(
    await refused(3, '--discovery', url, '--name', 'm1'),
    /discovery: cluster is full: it has m/,
  );
  t.match(await refused(3, '--discovery', 'ftp://x/y'), /expected kvorum:\/\/host:port\/TOKEN/);
}

t.test('a kvorum cluster works as a discovery service', async (t) => {
  const registry = await startOneNode(t);
  await collect(t, `kvorum://${registry.endpoint}/abc`, () => registry.client.put(SIZE_KEY, '3'));
});

t.test('the JSON gateway of a kvorum cluster works as a discovery service', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t);
  const url = `http://${clientEndpoints[0]}/abc`;
  await collect(t, url, () => cluster.client().put(SIZE_KEY, '3'));
});

t.test('etcd works as a discovery service', needs('etcd'), async (t) => {
  const etcd = await startEtcd(t);
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  const put = {
    method: 'POST',
    body: JSON.stringify({ key: base64(SIZE_KEY), value: base64('3') }),
  };
  await collect(t, `http://${etcd}/abc`, () => fetch(`http://${etcd}/v3/kv/put`, put));
});
