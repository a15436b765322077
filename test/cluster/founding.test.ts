/** What empty and automatically restored members wait for before they begin a cluster. */

import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { ProcessCluster, runCommand } from '../support/cluster/processes.ts';
import { urlFlags } from '../support/conformance/servers.ts';
import { freePorts } from '../support/free-ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

t.setTimeout(600_000);

const ALL = [0, 1, 2];
const HOSTS = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
const ONE_HOST = ['127.0.0.1', 'localhost', '127.0.0.1'];
const BACKUPS = ['--backup-target=backups', '--backup-interval=200ms'];

async function createSite(t: Test, hosts: readonly string[], flags: readonly string[] = []) {
  const directory = temporaryDirectory(t);
  const ports = await freePorts(2 * hosts.length);
  const clientPorts = ports.slice(hosts.length);
  const endpoints = hosts.map((host, id) => `${host}:${ports[id]}`);
  const lines = endpoints.map((endpoint, id) => `${id} ${endpoint} client=${clientPorts[id]}\n`);
  writeFileSync(join(directory, 'nodes.conf'), lines.join(''));
  mkdirSync(join(directory, 'backups'));
  const cluster = new ProcessCluster(directory, endpoints, flags);
  t.teardown(() => cluster.close());
  const path = (name: string): string => join(directory, name);
  const clientUrl = (id: number): string => `http://${hosts[id]}:${clientPorts[id]}`;
  const start = (...ids: number[]) => Promise.all(ids.map((id) => cluster.start(id)));
  const wipe = async (...ids: number[]): Promise<void> => {
    for (const id of ids) await cluster.kill(id);
    for (const id of ids) rmSync(path(`node-${id}`), { recursive: true });
  };
  /** Waits until a member logs that it awaits only the last one. */
  const untilAwaitsLast = async (id: number): Promise<void> => {
    const text = `without an answer from node 2 (${endpoints[2]}),`;
    const read = async () => cluster.node(id).output;
    await cluster.poll(id, read, (output) => output.includes(text));
  };
  const put = (value: string, ids = ALL) => cluster.client(ids, 60_000).put('k', value);
  const backUp = async (): Promise<void> => {
    const flags = [`--endpoints=${endpoints}`, '--command-timeout=60s'];
    t.match(await runCommand(['backup', 'wait', ...flags]), { code: 0 });
  };
  const get = async (id: number): Promise<string> => {
    const flags = [`--endpoints=${endpoints[id]}`, '--command-timeout=60s', '--print-value-only'];
    return (await runCommand(['get', 'k', ...flags])).output.trim();
  };
  return { cluster, path, clientUrl, start, wipe, untilAwaitsLast, put, backUp, get };
}

t.test('empty members on several hosts wait for the last one, and name it', async (t) => {
  const { cluster, clientUrl, start, untilAwaitsLast, put, get } = await createSite(t, HOSTS);
  await start(0, 1);
  for (const id of [0, 1]) await untilAwaitsLast(id);
  const last = `node 2 (${cluster.endpoints[2]})`;
  const status = await runCommand(['status', `--endpoints=${cluster.endpoints[0]}`]);
  t.match(status.errorOutput, `bootstraps no cluster without an answer from ${last}`);
  await cluster.node(0).logged('gateway started');
  const ready = await fetch(`${clientUrl(0)}/readyz/linearizable_read`);
  t.equal(ready.status, 503);
  // The health checks need no login, so they name no address.
  t.equal(await ready.text(), '[-]linearizable_read failed: etcdserver: no leader\n\n');

  await cluster.kill(1);
  await start(1);
  await untilAwaitsLast(1);
  await start(2);
  await put('first');
  t.equal(await get(2), 'first');
});

for (const [name, hosts, flags] of [
  ['serves no empty store', HOSTS, []],
  ['serves no backup, even on one host,', ONE_HOST, [...BACKUPS, '--backup-auto-restore']],
] as const) {
  t.test(`a wiped pair ${name} while the survivor is down`, async (t) => {
    const { cluster, start, wipe, untilAwaitsLast, put, backUp } = await createSite(
      t,
      hosts,
      flags,
    );
    await start(...ALL);
    await put('old');
    if (flags.length > 0) await backUp();
    await cluster.client([2], 60_000).get('k');
    await cluster.stop(2);
    await wipe(0, 1);
    await start(0, 1);
    for (const id of [0, 1]) await untilAwaitsLast(id);
    await t.rejects(cluster.client([0, 1], 1_000).get('k'));

    await start(2);
    for (const id of [0, 1]) await cluster.node(id).logged('waiting for readmission');
  });
}

t.test('a member with an earlier automatic restore blocks no later one', async (t) => {
  const site = await createSite(t, HOSTS, [...BACKUPS, '--backup-auto-restore']);
  const { cluster, path, start, wipe, put, backUp, get } = site;
  await start(...ALL);
  await put('earlier');
  await backUp();
  for (const id of ALL) await cluster.stop(id);
  cpSync(path('backups'), path('earlier'), { recursive: true });
  await start(...ALL);
  await put('later');
  await backUp();
  await wipe(...ALL);
  await cluster.start(2, ['--backup-target=earlier']);
  await cluster.stop(2);

  await start(0, 1);
  await site.untilAwaitsLast(0);
  await start(2);
  t.equal(await get(0), 'later');
});

t.test('a majority founds a cluster if all members share a host', async (t) => {
  const { start, put } = await createSite(t, ONE_HOST);
  await start(0, 1);
  await t.resolves(put('first', [0, 1]));
});

t.test('members of `kvorum etcd` wait for the last one too', async (t) => {
  const { cluster, clientUrl, untilAwaitsLast } = await createSite(t, HOSTS);
  const peers = cluster.endpoints.map((endpoint) => `http://${endpoint}`);
  const list = `--initial-cluster=${peers.map((url, id) => `m${id}=${url}`)}`;
  const start = (id: number) => {
    const own = [`--name=m${id}`, '--log-outputs=stdout', ...urlFlags(clientUrl(id), peers[id]!)];
    return cluster.startWith(id, ['etcd', list, ...own]);
  };
  for (const id of [0, 1]) await start(id);
  for (const id of [0, 1]) await untilAwaitsLast(id);
  await start(2);
  await t.resolves(cluster.node(0).logged('configuration'));
});

for (const [state, reason] of [
  ['is a file', /cannot be read/],
  ['does not exist', /cannot be read.*mount its disk.*: mkdir -p \S*backups$/],
] as const) {
  t.test(`an empty member founds nothing while its backup target ${state}`, async (t) => {
    const { cluster, path, start, put } = await createSite(t, ['127.0.0.1'], BACKUPS);
    rmSync(path('backups'), { recursive: true });
    if (state === 'is a file') writeFileSync(path('backups'), 'no directory');
    await start(0);
    t.match(await cluster.node(0).logged('not founding a new cluster'), {
      reason,
      remedy: /--backup-allow-new-cluster/,
    });
    await t.rejects(cluster.client([0], 1_000).put('k', 'empty'));
    rmSync(path('backups'), { force: true });
    mkdirSync(path('backups'));
    await t.resolves(put('first', [0]));
  });
}
