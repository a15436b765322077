/** Rolling upgrades from the real code of each earlier release, while its own client writes. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { Client } from '../../include/client.ts';
import { ErrorCode, PROTOCOL_VERSION } from '../../include/rpc.ts';
import { findLost, startLoad } from '../support/cluster/load.ts';
import { createCluster, type ProcessCluster, runCommand } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';
import { ROOT_LOGIN } from '../support/released/contents.ts';
import { RELEASE_NAMES, RELEASES, type ReleaseName } from '../support/released/releases.ts';
import { needsHistory, unpackRelease } from '../support/upgrade/releases.ts';
import { until } from '../support/wait.ts';

const IDS = [0, 1, 2];

/** The request timeout. It only bounds a hang and is not a speed target. */
const REQUEST_MS = 120_000;

const CA_FILE = 'certs/ca.crt';

t.setTimeout(900_000);

/** Releases are upgraded with mutual TLS and authentication, which 0.1 does not have. */
async function secure(cluster: ProcessCluster, program: string) {
  for (const line of ['init', 'issue', 'issue --client admin']) {
    await runCommand(['cert', ...line.split(' ')], { cwd: cluster.directory, program });
  }
  const at = (file: string): string => join(cluster.directory, file);
  const tls = {
    trustedCaFile: at(CA_FILE),
    certFile: at('certs/admin.crt'),
    keyFile: at('certs/admin.key'),
  };
  const flagsOf = (id: number): string[] => [
    `--cert-file=certs/node-${id}.crt`,
    `--key-file=certs/node-${id}.key`,
    `--trusted-ca-file=${CA_FILE}`,
    '--client-cert-auth',
  ];
  return { options: { tls, ...ROOT_LOGIN }, flagsOf };
}

async function upgradeFrom(t: Test, release: ReleaseName): Promise<void> {
  const { program, library } = await unpackRelease(release);
  const cluster = await createCluster(t);
  const isSecure = release !== '0.1';
  const { options, flagsOf } = isSecure
    ? await secure(cluster, program)
    : { options: {}, flagsOf: () => [] };
  cluster.clientOptions = options;
  await Promise.all(IDS.map((id) => cluster.start(id, flagsOf(id), {}, program)));
  const { connect } = await import(library);
  const old: Client = connect({
    endpoints: cluster.endpoints,
    requestTimeoutMs: REQUEST_MS,
    ...options,
  });
  t.teardown(() => old.close());
  await cluster.untilVersion(IDS, RELEASES[release].protocolVersion);
  if (isSecure) {
    await old.addUser(ROOT_LOGIN.user, { password: ROOT_LOGIN.password });
    await old.grantRole(ROOT_LOGIN.user, 'root');
    await old.enableAuth();
  }
  const { clusterId } = await old.status();
  const { id: lease } = await old.grantLease(900);
  await old.put('leased', '1', { lease });
  const watcher = old.watch('member/', { prefix: true });
  await watcher.created;

  const load = startLoad([old], 2);
  for (const id of IDS) {
    await cluster.untilVersion(IDS, RELEASES[release].protocolVersion);
    t.match(await cluster.stop(id), { code: 0 });
    await cluster.start(id, flagsOf(id));
    await old.put(`member/${id}`, 'upgraded');
    await load.nextAcknowledgement();
  }
  await cluster.untilVersion(IDS, PROTOCOL_VERSION);
  await load.nextAcknowledgement();
  await load.stop();
  t.strictSame(load.failures, [], 'no write failed');

  const seen: string[] = [];
  for await (const { events } of watcher) {
    if (seen.push(...events.map(({ kv }) => String(kv.key))) >= IDS.length) break;
  }
  t.strictSame(seen, ['member/0', 'member/1', 'member/2'], 'the watch saw each write once');
  const hashes = new Set<number>();
  for (const id of IDS) {
    const client = cluster.client([id], REQUEST_MS);
    t.strictSame(await findLost(client, load), [], `member ${id} has every acknowledged write`);
    t.equal((await client.get('leased'))?.lease, lease);
    t.equal((await client.status()).clusterId, clusterId, 'clients see the same cluster id');
    hashes.add((await client.hashKv({ endpoint: cluster.endpoints[id]! })).hash);
  }
  t.equal(hashes.size, 1, 'all members have the same history');
}

for (const release of RELEASE_NAMES) {
  t.test(`a ${release} cluster is upgraded under load and loses nothing`, needsHistory(), (t) =>
    upgradeFrom(t, release),
  );
}

t.test(
  'while a member of 0.1 leads, newer requests get the documented error',
  needsHistory(),
  async (t) => {
    const { program } = await unpackRelease('0.1');
    const [port] = await freePorts(1);
    const cluster = await createCluster(t, { size: 2, attributes: { 0: `client=${port}` } });
    const [node] = await Promise.all([cluster.start(0), cluster.start(1, [], {}, program)]);
    await node.logged('gateway started');
    const client = cluster.client(undefined, REQUEST_MS);
    await until(async () => (await cluster.leader()).nodeId === 1, {
      pause: () => client.moveLeader(1),
    });

    const documented = /some members do not know this yet/;
    const tooOld = { code: ErrorCode.ClusterTooOld, message: documented };
    await t.rejects(client.addUser('x', { password: 'y' }), tooOld);
    await t.rejects(client.v2.put('/a', '1'), tooOld);
    await t.rejects(cluster.client([1]).users(), tooOld);
    const { errorOutput } = await runCommand(['--endpoints', node.endpoint, 'user', 'add', 'x:y']);
    t.match(errorOutput, documented);
    const init = { method: 'POST', body: '{"name":"r"}' };
    const response = await fetch(`http://127.0.0.1:${port}/v3/auth/role/add`, init);
    t.match(await response.text(), documented);

    const cwd = cluster.directory;
    await runCommand(['--endpoints', node.endpoint, 'snapshot', 'save', 'backup'], { cwd });
    t.equal(readFileSync(join(cwd, 'backup')).readUInt32BE(8), 1, 'its backup has the old format');
    const restore = ['snapshot', 'restore', 'backup', '--id=0', '--data-dir=restored'];
    t.match(await runCommand(restore, { cwd, program }), { code: 0 }, 'which 0.1 restores');
  },
);
