/** Once kvorum has a data directory, neither etcd nor a copy job gets old data from it. */

import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, realpathSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { Child } from '../../support/child.ts';
import { runCommand } from '../../support/cluster/processes.ts';
import { startAsEtcd, startEtcdProcess, urlFlags } from '../../support/conformance/servers.ts';
import { freePorts } from '../../support/free-ports.ts';
import { COMMAND } from '../../support/program.ts';
import { findProgram, needs, needsAll } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

t.setTimeout(240_000);

const post = async (endpoint: string, path: string, body: object): Promise<string> =>
  (
    await fetch(`http://${endpoint}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
  ).text();
const put = (endpoint: string, value: string) =>
  post(endpoint, 'kv/put', { key: btoa('k'), value: btoa(value) });
const get = async (endpoint: string): Promise<string> =>
  atob(JSON.parse(await post(endpoint, 'kv/range', { key: btoa('k') })).kvs[0].value);

async function freeUrlFlags(): Promise<string[]> {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  return [...urlFlags(client!, peer!), `--initial-cluster=default=${peer}`];
}

function createSite(t: Test, hasWalDir = false) {
  const directory = temporaryDirectory(t);
  const own = hasWalDir ? [`--wal-dir=${join(directory, 'wal')}`] : [];
  const flags = [`--data-dir=${join(directory, 'data')}`, ...own];
  const path = (name: string): string => join(directory, 'data', 'member', name);
  const runEtcd = async (value: string): Promise<void> => {
    const { endpoint, child } = await startEtcdProcess(t, flags);
    await put(endpoint, value);
    await child.stop('SIGTERM');
  };
  const startKvorum = () => startAsEtcd(t, directory, own);
  const checkShutOut = async (): Promise<void> => {
    t.throws(() => readFileSync(path('snap/db')), { code: 'ENOTDIR' });
    const etcd = new Child(['etcd', ...flags, ...(await freeUrlFlags())]).endWith(t);
    t.match(await etcd.outcome(), { code: 1, errorOutput: /member\/snap/ });
  };
  return { directory, flags, path, runEtcd, startKvorum, checkShutOut };
}

for (const hasWalDir of [false, true]) {
  const name = `a takeover ${hasWalDir ? 'with' : 'without'} --wal-dir`;
  t.test(`${name} shuts etcd out, and keeps its files`, needs('etcd'), async (t) => {
    const { directory, flags, path, runEtcd, startKvorum, checkShutOut } = createSite(t, hasWalDir);
    await runEtcd('old');
    const database = readFileSync(path('snap/db'));
    const walDir = hasWalDir ? join(directory, 'wal') : path('wal');
    const readWal = () =>
      readdirSync(walDir)
        .filter((name) => name !== 'kvorum-wal')
        .map((name) => [name, hash('sha1', readFileSync(join(walDir, name)))]);
    const wal = readWal();
    const first = await startKvorum();
    await put(first.endpoint, 'new');
    await first.node.stop('SIGKILL');
    await checkShutOut();
    t.ok(readFileSync(path('snap.etcd/db')).equals(database));
    const second = await startKvorum();
    t.equal(await get(second.endpoint), 'new');
    await second.node.stop('SIGTERM');
    t.strictSame(readWal(), wal);
    t.equal(realpathSync(path('kvorum/wal')).startsWith(walDir), hasWalDir);

    rmSync(path('kvorum'), { recursive: true });
    if (hasWalDir) {
      const unpaired = await runCommand(['etcd', ...flags, ...(await freeUrlFlags())]);
      t.match(unpaired, { code: 1, errorOutput: /belongs to another data directory/ });
      rmSync(join(walDir, 'kvorum-wal/owner'));
    }
    const lost = await runCommand(['etcd', ...flags, ...(await freeUrlFlags())]);
    t.match(lost, { code: 1, errorOutput: /has taken over .* but .*kvorum is missing/ });
    rmSync(path('snap'));
    renameSync(path('snap.etcd'), path('snap'));
    t.equal(await get((await startEtcdProcess(t, flags)).endpoint), 'old', 'the way back');
  });
}

t.test('a start completes what 0.9 or a crash has left', needs('etcd'), async (t) => {
  const { path, runEtcd, startKvorum, checkShutOut } = createSite(t);
  await runEtcd('old');
  await (await startKvorum()).node.stop('SIGTERM');
  for (const isMoved of [true, false]) {
    rmSync(path('snap'));
    if (!isMoved) renameSync(path('snap.etcd'), path('snap'));
    if (!isMoved) mkdirSync(path('snap.etcd'));
    await (await startKvorum()).node.stop('SIGTERM');
    await checkShutOut();
  }
  t.strictSame(readdirSync(path('snap.etcd-2')), ['db']);
});

t.test('etcd starts on no directory that kvorum has made', needs('etcd'), async (t) => {
  const { directory, flags, path, startKvorum, checkShutOut } = createSite(t);
  const { endpoint, node } = await startKvorum();
  const file = join(directory, 'saved');
  await put(endpoint, 'new');
  t.match(await runCommand(['snapshot', 'save', file, `--endpoints=${endpoint}`]), { code: 0 });
  await node.stop('SIGTERM');
  await checkShutOut();

  rmSync(path(''), { recursive: true });
  t.match(await runCommand(['etcdutl', 'snapshot', 'restore', file, ...flags]), { code: 0 });
  await checkShutOut();
});

const UNSHARE = ['--map-root-user', '--pid', '--kill-child', '--mount-proc'];
const needsContainer = needsAll({
  etcd: findProgram('etcd') !== undefined,
  'user and PID namespaces (unshare)': spawnSync('unshare', [...UNSHARE, 'true']).status === 0,
});

/** Starts `kvorum etcd` in its own PID and mount namespaces, after the shell has run `setUp`. */
async function startContained(t: Test, flags: readonly string[], setUp = 'true'): Promise<Child> {
  const line = [...COMMAND, 'etcd', '--log-outputs=stdout', ...flags, ...(await freeUrlFlags())];
  const shell = ['sh', '-c', `${setUp} && exec "$@"`, 'sh'];
  return new Child(['unshare', ...UNSHARE, ...shell, ...line]).endWith(t);
}

t.test('an etcd that runs in another container is not taken over', needsContainer, async (t) => {
  for (const hasWalDir of [false, true]) {
    const { flags, path } = createSite(t, hasWalDir);
    await startEtcdProcess(t, flags);
    const errorOutput = /etcd is running .* holds .*\.wal: stop it first/;
    t.match(await (await startContained(t, flags)).outcome(), { code: 1, errorOutput });
    t.notOk(readdirSync(path('')).includes('kvorum'));
  }
});

t.test('in a mount point the database is moved aside, or not at all', needsContainer, async (t) => {
  const { flags, path, runEtcd } = createSite(t);
  await runEtcd('old');
  const database = readFileSync(path('snap/db'));
  const mount = `mount --bind ${path('snap')} ${path('snap')}`;
  const readOnly = await startContained(t, flags, `${mount} -o ro`);
  t.match(await readOnly.outcome(), { code: 1, errorOutput: /cannot move .*snap\/db aside/ });

  for (const _ of ['takeover', 'restart']) {
    const node = await startContained(t, flags, mount);
    await node.printed('gateway started');
    await node.stop('SIGKILL');
  }
  t.strictSame(readdirSync(path('snap')), ['db', 'db.etcd']);
  t.ok(readFileSync(path('snap/db.etcd')).equals(database));
  t.throws(() => readFileSync(path('snap/db')), { code: 'ENOENT' });
  const etcd = new Child(['etcd', ...flags, ...(await freeUrlFlags())]).endWith(t);
  t.match(await etcd.outcome(), { code: /^[1-9]/, errorOutput: /snap\/db/ });

  rmSync(path('kvorum'), { recursive: true });
  renameSync(path('snap/db.etcd'), path('snap/db'));
  t.equal(await get((await startEtcdProcess(t, flags)).endpoint), 'old', 'the way back');
});

t.test('data with a CORRUPT alarm is not taken over', needs('etcd'), async (t) => {
  const { flags, path } = createSite(t);
  const { endpoint, child } = await startEtcdProcess(t, flags);
  await post(endpoint, 'maintenance/alarm', { action: 'ACTIVATE', memberID: 1, alarm: 'CORRUPT' });
  await child.stop('SIGTERM');
  const refused = await runCommand(['etcd', ...flags, ...(await freeUrlFlags())]);
  t.match(refused, { code: 1, errorOutput: /active CORRUPT alarm.*etcdctl alarm disarm/ });
  t.strictSame(readdirSync(path('')), ['snap', 'wal']);
});
