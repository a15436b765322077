/** Other users cannot read a member's log files, whatever the umask or an earlier release did. */

import { readdirSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { NO_LOG } from '../../../include/log.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { openAuditFile } from '../../../src/node/audit/audit-file.ts';
import { LogFile } from '../../../src/server/log/log-file.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

process.umask(0o022);

const modesIn = (directory: string): number[] =>
  readdirSync(directory).map((name) => statSync(join(directory, name)).mode & 0o777);

t.test('a new log file and its rotated files have mode 0600', async (t) => {
  const directory = temporaryDirectory(t);
  const log = new LogFile(join(directory, 'node.log'), { bytesMax: 6, daysMax: 0, filesMax: 0 });
  log.write('one\n');
  log.write('two\n');
  t.strictSame(modesIn(directory), [0o600, 0o600]);
});

t.test('an existing log file or audit log is closed to others, but not to its group', async (t) => {
  const directory = temporaryDirectory(t);
  const [logPath, path] = [join(directory, 'node.log'), join(directory, 'audit.log')];
  for (const each of [logPath, path]) writeFileSync(each, '');
  new LogFile(logPath).write('one\n');
  const settings = { path, level: 'writes', fileBytesMax: 1_000, filesMax: 2 } as const;
  await (await openAuditFile(settings, createSystemClock(), NO_LOG)).close();
  t.strictSame(modesIn(directory), [0o640, 0o640]);
});

t.test('an audit log keeps its mode after a rotation', async (t) => {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'audit.log');
  writeFileSync(path, '', { mode: 0o640 });
  const settings = { path, level: 'writes', fileBytesMax: 1_000, filesMax: 2 } as const;
  const audit = await openAuditFile(settings, createSystemClock(), NO_LOG);
  renameSync(path, `${path}.1`);
  audit.begin();
  audit.end();
  await audit.close();
  t.strictSame(modesIn(directory), [0o640, 0o640]);
});
