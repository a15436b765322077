/** `get --backup` and `backup restore-prefix`, with every kind of backup and authentication on. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import t from 'tap';
import { Operator } from '../../../support/backup/fixture.ts';
import { createCluster } from '../../../support/cluster/processes.ts';
import { enableAuth, PASSWORD } from '../../../support/node/admit/auth-fixture.ts';
import { COMMAND } from '../../../support/program.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(300_000);

const cluster = await createCluster(t, { size: 1 });
const home = cluster.directory;
const scratch = join(home, 'tmp');
fs.mkdirSync(scratch);
process.env.TMPDIR = scratch;

const identity = await generateX25519Identity();
const recipients = `--backup-recipients=${await identityToRecipient(identity)}`;
const keyFlag = `--backup-identity-file ${home}/key`;
fs.writeFileSync(`${home}/key`, identity);
fs.writeFileSync(`${home}/other-key`, await generateX25519Identity());

const target = join(home, 'backups');
const flags = ['--backup-target', target, '--backup-interval=100ms', '--bcrypt-cost=4', recipients];
await cluster.start(0, flags);
const root = await enableAuth(t, cluster.endpoints);
const online = new Operator(home, {
  KVORUM_ENDPOINTS: cluster.endpoints.join(),
  KVORUM_USER: `root:${PASSWORD}`,
});
// A command that asked for this user's password, or connected, would fail.
const offline = new Operator(home, { KVORUM_ENDPOINTS: '127.0.0.1:1', KVORUM_USER: 'nobody' });
await online.succeed('backup wait');

await root.put('gone', 'x');
const { revision: compacted } = await root.delete('gone');
await root.compact(compacted);
const { revision: early } = await root.put('db', 'first');
await root.put('db-replica', 'replica');
await root.put(Buffer.from('db\xff', 'latin1'), 'binary key');
for (const name of 'abcde') await root.put(`large/${name}`, name.repeat(900_000));
const { revision: latest } = await root.put('db', 'second');
await online.succeed('backup wait');

/** The arguments that name each snapshot. */
const SNAPSHOTS = {
  "kvorum's format": `${home}/own.db`,
  "etcd's format": `${home}/etcd.db`,
  "kvorum's format, encrypted": `${home}/own.age ${keyFlag}`,
  "etcd's format, encrypted": `${home}/etcd.age ${keyFlag}`,
};
const BACKUPS = { ...SNAPSHOTS, 'an encrypted target': `${target} ${keyFlag}` };
await online.succeed(`snapshot save ${home}/own.db`);
await online.succeed(`snapshot save ${home}/etcd.db --format etcd`);
await online.succeed(`snapshot save ${home}/own.age ${recipients}`);
await online.succeed(`snapshot save ${home}/etcd.age --format etcd ${recipients}`);

t.afterEach(() => assert.deepEqual(fs.readdirSync(scratch), [], 'no temporary file is left'));

t.test('get prints from every backup what it prints from the cluster', async (t) => {
  const withoutHeader = (text: string): string => text.replace(/"header":{.*?}/, '');
  const reads = [
    'db',
    'missing',
    `db --rev ${early} --print-value-only`,
    'large/ --prefix',
    'db dc --limit 2 --hex',
    'db --prefix --sort-by MODIFY --order DESCEND --keys-only',
    `db --from-key --min-mod-rev ${latest} -w json`,
    'large/ --prefix --count-only -w json',
    'large/ --prefix --stream --limit 3 -w json',
  ];
  for (const read of reads) {
    const expected = withoutHeader(await online.succeed(`get ${read}`));
    for (const [name, backup] of Object.entries(BACKUPS)) {
      const printed = await offline.succeed(`get ${read} --backup ${backup}`);
      t.ok(withoutHeader(printed) === expected, `${read}, from ${name}`);
    }
  }
  const json = JSON.parse(await offline.succeed(`get db -w json --backup ${home}/etcd.db`));
  t.strictSame(json.header, { member_id: 0, revision: latest, raft_term: 1 });
});

t.test("get reads stdin, and a copy of etcd's database", async (t) => {
  const piped = await offline.run(
    `get db --backup - ${keyFlag}`,
    fs.readFileSync(`${home}/own.age`),
  );
  t.strictSame(piped, { exitCode: 0, out: 'db\nsecond\n', err: '' });
  fs.writeFileSync(`${home}/db`, fs.readFileSync(`${home}/etcd.db`).subarray(0, -32));
  t.match(await offline.run(`get db --backup ${home}/db`), {
    exitCode: 6,
    err: /--skip-hash-check/,
  });
  t.equal(await offline.succeed(`get db --backup ${home}/db --skip-hash-check`), 'db\nsecond\n');
});

t.test('a get that is killed while it prints leaves no data on the disk', async (t) => {
  const [program, ...words] = [...COMMAND, 'get', 'large/', '--prefix', '--backup'];
  const child = spawn(program, [...words, ...SNAPSHOTS["etcd's format, encrypted"].split(' ')]);
  await once(child.stdout, 'readable');
  t.equal(child.exitCode, null);
  child.kill('SIGKILL');
  await once(child, 'exit');
});

t.test('a kill during the load leaves no data on the disk', async (t) => {
  const conf = `--id 0 --conf ${home}/nodes.conf`;
  for (const line of [
    'get db --backup -',
    'backup restore-prefix - --prefix db',
    `snapshot restore - ${conf} --data-dir ${scratch}/new`,
  ]) {
    const [program = '', ...words] = [...COMMAND, ...line.split(' ')];
    const env = {
      ...process.env,
      KVORUM_ENDPOINTS: cluster.endpoints.join(),
      KVORUM_USER: `root:${PASSWORD}`,
    };
    const child = spawn(program, words, { env });
    const start = fs.readFileSync(`${home}/own.db`).subarray(0, 100_000);
    child.stdin.on('error', () => {}).write(start);
    const open = `/proc/${child.pid}/fd`;
    const hasStart = (fd: string): boolean =>
      fs.statSync(`${open}/${fd}`, { throwIfNoEntry: false })?.size === start.length;
    await until(() => fs.readdirSync(open).some(hasStart), { what: line });
    child.kill('SIGKILL');
    await once(child, 'exit');
    t.strictSame(fs.readdirSync(scratch), [], line);
  }
});

t.test('--exact-key restores one key from every backup, and no other', async (t) => {
  await root.put('db-replica', 'newer');
  await root.put('db-new', 'new');
  for (const [name, backup] of Object.entries(BACKUPS)) {
    await root.delete('db');
    const line = `backup restore-prefix ${backup} --exact-key db --revision ${latest}`;
    t.match(await online.succeed(`${line} --dry-run`), /^\+ "db"\nDry run/, name);
    t.equal(await online.succeed('get db'), '');
    const summary = `Restored revision ${latest}: 1 created, 0 updated, 0 deleted`;
    t.equal(await online.succeed(line), `+ "db"\n${summary}\n`);
    t.equal(await online.succeed('get db db0 --print-value-only'), 'second\nnew\nnewer\n');
  }
  const restore = `backup restore-prefix ${home}/own.db`;
  await online.succeed(`${restore} --exact-key db --revision ${early}`);
  t.equal(await online.succeed('get db'), 'db\nfirst\n');
  await root.delete(Buffer.from('db\xff', 'latin1'));
  t.match(await online.succeed(`${restore} --exact-key db\udcff`), /^\+ "db\\xff"\n/);
  t.match(await online.run(`${restore} --exact-key d`), {
    exitCode: 0,
    err: 'Warning: neither the backup nor the cluster has the key "d"',
  });
  t.match(
    await online.succeed(`${restore} --prefix db --delete-extra`),
    /^~ "db"\n~ "db-replica"\n- "db-new"\n/,
  );
});

t.test('get reads a target as of a time', async (t) => {
  await root.put('timed', 'before');
  await online.succeed('backup wait');
  const time = new Date().toISOString();
  await online.succeed('backup wait');
  await root.put('timed', 'after');
  await online.succeed('backup wait');
  const line = `get timed --print-value-only --backup ${target} ${keyFlag}`;
  t.equal(await offline.succeed(`${line} --time ${time}`), 'before\n');
  t.equal(await offline.succeed(line), 'after\n');
});

t.test('bad input gets its cause, and changes nothing', async (t) => {
  for (const name of ['own.db', 'etcd.db', 'own.age']) {
    const bytes = fs.readFileSync(`${home}/${name}`);
    fs.writeFileSync(`${home}/cut-${name}`, bytes.subarray(0, -5_000));
    bytes[bytes.length >> 1] ^= 1;
    fs.writeFileSync(`${home}/flipped-${name}`, bytes);
  }
  fs.writeFileSync(`${home}/empty`, '');
  const { revision } = await root.put('db', 'live');
  const held = `holds revisions ${compacted} to ${latest}`;
  const cases = [
    [`${home}/none`, 6, /none does not exist: give a snapshot file or a backup target/],
    [`${home}/empty`, 6, /empty: .*snapshot/],
    [`${home}/nodes.conf`, 6, /nodes.conf: .*snapshot/],
    [scratch, 6, /holds no backups/],
    [`${home}/cut-own.db`, 6, /cut-own.db: /],
    [`${home}/cut-etcd.db`, 6, /cut-etcd.db: /],
    [`${home}/cut-own.age ${keyFlag}`, 6, /cannot decrypt/],
    [`${home}/flipped-own.db`, 6, /flipped-own.db: /],
    [`${home}/flipped-etcd.db`, 6, /checksum is wrong/],
    [`${home}/flipped-own.age ${keyFlag}`, 6, /cannot decrypt/],
    [`${home}/own.age`, 6, /encrypted.*--backup-identity-file/],
    [`${home}/own.age --backup-identity-file ${home}/other-key`, 6, /cannot decrypt/],
    [target, 6, /--backup-identity-file/],
    [`${home}/own.db --time 1m`, 128, /a snapshot has no timelines or times/],
    [`${home}/own.db --timeline a`, 128, /a snapshot has no timelines or times/],
    [`${home}/own.db REVISION ${latest + 1}`, 1, held],
    [`${home}/etcd.db REVISION ${compacted - 1}`, 1, held],
  ] as const;
  for (const [backup, exitCode, err] of cases) {
    const get = `get db --backup ${backup.replace('REVISION', '--rev')}`;
    const restore = `backup restore-prefix ${backup.replace('REVISION', '--revision')} --prefix db`;
    for (const line of [get, restore])
      t.match(await online.run(line), { exitCode, out: /^$/, err }, line);
  }
  for (const [line, err] of [
    ['get db --backup=', /--backup needs a snapshot file/],
    [`get db ${keyFlag}`, /--backup-identity-file needs .* in --backup/],
    [`backup restore-prefix ${home}/own.db`, /needs --prefix or --exact-key/],
    [`backup restore-prefix ${home}/own.db --prefix d --exact-key db`, /but not both/],
    [`backup restore-prefix ${home}/own.db --exact-key=`, /--exact-key is empty/],
  ] as const) {
    t.match(await online.run(line), { exitCode: 128, err }, line);
  }
  t.equal((await root.status()).revision, revision);
});
