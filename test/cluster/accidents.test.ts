/**
 * Accidents that meet. Each test checks what the members do by themselves, and then follows the
 * advice of `kvorum diagnose` until the cluster serves the right data.
 */

import { cpSync, existsSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ConflictKind } from '../../include/node.ts';
import { DiskFault } from '../support/cluster/faulty-disk.ts';
import { ALL, actionsOf, startOperated } from '../support/cluster/operator.ts';

const FAULTY_DISK = join(import.meta.dirname, '../support/cluster/faulty-disk.ts');

const BUMP = ['--bump-revision', '1000000000', '--mark-compacted'];

t.setTimeout(900_000);

t.test('a directory from before the cluster grew is no second leader', async (t) => {
  const operator = await startOperated(t, { size: 1 });
  const { cluster } = operator;
  const copy = join(cluster.directory, 'copy');
  await operator.stop(0);
  cpSync(operator.directory(0), copy, { recursive: true });
  await operator.start(0);
  await operator.grow();
  await operator.put('new');
  await operator.wipe(0);
  renameSync(copy, operator.directory(0));

  const stopped = await operator.diagnose(operator.directory(0), ...operator.everyEndpoint);
  t.equal(stopped.verdict, 'conflict', 'the rollback shows before the member starts');
  await operator.start(0);
  const { conflict } = await operator.untilStanding(0, (standing) => standing.conflict);
  t.equal(conflict?.kind, ConflictKind.RolledBack);
  await operator.checkRefuses(0);
  const { output } = await operator.run('status', '--endpoints', cluster.endpoints[0]!);
  t.match(output, /\| +conflict \|.*Node 0 has stopped: .*rolled-back.*kvorum diagnose/s);

  const alone = await operator.diagnose('--endpoints', cluster.endpoints[0]!);
  t.match(alone.options[0], { action: 'inspect' }, 'it asks for the other side first');
  await cluster.leader([1, 2]);
  const report = await operator.diagnose(...operator.everyEndpoint);
  t.match(report, { verdict: 'conflict', options: [{ keeps: 'A' }, { keeps: 'B' }] });
  await operator.follow(report.options[0]);
  await operator.checkServes('new');
});

t.test('a wiped pair founds no cluster beside a survivor that nodes.conf lacks', async (t) => {
  const operator = await startOperated(t);
  const { cluster } = operator;
  await cluster.join();
  await operator.untilVoters([0, 1, 2, 3]);
  await cluster.client([0, 1], 60_000).removeMember(2);
  await cluster.node(2).ended;
  await operator.untilVoters([0, 1, 3]);
  await operator.wipe(0, 1);
  await operator.untilLeaderless(3);
  await operator.start(0, 1);
  for (const id of [0, 1]) await operator.untilStanding(id, ({ isRejoining }) => isRejoining);
  await operator.checkRefuses(0);

  const report = await operator.diagnose(...operator.everyEndpoint);
  t.match(report, { verdict: 'no-quorum', options: [{ title: /from member 3$/ }] });
  await operator.follow(report.options[0]);
  await operator.checkServes('old', [3, 0, 1]);
});

t.test('the wiped founder of a grown cluster stops leading its own history', async (t) => {
  const operator = await startOperated(t, { size: 1 });
  const { cluster } = operator;
  await operator.grow();
  await operator.stop(1, 2);
  await operator.wipe(0);
  await operator.start(0);
  await operator.put('early', [0]);
  await operator.start(1, 2);
  const { conflict } = await operator.untilStanding(0, (standing) => standing.conflict);
  t.equal(conflict?.kind, ConflictKind.Rival);
  await operator.checkRefuses(0);
  await operator.put('new', [1, 2]);

  const report = await operator.diagnose(...operator.everyEndpoint);
  t.match(report, {
    verdict: 'conflict',
    options: [{ loses: /history B/ }, { loses: /history A/ }],
  });
  await operator.follow(report.options[0]);
  await operator.checkServes('new');
  const after = await operator.diagnose(
    operator.directory(0),
    '--endpoints',
    cluster.endpoints[0]!,
  );
  const copy = after.sources.find(({ kind }) => kind === 'set-aside');
  t.match(copy, { hasData: true, revision: 2 }, 'the early write is kept');
});

t.test('a rejoining member serves nothing from its empty store', async (t) => {
  const operator = await startOperated(t);
  await operator.kill(0);
  await operator.wipe(1);
  await operator.start(1);
  await operator.untilStanding(1, ({ isRejoining }) => isRejoining);
  await operator.checkRefuses(1);
  t.match((await operator.run('status', ...operator.everyEndpoint)).output, /\| +rejoining \|/);

  const blind = await operator.diagnose(...operator.everyEndpoint);
  t.match(blind, { verdict: 'no-quorum', unseen: [{ id: 0 }] });
  t.strictSame(actionsOf(blind), ['inspect', 'force']);
  const report = await operator.diagnose(operator.directory(0), ...operator.everyEndpoint);
  t.match(report, { verdict: 'stopped', options: [{ action: 'start', loses: /^$/ }] });
  await operator.follow(report.options[0]);
  await operator.checkServes('old');
});

t.test('a member exits when its volume appears under it, and no write is lost', async (t) => {
  const operator = await startOperated(t);
  const { cluster } = operator;
  const volume = join(cluster.directory, 'volume');
  await operator.stop(1);
  renameSync(operator.directory(1), volume);
  await operator.start(1);
  await operator.untilVoters();
  await operator.put('precious');
  renameSync(operator.directory(1), join(cluster.directory, 'mount-point'));
  renameSync(volume, operator.directory(1));
  t.match(await cluster.node(1).ended, { code: 1 });
  await operator.kill(0, 2);

  const report = await operator.diagnose(...ALL.map((id) => operator.directory(id)));
  t.match(report, { verdict: 'stopped', unseen: { length: 0 } });
  await operator.follow(report.options[0]);
  await operator.checkServes('precious');
});

t.test('stores that lost their WALs stay in place, and one command recovers them', async (t) => {
  const operator = await startOperated(t);
  await operator.stop(...ALL);
  for (const id of ALL) {
    const wal = join(operator.directory(id), 'wal');
    for (const name of readdirSync(wal)) rmSync(join(wal, name));
  }
  const stopped = await operator.diagnose(...ALL.map((id) => operator.directory(id)));
  t.match(stopped, { verdict: 'no-quorum', sources: ALL.map(() => ({ walFault: 'missing' })) });
  await operator.start(...ALL);
  await operator.checkRefuses(0);
  for (const id of ALL) t.ok(existsSync(join(operator.directory(id), 'store', 'store.lmdb')));

  const report = await operator.diagnose(...operator.everyEndpoint);
  t.strictSame(actionsOf(report), ['force']);
  await operator.follow(report.options[0]);
  await operator.checkServes('old');
});

t.test('an empty member cannot be forced, and the survivor can', async (t) => {
  const operator = await startOperated(t);
  const { cluster } = operator;
  await operator.wipe(0, 1);
  await operator.untilLeaderless(2); // as the leader, it would send its log to the empty member
  await operator.start(0);
  await operator.untilStanding(0, ({ isRejoining }) => isRejoining);
  await operator.stop(0);
  await t.rejects(cluster.start(0, ['--force-new-cluster']), /holds no data/);
  t.ok(cluster.node(2).isRunning);

  const report = await operator.diagnose(operator.directory(0), ...operator.everyEndpoint);
  t.match(report, { unseen: [{ id: 1 }], options: [{}, { title: /^Only if.*from member 2$/ }] });
  await operator.follow(report.options[1]);
  await operator.checkServes('old', [2, 0]);
});

t.test('a directory that was away briefly is not locked out while a disk is full', async (t) => {
  const operator = await startOperated(t);
  const { cluster } = operator;
  const [fault, volume] = [join(cluster.directory, 'fault'), join(cluster.directory, 'volume')];
  await operator.stop(2);
  await cluster.start(2, [], { NODE_OPTIONS: `--import=${FAULTY_DISK}`, TEST_DISK_FAULT: fault });
  if ((await cluster.leader()).nodeId !== 0) await cluster.client(ALL, 60_000).moveLeader(0);
  await operator.put('old');
  writeFileSync(fault, DiskFault.Full);
  await operator.put('new', [0, 1]);
  await operator.kill(1);
  renameSync(operator.directory(1), volume);
  await operator.start(1);
  await operator.untilStanding(1, ({ isRejoining }) => isRejoining);
  await operator.wipe(1);
  renameSync(volume, operator.directory(1));

  const report = await operator.diagnose(operator.directory(1), ...operator.everyEndpoint);
  t.match(report.options[0], { action: 'start', loses: /^$/ });
  await operator.follow(report.options[0]);
  // The leader rejects writes with NoSpace until it has seen member 1 online.
  await cluster.poll(
    0,
    () => cluster.leader([0, 1]),
    ({ alarms }) => alarms.length === 0,
  );
  await operator.put('newer', [0, 1]);
  rmSync(fault);
  // Until the alarm of member 2's disk has ended everywhere, `diagnose` reports it.
  const client = cluster.client();
  for (const id of ALL) {
    const read = () => client.status({ endpoint: cluster.endpoints[id]! }).catch(() => undefined);
    await cluster.poll(id, read, ({ alarms }) => alarms.length === 0);
  }
  await operator.checkServes('newer');
});

t.test('a member that was restored without the bump stays out of the cluster', async (t) => {
  const operator = await startOperated(t);
  await operator.save('saved');
  await operator.wipe(...ALL);
  for (const id of ALL) {
    const member = ['--id', String(id), '--data-dir', `node-${id}`];
    await operator.run('snapshot', 'restore', 'saved', ...member, ...(id === 2 ? [] : BUMP));
  }
  await operator.start(...ALL);
  await operator.put('new', [0, 1]);
  await operator.checkRefuses(2);

  const report = await operator.diagnose('saved', ...operator.everyEndpoint);
  t.equal(new Set(report.histories.map(({ clusterId }) => clusterId)).size, 3);
  const saved = report.sources.find(({ kind }) => kind === 'snapshot')!;
  t.strictSame(report.histories[0]!.ancestors, [
    { history: saved.history, index: saved.lastIndex },
  ]);
  await operator.follow(report.options.find(({ keeps }) => keeps === 'A'));
  await operator.checkServes('new');
});
