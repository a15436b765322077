/** `kvorum top` and `kvorum log-level`. */

import t from 'tap';
import { startCommand } from '../../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';

const ENTER = '\x1b[?1049h\x1b[?25l';
const LEAVE = '\x1b[?25h\x1b[?1049l';

t.test('top prints its tables once if stdout is not a TTY', async (t) => {
  const node = await startOneNode(t);
  await node.client.put('jobs/a', '1');
  const writer = setInterval(() => node.client.put('jobs/a', '1').catch(() => {}), 100);
  const { exitCode, out, err } = await node.run('top --interval 100ms --load');
  clearInterval(writer);
  const plain = await node.run('top --interval 100ms');
  t.match(plain.out, /^([+|].*\n){5}$/, 'without --load, only the table of nodes');
  t.equal(exitCode, 0);
  t.equal(err, '');
  t.notMatch(out, '\x1b');
  t.match(out, /\| +ID +\| +ADDRESS +\| +ROLE +\|/);
  t.match(out, new RegExp(`\\| +0 +\\| ${node.endpoint} +\\| leader +\\|`));
  t.match(out.split('\n')[5], /^PREFIX +USER +ADDRESS +WRITES/);
  t.match(out, /^jobs\/ +- +\S+ +\d/m);
});

t.test('top redraws in place, follows a resize, and restores the screen on Ctrl-C', async (t) => {
  const node = await startOneNode(t);
  const screen = { isTTY: true, rows: 24, columns: 200 } as const;
  const top = startCommand(['top', '--interval', '100ms'], node.environment, { ...screen });
  await top.printed('| leader |');
  await top.printed('\x1b[H');
  await top.printed('Press Ctrl-C to quit');
  top.resize(2, 10);
  await top.printed('\x1b[J');
  top.interrupt();
  const { exitCode, out } = await top.ended;
  t.equal(exitCode, 0);
  t.ok(out.startsWith(ENTER));
  t.ok(out.endsWith(LEAVE));
  const last = out.slice(out.lastIndexOf('\x1b[H') + 3, out.lastIndexOf('\x1b[J'));
  const lines = last.split('\r\n').map((line) => line.replaceAll('\x1b[K', ''));
  t.equal(lines.length, 2);
  t.ok(lines.every((line) => line.length <= 10));
});

t.test('an unreachable node is listed as unreachable', async (t) => {
  const { exitCode, out } = await (async () => {
    const node = await startOneNode(t);
    return node.run('top --interval 100ms --endpoints 127.0.0.1:1');
  })();
  t.equal(exitCode, 0);
  t.match(out, /\| +\? \| 127\.0\.0\.1:1 \| unreachable \|/);
});

t.test('top rejects an interval that is too short', async (t) => {
  const node = await startOneNode(t);
  const { exitCode, err } = await node.run('top --interval 1ms');
  t.equal(exitCode, 1);
  t.match(err, /must be at least 100ms/);
});

t.test('log-level sets the level, and fails for an unknown level or endpoint', async (t) => {
  const node = await startOneNode(t);
  const { exitCode, out } = await node.run('log-level debug');
  t.equal(exitCode, 0);
  t.equal(out, `${node.endpoint}: log level set to debug\n`);
  const refused = await node.run('log-level loud');
  t.not(refused.exitCode, 0);
  t.match(refused.err, /needs one of debug, info, warn, error/);
  const unreached = await node.run('log-level info --endpoints 127.0.0.1:1');
  t.equal(unreached.exitCode, 1);
  t.match(unreached.err, /Failed to set the log level of 127\.0\.0\.1:1/);
});
