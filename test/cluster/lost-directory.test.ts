/** Members whose data directory is wiped, rolled back, corrupt or from an earlier cluster. */

import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { AlarmKind } from '../../include/kvstore.ts';
import { ErrorCode } from '../../include/rpc.ts';
import {
  createCluster,
  type LogLine,
  type ProcessCluster,
  runCommand,
} from '../support/cluster/processes.ts';
import { until } from '../support/wait.ts';

const ALL = [0, 1, 2];

/** The request timeout. It only bounds a hang and is not a speed target. */
const REQUEST_MS = 60_000;

t.setTimeout(600_000);

const untilLogged = (cluster: ProcessCluster, id: number, event: string): Promise<LogLine> =>
  cluster.node(id).logged(event);

const directoryOf = (cluster: ProcessCluster, id: number): string =>
  join(cluster.directory, `node-${id}`);

const wipe = (cluster: ProcessCluster, id: number): void =>
  rmSync(directoryOf(cluster, id), { recursive: true });

async function read(cluster: ProcessCluster, id: number, key: string): Promise<string | undefined> {
  return (await cluster.client([id], REQUEST_MS).get(key))?.value.toString();
}

/** Starts members and waits until each has committed the incarnations of all of them. */
async function startAll(cluster: ProcessCluster, ids = ALL): Promise<void> {
  await Promise.all(ids.map((id) => cluster.start(id)));
  for (const id of ids) {
    await cluster.node(id).waitFor(({ admitted }) => String(admitted) === String(ids));
  }
  await cluster.client(ids, REQUEST_MS).put('started', 'yes');
  for (const id of ids) await read(cluster, id, 'started');
}

/** Returns a cluster of three, its leader and its followers. */
async function start(t: Test, flags: readonly string[] = []) {
  const cluster = await createCluster(t, { flags });
  await startAll(cluster);
  const { nodeId: leader } = await cluster.leader();
  const [victim = 0, other = 0] = ALL.filter((id) => id !== leader);
  return { cluster, leader, victim, other };
}

/** Copies a member's directory. @returns a function that puts the copy back once it is down */
async function takeCopy(cluster: ProcessCluster, id: number): Promise<() => void> {
  const copy = join(cluster.directory, 'copy');
  await cluster.stop(id);
  cpSync(directoryOf(cluster, id), copy, { recursive: true });
  await cluster.start(id);
  return () => {
    wipe(cluster, id);
    renameSync(copy, directoryOf(cluster, id));
  };
}

/** Checks that a member is readmitted, and that it then forms a majority with one other. */
async function checkVotes(t: Test, cluster: ProcessCluster, id: number): Promise<void> {
  await untilLogged(cluster, id, 'readmitted to the cluster');
  const [down = 0, up = 0] = ALL.filter((each) => each !== id);
  await cluster.kill(down);
  await cluster.client([id, up], REQUEST_MS).put('two of three', 'yes');
  t.equal(await read(cluster, id, 'two of three'), 'yes');
}

t.test('a wiped member elects no leader that lacks an acknowledged write', async (t) => {
  const { cluster, leader, victim, other } = await start(t);
  await cluster.kill(other);
  await cluster.client([leader], REQUEST_MS).put('precious', 'acknowledged');
  await Promise.all([cluster.kill(leader), cluster.kill(victim)]);
  wipe(cluster, victim);

  await Promise.all([cluster.start(victim), cluster.start(other)]);
  t.match(await untilLogged(cluster, victim, 'waiting for readmission'), {
    reason: /only a majority without this member/,
    remedy: /start the other members/,
  });
  const status = await cluster.client([victim]).status({ endpoint: cluster.endpoints[victim]! });
  t.match(status, { leader: -1, isLearner: true });

  await cluster.start(leader);
  for (const id of ALL) t.equal(await read(cluster, id, 'precious'), 'acknowledged');
  await checkVotes(t, cluster, victim);
});

t.test('two wiped members do not form a new cluster beside the survivor', async (t) => {
  const { cluster } = await start(t);
  await Promise.all([cluster.kill(0), cluster.kill(1)]);
  for (const id of [0, 1]) wipe(cluster, id);
  await Promise.all([cluster.start(0), cluster.start(1)]);
  for (const id of [0, 1]) await untilLogged(cluster, id, 'waiting for readmission');
  const events = [0, 1].flatMap((id) => cluster.node(id).lines.map(({ event }) => event));
  t.notOk(events.includes('leader elected'));
  t.equal((await cluster.client([0]).status({ endpoint: cluster.endpoints[0]! })).lastIndex, 0);
});

t.test('a rolled-back follower is detected and readmitted', async (t) => {
  // Only the leader that received its acknowledgements can reveal it, so that one must stay.
  const { cluster, leader, victim } = await start(t, ['--election-timeout', '10000']);
  const rollBack = await takeCopy(cluster, victim);
  const client = cluster.client([leader], REQUEST_MS);
  await client.put('k', 'new');
  const isMatched = async (): Promise<boolean> => {
    const { peers, lastIndex } = await client.status({ endpoint: cluster.endpoints[leader]! });
    return peers.every(({ matchIndex }) => matchIndex === lastIndex);
  };
  await until(isMatched);
  await cluster.kill(victim);
  rollBack();

  await cluster.start(victim);
  t.match(await untilLogged(cluster, victim, 'data directory was rolled back'), { leader });
  t.equal(await read(cluster, victim, 'k'), 'new');
  await checkVotes(t, cluster, victim);
});

t.test('a member with a corrupt WAL moves it aside and is readmitted', async (t) => {
  const { cluster, victim } = await start(t);
  await cluster.stop(victim);
  const wal = join(directoryOf(cluster, victim), 'wal');
  const name = readdirSync(wal).find((each) => each.endsWith('.wal'))!;
  const damaged = readFileSync(join(wal, name)).fill(0xff, 20, 24);
  writeFileSync(join(wal, name), damaged);

  await cluster.start(victim);
  const { path, reason } = await untilLogged(cluster, victim, 'data moved aside');
  t.match(reason, 'the WAL is corrupt');
  t.ok(damaged.equals(readFileSync(join(String(path), 'wal', name))), 'the old file is kept');
  t.equal(await read(cluster, victim, 'started'), 'yes');
  await checkVotes(t, cluster, victim);
});

t.test('a diverged member stops serving, logs once and keeps its data', async (t) => {
  const { cluster, leader, victim, other } = await start(t);
  const rollBack = await takeCopy(cluster, victim);
  await cluster.kill(other);
  const first = cluster.client([leader], REQUEST_MS);
  for (let count = 0; count < 30; count += 1) await first.put('k', 'lost');
  // Nothing can reveal this rollback: the only member that knows of it is down.
  await Promise.all([cluster.kill(leader), cluster.kill(victim)]);
  const { term } = cluster.node(leader).lines.findLast(({ event }) => event === 'leader elected')!;
  rollBack();
  await Promise.all([cluster.start(victim), cluster.start(other)]);
  const rest = cluster.client([victim, other], REQUEST_MS);
  // A stall may have caused an election since the copy. With that term used again, the logs would
  // differ only in content, and the member would count as contradicted instead of diverged.
  await until(async () => {
    const elected = await cluster.leader([victim, other]);
    if (elected.term > term) return true;
    await rest.moveLeader(elected.nodeId === victim ? other : victim);
    return false;
  });
  await rest.put('k', 'new');

  const node = await cluster.start(leader);
  const early = read(cluster, leader, 'k').catch(({ code }) => code);
  await untilLogged(cluster, leader, 'committed entries contradicted');
  await t.rejects(read(cluster, leader, 'k'), { code: ErrorCode.CorruptCluster });
  const { alarms } = await cluster
    .client([leader])
    .status({ endpoint: cluster.endpoints[leader]! });
  t.strictSame(alarms, [{ nodeId: leader, kind: AlarmKind.Corrupt }]);
  t.not(await early, 'lost', 'no linearizable read sees the old history');
  t.equal(node.lines.filter(({ event }) => event === 'committed entries contradicted').length, 1);
  t.match(await untilLogged(cluster, leader, 'member stopped serving'), { conflict: 'diverged' });
  await cluster.stop(leader);
  await cluster.start(leader);
  await t.rejects(read(cluster, leader, 'k'), { message: /lacks entries that this member has/ });
  t.notMatch(readdirSync(directoryOf(cluster, leader)).join(), 'set-aside');

  await cluster.stop(leader);
  renameSync(directoryOf(cluster, leader), join(cluster.directory, 'kept'));
  await cluster.start(leader);
  t.equal(await read(cluster, leader, 'k'), 'new');
  await checkVotes(t, cluster, leader);
});

t.test('a member of an earlier cluster is rejected', async (t) => {
  const cluster = await createCluster(t);
  await startAll(cluster);
  const first = cluster.client(ALL, REQUEST_MS);
  await first.put('k', 'first');
  for (const id of [0, 1, 2, 0]) await first.moveLeader(id);
  await read(cluster, 2, 'k');
  await Promise.all(ALL.map((id) => cluster.kill(id)));
  for (const id of [0, 1]) wipe(cluster, id);

  await startAll(cluster, [0, 1]);
  await cluster.client([0, 1], REQUEST_MS).put('k', 'second');
  await cluster.start(2);
  for (const id of ALL) {
    await cluster.node(id).waitFor(({ reason }) => /different clusters/.test(String(reason)));
  }
  for (const id of [0, 1]) t.equal(await read(cluster, id, 'k'), 'second');

  await cluster.stop(2);
  wipe(cluster, 2);
  await cluster.start(2);
  t.equal(await read(cluster, 2, 'k'), 'second', 'the remedy works');
});

t.test('a wiped member of a restored cluster rejoins with the same flags', async (t) => {
  const { cluster } = await start(t);
  const run = (...args: string[]) => runCommand(args, { cwd: cluster.directory });
  t.match(await run('snapshot', 'save', 'backup', '--endpoints', cluster.endpoints[0]!), {
    code: 0,
  });
  for (const id of ALL) {
    await cluster.kill(id);
    wipe(cluster, id);
    await run('snapshot', 'restore', 'backup', '--id', String(id), '--data-dir', `node-${id}`);
  }
  await startAll(cluster);
  const { clusterId } = await cluster.leader();

  await cluster.kill(0);
  wipe(cluster, 0);
  await cluster.start(0);
  await checkVotes(t, cluster, 0);
  await cluster.stop(0);
  await cluster.start(0);
  t.match(await cluster.leader([0, 2]), { clusterId });
  t.equal(await read(cluster, 0, 'started'), 'yes');
});

t.test('wiped members of a cluster that grew from one node can rejoin', async (t) => {
  const cluster = await createCluster(t, { size: 1 });
  await startAll(cluster, [0]);
  const client = cluster.client([0], REQUEST_MS);
  for (const id of [1, 2]) {
    await cluster.join();
    const isVoter = async (): Promise<boolean> =>
      (await client.members()).members.some((one) => one.id === id && !one.isLearner && one.name);
    await until(isVoter);
  }
  for (const id of [2, 0]) {
    await cluster.kill(id);
    wipe(cluster, id);
    await cluster.start(id);
    await untilLogged(cluster, id, 'readmitted to the cluster');
    t.equal(await read(cluster, id, 'started'), 'yes');
  }
  await checkVotes(t, cluster, 0);
});
