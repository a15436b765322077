/** The audit log file: complete lines, rotation by size, and writes that never block. */

import { spawnSync } from 'node:child_process';
import {
  closeSync,
  constants,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join, matchesGlob } from 'node:path';
import t from 'tap';
import type { Log, LogFields } from '../../../../include/log.ts';
import { NO_LOG } from '../../../../include/log.ts';
import { AUDIT_QUEUED_BYTES_MAX, type AuditSettings } from '../../../../include/node.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { type AuditFile, openAuditFile } from '../../../../src/node/audit/audit-file.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const directory = temporaryDirectory(t);
const clock = createSystemClock();
// Its timers keep no process alive.
const awake = setInterval(() => {}, 1_000);
t.teardown(() => clearInterval(awake));

const settingsOf = (path: string, fileBytesMax = 1_000_000): AuditSettings => ({
  ...{ path, level: 'writes', fileBytesMax, filesMax: 2 },
});

/** Creates a log that records warnings and lets a test wait for one. */
function keptLog() {
  const waiting = new Map<string, (fields: LogFields) => void>();
  const kept: string[] = [];
  const log: Log = {
    ...NO_LOG,
    warn: (event, fields = {}) => {
      kept.push(event);
      waiting.get(event)?.(fields);
    },
  };
  const told = (event: string): Promise<LogFields> =>
    new Promise((resolve) => waiting.set(event, resolve));
  return { log, told, kept };
}

t.test(
  'lines are complete, ordered, appended across runs and readable only by the owner',
  async (t) => {
    const path = join(directory, 'plain.log');
    for (const run of [1, 2]) {
      const file = await openAuditFile(settingsOf(path), clock, NO_LOG);
      for (const number of [1, 2, 3]) add(file, `,"run":${run},"number":${number}`);
      await file.close();
    }
    const lines = readFileSync(path, 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    t.strictSame(
      lines.map(({ run, number }) => [run, number]),
      [1, 2].flatMap((run) => [1, 2, 3].map((number) => [run, number])),
    );
    t.ok(Math.abs(Date.parse(lines[0].time) - Date.now()) < 60_000);
    t.equal(statSync(path).mode & 0o777, 0o600);
  },
);

t.test('a full file is rotated and the oldest file is dropped', async (t) => {
  const path = join(directory, 'turned.log');
  for (const run of [1, 2, 3, 4]) {
    const file = await openAuditFile(settingsOf(path, 50), clock, NO_LOG);
    add(file, `,"run":${run},"filling":"some bytes more"`);
    await file.close();
  }
  const runs = [`${path}.2`, `${path}.1`].map((each) => JSON.parse(readFileSync(each, 'utf8')).run);
  t.strictSame(runs, [3, 4]);
  t.equal(statSync(path).size, 0);
  t.throws(() => statSync(`${path}.3`));
});

t.test('a full disk is logged once and further lines are accepted', async (t) => {
  const { log, told, kept } = keptLog();
  const failed = told('audit log not written');
  const file = await openAuditFile(settingsOf('/dev/full'), clock, log);
  add(file, ',"number":1');
  t.match(await failed, { path: '/dev/full', reason: 'ENOSPC' });
  add(file, ',"number":2');
  await file.close();
  t.strictSame(kept, ['audit log not written']);
});

t.test('lines that a slow disk cannot accept are dropped, counted and reported', async (t) => {
  const path = join(directory, 'slow');
  spawnSync('mkfifo', [path]);
  // Open both ends. An unread pipe holds 64 KiB.
  const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  const { log, told, kept } = keptLog();
  const file = await openAuditFile(settingsOf(path), clock, log);
  const members = `,"filling":"${'x'.repeat(1_000_000)}"`;
  let queuedBytes = 0;
  for (; kept.length === 0; queuedBytes += members.length) add(file, members);
  t.ok(queuedBytes < 1.5 * AUDIT_QUEUED_BYTES_MAX, 'the queue is bounded');
  for (const _ of [1, 2]) add(file, members);
  t.strictSame(kept, ['audit log not written'], 'logged once');

  const again = told('audit log written again');
  const reader = setInterval(() => drain(pipe), 1);
  t.match(await again, { dropped: 3 });
  t.equal(file.droppedCount, 3, 'for the metric');
  await file.close();
  clearInterval(reader);
  closeSync(pipe);
});

t.test('a file that cannot be opened fails with a remedy', async (t) => {
  const opened = openAuditFile(settingsOf(join(directory, 'none', 'audit.log')), clock, NO_LOG);
  await t.rejects(opened, { message: /none\/audit.log: cannot be opened .*ENOENT.*; give a file/ });
});

t.test('after the file is moved, replaced or deleted, the next line is at its path', async (t) => {
  const rotations: Readonly<Record<string, (path: string) => void>> = {
    moved: (path) => renameSync(path, `${path}.1`),
    replaced: (path) => {
      renameSync(path, `${path}.1`);
      writeFileSync(path, '');
    },
    deleted: (path) => rmSync(path),
  };
  for (const [name, rotate] of Object.entries(rotations)) {
    const path = join(directory, `${name}.log`);
    const file = await openAuditFile(settingsOf(path), clock, NO_LOG);
    rotate(path);
    add(file, ',"number":1');
    await file.close();
    t.equal(JSON.parse(readFileSync(path, 'utf8')).number, 1, name);
  }
});

t.test('if the path cannot be reopened, the moved file receives the lines', async (t) => {
  const path = join(directory, 'blocked.log');
  const { log, kept } = keptLog();
  const file = await openAuditFile(settingsOf(path), clock, log);
  renameSync(path, `${path}.1`);
  mkdirSync(path);
  add(file, ',"number":1');
  await file.close();
  t.equal(JSON.parse(readFileSync(`${path}.1`, 'utf8')).number, 1);
  t.strictSame(kept, ['audit log not reopened']);
});

t.test("the package's logrotate rule matches server logs, but no audit log", async (t) => {
  const rule = readFileSync(
    join(import.meta.dirname, '../../../../packaging/kvorum.logrotate'),
    'utf8',
  );
  const patterns = rule.match(/\/var\/log\/\S+/g) ?? [];
  const isRotated = (name: string): boolean =>
    patterns.some((pattern) => matchesGlob(`/var/log/kvorum/${name}.log`, pattern));
  t.strictSame(['0', 'kvorum', 'app', 'audit', 'audit-0'].filter(isRotated), [
    '0',
    'kvorum',
    'app',
  ]);
});

/** Adds a line. */
function add(file: AuditFile, members: string): void {
  const line = file.begin();
  if (line === undefined) return;
  line.ascii(members);
  file.end();
}

/** Reads what a pipe holds. */
function drain(pipe: number): void {
  const chunk = Buffer.alloc(65_536);
  try {
    while (readSync(pipe, chunk) > 0);
  } catch (cause) {
    if (!(cause instanceof Error && 'code' in cause && cause.code === 'EAGAIN')) throw cause;
  }
}
