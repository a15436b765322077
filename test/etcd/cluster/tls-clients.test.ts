/**
 * An mTLS cluster set up as documented, with `kvorum cert` and `kvorum serve`. Every port serves
 * clients that have a trusted certificate and rejects all others.
 */

import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import t from 'tap';
import { createClient } from '../../../src/client/create-client.ts';
import { createCluster, NodeProcess, runCommand } from '../../support/cluster/processes.ts';
import { startOneNode } from '../../support/commands/one-node.ts';
import { etcdctl } from '../../support/conformance/etcdctl.ts';
import { freePorts } from '../../support/free-ports.ts';
import { answerTo } from '../../support/http-client.ts';
import { needs } from '../../support/requirements.ts';
import { until } from '../../support/wait.ts';

t.setTimeout(240_000);

const ports = await freePorts(8);
const attributes = Object.fromEntries([0, 1, 2].map((id) => [id, `client=${ports[id]}`]));
const cluster = await createCluster(t, { attributes });
const { directory: cwd, endpoints } = cluster;
const clientEndpoints = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);

async function run(...args: readonly string[]): Promise<string> {
  const { code, output, errorOutput } = await runCommand(args, { cwd });
  if (code === 0) return output;
  throw new Error(`kvorum ${args.join(' ')}: ${errorOutput}`);
}

/** Returns the TLS flags of etcdctl and kvorum for a certificate from `kvorum cert`. */
const proofOf = (name: string, directory = 'certs'): string[] => [
  ...['--cacert', join(cwd, 'certs/ca.crt')],
  ...['--cert', join(cwd, directory, `${name}.crt`), '--key', join(cwd, directory, `${name}.key`)],
];

for (const directory of ['certs', 'other']) {
  await run('cert', 'init', '--dir', directory);
  await run('cert', 'issue', '--client', 'alice', '--dir', directory);
}
await run('cert', 'issue', '--dir', 'certs');
await Promise.all(
  endpoints.map(async (_, id) => {
    const own = ['--cert-file', `certs/node-${id}.crt`, '--key-file', `certs/node-${id}.key`];
    const rules = ['--trusted-ca-file', 'certs/ca.crt', '--client-cert-auth'];
    const metrics = ['--listen-metrics-urls', `https://127.0.0.1:${ports[3 + id]}`];
    const node = await cluster.start(id, [...own, ...rules, ...metrics]);
    await node.logged('gateway started');
  }),
);

const alice = proofOf('alice');
const native = ['--endpoints', endpoints.join(), ...alice];
await run('put', 'mine', '1', ...native);

t.test('the kvorum CLI works with a client certificate', async (t) => {
  t.equal(await run('get', 'mine', ...native), 'mine\n1\n');
  const members = await run('member', 'list', ...native);
  t.match(members, `, https://${endpoints[0]}, https://127.0.0.1:${ports[0]}`);
});

t.test('etcdctl works only with a trusted certificate', needs('etcdctl'), async (t) => {
  const secure = clientEndpoints.map((endpoint) => `https://${endpoint}`).join();
  const ask = (...args: string[]) => etcdctl(secure, [...alice, ...args]);
  t.match(await ask('put', 'a', '10'), { code: 0, output: 'OK\n' });
  t.match(await ask('get', 'a'), { code: 0, output: 'a\n10\n' });
  t.match(await ask('member', 'list'), { code: 0, output: 'https://' });
  t.match(await ask('endpoint', 'health'), { code: 0 });
  t.match(await ask('del', 'a'), { code: 0, output: '1\n' });
  t.match(await ask('lease', 'grant', '60'), { code: 0, output: 'granted' });

  const nobody = await etcdctl(secure, [...alice.slice(0, 2), 'put', 'evil', '1']);
  t.equal(nobody.code, 1, 'without a certificate');
  const other = await etcdctl(secure, [...proofOf('alice', 'other'), 'put', 'evil', '1']);
  t.equal(other.code, 1, 'with a certificate from another CA');
  const plain = await etcdctl(clientEndpoints.join(), ['put', 'evil', '1']);
  t.equal(plain.code, 1, 'over plaintext');
});

const read = (path: string): Buffer => readFileSync(join(cwd, path));
const trust = { ca: read('certs/ca.crt') };
const guests = [
  ['alice', { ...trust, cert: read('certs/alice.crt'), key: read('certs/alice.key') }],
  ['nobody', trust],
  ['another alice', { ...trust, cert: read('other/alice.crt'), key: read('other/alice.key') }],
] as const;

/** Sends an HTTPS request. */
async function ask(port: number, path: string, proof: object, body = '') {
  const method = body === '' ? 'GET' : 'POST';
  const sent = request({ host: '127.0.0.1', port, path, method, agent: false, ...proof });
  const { status, text } = await answerTo(sent, body);
  return { status, answer: text };
}

for (const [name, proof] of guests) {
  const status = name === 'alice' ? 200 : 403;
  t.test(`the client and metrics ports return ${status} to ${name}`, async (t) => {
    const key = Buffer.from(status === 200 ? 'good' : 'evil').toString('base64');
    const [client = 0, , , metrics = 0] = ports;
    t.match(await ask(client, '/v3/kv/put', proof, JSON.stringify({ key })), { status });
    for (const port of [client, metrics]) {
      const told = await ask(port, '/metrics', proof);
      t.equal(told.status, status);
      t.equal(told.answer?.includes('\nkvorum_certificate_end_seconds{'), status === 200);
      t.match(await ask(port, '/health', proof), { status });
    }
  });
}

t.test('the native port rejects untrusted clients, and none wrote a key', async (t) => {
  const trustedCaFile = join(cwd, 'certs/ca.crt');
  const certFile = join(cwd, 'other/alice.crt');
  const keyFile = join(cwd, 'other/alice.key');
  for (const tls of [undefined, { trustedCaFile }, { trustedCaFile, certFile, keyFile }]) {
    const untrusted = createClient({ endpoints, tls, requestTimeoutMs: 1_000 });
    await t.rejects(untrusted.put('evil', '1'));
    await untrusted.close();
  }
  t.equal(await run('get', 'evil', ...native), '');
});

t.test('make-mirror presents the --dest-cert certificate to its destination', async (t) => {
  const source = await startOneNode(t);
  await source.client.put('mirrored', '1');
  const flags = alice.map((word) => word.replace(/^--/, '--dest-'));
  const mirror = source.start(['make-mirror', endpoints.join(), '--keep-extra', ...flags]);
  const [trustedCaFile, certFile, keyFile] = alice.filter((word) => !word.startsWith('--'));
  const client = createClient({ endpoints, tls: { trustedCaFile, certFile, keyFile } });
  await until(async () => (await client.get('mirrored')) !== undefined);
  await client.close();
  mirror.interrupt();
  t.match(await mirror.ended, { exitCode: 130, err: '' });
});

t.test('migrate presents the --etcd-cert certificate to etcd', async (t) => {
  const flags = alice.map((word) => word.replace(/^--/, '--etcd-'));
  const words = ['migrate', '--from', `${clientEndpoints[0]}`, '--verify', ...flags];
  t.match(await run(...words, ...native), /^equal at revision \d+: \d+ keys\n$/);
});

for (const [slot, origin] of [
  `https://${clientEndpoints[0]}`,
  `kvorum://${endpoints[0]}`,
].entries()) {
  t.test(`discovery over TLS bootstraps a new cluster: ${origin}`, async (t) => {
    await run('put', `/_etcd/registry/${slot}/_config/size`, '1', ...native);
    const own = ['--cert-file', 'certs/node-0.crt', '--key-file', 'certs/node-0.key'];
    const flags = [...own, '--trusted-ca-file', 'certs/ca.crt', '--data-dir', `new-${slot}`];
    const place = `127.0.0.1:${ports[6 + slot]}`;
    const words = ['serve', '--discovery', `${origin}/${slot}`, '--listen', place, ...flags];
    const node = new NodeProcess(words, cwd).endWith(t);
    await node.logged('node started');
  });
}
