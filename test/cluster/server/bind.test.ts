/** Members of `kvorum serve` behind NAT, with self-signed certificates and authentication. */

import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import t from 'tap';
import { createCluster, runCommand, startCluster } from '../../support/cluster/processes.ts';
import { freePorts, listenOnLoopback } from '../../support/free-ports.ts';
import { ROOT_USER } from '../../support/lifecycle/security.ts';

const [clientPort, boundClientPort, ...boundPorts] = await freePorts(5);
const cluster = await createCluster(t, {
  size: 2,
  attributes: { 0: `client=${clientPort}` },
  flags: ['--auto-tls', '--peer-auto-tls', '--root-password-file=password', '--bcrypt-cost=4'],
});
const { directory, endpoints } = cluster;
writeFileSync(join(directory, 'password'), ROOT_USER.password);
cluster.clientOptions = { ...ROOT_USER, tls: { skipVerify: true } };
await cluster.choosePlace();

/** Holds an advertised port, so that no member can listen there, and forwards it. */
function forward(from: number, to: number): Promise<number> {
  const server = createServer((near) => pipeline(near, connect(to, '127.0.0.1'), near, () => {}));
  return listenOnLoopback(t, server, from);
}
await forward(clientPort!, boundClientPort!);
for (const [id, endpoint] of endpoints.entries())
  await forward(Number(endpoint.split(':')[1]), boundPorts[id]!);

function start(id: number) {
  const client = id === 0 ? [`--bind-client=127.0.0.1:${boundClientPort}`] : [];
  return cluster.start(id, [`--bind=127.0.0.1:${boundPorts[id]}`, ...client]);
}

const certificateFile = join(directory, 'node-0/fixtures/client/cert.pem');
const login = `--user=${ROOT_USER.user}:${ROOT_USER.password}`;
const atClientPort = (...args: string[]) =>
  runCommand([...args, `--endpoints=127.0.0.1:${clientPort}`, `--cacert=${certificateFile}`]);

t.test('members are reached at the addresses that they advertise', async (t) => {
  const nodes = await Promise.all([0, 1].map(start));
  await nodes[0]!.logged('gateway started');
  await Promise.any(nodes.map((node) => node.logged('authentication enabled')));
  await cluster.client([1]).put('a', '1');
  t.match(await atClientPort('get', 'a', login), { code: 0, output: /^a\n1\n$/ });
  t.match(await atClientPort('etcdctl', 'get', 'a', login), { code: 0, output: /^a\n1\n$/ });
  t.match(await atClientPort('get', 'a'), { errorOutput: /user name is empty/ });
  t.match(await runCommand(['get', 'a', `--endpoints=${endpoints[0]}`, login]), {
    errorOutput: /this port requires TLS/,
  });
});

t.test('a member joins, and only advertised addresses are listed', async (t) => {
  const added = await atClientPort(
    'member',
    'add',
    'm2',
    `--peer-urls=https://${endpoints[2]}`,
    login,
  );
  t.equal(added.code, 0, added.errorOutput);
  await start(2);
  await cluster.client([2]).put('b', '2');
  const { output } = await atClientPort('member', 'list', login);
  const ports = [...output.matchAll(/127\.0\.0\.1:(\d+)/g)].map(([address]) => address);
  t.strictSame(new Set(ports), new Set([...endpoints, `127.0.0.1:${clientPort}`]));
});

t.test('a restarted member keeps its certificate', async (t) => {
  const before = readFileSync(certificateFile, 'utf8');
  await cluster.stop(0);
  await (await start(0)).logged('gateway started');
  t.equal(readFileSync(certificateFile, 'utf8'), before);
  t.match(await atClientPort('get', 'b', login), { code: 0, output: /^b\n2\n$/ });
});

for (const [flag, tls] of [
  ['--auto-tls', { skipVerify: true }],
  ['--peer-auto-tls', undefined],
] as const) {
  t.test(`${flag} also works alone`, async (t) => {
    const pair = await startCluster(t, { size: 2, flags: [flag] });
    pair.clientOptions = { tls };
    await pair.client([0]).put('a', '1');
    t.equal(String((await pair.client([1]).get('a'))?.value), '1');
  });
}
