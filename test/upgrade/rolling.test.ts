/** A rolling upgrade from the real code of the previous release, while its own client writes. */

import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { Client } from '../../include/client.ts';
import { PROTOCOL_VERSION } from '../../include/rpc.ts';
import { findLost, startLoad } from '../support/cluster/load.ts';
import { createCluster, type ProcessCluster, runCommand } from '../support/cluster/processes.ts';
import { ROOT_LOGIN } from '../support/released/contents.ts';
import { PREVIOUS, RELEASES } from '../support/released/releases.ts';
import { needsHistory, unpackRelease } from '../support/upgrade/releases.ts';

const IDS = [0, 1, 2];

/** The request timeout. It only bounds a hang and is not a speed target. */
const REQUEST_MS = 120_000;

const CA_FILE = 'certs/ca.crt';

t.setTimeout(900_000);

/** Issues certificates for mutual TLS. Returns the options of a client and the flags of a node. */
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

async function upgrade(t: Test): Promise<void> {
  const { program, library } = await unpackRelease(PREVIOUS);
  const cluster = await createCluster(t);
  const { options, flagsOf } = await secure(cluster, program);
  cluster.clientOptions = options;
  await Promise.all(IDS.map((id) => cluster.start(id, flagsOf(id), {}, program)));
  const { connect } = await import(library);
  const old: Client = connect({
    endpoints: cluster.endpoints,
    requestTimeoutMs: REQUEST_MS,
    ...options,
  });
  t.teardown(() => old.close());
  await cluster.untilVersion(IDS, RELEASES[PREVIOUS].protocolVersion);
  await old.addUser(ROOT_LOGIN.user, { password: ROOT_LOGIN.password });
  await old.grantRole(ROOT_LOGIN.user, 'root');
  await old.enableAuth();
  const { clusterId } = await old.status();
  const { id: lease } = await old.grantLease(900);
  await old.put('leased', '1', { lease });
  const watcher = old.watch('member/', { prefix: true });
  await watcher.created;

  const load = startLoad([old], 2);
  for (const id of IDS) {
    await cluster.untilVersion(IDS, RELEASES[PREVIOUS].protocolVersion);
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

t.test(`a ${PREVIOUS} cluster is upgraded under load and loses nothing`, needsHistory(), upgrade);
