/** `kvorum debug` on members with mutual TLS and authentication, and on `kvorum etcd`. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import { unzipSync } from 'fflate';
import t from 'tap';
import { NO_NODE } from '../../include/node.ts';
import { RELEASE } from '../../include/release.ts';
import { Child } from '../support/child.ts';
import { createCluster, runCommand } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';
import {
  clientFlags,
  createSecurity,
  GUEST_USER,
  ROOT_USER,
} from '../support/lifecycle/security.ts';
import { COMMAND } from '../support/program.ts';
import { until } from '../support/wait.ts';

t.setTimeout(600_000);

const VALUE = 'a-stored-value';

const [clientPort] = await freePorts(1);
const cluster = await createCluster(t, { attributes: { 0: `client=${clientPort}` } });
const { directory, endpoints } = cluster;
const mode = { name: '', tls: 'mutual', hasAuth: true } as const;
const { server, operator } = await createSecurity(mode, directory);
fs.writeFileSync(join(directory, 'password'), ROOT_USER.password);
const flags = [
  ...[`--cert-file=${server.certFile}`, `--key-file=${server.keyFile}`, '--client-cert-auth'],
  ...[`--trusted-ca-file=${server.trustedCaFile}`, '--root-password-file=password'],
  // Every request is slow, and so is logged.
  ...['--bcrypt-cost=4', '--gateway-threads=1', '--warning-unary-request-duration=1ns'],
];
const nodes = await Promise.all([0, 1, 2].map((id) => cluster.start(id, flags)));
await nodes[0]!.logged('gateway started');
await Promise.any(nodes.map((node) => node.logged('authentication enabled')));
cluster.clientOptions = operator;
const client = cluster.client(undefined, 60_000);
await client.addUser(GUEST_USER.user, { password: GUEST_USER.password });
// A member logs only some slow requests per second.
await until(async () => {
  await client.put('a-key', VALUE);
  return nodes.some(({ output }) => output.includes('a-key'));
});

const at = [`--endpoints=${endpoints[0]}`, '--command-timeout=20s'];
const asRoot = [...at, ...clientFlags(operator)];
const debug = (...args: string[]) => runCommand(['debug', ...args], { cwd: directory });
const archives = (): string[] => fs.globSync('*.zip', { cwd: directory });

/** Returns the files of an archive as text, and deletes it. */
function take(name: string): Record<string, string> {
  const path = join(directory, name);
  const files = Object.entries(unzipSync(fs.readFileSync(path)));
  fs.rmSync(path);
  return Object.fromEntries(files.map(([each, bytes]) => [each, Buffer.from(bytes).toString()]));
}

t.test('the archive describes every member, and holds no secret', async (t) => {
  const { code, output, errorOutput } = await debug('--duration=1s', ...asRoot);
  t.equal(code, 0, errorOutput);
  t.equal(errorOutput, 'Collecting from 3 of 3 members for 1 s\n');
  const [name = ''] = archives();
  t.match(name, /^kvorum-debug-\d{8}T\d{6}Z\.zip$/);
  t.match(output, `Wrote ${name}`);
  t.equal(fs.statSync(join(directory, name)).mode & 0o777, 0o600);
  const files = take(name);

  t.notOk(files['missing.txt']);
  for (const id of [0, 1, 2]) {
    const read = (file: string): string => files[`member-${id}/${file}`]!;
    t.match(files['diagnose.txt'], endpoints[id]);
    t.match(JSON.parse(read('version.json')), { kvorum: RELEASE, node: /^v\d/ });
    t.hasStrict(JSON.parse(read('settings.json')), {
      dataDir: `node-${id}`,
      auth: { bcryptCost: 4 },
    });
    t.equal(JSON.parse(read('status.json')).nodeId, id);
    for (const file of ['metrics.txt', 'metrics-after-profile.txt']) {
      t.match(read(file), /^etcd_server_has_leader 1$/m);
    }
    const log = read('log.jsonl').trimEnd().split('\n');
    t.ok(log.some((line) => JSON.parse(line).event === 'node started'));
  }
  const profiles = Object.keys(files).filter((each) => /^member-0.*\.cpuprofile$/.test(each));
  const threads = profiles.map((each) => /\/([a-z]+)/.exec(each)![1]);
  for (const thread of ['node', 'gateway']) t.ok(threads.includes(thread), thread);
  for (const path of profiles) {
    const { nodes, samples, timeDeltas, startTime, endTime } = JSON.parse(files[path]!);
    const ids = new Set(nodes.map(({ id }: { id: number }) => id));
    t.equal(nodes[0].callFrame.functionName, '(root)', path);
    t.ok(samples.length > 0 && samples.every((id: number) => ids.has(id)));
    t.equal(timeDeltas.length, samples.length);
    t.ok(endTime - startTime >= 900_000, 'microseconds');
  }

  const all = Object.values(files).join('\n');
  t.ok(all.includes('a-key'), 'the name of a slow request');
  const keyLine = fs.readFileSync(server.keyFile, 'utf8').split('\n')[1]!;
  for (const secret of [VALUE, ROOT_USER.password, GUEST_USER.password, keyLine, '$2b$', '$2a$']) {
    t.notOk(all.includes(secret), secret);
  }
});

t.test('bad input, or a user without the root role, leaves no archive', async (t) => {
  fs.writeFileSync(join(directory, 'old'), 'old');
  for (const [args, message] of [
    [[...at, ...clientFlags({ ...operator, ...GUEST_USER })], /permission denied.*root role/],
    [[...at, ...clientFlags({ tls: operator.tls })], /user name is empty/],
    [['--duration=2m', ...asRoot], /expected a time from 0 to 1m/],
    [['a.zip', 'b.zip', ...asRoot], /the path of one new file/],
    [['old', ...asRoot], /cannot write old \(it exists\)/],
    [['absent/a.zip', ...asRoot], /cannot write absent\/a.zip/],
    [[`--endpoints=127.0.0.1:${await freePorts(1)}`], /no member responds/],
  ] as const) {
    const { code, errorOutput } = await debug(...args);
    t.not(code, 0);
    t.match(errorOutput, message);
  }
  t.strictSame(archives(), []);
  t.equal(fs.readFileSync(join(directory, 'old'), 'utf8'), 'old');
});

t.test('a member records one profile at a time, and serves meanwhile', async (t) => {
  const only = { endpoint: endpoints[0]! };
  const first = client.debug({ profileMs: 3_000 }, only);
  const second = t.rejects(client.debug({ profileMs: 1 }, only), /another CPU profile/);
  const settings = client.debug({ profileMs: 0 }, only);
  t.strictSame((await Promise.race([first, settings])).profiles, []);
  await second;
  t.ok((await first).profiles.length > 1);
});

t.test('an interrupt leaves no archive, and members stop during a profile', async (t) => {
  const command = new Child([...COMMAND, 'debug', '--duration=1m', ...asRoot], { cwd: directory });
  await command.endWith(t).until(() => command.errorOutput.includes('Collecting'));
  t.equal((await command.stop('SIGINT')).code, 130);
  t.strictSame(archives(), []);
  for (const id of [1, 2]) {
    client.debug({ profileMs: 60_000 }, { endpoint: endpoints[id]! }).catch(() => {});
    await client.status({ endpoint: endpoints[id]! });
    t.equal((await cluster.stop(id)).code, 0);
  }
});

t.test('it needs no quorum', async (t) => {
  // If the survivor leads, it takes up to two election timeouts to notice its loss.
  await until(async () => (await client.status({ endpoint: endpoints[0]! })).leader === NO_NODE);
  const { code, errorOutput } = await debug('alone.zip', '--duration=0', ...asRoot);
  t.equal(code, 0, errorOutput);
  const files = take('alone.zip');
  t.ok(files['member-0/settings.json']);
  t.match(files['diagnose.txt'], /quorum/);
  for (const id of [1, 2]) {
    for (const text of [files['missing.txt'], errorOutput])
      t.match(text, `${endpoints[id]}: everything`);
  }
  await cluster.stop(0);
});

t.test(
  'members of kvorum etcd are reached at their client URLs, and keep their tokens',
  async (t) => {
    const etcd = await createCluster(t, { size: 2 });
    const clients = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    const peers = etcd.endpoints.map((each) => `http://${each}`);
    const start = async (id: number): Promise<void> => {
      const node = await etcd.startWith(id, [
        ...['etcd', `--name=m${id}`, `--initial-cluster=m0=${peers[0]},m1=${peers[1]}`],
        ...[`--listen-peer-urls=${peers[id]}`, `--initial-advertise-peer-urls=${peers[id]}`],
        ...[`--listen-client-urls=${clients[id]}`, `--advertise-client-urls=${clients[id]}`],
        ...['--initial-cluster-token=secret-token', '--discovery-proxy=http://u:secret-word@proxy'],
        '--log-outputs=stdout',
      ]);
      await node.logged('ready to serve client requests');
    };
    await Promise.all([0, 1].map(start));
    const { errorOutput } = await debug(
      'etcd.zip',
      '--duration=100ms',
      `--endpoints=${clients[0]}`,
    );
    t.notMatch(errorOutput, 'Missing');
    const files = take('etcd.zip');
    t.equal(Object.keys(files).filter((name) => name.endsWith('/node.cpuprofile')).length, 2);
    t.match(Object.values(files).join(), 'discovery-proxy=http://proxy is ignored');
    t.notMatch(Object.values(files).join(), 'secret-');
  },
);
