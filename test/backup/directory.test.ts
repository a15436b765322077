/** Continuous backup of one node to a directory, and every kind of restore from it. */

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Operator, stateOf } from '../support/backup/fixture.ts';
import { createCluster } from '../support/cluster/processes.ts';
import { COMMAND } from '../support/program.ts';
import { PREVIOUS } from '../support/released/releases.ts';
import { nextTick, until } from '../support/wait.ts';

t.setTimeout(900_000);

const cluster = await createCluster(t, { size: 1 });
const home = cluster.directory;
const target = join(home, 'backups');
const member = `--id 0 --conf ${home}/nodes.conf`;
const flags = ['--backup-target', target, '--backup-interval=100ms'];
const operator = new Operator(home, {
  KVORUM_ENDPOINTS: cluster.endpoints.join(),
  KVORUM_COMMAND_TIMEOUT: '60s',
});
await cluster.start(0, flags);
const client = cluster.client([0], 60_000);
const wait = (): Promise<string> => operator.succeed('backup wait');
const list = async (of = target) => JSON.parse(await operator.succeed(`backup list ${of} -w json`));
await wait();

t.test(
  'a restore reaches the latest state, a revision or a time, despite compaction',
  async (t) => {
    const { id: lease } = await client.grantLease(3_000);
    await Promise.all(Array.from({ length: 1_200 }, (_, n) => client.put(`/many/${n}`, `${n}`)));
    await client.put('/leased', 'x', { lease });
    await operator.succeed('v2 set /old/key two');
    await operator.succeed('role add reader');
    await operator.succeed('quota set / --bytes 1GB');
    await operator.succeed('rate-limit set user batch --watches 5');
    await wait();
    const atTime = await stateOf(client);
    const timeMs = Date.now();
    while (Date.now() <= timeMs) await nextTick();
    await client.txn({
      then: [
        { delete: '/many/', prefix: true },
        { put: '/after', value: '1' },
      ],
    });
    const atRevision = await stateOf(client);
    const { revision } = await client.put('/after', '2');
    await client.compact(revision, { physical: true });
    await wait();

    const restore = `backup restore ${target}`;
    const time = new Date(timeMs).toISOString();
    t.strictSame(await operator.restored(`${restore} --time ${time}`, stateOf), atTime);
    const exact = `${restore} --revision ${atRevision.revision}`;
    t.strictSame(await operator.restored(exact, stateOf), atRevision);
    await operator.succeed(`snapshot save ${home}/quotas.db`);
    const saved = await operator.restored(`snapshot restore ${home}/quotas.db`, (restored) =>
      (restored as typeof client).quotas(),
    );
    t.match(saved, { quotas: [{ usedKeys: 2, usedBytes: 15 }], rateLimits: [{ watchesMax: 5 }] });
    await operator.restored(restore, async (restored) => {
      t.strictSame(await stateOf(restored), await stateOf(client));
      t.equal((await restored.leaseTimeToLive(lease)).grantedTtlSeconds, 3_000);
      const other = new Operator(home, { KVORUM_ENDPOINTS: restored.endpoints.join() });
      t.equal(await other.succeed('v2 get /old/key'), 'two\n');
      for (const line of ['quota list', 'rate-limit list']) {
        t.equal(await other.succeed(line), await operator.succeed(line));
      }
      t.equal(await other.succeed('role list'), 'reader\n');
    });
    t.match(await list(), [{ ranges: [{ fromRevision: 1, toRevision: revision }] }]);
    t.match(await operator.succeed('status'), /Backup to .*: last good backup \d+ s ago, revision/);
    t.match(await operator.run(`${restore} --revision 99999 ${member}`), {
      exitCode: 6,
      err: /cannot restore revision 99999: .* can restore revisions 1 to/,
    });
  },
);

t.test('a prefix is restored into the running cluster, after a dry run', async (t) => {
  const { id: lease } = await client.grantLease(3_000);
  for (const key of ['changed', 'deleted', 'same']) await client.put(`/app/${key}`, 'old');
  const { revision } = await client.put('/app/leased', 'old', { lease });
  await client.revokeLease(lease);
  await client.delete('/app/deleted');
  for (const key of ['/app/changed', '/app/new', '/apq']) await client.put(key, 'new');
  await wait();
  const before = await stateOf(client);
  const line = `backup restore-prefix ${target} --prefix /app/ --revision ${revision}`;
  const changes = '~ "/app/changed"\n+ "/app/deleted"\n! "/app/leased"\n- "/app/new"\n';
  const exact = `${line} --delete-extra`;
  t.match(await operator.succeed(`${exact} --dry-run`), `${changes}Dry run for revision`);
  t.strictSame(await stateOf(client), before);
  t.match(await operator.succeed(`${line} --only-missing`), '1 created, 0 updated, 0 deleted');
  t.match(await operator.succeed(exact), '0 created, 1 updated, 1 deleted, 1 skipped');
  const values = await operator.succeed('get /ap --prefix');
  t.equal(values, '/app/changed\nold\n/app/deleted\nold\n/app/same\nold\n/apq\nnew\n');
  const many = `backup restore-prefix ${target} --prefix /many/ --revision 1202`;
  t.match(await operator.succeed(many), '1200 created');
  t.match(await operator.succeed(many), ': 0 created');
  t.notMatch((await operator.run(many)).err, 'Warning');
  t.match(await operator.run(many.replace('/many/', '/mnay/')), {
    exitCode: 0,
    err: 'Warning: no key in the backup or the cluster has the prefix "/mnay/"',
  });
  await wait();
});

t.test('a missing, truncated or altered file is named, and nothing is restored', async (t) => {
  await cluster.stop(0);
  const [{ timeline, snapshots }] = await list();
  const changes = fs.readdirSync(join(target, timeline, 'changes')).sort();
  const [middle, newest] = [-2, -1].map((slot) => `${timeline}/changes/${changes.at(slot)}`);
  const flip = (path: string): void => {
    const bytes = fs.readFileSync(path);
    bytes[bytes.length >> 1]! ^= 1;
    fs.writeFileSync(path, bytes);
  };
  const truncate = (path: string): void => fs.truncateSync(path, 30);
  for (const name of [snapshots[0].name, middle, newest, `${timeline}/timeline.json`]) {
    for (const spoil of [fs.rmSync, truncate, ...(name.endsWith('.json') ? [] : [flip])]) {
      const copy = fs.mkdtempSync(join(home, 'copy-'));
      fs.cpSync(target, copy, { recursive: true });
      spoil(join(copy, name));
      const named = name === middle && spoil === fs.rmSync ? name.split('-f')[0] : name;
      t.match(await operator.run(`backup verify ${copy}`), { exitCode: 6, out: named });
      const restore = `backup restore ${copy} ${member} --data-dir ${copy}/new`;
      t.match(await operator.run(restore), { exitCode: 6, err: named });
      t.strictSame(fs.readdirSync(copy), [timeline]);
    }
  }
  t.match(await operator.succeed(`backup verify ${target}`), /: intact\n$/);
  await cluster.start(0, flags);
  await wait();
});

t.test('snapshots go through pipes and symbolic links', async (t) => {
  const shell = (script: string): Buffer =>
    execFileSync(
      'bash',
      ['-o', 'pipefail', '-c', script.replaceAll('kv ', `${COMMAND.join(' ')} `)],
      {
        cwd: home,
        env: {
          ...process.env,
          KVORUM_ENDPOINTS: cluster.endpoints[0],
          KVORUM_COMMAND_TIMEOUT: '60s',
        },
        stdio: 'pipe',
      },
    );
  const restore = `snapshot restore - ${member} --data-dir ${home}/piped`;
  const piped = shell('ln -s /dev/stdout out; kv snapshot save out | cat');
  t.ok(fs.lstatSync(join(home, 'out')).isSymbolicLink());
  t.match(await operator.run(restore, piped.subarray(0, -1)), { exitCode: 6, err: /stdin: not a/ });
  t.match(await operator.run(restore, piped), { exitCode: 0 });
  shell(`kv snapshot save - | kv ${restore.replace(' - ', ' /dev/stdin ')}2`);
  fs.symlinkSync('real', join(home, 'link'));
  await operator.succeed(`snapshot save ${home}/link`);
  t.ok(fs.lstatSync(join(home, 'link')).isSymbolicLink());
  await operator.succeed(`snapshot status ${home}/real`);
});

t.test('a target that fails blocks no write, and is filled again when it is empty', async (t) => {
  const node = cluster.node(0);
  node.kill('SIGSTOP');
  fs.renameSync(target, `${target}.away`);
  fs.writeFileSync(target, 'not a directory');
  node.kill('SIGCONT');
  await client.put('/during', 'failure');
  await node.logged('backup target failed');
  t.match(await operator.succeed('status'), /Backup error: cannot .*check the directory/);
  t.match(await operator.run('backup wait --timeout 1ms'), { exitCode: 1, err: /check the dir/ });
  fs.rmSync(target);
  await node.waitFor(({ reason }) => `${reason}`.includes(`mkdir -p ${target}`));
  t.notOk(fs.existsSync(target), 'its disk may only be unmounted');
  fs.mkdirSync(target);
  await wait();
  t.strictSame(await operator.restored(`backup restore ${target}`, stateOf), await stateOf(client));
});

t.test('each downgrade begins a backup that needs no earlier file', async (t) => {
  for (const round of ['first', 'second']) {
    const { revision } = await client.put('/downgrade', round);
    await wait();
    await operator.succeed(`downgrade enable ${PREVIOUS}`);
    await client.put('/downgraded', round);
    await wait();
    const [{ ranges }] = await list();
    t.equal(ranges.at(-2).toRevision, revision, `the files before the ${round} one are kept`);
    t.ok(ranges.at(-1).fromRevision >= revision, 'and a snapshot follows them');
    await operator.succeed('downgrade cancel');
  }
  t.strictSame(await operator.restored(`backup restore ${target}`, stateOf), await stateOf(client));
});

t.test(
  'a stop uploads the last writes, and a rolled-back node starts a new timeline',
  async (t) => {
    const dataDir = join(home, 'node-0');
    await cluster.stop(0);
    fs.cpSync(dataDir, `${dataDir}.old`, { recursive: true });
    await cluster.start(0, ['--backup-target', target, '--backup-interval=1h']);
    await cluster.node(0).logged('backup started');
    for (const value of ['1', '2', '3']) await client.put('/lost', value);
    const { revision } = await stateOf(client);
    await cluster.stop(0);
    fs.rmSync(dataDir, { recursive: true });
    fs.renameSync(`${dataDir}.old`, dataDir);
    await cluster.start(0, [...flags, '--backup-snapshot-interval=1s', '--backup-keep-count=2']);
    await wait();
    const [old, next] = await list();
    t.equal(old.ranges.at(-1).toRevision, revision);
    t.equal(next.parent, old.timeline);
  },
);

t.test('retention removes old snapshots and changes, and keeps the rest restorable', async (t) => {
  const [, { snapshots, timeline }] = await list();
  const firstChanges = fs.readdirSync(join(target, timeline, 'changes')).sort()[0];
  for (const name of [snapshots[0].name, `${timeline}/changes/${firstChanges}`]) {
    const pause = () => client.put('/tick', '').then(wait);
    await until(() => !fs.existsSync(join(target, name)), { pause });
  }
  const state = await stateOf(client);
  await cluster.stop(0);
  await operator.succeed(`backup verify ${target}`);
  t.strictSame(await operator.restored(`backup restore ${target}`, stateOf), state);
});

t.test('a failure of retention shows in the status until it is cured', async (t) => {
  const [, { timeline }] = await list();
  // Not even root can remove a directory as a file.
  const obstacle = join(target, timeline, 'changes/0000000000000000-obstacle');
  fs.mkdirSync(obstacle);
  const node = await cluster.start(0, flags);
  await node.logged('old backups not removed');
  await wait();
  t.match(await operator.succeed('status'), /Backup retention error: cannot remove .*obstacle/);
  fs.rmdirSync(obstacle);
  await until(async () => !/retention error/.test(await operator.succeed('status')), {
    pause: wait,
  });
  await cluster.stop(0);
});

t.test("another cluster with the same id does not touch the first one's backups", async (t) => {
  const before = await list();
  fs.rmSync(join(home, 'node-0'), { recursive: true });
  const more = ['--backup-keep-count=1', '--backup-allow-new-cluster'];
  const node = await cluster.start(0, [...flags, ...more]);
  await new Operator(home, { KVORUM_ENDPOINTS: cluster.endpoints.join() }).succeed(
    'backup wait --command-timeout 60s',
  );
  await node.logged('backup timelines conflict');
  const after = await list();
  t.strictSame(after.slice(0, -1), before);
  t.equal(after.at(-1).clusterId, before[0].clusterId);
  t.match(await operator.run(`backup restore ${target} ${member}`), {
    exitCode: 6,
    err: /holds backups of several clusters: .*--timeline/,
  });
});
