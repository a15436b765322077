/**
 * Encrypted backup of three nodes with mutual TLS and authentication to an S3 server on loopback,
 * over HTTPS with a private CA, while the leader (which uploads) and the S3 server are killed.
 */

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { pipeline, Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer } from 'node:tls';
import t from 'tap';
import type { Client } from '../../include/client.ts';
import { parseLocation } from '../../src/backup/target/location.ts';
import { openTarget } from '../../src/backup/target/open-target.ts';
import { bodyOf, readAll } from '../../src/backup/target/target.ts';
import { Operator, stateOf } from '../support/backup/fixture.ts';
import { createS3Server, KEYS, type S3Program } from '../support/backup/s3-servers.ts';
import { createCluster } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';
import { clientFlags, createSecurity, ROOT_USER } from '../support/lifecycle/security.ts';
import { skipFileWithout } from '../support/requirements.ts';
import { nextPoll, until } from '../support/wait.ts';

const program = (process.env.TEST_S3_PROGRAM ?? 'minio') as S3Program;
skipFileWithout(program, 'age', 'age-keygen');
t.setTimeout(900_000);

const cluster = await createCluster(t);
const home = cluster.directory;
const security = await createSecurity({ name: '', tls: 'mutual', hasAuth: true }, home);
const { certFile, keyFile, trustedCaFile } = security.server;
const s3 = await createS3Server(program, home);
const { port, origin, admin } = s3;
const [securePort] = await freePorts(1);
const secureOrigin = `https://127.0.0.1:${securePort}`;
const aws = {
  AWS_ENDPOINT_URL_S3: secureOrigin,
  AWS_CA_BUNDLE: trustedCaFile,
  ...KEYS,
  AWS_SESSION_TOKEN: '',
};
const target = `s3://backups/prod?endpoint=${secureOrigin}`;

// Requests are signed differently with and without TLS, so the one server is reachable both ways.
const certificate = { cert: fs.readFileSync(certFile), key: fs.readFileSync(keyFile) };
const terminator = createServer(certificate, (socket) => {
  // A server may listen before it has loaded its data.
  if (s3.isReady()) pipeline(socket, connect(port, '127.0.0.1'), socket, () => {});
  else socket.destroy();
}).listen(securePort, '127.0.0.1');
t.teardown(() => terminator.close());

t.teardown(s3.kill);
await s3.start();

const open = (url: string, environment = aws) =>
  openTarget({ location: parseLocation('url', url), credentialsFile: undefined }, environment);
const bucket = await open('s3://backups');
t.teardown(() => bucket.close());

const [key, otherKey] = ['key', 'other-key'].map((name) => {
  execFileSync('age-keygen', ['-o', join(home, name)], { stdio: 'ignore' });
  return join(home, name);
}) as [string, string];
const member = `--id 0 --conf ${home}/nodes.conf`;
const flags = [
  ...['', 'peer-'].flatMap((side) => [
    `--${side}cert-file=${certFile}`,
    `--${side}key-file=${keyFile}`,
    `--${side}trusted-ca-file=${trustedCaFile}`,
  ]),
  '--client-cert-auth',
  '--bcrypt-cost=4',
  `--backup-target=${target}`,
  '--backup-interval=200ms',
  `--backup-recipients=${execFileSync('age-keygen', ['-y', key], { encoding: 'utf8' }).trim()}`,
  `--backup-identity-file=${key}`,
  '--backup-auto-restore',
];
const start = (id: number) => cluster.start(id, flags, aws);
const operator = new Operator(home, { ...aws, KVORUM_BACKUP_IDENTITY_FILE: key });
const endpoints = `--endpoints ${cluster.endpoints.join()} --command-timeout 60s`;
const atCluster = `${endpoints} ${clientFlags(security.operator).join(' ')}`;
const wait = () => operator.succeed(`backup wait ${atCluster}`);

/** Returns every change since revision 2, which covers every key at every revision. */
async function historyOf(client: Client) {
  const state = await stateOf(client);
  const watcher = client.watch('', { prefix: true, startRevision: 2 });
  const changes: string[] = [];
  for await (const { events } of watcher) {
    changes.push(
      ...events.map(({ kind, kv }) => `${kv.modRevision} ${kind} ${kv.key} ${kv.value}`),
    );
    if (events.at(-1)?.kv.modRevision === state.revision) break;
  }
  return { state, changes };
}

t.test('the S3 target names its errors, and stores a large file in parts', async (t) => {
  await t.rejects(bucket.list(''), /cannot list s3:\/\/backups\/: HTTP 404: NoSuchBucket.*create/);
  await admin.createBucket({ Bucket: 'backups' });
  const plain = await open(`s3://backups?endpoint=${origin}`);
  t.teardown(() => plain.close());
  const bytes = randomBytes(9 * 1024 * 1024);
  for (const each of [plain, bucket]) {
    await each.put('a=b/large', bodyOf(bytes.reverse()));
    t.ok(bytes.equals(await readAll(each.get('a=b/large'), bytes.length, '')));
  }
  t.ok(await bucket.has('a=b/large'));
  t.strictSame(await bucket.list('a=b/', 'l'), [{ name: 'large', sizeBytes: bytes.length }]);
  t.strictSame(await bucket.list('a=b/', 'm'), []);
  await bucket.remove('a=b/large');
  await t.rejects(readAll(bucket.get('a=b/large'), 1, ''), /large is missing/);
  t.notOk(await bucket.has('a=b/large'));
  const wrong = await open(target, { ...aws, AWS_SECRET_ACCESS_KEY: 'wrong' });
  await t.rejects(wrong.list(''), /SignatureDoesNotMatch.*check the credentials/);
  wrong.close();
  const distrustful = await open(target, { ...aws, AWS_CA_BUNDLE: '' });
  await t.rejects(distrustful.list(''), /certificate.*set AWS_CA_BUNDLE/);
  distrustful.close();
});

t.test('a listing of more than 1,000 files is complete', async (t) => {
  const names = Array.from({ length: 1_010 }, (_, n) => String(n).padStart(4, '0'));
  const paths = names.map((name) => `many/${name}`);
  if (program === 'minio') {
    fs.mkdirSync(join(home, 'many'));
    for (const path of paths) fs.writeFileSync(join(home, path), '');
    // MinIO unpacks the archive, which saves a request per file.
    const archive = { Key: 'many.tar', Body: execFileSync('tar', ['-c', ...paths], { cwd: home }) };
    const unpack = { 'snowball-auto-extract': 'true' };
    await admin.putObject({ Bucket: 'backups', ...archive, Metadata: unpack });
  } else {
    const empty = bodyOf(Buffer.of());
    const put = (path: string): Promise<void> => bucket.put(path, empty);
    await Readable.from(paths).forEach(put, { concurrency: 8 });
  }
  const listed = await bucket.list('many/', '0004');
  t.equal(listed.map(({ name }) => name).join(), names.slice(5).join());
});

t.test('no revision is lost when the leader and the S3 server are killed', async (t) => {
  await Promise.all([0, 1, 2].map(start));
  const anonymous = `${endpoints} ${clientFlags({ tls: security.operator.tls }).join(' ')}`;
  for (const line of [`user add root:${ROOT_USER.password}`, 'auth enable']) {
    if (line === 'auth enable') await operator.succeed(`user grant-role root root ${anonymous}`);
    await operator.succeed(`${line} ${anonymous}`);
  }
  cluster.clientOptions = security.operator as typeof cluster.clientOptions;
  const client = cluster.client(undefined, 60_000);
  await wait();
  let count = 0;
  let isWriting = true;
  const writing = (async () => {
    for (; isWriting; count += 1) {
      await (count % 7 === 6
        ? client.delete(`k${count % 50}`)
        : client.put(`k${count % 50}`, `${count}`));
      await sleep(10);
    }
  })();
  const writeMore = async (): Promise<void> => {
    const goal = count + 20;
    await Promise.race([writing, until(() => count >= goal)]);
  };
  const killLeader = async (): Promise<void> => {
    const { nodeId } = await cluster.leader();
    await cluster.kill(nodeId);
    await writeMore();
    await start(nodeId);
  };
  await writeMore();
  await killLeader();
  await wait();
  await s3.kill();
  while (
    !/Backup error: .*reachable S3 server/.test((await operator.run(`status ${atCluster}`)).out)
  ) {
    await writeMore();
  }
  await killLeader();
  await s3.start();
  await writeMore();
  isWriting = false;
  await writing;
  await wait();

  const restored = await operator.restored(`backup restore ${target}`, historyOf, ROOT_USER);
  t.strictSame(restored, await historyOf(client));
  const timelines = JSON.parse(await operator.succeed(`backup list ${target} -w json`));
  t.equal(timelines.length, 1);
  t.match(timelines[0].ranges, { length: 1 }, 'each leader continued without a gap');
  t.match(await operator.succeed(`backup verify ${target}`), /: intact\n$/);
  const { sources } = JSON.parse(await operator.succeed(`diagnose ${target} -w json`));
  t.match(sources.at(-1), { kind: 'backup', timeline: timelines[0].timeline, isEncrypted: true });
  t.notMatch(JSON.stringify(cluster.nodes.map((node) => node?.lines)), aws.AWS_SECRET_ACCESS_KEY);

  const stored = await readAll(bucket.get(`prod/${timelines[0].snapshots[0].name}`), 1e8, '');
  const input = execFileSync('bash', ['-c', `age -d -i ${key} | gunzip`], { input: stored });
  const byHand = `snapshot restore - ${member} --data-dir ${home}/by-hand`;
  t.match(await operator.run(byHand, input), { exitCode: 0 }, 'standard tools open a snapshot');
});

t.test('a wrong or missing key is named', async (t) => {
  const line = `backup restore ${target} ${member} --data-dir ${home}/never`;
  t.match(await operator.run(`${line} --backup-identity-file ${otherKey}`), {
    exitCode: 6,
    err: /wrong key: .*snapshots\/.*\.gz\.age/,
  });
  const keyless = new Operator(home, aws);
  t.match(await keyless.run(line), { exitCode: 6, err: /is encrypted: set --backup-identity/ });
  t.match(await keyless.succeed(`backup verify ${target}`), /intact \(checksums only/);
  t.notOk(fs.existsSync(join(home, 'never')));
});

t.test('a new cluster restores itself, and a member that is wiped later joins it', async (t) => {
  const before = await stateOf(cluster.client(undefined, 60_000));
  for (const id of [0, 1, 2]) await cluster.kill(id);
  for (const id of [0, 1, 2]) fs.rmSync(join(home, `node-${id}`), { recursive: true });
  for (const id of [0, 1, 2]) await start(id);
  const client = cluster.client([0, 1], 60_000);
  t.strictSame(await stateOf(client, before.revision), before);
  const { revision, pairs } = await stateOf(client);
  t.strictSame(pairs, before.pairs);
  t.ok(revision > before.revision + 1_000_000_000, 'it skips ahead');
  await client.put('after', 'restore');
  await wait();
  await cluster.kill(2);
  fs.rmSync(join(home, 'node-2'), { recursive: true });
  const late = await start(2);
  await late.untilTold(/Not restoring the backup/);
  const read = () => lateClient.get('after', { serializable: true }).catch(() => undefined);
  const lateClient = cluster.client([2]);
  await cluster.leader();
  await until(read, { pause: nextPoll });
  const [old, next] = JSON.parse(await operator.succeed(`backup list ${target} -w json`));
  t.equal(next.parent, old.timeline);
});
