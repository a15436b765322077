/** Once kvorum has a data directory, neither etcd nor a copy job gets old data from it. */

import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { Bucket } from '../../../src/etcd/database/database.ts';
import { encodeLease } from '../../../src/etcd/database/encode.ts';
import { Child } from '../../support/child.ts';
import { runCommand } from '../../support/cluster/processes.ts';
import { etcdctl } from '../../support/conformance/etcdctl.ts';
import { startAsEtcd, startEtcdProcess, urlFlags } from '../../support/conformance/servers.ts';
import { databaseOf } from '../../support/etcd/memory-source.ts';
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

function segmentsIn(walDir: string): string[] {
  return readdirSync(walDir).filter((name) => /^[0-9a-f-]{33}\.wal$/.test(name));
}

/** Takes that step of the undo, which also leaves the WAL as a takeover by 0.11 does. */
function moveWalBack(walDir: string): void {
  const aside = join(walDir, 'etcd.wal');
  for (const name of readdirSync(aside)) renameSync(join(aside, name), join(walDir, name));
  rmdirSync(aside);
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
    const readWal = (from: string) =>
      segmentsIn(from).map((name) => [name, hash('sha1', readFileSync(join(from, name)))]);
    const wal = readWal(walDir);
    const first = await startKvorum();
    await put(first.endpoint, 'new');
    await first.node.stop('SIGKILL');
    await checkShutOut();
    t.ok(readFileSync(path('snap.etcd/db')).equals(database));
    const second = await startKvorum();
    t.equal(await get(second.endpoint), 'new');
    await second.node.stop('SIGTERM');
    t.strictSame([readWal(walDir), readWal(join(walDir, 'etcd.wal'))], [[], wal]);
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
    const early = new Child(['etcd', ...flags, ...(await freeUrlFlags())]).endWith(t);
    t.match(await early.outcome(), { code: /^[1-9]/ }, 'etcd does not start without its WAL');
    moveWalBack(walDir);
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
  const walDir = join(directory, 'new/wal');
  const restore = ['etcdutl', 'snapshot', 'restore', file, ...flags, `--wal-dir=${walDir}`];
  t.match(await runCommand(restore), { code: 0 });
  t.ok(existsSync(walDir), "a runbook's chown finds the WAL directory");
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
  moveWalBack(path('wal'));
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

t.test("etcd's old WAL is never replayed over a restore", needs('etcd', 'etcdctl'), async (t) => {
  const { directory, flags, path, runEtcd, startKvorum } = createSite(t, true);
  const [walDir, file] = [join(directory, 'wal'), join(directory, 'saved')];
  await runEtcd('old');
  await (await startKvorum()).node.stop('SIGTERM');
  moveWalBack(walDir);
  const { endpoint, node } = await startKvorum();
  t.strictSame(segmentsIn(walDir), [], 'a start completes a takeover by 0.11');
  await put(endpoint, 'saved');
  await etcdctl(endpoint, ['snapshot', 'save', file]);
  await node.stop('SIGTERM');

  moveWalBack(walDir);
  rmSync(join(walDir, 'kvorum-wal/owner'));
  const restore = async (...more: string[]): Promise<void> => {
    rmSync(join(directory, 'data'), { recursive: true });
    await etcdctl('', ['snapshot', 'restore', file, flags[0]!, ...more]);
  };
  await restore(`--wal-dir=${join(directory, 'elsewhere')}`);
  const refused = await runCommand(['etcd', ...flags, ...(await freeUrlFlags())]);
  t.match(refused, { code: 1, errorOutput: /may be from before a takeover.*kvorum etcdutl/ });
  await restore();
  const ambiguous = await runCommand(['etcd', ...flags, ...(await freeUrlFlags())]);
  t.match(ambiguous, { code: 1, errorOutput: /both .* hold a WAL of etcd: move the files/ });
  for (const name of segmentsIn(walDir)) rmSync(join(walDir, name));
  t.equal(await get((await startKvorum()).endpoint), 'saved');
  t.ok(existsSync(path('wal/etcd.wal')));
});

t.test("another etcd's WAL in --wal-dir stays in place", needs('etcd'), async (t) => {
  const { directory, runEtcd } = createSite(t, true);
  const walDir = join(directory, 'wal');
  await runEtcd('old');
  const segments = segmentsIn(walDir);
  const other = temporaryDirectory(t);
  await (await startAsEtcd(t, other)).node.stop('SIGTERM');
  for (const _ of ["the move of kvorum's WAL", 'a restart']) {
    await (await startAsEtcd(t, other, [`--wal-dir=${walDir}`])).node.stop('SIGTERM');
  }
  t.strictSame(segmentsIn(walDir), segments);
});

t.test('a takeover that cannot work changes nothing', needs('etcd'), async (t) => {
  const { flags, path } = createSite(t);
  const { endpoint, child } = await startEtcdProcess(t, flags);
  await put(endpoint, 'v'.repeat(1_000_000));
  await child.stop('SIGTERM');
  const [client, peer] = await freePorts(2);
  const [clientUrl, peerUrl] = [client, peer].map((port) => `http://127.0.0.1:${port}`);
  const line = ['etcd', ...flags, ...urlFlags(clientUrl!, peerUrl!)];
  const checkRefused = async (more: string[], errorOutput: RegExp): Promise<void> => {
    t.match(await runCommand([...line, ...more]), { code: 1, errorOutput });
    t.strictSame(readdirSync(path('')), ['snap', 'wal']);
    t.equal(segmentsIn(path('wal')).length, 1);
  };
  await checkRefused(
    ['--quota-backend-bytes=1048576'],
    /not taken over.*--quota-backend-bytes \d+/,
  );
  const occupant = createServer().listen(peer, '127.0.0.1');
  await once(occupant, 'listening');
  t.teardown(() => occupant.close());
  await checkRefused([], new RegExp(`${peer}.*in use|in use.*${peer}`));
});

t.test(
  'more leases than fit into memory are not taken over',
  needs('etcd', 'etcdctl'),
  async (t) => {
    const { directory, flags, path, runEtcd } = createSite(t);
    const leases = Array.from({ length: 100_000 }, (_, slot): [Buffer, Buffer] => {
      const [id, key] = [BigInt(slot + 1), Buffer.alloc(8)];
      key.writeBigUInt64BE(id);
      return [key, encodeLease({ id, ttlSeconds: 600, remainingSeconds: 0 })];
    });
    const file = join(directory, 'saved');
    writeFileSync(file, databaseOf({ [Bucket.Lease]: leases }));
    await etcdctl('', ['snapshot', 'restore', file, '--skip-hash-check', ...flags]);
    // A restore that etcd has not run on is never refused.
    await runEtcd('v');
    const line = ['etcd', ...flags, ...(await freeUrlFlags()), '--memory-limit-bytes=402653184'];
    t.match(await runCommand(line), {
      code: 1,
      errorOutput: /100000 leases.*--memory-limit-bytes/,
    });
    t.notOk(existsSync(path('kvorum')));
  },
);

t.test(
  "v2 keys survive etcd's restore, but no stay on etcd",
  needs('etcd', 'etcdctl'),
  async (t) => {
    const { directory, flags } = createSite(t);
    const start = () => startAsEtcd(t, directory, ['--enable-v2']);
    const [back, forth] = [join(directory, 'back'), join(directory, 'forth')];
    const restore = async (file: string): Promise<void> => {
      rmSync(join(directory, 'data'), { recursive: true });
      await etcdctl('', ['snapshot', 'restore', file, ...flags]);
    };
    const statusAfter = async (file: string): Promise<number> => {
      await restore(file);
      const { endpoint, node } = await start();
      const { status } = await fetch(`http://${endpoint}/v2/keys/leader`);
      await node.stop('SIGTERM');
      return status;
    };
    const first = await start();
    await fetch(`http://${first.endpoint}/v2/keys/leader?value=old`, { method: 'PUT' });
    await etcdctl(first.endpoint, ['snapshot', 'save', back]);
    await first.node.stop('SIGTERM');
    t.equal(await statusAfter(back), 200);

    await restore(back);
    const { endpoint, child } = await startEtcdProcess(t, flags);
    await etcdctl(endpoint, ['snapshot', 'save', forth]);
    await child.stop('SIGTERM');
    t.equal(await statusAfter(forth), 404);
  },
);
