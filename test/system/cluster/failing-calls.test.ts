/**
 * Runs a member under a workload while one kind of system call fails, or one of its files is
 * removed. It must keep serving, or stop in a way that the manual names. Either way no
 * acknowledged write is lost.
 *
 * EVERY=3 fails only every third call of each thread, which reaches later steps of an operation.
 */

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { Child } from '../../support/child.ts';
import { createCluster } from '../../support/cluster/processes.ts';
import { freePorts } from '../../support/free-ports.ts';
import { skipFileWithout } from '../../support/requirements.ts';
import { nextPoll, until } from '../../support/wait.ts';

skipFileWithout('strace');
t.setTimeout(900_000);

const PROGRAM = join(import.meta.dirname, '../../support/cluster/small-segments.ts');
const EVERY = Number(process.env.EVERY ?? 1);
const VALUE = 'v'.repeat(20_000);

const OPENS = 'openat';
const REMOVALS = '?unlink,unlinkat,?rmdir';
const RENAMES = '?rename,renameat,renameat2';
const WRITES = 'pwrite64,pwritev';
const NEW_THREADS = 'epoll_create1,eventfd2,pipe2';

const MANUAL = readFileSync(
  new URL('../../../docs/operate/maintenance.md', import.meta.url),
  'utf8',
);

/** The reasons for which a member may stop. */
const WAL_FAILED = /a write to the WAL failed|a WAL segment could not be (created|closed)/;
const STORE_FAILED = /cannot write the store|cannot replace the store/;
const DISK_FAILED = new RegExp(`${WAL_FAILED.source}|${STORE_FAILED.source}`);
const REPLACED = /was replaced, moved or unmounted/;

/** System calls, their error, and the reason for which the member may then stop. */
const FAILING_CALLS = [
  [REMOVALS, 'ENOENT'],
  [OPENS, 'EMFILE'],
  [OPENS, 'ENOMEM'],
  [OPENS, 'ENOSPC'],
  [OPENS, 'ENOENT', DISK_FAILED],
  [OPENS, 'EIO', DISK_FAILED],
  [REMOVALS, 'EIO'],
  [RENAMES, 'ENOSPC'],
  [RENAMES, 'EIO', DISK_FAILED],
  ['?mkdir,mkdirat,ftruncate,getdents64', 'EIO'],
  ['statx,statfs', 'ENOMEM'],
  ['pread64', 'EIO'],
  // This also fails writes to preallocated pages, as only a copy-on-write file system does.
  [WRITES, 'ENOSPC', /cannot write the store/],
  [WRITES, 'EIO', DISK_FAILED],
  ['fsync,fdatasync', 'EIO', DISK_FAILED],
  ['accept4', 'ENOMEM'],
  [NEW_THREADS, 'EMFILE'],
];

/** Files of the data directory, and the reason for which the member may stop without them. */
const REMOVED_FILES = [
  ['the oldest WAL segment', (data) => join(data, 'wal', readdirSync(join(data, 'wal')).sort()[0])],
  ...['events', 'lock', 'identity', 'incarnation', 'store/store.lmdb-lock', '../backups'].map(
    (name) => [name, (data) => join(data, name)],
  ),
  ['the store', (data) => join(data, 'store/store.lmdb'), REPLACED],
  ['the WAL', (data) => join(data, 'wal'), REPLACED],
];

/** Creates a workload that uses every part of a member. */
function createWorkload(cluster, clientPort) {
  const client = cluster.client([0], 60_000);
  const acknowledged = [];
  const write = async () => {
    await Promise.all(Array.from({ length: 20 }, (_, key) => client.put(`key/${key}`, VALUE)));
    const key = `count/${crypto.randomUUID()}`;
    const { revision } = await client.put(key, '');
    acknowledged.push(key);
    await client.compact(revision);
  };
  const logIn = async () => {
    const other = cluster.client([0], 60_000);
    await other.get('key').finally(() => other.close());
  };
  const scrape = async () => {
    const headers = { connection: 'close' };
    const response = await fetch(`http://127.0.0.1:${clientPort}/metrics`, { headers });
    if (!(await response.text()).includes('process_cpu')) throw new Error('no metrics');
  };
  const defragment = () => client.defragment();
  const parts = [write, logIn, scrape, defragment, () => client.snapshot(() => {})];
  /** Runs each part of the workload once. Returns whether all of them succeeded. */
  const work = async () => {
    const outcomes = await Promise.allSettled(parts.map((part) => part()));
    return outcomes.every(({ status }) => status === 'fulfilled');
  };
  /** Repeats each part until the housekeeping that runs once per second has had two turns. */
  const workThrough = async () => {
    let isOver = false;
    for (const part of parts) {
      void (async () => {
        while (!isOver) await Promise.allSettled([part(), sleep(200)]);
      })();
    }
    await sleep(2_500);
    isOver = true;
  };
  const checkWrites = async (t) => {
    const { kvs } = await client.range('count/', { prefix: true });
    const stored = new Set(kvs.map(({ key }) => String(key)));
    t.strictSame(
      acknowledged.filter((key) => !stored.has(key)),
      [],
      'no acknowledged write is lost',
    );
  };
  return { work, workThrough, checkWrites };
}

/** Starts a member with all of its housekeeping switched on. */
async function startMember(t) {
  const [clientPort] = await freePorts(1);
  const flags = [
    ...['--log-entries-kept=10', '--scrub-time=1s', '--bcrypt-cost=4', '--audit-log=audit.log'],
    ...['--backup-target=backups', '--backup-interval=1s', '--root-password-file=password'],
  ];
  const attributes = { 0: `client=${clientPort}` };
  const cluster = await createCluster(t, { size: 1, flags, attributes });
  writeFileSync(join(cluster.directory, 'password'), 'secret');
  const start = async () => {
    const node = await cluster.start(0, [], {}, PROGRAM);
    await node.logged('gateway started');
    return node;
  };
  await (await start()).logged('authentication enabled');
  cluster.clientOptions = { user: 'root', password: 'secret' };
  const { work, workThrough, checkWrites } = createWorkload(cluster, clientPort);
  /** Waits until the member serves again, or checks why it has stopped. Returns if it runs. */
  const settle = async (t, allowed) => {
    const node = cluster.node(0);
    const what = () => `the member to serve again:\n${node.output.slice(-3_000)}`;
    await until(() => Promise.race([node.closed, work()]), { what, pause: nextPoll });
    if (node.isRunning) return t.pass('the member keeps serving');
    const { code, signal } = await node.ended;
    const reason = node.lines.findLast(({ event }) => event === 'node failed')?.reason;
    const ending = `exit ${code ?? signal}: ${reason} ${node.errorOutput}`;
    // lmdb-js aborts if a commit fails while the exiting process terminates the writer thread.
    const isAborted = signal === 'SIGABRT' && node.errorOutput.includes('napi_throw');
    t.ok((code === 1 || (isAborted && allowed === DISK_FAILED)) && allowed?.test(reason), ending);
    t.match(MANUAL, allowed?.exec(reason)?.[0] ?? ending, 'the manual names the reason');
    t.match(MANUAL, signal ?? `code ${code}`, 'the manual names the exit');
    return false;
  };
  await until(work);
  return { cluster, start, workThrough, settle, checkWrites };
}

t.test('system calls fail', async (t) => {
  const { cluster, start, workThrough, settle, checkWrites } = await startMember(t);
  for (const [calls, error, allowed] of FAILING_CALLS) {
    await t.test(`${calls}: ${error}`, async (t) => {
      const path = join(cluster.directory, 'trace');
      rmSync(path, { force: true });
      const inject = `--inject=${calls}:error=${error}:when=${EVERY}+${EVERY}`;
      const target = `--attach=${cluster.node(0).pid}`;
      const strace = new Child(['strace', '-f', `--trace=${calls}`, inject, '-o', path, target]);
      await strace.endWith(t).printed('attached');
      await until(async () => {
        await workThrough();
        return readFileSync(path, 'latin1').includes('(INJECTED)');
      });
      await strace.stop('SIGTERM');
      if (!(await settle(t, allowed))) await start();
      await checkWrites(t);
    });
  }
});

t.test('files are removed', async (t) => {
  let member = await startMember(t);
  for (const [name, pathIn, allowed] of REMOVED_FILES) {
    member ??= await startMember(t);
    const { cluster, workThrough, settle, checkWrites } = member;
    await t.test(name, async (t) => {
      rmSync(pathIn(join(cluster.directory, 'node-0')), { recursive: true, maxRetries: 10 });
      await workThrough();
      if (await settle(t, allowed)) await checkWrites(t);
      else member = undefined;
    });
  }
});
