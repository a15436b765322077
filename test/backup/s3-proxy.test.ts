/**
 * Backups through tinyproxy, which demands a password. The members have mutual TLS and
 * authentication. They and S3 listen at a loopback address that is not exempt from the proxy.
 */

import { once } from 'node:events';
import * as fs from 'node:fs';
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import t from 'tap';
import { parseLocation } from '../../src/backup/target/location.ts';
import { openTarget } from '../../src/backup/target/open-target.ts';
import { Operator } from '../support/backup/fixture.ts';
import { createS3Server, KEYS } from '../support/backup/s3-servers.ts';
import { Child } from '../support/child.ts';
import { ProcessCluster } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';
import { clientFlags, ROOT_USER } from '../support/lifecycle/security.ts';
import { COMMAND } from '../support/program.ts';
import { skipFileWithout } from '../support/requirements.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { createPeerAuthority } from '../support/tls/issued-peers.ts';

skipFileWithout('minio', 'tinyproxy');
t.setTimeout(600_000);

const HOST = '127.0.0.2';

const home = temporaryDirectory(t);
const [proxyPort, securePort, plainPort, ...memberPorts] = await freePorts(5);
const issue = await createPeerAuthority(home);
const tls = await issue('member', [HOST, '127.0.0.1']);

const s3 = await createS3Server('minio', home);
t.teardown(s3.kill);
await s3.start();
await s3.admin.createBucket({ Bucket: 'backups' });
const relay = (socket: NodeJS.ReadWriteStream): void =>
  void pipeline(socket, connect(s3.port, '127.0.0.1'), socket, () => {});
const certificate = { cert: fs.readFileSync(tls.certFile), key: fs.readFileSync(tls.keyFile) };
const relays = [
  createServer(certificate, relay).listen(securePort, HOST),
  createTcpServer(relay).listen(plainPort, HOST),
];
t.teardown(() => relays.map((each) => each.close()));

const proxyConf = [`Listen 127.0.0.1`, `Port ${proxyPort}`, 'BasicAuth user hunter2', 'Timeout 60'];
fs.writeFileSync(join(home, 'proxy.conf'), `${proxyConf.join('\n')}\n`);
const proxy = new Child(['tinyproxy', '-d', '-c', join(home, 'proxy.conf')]).endWith(t);
await proxy.printed('Accepting connections');

const PROXY = `http://user:hunter2@127.0.0.1:${proxyPort}`;
const [secure, plain] = [`https://${HOST}:${securePort}`, `http://${HOST}:${plainPort}`];
const NO_VARIABLES = { https_proxy: '', http_proxy: '', no_proxy: '', NO_PROXY: '' };
const aws = { ...KEYS, ...NO_VARIABLES, AWS_CA_BUNDLE: tls.trustedCaFile!, AWS_SESSION_TOKEN: '' };

/** Returns the hosts and ports that the proxy's log names in requests. */
function requested(): string[] {
  const requests = proxy.output.matchAll(/Request \(.*\): \w+ (?:http:\/\/)?([^/ ]+)/g);
  return [...new Set([...requests].map(([, host]) => host!))];
}

async function list(endpoint: string, variables: object, stallMsMax = 60_000): Promise<unknown> {
  const location = parseLocation('url', `s3://backups/empty?endpoint=${endpoint}`);
  const target = await openTarget(
    { location },
    { ...aws, ...variables },
    { retryCount: 0, stallMsMax },
  );
  return target.list('').finally(() => target.close());
}

t.test('members and commands reach S3 through the proxy, and each other directly', async (t) => {
  const conf = memberPorts.map((port, id) => `${id} ${HOST} ${port}\n`);
  fs.writeFileSync(join(home, 'nodes.conf'), conf.join(''));
  fs.writeFileSync(join(home, 'password'), ROOT_USER.password);
  const identity = await generateX25519Identity();
  fs.writeFileSync(join(home, 'identity'), identity, { mode: 0o600 });
  const target = `s3://backups/prod?endpoint=${secure}`;
  const endpoints = memberPorts.map((port) => `${HOST}:${port}`);
  const cluster = new ProcessCluster(home, endpoints, [
    ...[`--cert-file=${tls.certFile}`, `--key-file=${tls.keyFile}`, '--client-cert-auth'],
    ...[`--trusted-ca-file=${tls.trustedCaFile}`, '--root-password-file=password'],
    ...['--bcrypt-cost=4', `--backup-target=${target}`, '--backup-interval=200ms'],
    `--backup-recipients=${await identityToRecipient(identity)}`,
  ]);
  t.teardown(() => cluster.close());
  // The last variable makes Node's own default agents use the proxy.
  const variables = { ...aws, HTTPS_PROXY: PROXY, HTTP_PROXY: PROXY, NODE_USE_ENV_PROXY: '1' };
  const nodes = await Promise.all([0, 1].map((id) => cluster.start(id, [], variables)));
  await Promise.any(nodes.map((node) => node.logged('authentication enabled')));
  cluster.clientOptions = { ...ROOT_USER, tls };
  const client = cluster.client();
  await client.put('a', 'through the proxy');
  const { revision } = await client.put('a-replica', 'old');

  const run = (args: readonly string[], more = {}) =>
    new Child([...COMMAND, ...args], { environment: { ...variables, ...more } }).outcome();
  const atCluster = [
    `--endpoints=${endpoints}`,
    '--command-timeout=60s',
    ...clientFlags(cluster.clientOptions),
  ];
  t.match(await run(['backup', 'wait', ...atCluster]), { code: 0 });
  await proxy.until(() => requested().length > 0, { what: "a member's request" });

  const decrypt = `--backup-identity-file=${join(home, 'identity')}`;
  const get = ['get', 'a', `--backup=${target}`, decrypt];
  t.hasStrict(await run(get), { code: 0, output: 'a\nthrough the proxy\n' });
  const denied = await run(get, { HTTPS_PROXY: `http://127.0.0.1:${proxyPort}` });
  t.match(denied, { output: /^$/, errorOutput: /407/ }, 'the command has no way around the proxy');

  await client.delete('a');
  await client.put('a-replica', 'new');
  t.match(await run(['backup', 'wait', ...atCluster]), { code: 0 });
  const from = [target, decrypt, `--revision=${revision}`];
  t.match(await run(['backup', 'restore-prefix', ...from, '--exact-key=a', ...atCluster]), {
    code: 0,
  });
  const { kvs } = await client.range('a', { prefix: true });
  t.strictSame(
    kvs.map(({ value }) => String(value)),
    ['through the proxy', 'new'],
  );

  const restored = new Operator(home, variables).restored(
    `backup restore ${from.join(' ')}`,
    (client) => client.get('a'),
    ROOT_USER,
  );
  t.equal(String((await restored)?.value), 'through the proxy');
  t.strictSame(requested(), [`${HOST}:${securePort}`]);
  for (const node of nodes) t.notMatch(node.allOutput, 'hunter2');
});

t.test('a plaintext endpoint is reached by HTTP_PROXY', async (t) => {
  t.strictSame(await list(plain, { http_proxy: PROXY }), []);
  await proxy.until(() => requested().includes(`${HOST}:${plainPort}`), { what: 'the request' });
});

t.test('NO_PROXY, loopback and the other scheme bypass the proxy', async (t) => {
  // A request that went to the proxy would lack its password.
  const HTTPS_PROXY = `http://127.0.0.1:${proxyPort}`;
  for (const [endpoint, variables] of [
    [secure, { HTTPS_PROXY, NO_PROXY: `example.test, ${HOST}` }],
    [secure, { HTTPS_PROXY, no_proxy: `${HOST}:${securePort}` }],
    [secure, { HTTPS_PROXY, NO_PROXY: '*' }],
    [secure, { HTTPS_PROXY, NO_PROXY: '127.0.0.0/8' }],
    [secure, { HTTP_PROXY: HTTPS_PROXY }],
    [plain, { HTTPS_PROXY }],
    [s3.origin, { HTTP_PROXY: HTTPS_PROXY }],
  ] as const) {
    t.strictSame(await list(endpoint, variables), [], JSON.stringify(variables));
  }
  await t.rejects(list(secure, { HTTPS_PROXY, NO_PROXY: '27.0.0.2' }), /407/);
  await t.rejects(list(plain, { HTTP_PROXY: HTTPS_PROXY }), /407.*password of the proxy/);
});

t.test('a failure names the proxy, but not its password', async (t) => {
  const silent = createTcpServer((socket) => socket.resume()).listen(0, '127.0.0.1');
  await once(silent, 'listening');
  const { port } = silent.address() as AddressInfo;
  const fail = async (proxyAt: number, stallMsMax?: number): Promise<void> => {
    const variables = { HTTPS_PROXY: `http://user:wrong-password@127.0.0.1:${proxyAt}` };
    const { message } = (await list(secure, variables, stallMsMax).catch(
      (error) => error,
    )) as Error;
    t.match(message, /the proxy in HTTPS_PROXY/);
    t.notMatch(message, 'wrong-password');
  };
  await fail(proxyPort!);
  await fail(port, 200);
  // The server closes only after the client has closed the unanswered tunnel.
  await once(silent.close(), 'close');
  await fail(port);
});
