/** A server's recent log events persist across restarts. */

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { LogTail } from '../../../../src/node/member/log-tail.ts';
import { EVENTS_FILE_BYTES_MAX, KeptEvents } from '../../../../src/server/log/kept-events.ts';
import { startCluster } from '../../../support/cluster/processes.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { nextTick, until } from '../../../support/wait.ts';

t.setTimeout(60_000);

const namesOf = (tail: LogTail): readonly string[] => tail.events().map(({ event }) => event);

t.test('logged events are restored after a restart', async (t) => {
  const path = temporaryDirectory(t);
  const clock = new ManualClock();
  const before = new LogTail(() => 1);
  before.record('info', 'node started', { port: 7 });
  (await KeptEvents.open(path, before, clock)).begin();
  before.record('info', 'backup sent');
  clock.advance(1_000);
  // This event arrives while the first ones are being written.
  before.record('warn', 'peer offline', { peer: 2 });
  const file = join(path, 'events');
  const isThere = async (text: string): Promise<boolean> =>
    (await readFile(file, 'utf8').catch(() => '')).includes(text);
  await until(() => isThere('backup sent'));
  while (!(await isThere('peer offline'))) {
    clock.advance(1_000);
    await nextTick();
  }

  const after = new LogTail(() => 2);
  after.record('info', 'node started', { port: 8 });
  const kept = await KeptEvents.open(path, after, clock);
  kept.begin();
  const known = ['node started', 'backup sent', 'peer offline', 'node started'];
  t.strictSame(namesOf(after), known);
  t.strictSame(
    after.events().map(({ fields }) => fields),
    ['{"port":7}', '{}', '{"peer":2}', '{"port":8}'],
  );

  after.record('error', 'store damaged');
  t.notMatch(readFileSync(file, 'utf8'), 'store damaged', 'an error does not wait for the disk');
  after.record('info', 'node stopping');
  kept.close();
  t.ok(await isThere('store damaged'));
  t.ok(await isThere('node stopping'));
});

t.test('the error with which a process exits is kept', async (t) => {
  const path = temporaryDirectory(t);
  const urlOf = (file: string): string => new URL(`../../../../src/${file}`, import.meta.url).href;
  const program = `
    import { KeptEvents } from '${urlOf('server/log/kept-events.ts')}';
    import { LogTail } from '${urlOf('node/member/log-tail.ts')}';
    const tail = new LogTail(() => 1);
    const clock = { after: () => ({ cancel: () => {} }) };
    (await KeptEvents.open(process.argv[1], tail, clock)).begin();
    tail.record('error', 'node failed');
    process.exit(1);`;
  const { status } = spawnSync(process.execPath, ['--input-type=module', '-e', program, path]);
  t.equal(status, 1);
  t.match(await readFile(join(path, 'events'), 'utf8'), 'node failed');
});

t.test('corrupt lines in the events file are skipped and the rest is loaded', async (t) => {
  const path = temporaryDirectory(t);
  const event = JSON.stringify({ atMs: 1, level: 'info', event: 'backup sent', fields: '{}' });
  const lines = ['{"atMs":', '\0\0\0', '7', 'null', event, event.replace('info', 'loud')];
  await writeFile(join(path, 'events'), lines.join('\n'));
  const tail = new LogTail(() => 1);
  await KeptEvents.open(path, tail, new ManualClock());
  t.strictSame(namesOf(tail), ['backup sent']);
});

t.test('the events file stays within its size limit and keeps the newest events', async (t) => {
  const path = temporaryDirectory(t);
  let atMs = 0;
  const tail = new LogTail(() => atMs);
  const kept = await KeptEvents.open(path, tail, new ManualClock());
  for (atMs = 1; atMs <= 200; atMs += 1)
    tail.record('info', `kind ${atMs}`, { x: 'x'.repeat(4_000) });
  kept.close();
  const text = await readFile(join(path, 'events'), 'utf8');
  t.ok(text.length <= EVENTS_FILE_BYTES_MAX);
  t.ok(text.length > EVENTS_FILE_BYTES_MAX - 5_000);
  t.match(text, /kind 200/);
  t.notMatch(text, /kind 1"/);
});

t.test('the log tail of a restarted node includes its first start', async (t) => {
  const cluster = await startCluster(t, { size: 1 });
  const node = cluster.node(0);
  await node.stop('SIGTERM');
  await cluster.start(0);
  const client = cluster.client();
  const told = (await client.logTail()).events.map(({ event }) => event);
  t.equal(told.filter((event) => event === 'node started').length, 2);
  t.ok(told.indexOf('node stopping') < told.lastIndexOf('node started'));
});
