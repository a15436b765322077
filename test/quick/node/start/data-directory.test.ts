/** A data directory records its identity and is locked by one process or thread at a time. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { FaultKind, NodeFault, PROMISE_MS_MAX } from '../../../../include/node.ts';
import {
  type DataDirectory,
  openDataDirectory,
} from '../../../../src/node/start/data-directory.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const MODULE = pathToFileURL(
  resolve(import.meta.dirname, '../../../../src/node/start/data-directory.ts'),
).href;

function open(path: string, clusterId = 0xabcn, nodeId = 1): Promise<DataDirectory> {
  return openDataDirectory({ path, clusterId, nodeId });
}

/** Returns the fault with which opening the directory fails. */
async function refusal(path: string, clusterId = 0xabcn, nodeId = 1): Promise<NodeFault> {
  try {
    const directory = await open(path, clusterId, nodeId);
    await directory.close();
  } catch (error) {
    if (error instanceof NodeFault) return error;
    throw error;
  }
  throw new Error('it was let in');
}

t.test('a directory is created with its parents, accessible only to its owner', async (t) => {
  const path = join(t.testdir(), 'a', 'b');
  const directory = await open(path);
  t.equal(directory.isNew, true);
  t.equal(fs.statSync(path).mode & 0o777, 0o700);
  t.equal(directory.walPath, join(path, 'wal'));
  t.ok(fs.statSync(directory.walPath).isDirectory());
  await directory.close();
});

t.test('an empty directory is restricted to its owner; a used one is unchanged', async (t) => {
  for (const [name, files, mode] of [
    ['empty', [], 0o700],
    ['prepared', ['fixtures', 'lost+found'], 0o700],
    ['used', ['fixtures', 'notes'], 0o755],
  ] as const) {
    const path = join(t.testdir({ [name]: {} }), name);
    for (const file of files) fs.writeFileSync(join(path, file), '');
    fs.chmodSync(path, 0o755);
    const directory = await open(path);
    t.equal(fs.statSync(path).mode & 0o777, mode, name);
    t.equal(directory.isOpenToOthers, mode !== 0o700, name);
    await directory.close();
  }
});

t.test('a directory is new until it is confirmed, and then has an identity file', async (t) => {
  const path = t.testdir();
  for (const isConfirmed of [false, true]) {
    const directory = await open(path);
    t.equal(directory.isNew, true);
    if (isConfirmed) directory.confirm();
    directory.confirm();
    await directory.close();
    fs.rmSync(join(path, 'identity.tmp'), { force: true });
    if (!isConfirmed) fs.rmSync(join(path, 'identity'));
  }
  const text = fs.readFileSync(join(path, 'identity'), 'utf8');
  t.equal(text, 'format 1\ncluster 0000000000000abc\nnode 1\n');
  const directory = await open(path);
  t.equal(directory.isNew, false);
  await directory.close();
});

t.test('a directory stores the read lease promise until it is cleared', async (t) => {
  const path = t.testdir();
  const promisedMs = async (change?: number): Promise<number> => {
    const directory = await open(path);
    if (change !== undefined) directory.savePromise(change);
    await directory.close();
    directory.savePromise(1); // Another process may own the directory by now.
    return directory.promisedMs;
  };
  t.equal(await promisedMs(250), 0);
  t.equal(await promisedMs(), 250);
  t.equal(await promisedMs(0), 250);
  t.equal(await promisedMs(), 0);
  fs.writeFileSync(join(path, 'promise'), 'soon');
  t.equal(await promisedMs(), PROMISE_MS_MAX, 'an unreadable promise counts as the maximum');
});

t.test('a directory with a store is not new, whether it is confirmed or not', async (t) => {
  const path = t.testdir({ store: { 'store.lmdb': '' } });
  const directory = await open(path);
  t.equal(directory.isNew, false);
  await directory.close();
});

t.test('a different cluster id or node id is refused', async (t) => {
  const path = t.testdir();
  const directory = await open(path);
  directory.confirm();
  await directory.close();
  const cluster = await refusal(path, 0xdefn);
  t.match(cluster, { kind: FaultKind.DirectoryForeign, path: join(path, 'identity') });
  t.match(
    cluster.message,
    /node 1 of cluster 0000000000000abc, but this is node 1 of cluster 0+def/,
  );
  t.match(await refusal(path, 0xabcn, 2), { kind: FaultKind.DirectoryForeign });
  await (await open(path)).close();
});

t.test('a newer format and a corrupt identity are refused', async (t) => {
  const cases = [
    ['format 5\nanything\n', FaultKind.DirectoryNewer],
    ['', FaultKind.DirectoryCorrupt],
    ['format 1\n', FaultKind.DirectoryCorrupt],
    ['format 0\ncluster 0000000000000abc\nnode 1\n', FaultKind.DirectoryCorrupt],
    ['format 2\ncluster 0000000000000abc\nnode 1\n', FaultKind.DirectoryCorrupt],
    ['format 2\ncluster 0000000000000abc\nnode 1\nborn 1\n', FaultKind.DirectoryCorrupt],
    [
      'format 1\ncluster 0000000000000abc\nnode 1\nborn 0000000000000abc\n',
      FaultKind.DirectoryCorrupt,
    ],
    ['format 1\ncluster abc\nnode 1\n', FaultKind.DirectoryCorrupt],
    ['format 1\ncluster 0000000000000abc\nnode 1\n\n', FaultKind.DirectoryCorrupt],
  ] as const;
  for (const [identity, kind] of cases) {
    const path = t.testdir({ identity });
    const fault = await refusal(path);
    t.equal(fault.kind, kind, JSON.stringify(identity));
    t.ok(fault.message.includes(fault.remedy));
  }
});

t.test('a path that is a file, or below a file, is refused with the reason', async (t) => {
  const root = t.testdir({ file: 'x', identity: { identity: {} } });
  for (const path of [join(root, 'file'), join(root, 'file', 'below')]) {
    const fault = await refusal(path);
    t.match(fault, { kind: FaultKind.DirectoryUnusable, path, message: /EEXIST|ENOTDIR/ });
  }
  const unreadable = await refusal(join(root, 'identity'));
  t.match(unreadable, { kind: FaultKind.DirectoryUnusable, message: /EISDIR/ });
});

t.test('an identity that cannot be written is a fault', async (t) => {
  const path = t.testdir({ 'identity.tmp': {} });
  const directory = await open(path);
  t.throws(() => directory.confirm(), { name: 'NodeFault' });
  await directory.close();
});

t.test('a directory in use is refused to the same thread, by any path', async (t) => {
  const root = t.testdir({ data: {} });
  const path = join(root, 'data');
  fs.symlinkSync(path, join(root, 'link'));
  const directory = await open(path);
  for (const other of [path, join(root, 'link'), join(root, '.', 'data', '..', 'data')]) {
    const fault = await refusal(other);
    t.match(fault, { kind: FaultKind.DirectoryLocked, message: /another kvorum process is using/ });
  }
  await directory.close();
  await (await open(path)).close();
});

t.test('closing a directory again does not affect its next owner', async (t) => {
  const root = t.testdir();
  const path = join(root, 'member');
  const volume = { path: root, hasOnlyRegularFiles: false };
  const options = { path, clusterId: 0xabcn, nodeId: 1, volume };
  const first = await openDataDirectory(options);
  await first.close();
  // It gets the descriptor numbers that the first one had.
  const next = await openDataDirectory(options);
  next.confirm();
  await first.close();
  t.ok(fs.existsSync(join(path, 'running')), 'its running file stays');
  await t.resolves(next.close(), 'its descriptors are still open');
  t.notOk(fs.existsSync(join(path, 'running')));
});

t.test('exactly one of many concurrent opens succeeds', async (t) => {
  const path = t.testdir();
  const results = await Promise.allSettled(Array.from({ length: 20 }, () => open(path)));
  const inside = results.filter((result) => result.status === 'fulfilled');
  t.equal(inside.length, 1);
  await inside[0]?.value.close();
  await (await open(path)).close();
});

t.test('a directory whose path exceeds the socket path limit is still locked', async (t) => {
  const path = join(t.testdir(), 'x'.repeat(120), 'y'.repeat(120));
  const directory = await open(path);
  t.match(await refusal(path), { kind: FaultKind.DirectoryLocked });
  await directory.close();
});

const HOLD = `
  const { openDataDirectory } = await import(${JSON.stringify(MODULE)});
  const { parentPort } = await import('node:worker_threads');
  const say = (word) => (parentPort ? parentPort.postMessage(word) : process.send(word));
  const path = process.env.HELD;
  try {
    await openDataDirectory({ path, clusterId: 0xabcn, nodeId: 1 });
    say('held');
  } catch (error) { say(error.kind ?? String(error)); }
  setInterval(() => {}, 1000);
`;

t.test('a lock held by another thread holds until that thread ends', async (t) => {
  const path = t.testdir();
  const url = new URL(`data:text/javascript,${encodeURIComponent(HOLD)}`);
  const begin = () => new Worker(url, { env: { ...process.env, HELD: path } });
  const holder = begin();
  t.strictSame(await once(holder, 'message'), ['held']);
  t.match(await refusal(path), { kind: FaultKind.DirectoryLocked });
  const other = begin();
  t.strictSame(await once(other, 'message'), [FaultKind.DirectoryLocked]);
  await other.terminate();
  await holder.terminate();
  await (await open(path)).close();
});

t.test('a lock held by another process holds until kill -9', async (t) => {
  const path = t.testdir();
  const holder = spawn(process.execPath, ['--input-type=module', '-e', HOLD], {
    env: { HELD: path },
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  t.equal((await once(holder, 'message'))[0], 'held');
  t.match(await refusal(path), { kind: FaultKind.DirectoryLocked });
  holder.kill('SIGKILL');
  await once(holder, 'exit');
  t.ok(fs.existsSync(join(path, 'lock')), 'the killed process left its lock file');
  await (await open(path)).close();
});

t.test('a holder in another network namespace is detected by its socket file', async (t) => {
  // In a short path, since the other namespace binds it as such.
  const path = temporaryDirectory(t);
  const server = createServer().listen(join(path, 'lock'));
  await once(server, 'listening');
  t.match(await refusal(path), { kind: FaultKind.DirectoryLocked });
  server.close();
  await once(server, 'close');
  await (await open(path)).close();
});
