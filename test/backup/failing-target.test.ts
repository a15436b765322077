/** A member in this process whose backup target is full, emptied, slow or hung. */

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { BACKUP_STALL_MS_MAX } from '../../include/backup.ts';
import { NO_LOG } from '../../include/log.ts';
import { createSystemClock } from '../../src/base/clock.ts';
import { memoryBudget } from '../../src/base/memory.ts';
import { createClient } from '../../src/client/create-client.ts';
import { readServerSettings } from '../../src/commands/server/flags.ts';
import { ChangeFeed } from '../../src/node/change-feed.ts';
import { Backups } from '../../src/server/backup/backups.ts';
import { createNodeSource } from '../../src/server/backup/node-source.ts';
import { embeddedConfig, throwUncaught } from '../../src/server/embedded.ts';
import { startServer } from '../../src/server/server.ts';
import { readBackup } from '../../src/server/settings/backup.ts';
import { Operator, stateOf } from '../support/backup/fixture.ts';
import { FaultyS3, FULL, HANG } from '../support/backup/target/faulty-s3.ts';
import { freePorts } from '../support/free-ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/wait.ts';

t.setTimeout(900_000);

const home = temporaryDirectory(t);
const s3 = new FaultyS3();
const target = await s3.listen();
const credentials = join(home, 'credentials');
fs.writeFileSync(credentials, 'aws_access_key_id=id\naws_secret_access_key=secret\n');
const [port = 0] = await freePorts(1);
const environment = {
  KVORUM_BACKUP_TARGET: target,
  KVORUM_BACKUP_CREDENTIALS_FILE: credentials,
  KVORUM_BACKUP_INTERVAL: '100ms',
};
const events: string[] = [];
const note = (event: string, fields = {}): void =>
  void events.push(`${event} ${JSON.stringify(fields)}`);
const log = { ...NO_LOG, warn: note, error: note };
const cluster = [{ id: 0, address: '127.0.0.1', port }];
const config = embeddedConfig({
  dataDir: join(home, 'data'),
  id: 0,
  cluster,
  servesClientPort: false,
});
const limits = { ...config.limits, memoryBytes: 384 * 1024 * 1024 };
const server = await startServer(
  {
    ...config,
    limits,
    backup: readBackup(readServerSettings({}, environment)),
    logEntriesKept: 0,
  },
  { log, isEmbedded: true, onFatal: throwUncaught },
);
const endpoint = `127.0.0.1:${port}`;
const client = createClient({ endpoints: [endpoint], requestTimeoutMs: 60_000 });
const operator = new Operator(home, {
  ...environment,
  KVORUM_ENDPOINTS: endpoint,
  KVORUM_COMMAND_TIMEOUT: '60s',
});
t.teardown(async () => {
  await client.close();
  await server.stop();
  s3.close();
});

const wait = (): Promise<string> => operator.succeed('backup wait');
const restored = () => operator.restored('backup restore', stateOf);
await wait();

t.test('a full target is reported, and the backup continues once it has space', async (t) => {
  s3.fault = FULL;
  await client.put('during', 'full');
  await until(() => events.some((event) => /^backup target failed.*HTTP 507/.test(event)));
  t.match(await operator.succeed('status'), /Backup error: .*XMinioStorageFull.*free space/);
  s3.fault = undefined;
  await wait();
  t.notMatch(await operator.succeed('status'), 'Backup error');
});

for (const part of ['', '/changes/']) {
  t.test(`\`backup wait\` outlasts the removal of ${part || 'all'} files`, async (t) => {
    await client.put('removed', part);
    await wait();
    events.length = 0;
    for (const key of s3.objects.keys()) if (key.includes(part)) s3.objects.delete(key);
    // Without a write, only a check of the target can tell.
    await wait();
    t.strictSame(await restored(), await stateOf(client));
    t.match(events.join(), /backup target failed.*files were removed from s3:\/\/bucket\//);
  });
}

const namesIn = (folder: string): string[] =>
  [...s3.objects.keys()].filter((key) => key.includes(`/${folder}/`)).sort();

t.test('`backup wait` outlasts the removal of the last changes file', async (t) => {
  for (const value of ['first', 'last']) await client.put('removed', value).then(wait);
  events.length = 0;
  s3.objects.delete(namesIn('changes').at(-1)!);
  await wait();
  t.match(events.join(), /backup target failed.*files were removed/);
  t.strictSame(await restored(), await stateOf(client));
});

t.test('a lost snapshot is reported and replaced, even if an older one suffices', async (t) => {
  const newest = namesIn('snapshots').at(-1)!;
  const older = newest.replace(/-t(\d+)-/, (_, timeMs) => `-t${timeMs - 1}-`);
  events.length = 0;
  s3.objects.set(older, s3.objects.get(newest)!);
  s3.objects.delete(newest);
  await until(() => namesIn('snapshots').at(-1) !== older);
  await wait();
  t.match(events.join(), /backup target failed.*files were removed/);
});

t.test('a truncated snapshot is reported and replaced', async (t) => {
  const newest = namesIn('snapshots').at(-1)!;
  events.length = 0;
  s3.objects.set(newest, s3.objects.get(newest)!.subarray(0, 10));
  await wait();
  t.match(events.join(), /backup target failed.*or truncated/);
  t.strictSame(await restored(), await stateOf(client));
});

t.test('a target that hangs blocks no write, holds no log, and leaves a known gap', async (t) => {
  const ranges = async () => JSON.parse(await operator.succeed('backup list -w json'))[0].ranges;
  const before = await ranges();
  s3.fault = HANG;
  const { backupQueuedBytesMax } = memoryBudget(limits);
  t.equal(backupQueuedBytesMax, 4 * 1024 * 1024, 'a small member queues less');
  // The queue may exceed its limit by one file of about 10 MiB.
  const value = randomBytes(1024 * 1024);
  let revision = 0;
  for (let count = backupQueuedBytesMax / value.length + 16; count > 0; count -= 1) {
    ({ revision } = await client.put('large', value));
  }
  await client.compact(revision, { physical: true });
  const { raft, store, options } = server.node().member;
  const { index } = store.applied();
  await until(async () => (await client.put('tick', '')) && options.wal.baseIndex >= index);
  t.ok(raft.log.startIndex >= index, 'the log and the WAL dropped what was not uploaded');

  s3.fault = undefined;
  s3.disconnect();
  await wait();
  t.match(events.join(), 'backup interrupted');
  const after = await ranges();
  t.equal(after.length, before.length + 1);
  t.ok(after.at(-2).toRevision < revision && revision < after.at(-1).fromRevision);
  t.strictSame(await restored(), await stateOf(client));
});

t.test('a snapshot that a blocked thread does not read is released', async (t) => {
  for (const key of ['a', 'b', 'c', 'd']) await client.put(key, Buffer.alloc(1024 * 1024));
  let nowMs = 0;
  let readCount = 0;
  const clock = {
    nowMs: () => {
      readCount += 1;
      nowMs += BACKUP_STALL_MS_MAX + 1;
      return nowMs;
    },
  };
  const source = createNodeSource(new ChangeFeed(server.node().member), clock);
  await source.openSnapshot();
  await until(() => readCount > 1);
  await t.rejects(source.readSnapshot(), /the target blocked it for/);
});

t.test('a directory that hangs is reported as late, and does not hold up a stop', async (t) => {
  // Opening a named pipe blocks until it has a writer.
  const pipe = join(home, 'hung/000000000001-1/timeline.json');
  fs.mkdirSync(join(pipe, '..'), { recursive: true });
  execFileSync('mkfifo', [pipe]);
  const system = createSystemClock();
  let aheadMs = 0;
  const clock = { ...system, nowMs: () => system.nowMs() + aheadMs };
  const config = readBackup(readServerSettings({ 'backup-target': join(home, 'hung') }, {}))!;
  const backups = new Backups(config, home, log, clock);
  backups.start(server.node());
  // Once the thread has opened the pipe, it blocks in reading it.
  const writer = await fs.promises.open(pipe, 'w');
  t.teardown(() => writer.close());
  await client.put('during', 'hang');
  aheadMs = 70_000;
  await until(() => /backup target failed.*slow or hung/.test(events.join()));
  const failing = backups.families().find(({ name }) => name === 'kvorum_backup_failing');
  t.match(failing, { samples: [{ value: 1 }] });
  await backups.stop();
  t.match(events.at(-1), 'backup stopped before its last changes');
});
