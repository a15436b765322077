/** The copy of a real etcd: what it rejects, how it catches up, and when it is promoted. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { OperatorClient } from '../../include/client.ts';
import { CopyAction, EventKind } from '../../include/kvstore.ts';
import { ErrorCode } from '../../include/rpc.ts';
import { createSystemClock } from '../../src/base/clock.ts';
import { createRandom } from '../../src/base/random.ts';
import { UnavailableError } from '../../src/base/retry.ts';
import { AuthService } from '../../src/etcd/schema/auth.ts';
import { KVService } from '../../src/etcd/schema/kv.ts';
import { LeaseService } from '../../src/etcd/schema/lease.ts';
import { MaintenanceService } from '../../src/etcd/schema/maintenance.ts';
import { CopyWriter, claimCopy } from '../../src/migration/copy.ts';
import { createKvorumSide } from '../../src/migration/kvorum-side.ts';
import { Migration, WATCH_BACKLOG_MAX } from '../../src/migration/migration.ts';
import type { Side } from '../../src/migration/side.ts';
import { Task } from '../../src/migration/task.ts';
import { Child } from '../support/child.ts';
import { createCluster, runCommand } from '../support/cluster/processes.ts';
import { connectEtcd, put, remove } from '../support/conformance/etcd-writes.ts';
import { etcdctl, PATIENT } from '../support/conformance/etcdctl.ts';
import { startAsEtcd, startEtcd } from '../support/conformance/servers.ts';
import { COMMAND } from '../support/program.ts';
import { skipFileWithout } from '../support/requirements.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { nextPoll, until } from '../support/wait.ts';

skipFileWithout('etcd', 'etcdctl');
t.setTimeout(900_000);

const READ_ONLY = { code: ErrorCode.ReadOnlyCopy };

/** Starts one node on the result of a restore command. */
async function restore(t: Test, line: string, flags: readonly string[] = []) {
  const cluster = await createCluster(t, { size: 1, flags });
  const words = `${line} --id 0 --data-dir node-0`.split(' ');
  t.match(await runCommand(words, { cwd: cluster.directory }), { code: 0 }, 'restored');
  await cluster.start(0);
  const environment = { KVORUM_ENDPOINTS: cluster.endpoints.join(), KVORUM_COMMAND_TIMEOUT: '60s' };
  const start = (text: string) =>
    new Child([...COMMAND, ...text.split(' ')], { environment }).endWith(t);
  const run = (text: string) => start(text).outcome();
  return { cluster, client: cluster.client() as OperatorClient, start, run };
}

/** Starts an etcd with the key `a`, and its copy. */
async function startPair(t: Test, etcdFlags: string[] = [], flags: string[] = []) {
  const endpoint = await startEtcd(t, ['--bcrypt-cost=4', ...etcdFlags]);
  const etcd = connectEtcd(t, endpoint);
  await etcd.write([put('a', '1')]);
  const ctl = (line: string) => etcdctl(endpoint, [...PATIENT, ...line.split(' ')]);
  const file = join(temporaryDirectory(t), 'etcd.db');
  await ctl(`snapshot save ${file}`);
  const copy = await restore(t, `snapshot restore ${file} --copy`, flags);
  const migrate = (how: string) => copy.run(`migrate --from ${endpoint} ${how}`);
  return { ...copy, endpoint, etcd, member: etcd.channel.member(), ctl, file, migrate };
}

t.test('a copy makes no history of its own until the cutover', async (t) => {
  const { cluster, client, etcd, member, run, migrate } = await startPair(
    t,
    [],
    ['--auto-compaction-retention=1s'],
  );
  await etcd.grantLease(7n, 5);
  const renewals = setInterval(() => etcd.renewLease(7n).catch(() => {}), 200);
  t.teardown(() => clearInterval(renewals));
  await etcd.write([put('leased', '1', 7n)]);
  t.match(await migrate('--until-equal'), { code: 0, output: 'equal at revision 3: 2 keys\n' });
  await cluster.kill(0);
  await cluster.start(0);
  await t.rejects(client.put('a', '2'), READ_ONLY);
  await t.rejects(client.revokeLease(7n), READ_ONLY);
  await t.rejects(client.compact(2), READ_ONLY);
  await t.rejects(client.addRole('new'), READ_ONLY);
  t.match(await run('fence enable'), { code: 1, errorOutput: 'read-only copy' });
  t.match(await run('status -w json'), { output: '"isCopy":true' });
  await etcd.grantLease(8n, 7);
  await until(async () => (await etcd.leaseTtl(8n)) === 0, { pause: nextPoll });
  t.match(await client.status(), { revision: 3, compactRevision: 0 }, 'after a longer lease');

  t.match(await migrate('--cutover'), { code: 0, output: 'cutover complete' });
  t.match(await run('fence enable'), { code: 0 });
  t.match(await migrate('--abort'), { code: 1, errorOutput: 'is fenced' });
  t.match(await run('fence disable'), { code: 0 });
  await t.rejects(etcd.write([put('a', '2')]), /corrupt cluster/);
  t.match(await migrate('--until-equal'), { code: 1, errorOutput: 'already been promoted' });
  clearInterval(renewals);
  const left = async () => (await member.call(LeaseService.LeaseTimeToLive, { ID: 7n })).TTL;
  await until(async () => (await left()) < -1, { pause: nextPoll });
  t.match(await client.status(), { revision: 3, compactRevision: 0 }, 'until a client arrives');
  await client.keepAliveLease(7n);
  await until(async () => (await client.get('leased')) === undefined, { pause: nextPoll });
  t.match(await migrate('--abort'), { code: 1, errorOutput: 'changed since the cutover' });
  await t.rejects(etcd.write([put('a', '2')]), /corrupt cluster/);
});

t.test('a copy without users refuses to start with a root password', async (t) => {
  const file = join(temporaryDirectory(t), 'password');
  writeFileSync(file, 'secret');
  const { cluster } = await startPair(t);
  await cluster.kill(0);
  const serve = ['serve', '--id=0', '--data-dir=node-0', `--root-password-file=${file}`];
  const { code, errorOutput } = await runCommand(serve, { cwd: cluster.directory });
  t.not(code, 0);
  t.match(errorOutput, /read-only copy of a migration.*add the flag after the cutover/s);
});

t.test('the snapshot and the backup of a copy give a writable cluster', async (t) => {
  const [target, file] = [temporaryDirectory(t), join(temporaryDirectory(t), 'copy.db')];
  const { etcd, endpoint, run, migrate } = await startPair(t, [], [`--backup-target=${target}`]);
  await run('backup wait');
  await etcd.write([put('a', '2')]);
  await migrate('--until-equal');
  await run('backup wait');
  await run(`snapshot save ${file}`);
  for (const line of [`snapshot restore ${file}`, `backup restore ${target}`]) {
    const plain = await restore(t, line);
    t.equal(`${(await plain.client.put('a', '3', { prevKv: true })).prevKv?.value}`, '2');
    const refusal = { code: 1, errorOutput: 'not a read-only copy' };
    t.match(await plain.run(`migrate --from ${endpoint} --cutover`), refusal);
  }
});

t.test(
  'a copy catches up over large revisions, and over those that etcd has compacted',
  async (t) => {
    const { client, etcd, member, migrate } = await startPair(t);
    const random = createRandom(1);
    const name = (): string => `key/${random.below(20)}`;
    await client.watch('', { prefix: true }).created;
    for (let round = 0; round < 8; round += 1) {
      for (const part of 'abcde')
        await etcd.write(
          Array.from({ length: 100 }, (_, slot) => put(`${round}/${part}${slot}`, '')),
        );
      await etcd.write([remove(`${round - 1}/`, `${round - 1}0`)]);
      for (let left = (round % 2) * 40; left > 0; left -= 1)
        await etcd.write([random.below(3) === 0 ? remove(name()) : put(name(), `${left}`)]);
      const revision = (await etcd.revision()) - (round % 3);
      if (round > 1) await member.call(KVService.Compact, { revision, physical: true });
      t.match(await migrate('--until-equal'), { code: 0, errorOutput: /^(?!.*Error)/s });
      const { kvs } = await member.call(KVService.Range, {
        key: Buffer.of(0),
        range_end: Buffer.of(0),
      });
      const own = (await client.range('', { prefix: true })).kvs;
      t.equal(
        own.map((kv) => [kv.key, kv.value, kv.createRevision, kv.modRevision, kv.version]).join(),
        kvs.map((kv) => [kv.key, kv.value, kv.create_revision, kv.mod_revision, kv.version]).join(),
      );
      t.equal((await client.status()).compactRevision, round > 1 ? revision : 0);
    }
  },
);

t.test('a compacted clean-up does not cost a later put its version', async (t) => {
  const { client, etcd, member, migrate } = await startPair(t);
  for (const part of 'abcdef')
    await etcd.write(Array.from({ length: 100 }, (_, slot) => put(`old/${part}${slot}`, '')));
  await migrate('--until-equal');
  for (const write of [remove('old/', 'old0'), put('a', '2'), put('a', '3')])
    await etcd.write([write]);
  await member.call(KVService.Compact, { revision: await etcd.revision(), physical: true });
  t.match(await migrate('--until-equal'), { code: 0 });
  t.match(await client.get('a'), { version: 3 });
});

/** Puts the keys `key/N` for N from `start` up to `end`, in transactions of `length` operations. */
async function putKeys(etcd: Side, [start, end, step = 1]: number[], lease = 0n, length = 128) {
  const slots = Array.from({ length: (end - start) / step }, (_, slot) => start + slot * step);
  while (slots.length > 0)
    await etcd.write(slots.splice(0, length).map((slot) => put(`key/${1e5 + slot}`, '', lease)));
}

/** What happens in etcd after the copy has received 10,000 keys, every second one with lease 7. */
const LARGE_CHANGES: Record<string, (etcd: Side) => Promise<unknown>> = {
  'a lease of scattered keys ends': (etcd) => etcd.revokeLease(7n),
  'a prefix is deleted and half of it returns': async (etcd) => {
    await etcd.write([remove('key/', 'key0')]);
    await putKeys(etcd, [0, 10_000, 2]);
  },
  'a deletion shares its revision with the second put of a key': async (etcd) => {
    await etcd.write([put('a', '2'), put('b', '1')]);
    await etcd.write([put('a', '3'), remove('key/', 'key0')]);
  },
  'a large transaction is repeated': async (etcd) => {
    for (let count = 0; count < 2; count += 1) await putKeys(etcd, [0, 300], 0n, 300);
  },
};
for (const [name, change] of Object.entries(LARGE_CHANGES)) {
  for (const isCompacted of [false, true]) {
    t.test(`a copy catches up after ${name}${isCompacted ? ', compacted' : ''}`, async (t) => {
      const { etcd, member, migrate } = await startPair(t, ['--max-txn-ops=300']);
      await etcd.grantLease(7n, 600);
      for (const start of [0, 1]) await putKeys(etcd, [start, 10_000 + start, 2], start ? 7n : 0n);
      await migrate('--until-equal');
      await change(etcd);
      const revision = await etcd.revision();
      if (isCompacted) await member.call(KVService.Compact, { revision, physical: true });
      t.match(await migrate('--until-equal'), { code: 0, output: `equal at revision ${revision}` });
    });
  }
}

t.test('a compacted deletion of keys that the copy never had spares its others', async (t) => {
  const { client, etcd, migrate } = await startPair(t);
  await putKeys(etcd, [0, 200]);
  await etcd.write([remove('key/100050')]);
  await migrate('--until-equal');
  const copy = new CopyWriter(client, (await claimCopy(client, CopyAction.Claim))!);
  copy.compactedUpTo = copy.revision + 2;
  // From 3.5.18 on, etcd keeps the deletions of the revision that it has compacted to.
  const deleted = { value: Buffer.alloc(0), createRevision: 0, version: 0, lease: 0n };
  const events = Array.from({ length: 200 }, (_, slot) => ({
    kind: EventKind.Delete,
    kv: { ...deleted, key: Buffer.from(`key/${1e5 + slot}`), modRevision: copy.compactedUpTo },
  }));
  await copy.write([events.toSpliced(100, 1)]);
  const { kvs } = await client.range('key/', { prefix: true });
  t.strictSame(
    kvs.map(({ key }) => `${key}`),
    ['key/100100'],
  );
});

/** Returns a migration from `source` to a copy. */
async function migrationOf(t: Test, source: Side, client: OperatorClient): Promise<Migration> {
  const observer = { progressPauseMs: 0, onProgress: () => {}, onMessage: () => {} };
  const task = new Task(createSystemClock(), observer, new AbortController().signal, true);
  t.teardown(() => task.stop());
  const copy = new CopyWriter(client, (await claimCopy(client, CopyAction.Claim))!);
  return new Migration(task, source, createKvorumSide(client), copy);
}

t.test('a watch response that is too large leads to a snapshot, however often', async (t) => {
  const { client, etcd } = await startPair(t);
  let watchCount = 0;
  const changes: Side['changes'] = (start, signal) => {
    watchCount += 1;
    return etcd.changes(start, signal, 1_000);
  };
  const migration = await migrationOf(t, { ...etcd, changes }, client);
  await migration.begin();
  for (let round = 1; round <= 5; round += 1) {
    await etcd.write([put('a', 'x'.repeat(2_000))]);
    await migration.catchUp();
    t.match([watchCount, await client.get('a')], [round + 1, { version: round + 1 }]);
  }
});

t.test('no watch starts far behind, and no failed request is repeated', async (t) => {
  const { client, etcd } = await startPair(t);
  const calls: string[] = [];
  let isBroken = false;
  const source: Side = {
    ...etcd,
    changes: (start) => {
      calls.push(`watch ${start}`);
      throw new UnavailableError('lost');
    },
    snapshot: (onChunk) => {
      calls.push('snapshot');
      return isBroken ? Promise.reject(new UnavailableError('lost')) : etcd.snapshot(onChunk);
    },
  };
  const migration = await migrationOf(t, source, client);
  await etcd.write([put('a', '')]);
  await migration.begin();
  t.strictSame(calls.splice(0), ['watch 4', 'snapshot']);
  await etcd.write([put('a', '')]);
  await migration.catchUp();
  t.strictSame(calls.splice(0), ['watch 4', 'watch 5', 'snapshot']);
  for (let count = 0; count <= WATCH_BACKLOG_MAX; count += 1) await etcd.write([put('a', '')]);
  isBroken = true;
  await t.rejects(migration.catchUp(), /the snapshot of the source failed/);
  t.strictSame(calls, [`watch ${WATCH_BACKLOG_MAX + 6}`, 'snapshot']);
});

t.test('a cutover that would lose something is refused before the fence', async (t) => {
  const { endpoint, etcd, member, ctl, start, migrate } = await startPair(t, ['--enable-v2']);
  const cutover = '--cutover --discard-v2-keys';
  t.match(await migrate('--cutover'), { code: 0 }, 'an empty v2 store is no obstacle');
  await ctl('alarm disarm');
  t.match(await migrate('--cutover'), { code: 1, errorOutput: 'kvorum was promoted earlier' });
  t.match(await migrate('--abort'), { code: 0 });
  await fetch(`http://${endpoint}/v2/keys/leader?value=1`, { method: 'PUT' });
  t.match(await migrate('--cutover'), { code: 1, errorOutput: /has v2 keys.*--discard-v2-keys/ });

  await member.call(MaintenanceService.Alarm, { action: 1, alarm: 2, memberID: 5n });
  for (const how of ['--abort', cutover])
    t.match(await migrate(how), { code: 1, errorOutput: 'CORRUPT alarm of member 5' }, how);
  await ctl('alarm disarm');

  const command = start(`migrate --from ${endpoint} ${cutover} --etcd-user root:secret`);
  await command.printed('reading a snapshot of the source');
  command.kill('SIGSTOP');
  await member.call(AuthService.RoleAdd, { name: 'late' });
  command.kill('SIGCONT');
  t.match(await command.outcome(), { code: 1, errorOutput: 'changed since the comparison' });
  t.match(command.errorOutput, '--etcd-user=root\n', 'the printed command has no password');
  const output = 'role "late": only in the source';
  t.match(await migrate(cutover), { code: 1, output, errorOutput: 'restore a new snapshot' });
  await ctl('role delete late');

  await t.resolves(etcd.grantLease(0x99n, 600), 'etcd accepts writes');
  t.match(await migrate('--verify'), { code: 0, errorOutput: 'lease 99: only in the source' });
  t.match(await migrate(cutover), { code: 0 });
  t.match(await migrate('--verify'), { code: 0, errorOutput: /^$/ });
});

t.test('a copy of another cluster is refused before anything is written', async (t) => {
  const { client, run } = await startPair(t);
  const other = await startEtcd(t);
  for (const value of ['2', '3']) await connectEtcd(t, other).write([put('a', value)]);
  t.match(await run(`migrate --from ${other}`), { code: 1, output: '"a": different value' });
  t.equal((await client.status()).revision, 2);
});

t.test('a later run takes over, and a revision that is too large names its remedy', async (t) => {
  const { endpoint, etcd, start, migrate } = await startPair(t, ['--max-request-bytes=4000000']);
  const first = start(`migrate --from ${endpoint}`);
  await first.printed('caught up');
  await migrate('--abort');
  await etcd.write([put('a', '2')]);
  t.match(await first.outcome(), { code: 1, errorOutput: 'has taken over this copy' });
  await etcd.write([put('a', 'x'.repeat(3e6))]);
  t.match(await migrate('--cutover'), { code: 1, errorOutput: 'raise --max-request-bytes' });
});

t.test('the hashes of the offline method agree, also after a compaction and a write', async (t) => {
  const { etcd, ctl, file } = await startPair(t);
  for (const write of [put('b', '1'), put('a', '2'), remove('b'), put('a', '3')])
    await etcd.write([write]);
  for (const revision of [5, 6]) {
    await ctl(`compaction ${revision} --physical`);
    await ctl(`snapshot save ${file}`);
    const { client, run } = await restore(t, `snapshot restore ${file} --bump-revision=0`);
    await client.delete('a');
    await run(`snapshot save ${file}.own --format etcd`);
    const { output } = await run(`snapshot hashkv ${file} --rev 6`);
    t.match(await run(`snapshot hashkv ${file}.own --rev 6`), { code: 0, output });
    t.match(output, /^\d+/);
  }
});

t.test('a cutover to a copy that is nearly full is refused, with the quota to set', async (t) => {
  const { cluster, client, endpoint, etcd, start, migrate } = await startPair(t);
  await putKeys(etcd, [0, 10_000]);
  await migrate('--until-equal');
  await cluster.kill(0);
  await cluster.start(0, ['--quota-bytes=1MiB']);
  const follower = start(`migrate --from ${endpoint}`);
  await follower.printed('equal at revision');
  await follower.stop('SIGINT');
  t.match(follower.errorOutput, /Warning: kvorum uses .* of its quota of 1.0 MB/);
  const { code, errorOutput } = await migrate('--cutover');
  t.equal(code, 1);
  await t.resolves(etcd.write([put('a', '2')]), 'etcd is not fenced');
  await until(async () => (await client.status()).alarms.length > 0, { pause: nextPoll });
  await cluster.kill(0);
  await cluster.start(0, [`--quota-bytes=${/--quota-backend-bytes (\d+)/.exec(errorOutput)![1]}`]);
  await until(async () => (await client.status()).alarms.length === 0, { pause: nextPoll });
  t.match(await migrate('--cutover'), { code: 0 });
  await t.resolves(client.put('a', '3'));
});

t.test('a cutover to a copy that offers clients less than etcd does is refused', async (t) => {
  const endpoint = await startEtcd(t, ['--bcrypt-cost=4', '--enable-v2']);
  const file = join(temporaryDirectory(t), 'etcd.db');
  for (const line of [
    'user add root:secret',
    'user grant-role root root',
    'auth enable',
    `--user=root:secret snapshot save ${file}`,
  ])
    await etcdctl(endpoint, [...PATIENT, ...line.split(' ')]);
  const cutOverWith = async (flags: readonly string[]) => {
    const directory = temporaryDirectory(t);
    await runCommand(['snapshot', 'restore', file, '--copy', '--name=default', '--data-dir=data'], {
      cwd: directory,
    });
    const copy = await startAsEtcd(t, directory, flags);
    const logins = ['--user=root:secret', '--etcd-user=root:secret', '--discard-v2-keys'];
    return runCommand([
      'migrate',
      '--from',
      endpoint,
      '--endpoints',
      copy.endpoint,
      '--cutover',
      ...logins,
    ]);
  };
  const refused = await cutOverWith(['--enable-grpc-gateway=false']);
  t.equal(refused.code, 1);
  t.match(refused.errorOutput, /the member list without a valid login.*--public-member-list/);
  t.match(refused.errorOutput, /as JSON.*--enable-grpc-gateway/);
  t.match(refused.errorOutput, /the v2 API.*--enable-v2/);
  const alarms = await etcdctl(endpoint, [...PATIENT, '--user=root:secret', 'alarm', 'list']);
  t.equal(alarms.output, '', 'etcd is not fenced');
  const { code, errorOutput } = await cutOverWith(['--public-member-list', '--enable-v2']);
  t.equal(code, 0, errorOutput);
  t.notMatch(errorOutput, 'Warning');
});

t.test('a comparison reports a source that is ahead', async (t) => {
  const { etcd, migrate } = await startPair(t);
  await etcd.write([put('b', '1')]);
  const output = 'equal at revision 2: 1 keys, but the source is ahead, at revision 3\n';
  t.match(await migrate('--verify'), { code: 0, output });
});

t.test('a comparison ignores unused TLS files, and exits with 2 without kvorum', async (t) => {
  const { cluster, endpoint, run, migrate } = await startPair(t);
  t.match(await run(`migrate --from http://${endpoint} --verify --etcd-cacert /missing`), {
    code: 0,
  });
  await cluster.kill(0);
  t.match(await migrate('--verify --command-timeout 1s'), { code: 2 });
});
