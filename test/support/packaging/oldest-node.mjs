/**
 * Uses the parts of the installed package that depend on Node's version: TLS, the library, the
 * gateway and backups. install.test.ts runs it on the oldest supported Node, in an empty directory
 * and a network namespace. Its argument is the path of the kvorum command.
 */

import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { request } from 'node:https';
import { createRequire } from 'node:module';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { connect, createLock, createNode } from 'kvorum';
import { FaultyS3 } from './faulty-s3.mjs';

const [command] = process.argv.slice(2);
const kvorum = (line) => execFileSync(command, line.split(' '), { encoding: 'utf8' });

const ENDPOINT = 'https://127.0.0.1:7001';
const GATEWAY = 'https://127.0.0.1:2379';
const CERTIFICATE = { certFile: 'certs/root.crt', keyFile: 'certs/root.key' };
const ROOT = '--cacert certs/ca.crt --cert certs/root.crt --key certs/root.key';
const PATIENT = { requestTimeoutMs: 60_000 };

async function checkLibrary() {
  // The test's CA stands in for those of the system.
  process.env.SSL_CERT_FILE = 'certs/ca.crt';
  for (const tls of [{ trustedCaFile: 'certs/ca.crt', ...CERTIFICATE }, CERTIFICATE]) {
    const client = connect({ endpoints: [ENDPOINT], tls, ...PATIENT });
    await client.put('a', '10');
    await (await createLock(client, 'lock').acquire()).release();
    await client.close();
  }
  const node = await createNode({ dataDir: 'embedded' });
  const client = node.client(PATIENT);
  assert.equal((await client.put('a', '1')).revision, 2);
  await client.close();
  await node.stop();

  const { startCluster } = createRequire(import.meta.url)('kvorum/testing');
  const cluster = await startCluster({ size: 1 });
  const view = await cluster.client.json('a').view();
  await cluster.client.workQueue('jobs').add(1);
  await (await cluster.client.workQueue('jobs').take()).ack({
    operations: [{ put: 'a', value: '1' }],
  });
  await view.sync();
  assert.equal(view.get(''), 1);
  await cluster[Symbol.asyncDispose]();
}

async function checkGateway() {
  const [ca, cert, key] = ['ca.crt', 'root.crt', 'root.key'].map((name) =>
    readFileSync(`certs/${name}`),
  );
  const send = (path, options, body) =>
    request(`${GATEWAY}${path}`, { ca, cert, key, agent: false, ...options }).end(body);
  const ask = async (...args) => text((await once(send(...args), 'response'))[0]);
  assert.match(await ask('/metrics'), /certificate\w+\{to="client"\} [1-9]/);
  assert.match(await ask('/ui/'), /<script/);
  assert.match(await ask('/ui/lab/'), /<script/);
  assert.match(await ask('/v2/keys/a', { method: 'PUT' }), /"action":"set"/);
  const h2c = { method: 'POST', headers: { connection: 'Upgrade', upgrade: 'h2c' } };
  assert.match(await ask('/v3/kv/range', h2c, '{"key":"YQ=="}'), /"value":"MTA="/);

  const headers = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': Buffer.alloc(16).toString('base64'),
  };
  (await once(send('/v3/watch', { headers }), 'upgrade'))[1].destroy();

  const session = connectHttp2(GATEWAY, { ca, cert, key });
  const path = '/etcdserverpb.Maintenance/Status';
  const call = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
  });
  call.resume().end(Buffer.alloc(5));
  assert.equal((await once(call, 'trailers'))[0]['grpc-status'], '0');
  session.close();
}

/** The S3 server runs in this process, so these commands must not block it. */
async function checkBackups() {
  const run = async (line) => (await promisify(execFile)(command, line.split(' '))).stdout;
  const root = `${ROOT} --command-timeout 60s`;
  for (const line of ['backup wait', 'put saved 1', 'backup wait']) await run(`${root} ${line}`);
  const source = `${target} --backup-identity-file age.key`;
  assert.match(await run(`backup verify ${source}`), /: intact\n$/);
  await run(`backup restore ${source} --id 0 --data-dir continuous.restored`);
  const undo = `${root} backup restore-prefix ${source} --prefix saved --dry-run`;
  assert.match(await run(undo), /^Dry run .*: 0 created, 0 updated, 0 deleted/);
}

function checkCommands() {
  const root = `${ROOT} --command-timeout 60s`;
  kvorum(`${root} user add root:password`);
  kvorum(`${root} auth enable`);
  assert.equal(kvorum(`${root} --user root:password get a`), 'a\n10\n');
  for (const format of ['kvorum', 'etcd']) {
    kvorum(`${root} snapshot save --format ${format} ${format}.backup`);
    kvorum(`snapshot restore ${format}.backup --id 0 --data-dir ${format}.restored`);
  }
  kvorum(`${root} snapshot save encrypted.backup ${encryption}`);
  kvorum('snapshot status encrypted.backup --backup-identity-file age.key');
  assert.match(kvorum('cert show'), /root/);
}

for (const line of ['init', 'cert init', 'cert issue --server dev', 'cert issue --client root'])
  kvorum(line);
const tls = '--cert-file certs/dev.crt --key-file certs/dev.key --trusted-ca-file certs/ca.crt';
const s3 = new FaultyS3();
const target = await s3.listen();
const identity = await generateX25519Identity();
writeFileSync('age.key', identity);
Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' });
const encryption = `--backup-recipients ${await identityToRecipient(identity)}`;
const backup = `--backup-target ${target} --backup-interval 200ms ${encryption}`;
const flags = `${tls} --client-cert-auth --audit-log audit.log ${backup}`.split(' ');
const server = spawn(command, ['dev', ...flags], { stdio: ['ignore', 'pipe', 'inherit'] });
try {
  let log = '';
  server.stdout.on('data', (chunk) => {
    log += chunk;
  });
  while (log.split('gateway started').length <= 3) await once(server.stdout, 'data');
  await checkLibrary();
  await checkGateway();
  await checkBackups();
  checkCommands();
  console.log('all checks passed');
} finally {
  server.kill('SIGKILL');
  s3.close();
}
