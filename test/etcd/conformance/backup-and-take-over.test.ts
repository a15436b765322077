/**
 * Moves an etcd cluster to kvorum by snapshot or by data directory, and back with a snapshot that
 * etcd's tools accept. Clients must see no difference.
 */

import { cp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createCluster, NodeProcess, runCommand } from '../../support/cluster/processes.ts';
import { etcdctl, PATIENT, startEtcdctl } from '../../support/conformance/etcdctl.ts';
import { startEtcd, startEtcdProcess, urlFlags } from '../../support/conformance/servers.ts';
import { freePorts } from '../../support/free-ports.ts';
import { needs } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

t.setTimeout(240_000);

/** etcdctl arguments, one command per line. Leases are referred to by ID. */
const HISTORY = `
  put a 1
  put a 2
  put b 1
  lease grant 10000
  put leased x --lease=LEASE
  put a 3 --lease=LEASE
  put a 4
  del b
  put b 2
  put c 1
  del c
  compaction 5
  put c 2
  del --prefix b
  role add reader
  role grant-permission reader read a z
  user add root:secret
  user add ann:word
  user grant-role ann reader
  role add root
  user grant-role root root
`;

/** Queries about the history and the users, whose output is compared. */
const QUESTIONS = `
  get --prefix "" -w fields
  get --prefix "" -w fields --rev=5
  get --prefix "" -w fields --rev=8
  get --prefix "" --rev=4
  lease list
  role get reader
  user get ann
`;

async function run(endpoint: string, lines: string, flags: readonly string[] = []) {
  const outcomes: string[] = [];
  let lease = '';
  for (const line of lines.trim().split('\n')) {
    const words = line.trim().replace('LEASE', lease).split(' ');
    const args = words.map((word) => (word === '""' ? '' : word));
    const { output, errorOutput } = await etcdctl(endpoint, [...PATIENT, ...flags, ...args]);
    lease = /^lease ([0-9a-f]+) granted/.exec(output)?.[1] ?? lease;
    const error = errorOutput.split('\n').filter((text) => text.startsWith('Error'));
    outcomes.push(
      [line, output, ...error].join('\n').replace(/"(C|M|Raft).*ID".*|"RaftTerm.*/g, ''),
    );
  }
  return outcomes;
}

async function must(args: readonly string[], cwd: string): Promise<string> {
  const { code, output, errorOutput } = await runCommand(args, { cwd });
  t.equal(code, 0, errorOutput);
  return output;
}

/** Returns etcd's hash of the history up to a revision. */
async function hashOf(endpoint: string, flags: readonly string[]): Promise<string | undefined> {
  const { output } = await etcdctl(endpoint, [
    ...PATIENT,
    ...flags,
    'endpoint',
    'hashkv',
    '--rev=12',
  ]);
  return /, (\d+)/.exec(output)?.[1];
}

/**
 * Starts an etcd with HISTORY, most of it only in its WAL, and records its output for QUESTIONS.
 */
async function startWithHistory(t: Test) {
  const directory = temporaryDirectory(t);
  const [data = '', backup = ''] = ['data', 'backup'].map((name) => join(directory, name));
  const late = ['--backend-batch-interval=1h', '--backend-batch-limit=1000000'];
  const etcd = await startEtcdProcess(t, ['--data-dir', data, ...late]);
  await run(etcd.endpoint, HISTORY);
  const answers = await run(etcd.endpoint, QUESTIONS);
  return { etcd, directory, data, backup, answers, hash: await hashOf(etcd.endpoint, []) };
}

type History = Awaited<ReturnType<typeof startWithHistory>>;

async function moveInAndOut(t: Test, { etcd, answers, hash, backup: old }: History): Promise<void> {
  const [port = 0] = await freePorts(1);
  const cluster = await createCluster(t, { size: 1, attributes: { 0: `client=${port}` } });
  const { directory } = cluster;
  const [own = '', ours = ''] = ['own', 'ours'].map((name) => join(directory, name));
  await etcdctl(etcd.endpoint, ['snapshot', 'save', old]);

  // Import: the snapshot status matches that of etcdctl, including the hash.
  const { output: status } = await etcdctl('', ['snapshot', 'status', old]);
  const said = await must(['snapshot', 'status', old], directory);
  t.strictSame(said.split(', ').slice(0, 3), status.split(', ').slice(0, 3));
  const member = ['--id', '0', '--data-dir', 'node-0'];
  await must(['snapshot', 'restore', old, '--bump-revision=0', ...member], directory);
  const node = await cluster.start(0);
  await node.logged('gateway started');
  await cluster.leader();
  const kvorum = `127.0.0.1:${port}`;
  t.strictSame(await run(kvorum, QUESTIONS), answers);
  const watch = startEtcdctl(kvorum, ['watch', '--rev=8', '--prefix', '']);
  const past = 'DELETE\nb\n\nPUT\nb\n2\nPUT\nc\n1\nDELETE\nc\n\nPUT\nc\n2\nDELETE\nb\n\n';
  await watch.until(() => watch.output.length >= past.length);
  t.equal(watch.output, past, 'a watch resumes');
  watch.kill('SIGTERM');
  t.match(await logIn(kvorum), ['get a\na\n4\n']);

  // Export, with etcdctl and with kvorum.
  const root = ['--user=root:secret'];
  const saved = await etcdctl(kvorum, [...PATIENT, ...root, 'snapshot', 'save', own]);
  t.match(saved, { code: 0, output: `Snapshot saved at ${own}\n` });
  const [endpoint = ''] = cluster.endpoints;
  const flags = ['--format=etcd', ...PATIENT, ...root, '--endpoints', endpoint];
  await must(['snapshot', 'save', ours, ...flags], directory);
  const hashes = [own, ours].map(async (file) => {
    const { output } = await etcdctl('', ['snapshot', 'status', file]);
    return output.slice(0, output.lastIndexOf(','));
  });
  t.equal(await hashes[0], await hashes[1], 'equal except for free pages');
  const data = `--data-dir=${own}.data`;
  const restored = await etcdctl('', ['snapshot', 'restore', own, data]);
  t.equal(restored.code, 0, restored.errorOutput);
  const again = await startEtcd(t, [data]);
  t.equal(await hashOf(again, root), hash, 'the history is byte-identical');
  t.strictSame(await run(again, QUESTIONS, root), answers);
}

/** Logs in, to check that users have kept their passwords. */
async function logIn(endpoint: string): Promise<string[]> {
  await run(endpoint, 'auth enable');
  return run(endpoint, 'get a', ['--user=ann:word']);
}

async function takeOver(t: Test, { etcd, directory, data, answers }: History): Promise<void> {
  const [port = 0, peer = 0] = await freePorts(2);
  const [kvorum, peers] = [`127.0.0.1:${port}`, `http://127.0.0.1:${peer}`];
  const flagsFor = (path: string): string[] => [
    ...['etcd', `--data-dir=${path}`, '--log-outputs=stdout'],
    ...urlFlags(`http://${kvorum}`, peers),
  ];
  const start = async (path: string): Promise<NodeProcess> => {
    const node = new NodeProcess(flagsFor(path), directory);
    t.teardown(() => node.stop('SIGTERM'));
    await node.logged('gateway started');
    await node.untilTold(/^Imported .*\n/m);
    t.match(node.errorOutput, /^Imported .*\/member at revision 13; etcd's files are kept/m);
    return node;
  };
  const running = await runCommand(flagsFor(data));
  t.match(running, { code: 1, errorOutput: /etcd is running \(process \d+\) and holds .*: stop/ });
  await etcd.child.stop('SIGKILL');
  const copy = `${data}.copy`;
  await cp(data, copy, { recursive: true });
  const serve = ['serve', '--listen', '127.0.0.1:1', '--data-dir', data];
  const ignored = await runCommand(serve, { cwd: directory });
  t.match(ignored, { code: 1, errorOutput: /holds etcd's data, .*`kvorum etcd`/ });

  // After a kill, nearly all of the data is in etcd's WAL.
  const first = await start(data);
  t.strictSame(await run(kvorum, QUESTIONS), answers);
  t.match(await logIn(kvorum), ['get a\na\n4\n'], 'plaintext passwords in the WAL work');
  await first.stop('SIGTERM');

  // After a graceful stop, the data is in etcd's database.
  await (await startEtcdProcess(t, ['--data-dir', copy])).child.stop('SIGTERM');
  const second = await start(copy);
  t.strictSame(await run(kvorum, QUESTIONS), answers);
  await second.stop('SIGTERM');

  // If etcd writes to the directory again, kvorum must not ignore that.
  const snap = join(copy, 'member', 'snap');
  await rm(snap);
  await rename(`${snap}.etcd`, snap);
  const wal = join(copy, 'member', 'wal');
  await rename(join(wal, 'etcd.wal'), `${wal}.back`);
  await rename(`${wal}.back`, wal);
  const back = await startEtcdProcess(t, ['--data-dir', copy]);
  await run(back.endpoint, 'put a 5');
  await back.child.stop('SIGTERM');
  const refused = await runCommand(flagsFor(copy));
  t.match(refused, { code: 1, errorOutput: /etcd has run in .* since kvorum imported it/ });

  // An etcd in another container keeps writing to its open file after that was moved aside.
  await rename(snap, `${snap}.etcd`);
  const moved = await runCommand(flagsFor(copy));
  t.match(moved, {
    code: 1,
    errorOutput: /etcd has written to .*snap\.etcd since kvorum imported/,
  });
}

t.test('an etcd cluster moves to kvorum', needs('etcd', 'etcdctl'), async (t) => {
  const history = await startWithHistory(t);
  await t.test('by snapshot, and back, with the same data', (t) => moveInAndOut(t, history));
  await t.test('by data directory, after a kill or a clean stop', (t) => takeOver(t, history));
});
