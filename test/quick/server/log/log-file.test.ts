/** Log file rotation and retention. */

import {
  chmodSync,
  chownSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { LogFile } from '../../../../src/server/log/log-file.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const LINE = `${'x'.repeat(99)}\n`;

t.test('a full log file is rotated without losing a line', async (t) => {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'node.log');
  writeFileSync(path, LINE);
  const log = new LogFile(path, { bytesMax: 250, daysMax: 0, filesMax: 0 });
  log.write(LINE);
  log.write(LINE);
  log.write(LINE);
  const [aside = '', current] = readdirSync(directory).sort();
  t.match(aside, /^node-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}\.log$/);
  t.equal(current, 'node.log');
  t.equal(readFileSync(join(directory, aside), 'utf8'), LINE.repeat(2));
  t.equal(readFileSync(path, 'utf8'), LINE.repeat(2));
});

t.test('a log shipper keeps its access after each kind of rotation', async (t) => {
  const path = join(temporaryDirectory(t), 'node.log');
  writeFileSync(path, LINE);
  const gid = process.getuid() === 0 ? 1_234 : process.getgid();
  chownSync(path, -1, gid);
  chmodSync(path, 0o640);
  const log = new LogFile(path, { bytesMax: 150, daysMax: 0, filesMax: 0 });
  log.write(LINE);
  t.match(statSync(path), { size: LINE.length, gid, mode: 0o100640 });
  renameSync(path, `${path}.1`);
  log.reopen(NO_LOG);
  t.match(statSync(path), { size: 0, gid, mode: 0o100640 });
});

t.test('rotated files are deleted by count or age, and other files are kept', async (t) => {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'node.log');
  const day = new Date(Date.now() - 2 * 24 * 3_600_000).toISOString().slice(0, 10);
  const names = ['T01-00-00.000', 'T02-00-00.000'].map((time) => `node-${day}${time}.log`);
  for (const name of [...names, 'node-notes.log', 'other.log']) {
    writeFileSync(join(directory, name), '');
  }
  const fill = (daysMax: number, filesMax: number): string[] => {
    const log = new LogFile(path, { bytesMax: 150, daysMax, filesMax });
    log.write(LINE);
    log.write(LINE);
    return readdirSync(directory).filter((name) => names.includes(name));
  };
  t.strictSame(fill(0, 2), names.slice(1));
  t.strictSame(fill(1, 0), []);
  t.ok(readdirSync(directory).includes('node-notes.log'));
  t.ok(readdirSync(directory).includes('other.log'));
});
