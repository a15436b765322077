/** A process that logs to a pipe whose reader has stalled. */

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';
import { WAITING_BYTES_MAX } from '../../../../src/server/log/log-stream.ts';
import { Child } from '../../../support/child.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const MODULE = import.meta.resolve('../../../../src/server/log/log-stream.ts');
const LINE_BYTES = 1_000;

/** Starts a process that logs numbered lines while nobody reads them. */
async function logUnread(t, lineCount) {
  const program = `
    import { LogStream } from '${MODULE}';
    void process.stdout;
    const stream = new LogStream(1, (count) => stream.write('dropped ' + count + '\\n'));
    for (let n = 0; n < ${lineCount}; n += 1) stream.write(String(n).padEnd(${LINE_BYTES}) + '\\n');
    console.error('logged');
    setInterval(() => {}, 1_000);`;
  const child = new Child([process.execPath, '--input-type=module', '-e', program]).endWith(t);
  child.process.stdout.pause();
  await child.printed('logged');
  child.process.stdout.resume();
  return child;
}

t.test('a full pipe does not block, and the reader learns what it missed', async (t) => {
  const lineCount = Math.ceil((4 * WAITING_BYTES_MAX) / LINE_BYTES);
  const child = await logUnread(t, lineCount);
  const [, dropped] = await child.until(() => /dropped (\d+)\n/.exec(child.output));
  const kept = child.output.split('\n').slice(0, -2).map(Number);
  t.strictSame(kept, [...kept.keys()], 'whole lines, in order');
  t.equal(kept.length + Number(dropped), lineCount);
});

t.test('a full pipe does not block although its descriptor is in blocking mode', async (t) => {
  const path = join(temporaryDirectory(t), 'pipe');
  execFileSync('mkfifo', [path]);
  const program = `
    import { openSync } from 'node:fs';
    import { LogStream } from '${MODULE}';
    new LogStream(openSync('${path}', 'r+'), () => {}).write('x'.repeat(${2 * WAITING_BYTES_MAX}));
    console.error('logged');`;
  const child = new Child([process.execPath, '--input-type=module', '-e', program]).endWith(t);
  await t.resolves(child.printed('logged'));
});
