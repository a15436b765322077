/** `kvorum fence` on real processes: all members and protocols, restarts, restores, downgrades. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ErrorCode, PROTOCOL_VERSION } from '../../include/rpc.ts';
import { createCluster, runCommand, startCluster } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { nextPoll, until } from '../support/wait.ts';

t.setTimeout(300_000);

const READ_ONLY = { code: ErrorCode.ReadOnlyCopy };

function runAt(endpoint: string | undefined, line: string) {
  return runCommand([...line.split(' '), `--endpoints=${endpoint}`, '--command-timeout=60s']);
}

t.test('a fence holds on every member and in every protocol, also after a restart', async (t) => {
  const ports = await freePorts(3);
  const attributes = Object.fromEntries(ports.map((port, id) => [id, `client=${port}`]));
  const cluster = await startCluster(t, { attributes });
  await cluster.untilVersion([0, 1, 2], PROTOCOL_VERSION);
  const follower = `127.0.0.1:${ports[((await cluster.leader()).nodeId + 1) % 3]}`;
  const client = cluster.client(undefined, 60_000);
  const { id: lease } = await client.grantLease(15);
  const { revision } = await client.put('leased', '1', { lease });
  await client.v2.put('/brief', '1', { ttlSeconds: 15 });
  const output = `The cluster is fenced at revision ${revision}.\n`;
  t.match(await runAt(follower, 'fence enable'), { code: 0, output });

  for (const id of [0, 1, 2]) await cluster.kill(id);
  await Promise.all([0, 1, 2].map((id) => cluster.start(id)));
  await t.rejects(client.put('a', '1'), READ_ONLY);
  await t.rejects(client.revokeLease(lease), READ_ONLY);
  await t.rejects(client.addRole('new'), READ_ONLY);
  for (const line of ['quota set app/ --keys 10', `compaction ${revision}`, 'v2 rm /brief'])
    t.match(await runAt(follower, line), { errorOutput: 'is fenced' }, line);
  for (const port of ports) {
    const send = (method: string, path: string, body: string) => async () => {
      const sent = fetch(`http://127.0.0.1:${port}${path}`, { method, body });
      return (await (await sent.catch(() => undefined))?.text())?.includes('is fenced');
    };
    await until(send('POST', '/v3/kv/put', '{"key":"YQ=="}'), { pause: nextPoll });
    await until(send('PUT', '/v2/keys/a', 'value=1'), { pause: nextPoll });
    t.equal((await fetch(`http://127.0.0.1:${port}/v2/keys/a`, { method: 'PUT' })).status, 403);
  }
  t.match(await runAt(follower, 'status'), { code: 0, output: 'This cluster is fenced' });
  t.match(await runAt(follower, 'status -w json'), { output: '"isFenced":true' });
  t.match(await runAt(follower, 'downgrade enable 0.11'), { code: 0 });
  await t.rejects(client.put('a', '1'), /is fenced/, 'also in a downgrade');
  t.match(await runAt(follower, 'downgrade cancel'), { code: 0 });

  // Another cluster shows when a longer TTL has passed.
  const other = (await startCluster(t, { size: 1 })).client();
  await other.put('leased', '1', { lease: (await other.grantLease(16)).id });
  await until(async () => (await other.get('leased')) === undefined, { pause: nextPoll });
  t.match(await client.keepAliveLease(lease), { ttlSeconds: 15, revision });
  const hasV2Key = async () => (await client.v2.get('/')).events[0]?.node.nodes?.length === 1;
  t.ok(await hasV2Key());

  t.match(await runAt(follower, 'fence disable'), { code: 0 });
  await t.resolves(client.put('a', '1'));
  t.ok((await hasV2Key()) && (await client.get('leased')), 'the fence used up neither TTL');
  const isOver = async () => !(await hasV2Key()) && !(await client.get('leased'));
  await until(isOver, { pause: nextPoll });
  t.match(await runAt(follower, 'downgrade enable 0.11'), { code: 0 });
  t.match(await runAt(follower, 'fence enable'), { code: 0 }, '0.11 has the fence too');
});

t.test('the snapshot and the backup of a fenced cluster give a writable one', async (t) => {
  const [target, file] = [temporaryDirectory(t), join(temporaryDirectory(t), 'snapshot')];
  const source = await startCluster(t, { size: 1, flags: [`--backup-target=${target}`] });
  await source.untilVersion([0], PROTOCOL_VERSION);
  const lines = ['backup wait', 'put a kept', 'fence enable', 'put a rejected', 'backup wait'];
  for (const line of [...lines, `snapshot save ${file}`]) await runAt(source.endpoints[0], line);
  for (const line of [`snapshot restore ${file}`, `backup restore ${target}`]) {
    const cluster = await createCluster(t, { size: 1 });
    await runCommand(`${line} --id 0 --data-dir node-0`.split(' '), { cwd: cluster.directory });
    await cluster.start(0);
    const { prevKv } = await cluster.client().put('a', 'new', { prevKv: true });
    t.equal(`${prevKv?.value}`, 'kept', line);
  }
});

t.test('a fenced member refuses a root password, and stays fenced when forced', async (t) => {
  const cluster = await startCluster(t, { size: 1 });
  await cluster.untilVersion([0], PROTOCOL_VERSION);
  for (const line of ['put a 1', 'fence enable']) await runAt(cluster.endpoints[0], line);
  await cluster.stop(0);
  writeFileSync(join(cluster.directory, 'password'), 'secret');
  const serve = ['serve', '--id=0', '--data-dir=node-0', '--root-password-file=password'];
  const { errorOutput } = await runCommand(serve, { cwd: cluster.directory });
  t.match(errorOutput, /cannot change a fenced cluster.*kvorum fence disable/s);
  await cluster.start(0, ['--force-new-cluster']);
  await t.rejects(cluster.client().put('a', '2'), READ_ONLY);
});

t.test('only root can raise or lift a fence, and users log in behind it', async (t) => {
  const cluster = await startCluster(t, { size: 1, flags: ['--bcrypt-cost=4'] });
  await cluster.untilVersion([0], PROTOCOL_VERSION);
  const run = (line: string) => runAt(cluster.endpoints[0], line);
  const users = ['user add root:secret', 'user grant-role root root', 'user add app:secret'];
  for (const line of [...users, 'auth enable']) await run(line);
  for (const line of ['fence enable', 'fence disable']) {
    t.match(await run(`${line} --user=app:secret`), { code: 1, errorOutput: 'permission denied' });
    t.match(await run(`${line} --user=root:secret`), { code: 0 });
  }
});
