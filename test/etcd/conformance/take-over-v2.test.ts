/** After a takeover, kvorum holds the v2 keys that etcd held, with their indexes and TTLs. */

import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createRandom } from '../../../src/base/random.ts';
import { startAsEtcd, startEtcdProcess } from '../../support/conformance/servers.ts';
import { needs } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

t.setTimeout(600_000);

type Node = { key?: string; modifiedIndex?: number; expiration?: string; nodes?: Node[] };
type Reply = { readonly index: number; readonly node?: Node; readonly errorCode?: number };

/** Hidden names are not listed, so every path is also read by itself. */
const NAMES = ['a', 'é', '_h'];
const PATHS = NAMES.flatMap((top) => [`/${top}`, ...NAMES.map((name) => `/${top}/${name}`)]);

async function send(endpoint: string, method: string, path: string, json?: object): Promise<Reply> {
  const body = json && {
    body: JSON.stringify(json),
    headers: { 'content-type': 'application/json' },
  };
  const response = await fetch(`http://${endpoint}${path}`, { method, ...body });
  const text = await response.text();
  const index = Number(response.headers.get('x-etcd-index'));
  return { ...(text.startsWith('{') && JSON.parse(text)), index };
}

/** Sends random writes, many of which etcd logs and then rejects. */
async function write(endpoint: string, seed: number): Promise<void> {
  const random = createRandom(seed);
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!;
  for (let count = 0; count < 150; count += 1) {
    const path = `/v2/keys${pick(PATHS)}`;
    const index = (await send(endpoint, 'GET', path)).node?.modifiedIndex ?? 1;
    const condition = pick([
      ...['', '', '', 'prevExist=true', 'prevExist=false', 'prevValue=1'],
      ...[`prevIndex=${index}`, `prevIndex=${index + 1}`],
    ]);
    const content = pick([
      'value=1',
      'value=2',
      'value=%22%0A',
      'dir=true',
      'refresh=true&ttl=900',
    ]);
    const [method, query] = pick([
      ...Array(6).fill(['PUT', `${content}&${condition}&${pick(['', '', 'ttl=3000'])}`]),
      ['POST', content],
      ['DELETE', `${condition}&${pick(['', 'dir=true', 'recursive=true'])}`],
    ]);
    await send(endpoint, method, `${path}?${query}`);
  }
}

/** Makes changes that advance etcd's v2 index without a v2 write. */
async function advanceIndex(endpoint: string): Promise<void> {
  await send(endpoint, 'PUT', '/v2/keys/brief?dir=true&ttl=1');
  await send(endpoint, 'PUT', '/v2/keys/brief/inner?value=1&ttl=0');
  const call = async (action: string, body: object) => {
    const reply = await send(endpoint, 'POST', `/v3/cluster/member/${action}`, body);
    // etcd 3.4 responds before its Raft knows that the change is applied. Until then, it drops the
    // next change without a response. The put ends after that. It also makes the database newer
    // than a rejected addition, which would otherwise count as a member.
    await send(endpoint, 'POST', '/v3/kv/put', { key: 'YQ==' });
    return reply;
  };
  const add = (port: number) =>
    call('add', { peerURLs: [`http://127.0.0.1:${port}`], isLearner: true });
  const { member } = (await add(1)) as Reply & { member: { ID: string } };
  await add(1);
  await add(2);
  await call('update', { ID: member.ID, peerURLs: ['http://127.0.0.1:3'] });
  await call('remove', { ID: member.ID });
  await send(endpoint, 'PUT', '/v2/auth/roles/r', { role: 'r' });
  const { index } = await send(endpoint, 'GET', '/v2/keys/');
  if ((await send(endpoint, 'GET', '/v2/keys/brief')).node === undefined) return;
  await send(endpoint, 'GET', `/v2/keys/brief?wait=true&waitIndex=${index}`);
}

/** Reads every node. Remaining TTLs are left out, and expiration times cut to milliseconds. */
async function read(endpoint: string): Promise<unknown> {
  const replies = ['/', ...PATHS].map((path) =>
    send(endpoint, 'GET', `/v2/keys${path}?recursive=true&sorted=true`),
  );
  const nodes = (await Promise.all(replies)).map(({ node }) => node);
  return JSON.parse(JSON.stringify(nodes), (name, value) => {
    if (name === 'ttl') return undefined;
    return name === 'expiration' ? Date.parse(value) : value;
  });
}

const startEtcdIn = (t: Test, directory: string, ...flags: string[]) =>
  startEtcdProcess(t, [`--data-dir=${join(directory, 'data')}`, '--enable-v2', ...flags]);

for (const [seed, name, snapshotCount] of [
  [1, 'only in the WAL', 100_000],
  [2, 'in a Raft snapshot and the WAL', 200],
  [3, 'in several Raft snapshots, of which the latest is corrupt', 40],
] as const) {
  t.test(`v2 keys that are ${name}`, needs('etcd'), async (t) => {
    const directory = temporaryDirectory(t);
    const etcd = await startEtcdIn(t, directory, `--snapshot-count=${snapshotCount}`);
    await write(etcd.endpoint, seed);
    await advanceIndex(etcd.endpoint);
    await write(etcd.endpoint, seed + 10);
    await send(etcd.endpoint, 'PUT', '/v2/keys/leader?value=one&ttl=3000');
    const expected = await read(etcd.endpoint);
    const { index } = await send(etcd.endpoint, 'GET', '/v2/keys/');
    await etcd.child.stop('SIGKILL');
    const snap = join(directory, 'data', 'member', 'snap');
    const snapshots = (await readdir(snap)).filter((file) => file.endsWith('.snap')).sort();
    t.equal(snapshots.length > 0, seed > 1);
    if (seed === 3) await writeFile(join(snap, snapshots.at(-1)!), 'torn');

    const { endpoint } = await startAsEtcd(t, directory, ['--enable-v2']);
    t.strictSame(await read(endpoint), expected);
    const wait = (from: number) =>
      send(endpoint, 'GET', `/v2/keys/leader?wait=true&waitIndex=${from}`);
    t.match(await wait(index), { errorCode: 401 }, "etcd's events are reported as cleared");
    const swapped = await send(endpoint, 'PUT', `/v2/keys/leader?value=two&prevIndex=${index}`);
    t.equal(swapped.node?.modifiedIndex, index + 2, 'the import counts as one change');
    t.strictSame((await wait(index + 1)).node, swapped.node);
  });
}

t.test('an imported TTL expires', needs('etcd'), async (t) => {
  const directory = temporaryDirectory(t);
  const etcd = await startEtcdIn(t, directory);
  const { index } = await send(etcd.endpoint, 'PUT', '/v2/keys/brief?value=1&ttl=5');
  await etcd.child.stop('SIGKILL');
  const { endpoint } = await startAsEtcd(t, directory, ['--enable-v2']);
  const event = await send(endpoint, 'GET', `/v2/keys/brief?wait=true&waitIndex=${index + 1}`);
  t.match(event, { action: 'expire' });
});

/** Checks that keys are given up only by a start without the v2 API. Returns the next start. */
async function giveUp(t: Test, directory: string, reason: RegExp) {
  await t.rejects(startAsEtcd(t, directory, ['--enable-v2']), /start once without --enable-v2/);
  t.strictSame(await readdir(join(directory, 'data', 'member')), ['snap', 'wal']);
  const { node } = await startAsEtcd(t, directory);
  await node.stop('SIGTERM');
  t.match(node.errorOutput, reason);
  return startAsEtcd(t, directory, ['--enable-v2']);
}

t.test('a path that is too long stops a takeover that serves v2', needs('etcd'), async (t) => {
  const directory = temporaryDirectory(t);
  const etcd = await startEtcdIn(t, directory);
  await send(etcd.endpoint, 'PUT', `/v2/keys/${'x'.repeat(2_000)}?value=1`);
  await etcd.child.stop('SIGKILL');
  await giveUp(t, directory, /1 of etcd's v2 keys are left out, because a path exceeds 1800/);
});

t.test('keys that only v2 authentication protects are not exposed', needs('etcd'), async (t) => {
  const directory = temporaryDirectory(t);
  const etcd = await startEtcdIn(t, directory, '--bcrypt-cost=4');
  await send(etcd.endpoint, 'PUT', '/v2/keys/secret?value=1');
  await send(etcd.endpoint, 'PUT', '/v2/auth/users/root', { user: 'root', password: 'word' });
  await send(etcd.endpoint, 'PUT', '/v2/auth/enable');
  await etcd.child.stop('SIGTERM');
  const { endpoint } = await giveUp(t, directory, /left out, because only v2 authentication/);
  t.match(await send(endpoint, 'GET', '/v2/keys/secret'), { errorCode: 100 });
});
