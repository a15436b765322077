/** Every file and every use of stdin is read only up to its limit. */

import { spawnSync } from 'node:child_process';
import { closeSync, openSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { TXN_PARTS_MAX } from '../../../../include/kvstore.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';
import { SHELL_COMMAND } from '../../../support/program.ts';

const { client, environment, run, start } = await startOneNode(t);

const home = t.testdir();
const MIB = 1024 * 1024;

function saved(content: string | Buffer): string {
  const path = join(home, 'input');
  writeFileSync(path, content);
  return path;
}

t.test('a command stops reading stdin that never ends', async (t) => {
  const cases = [
    ['put k', /value on stdin is larger than the limit of 10485760 bytes/],
    ['v2 set k', /value on stdin is larger than the limit/],
    ['txn', /line on stdin is longer than the limit of 16777216 bytes/],
    ['shell', /line on stdin is longer than the limit/],
    ['watch -i', /line on stdin is longer than the limit/],
    ['user add u --interactive=false', /password on stdin does not end within 4096 bytes/],
    [`snapshot restore - --id 0 --data-dir ${join(home, 'data')}`, /stdin: not a valid .*snapshot/],
  ] as const;
  for (const [line, err] of cases) {
    const command = start(line);
    for (let count = 0; count < 17; count += 1) command.input.write(Buffer.alloc(MIB, 'x'));
    t.match(await command.ended, { err }, line);
  }
  t.strictSame(readdirSync(home), [], 'no copy of the input remains');
});

t.test('a command stops reading a file that never ends', async (t) => {
  const lines = ['cert show', 'get a --cacert', 'serve --check-config --config'];
  for (const line of [...lines, 'etcd --check-config --config-file']) {
    t.match((await run(`${line} /dev/zero`)).err, /\/dev\/zero.* the limit of \d+ bytes/, line);
  }
  const report = saved(`{"diagnosis":${' '.repeat(5 * MIB)}1}`);
  const { out, err } = await run(['diagnose', report]);
  t.match(out + err, /larger than the limit/);
});

t.test('a txn that exceeds a limit applies nothing', async (t) => {
  const cases = [
    [`${'mod("a") = "0"\n'.repeat(TXN_PARTS_MAX)}\nput a 1\n\n\n`, /8192 comparisons/],
    [`\n${`put a ${'v'.repeat(MIB)}\n`.repeat(17)}\n\n`, /limit of 16777216 bytes/],
    [`\nput a${' v'.repeat(10_000)}\n\n\n`, /at most 10000 words/],
    [`\nput a 1\n\n\n${'x'.repeat(17 * MIB)}`, /longer than the limit/],
    [`\nput a 1${'\n'.repeat(2 * TXN_PARTS_MAX)}`, /trailing blank lines/],
  ] as const;
  for (const [script, err] of cases) t.match(await run('txn', script), { err });
  t.equal(await client.get('a'), undefined);
});

t.test('a config file is rejected if its aliases or its nesting exceed a limit', async (t) => {
  const levels = (use: (aliases: string) => string): string => {
    const level = (_: unknown, at: number): string =>
      `a${at + 1}: &a${at + 1} ${use(`*a${at},`.repeat(9))}\n`;
    return `a0: &a0 {x: 1}\n${Array.from({ length: 12 }, level).join('')}`;
  };
  const cases = [
    [`a: &a\n${[...'bcdefghijklm'].map((key) => `  ${key}: *a\n`).join('')}`, /own parent/],
    [levels((aliases) => `[${aliases}]`), /each use of an alias/],
    [levels((aliases) => `{<<: [${aliases}]}`), /each use of an alias/],
    [`a: &a ${'x'.repeat(100_000)}\nb: [*a, *a]`, /each use of an alias/],
    ['['.repeat(20_000), /limit of 16 levels/],
    [`${'k'.repeat(257)}: 1`, /at most 256 characters/],
  ] as const;
  for (const [text, err] of cases) {
    for (const flag of [
      ['serve', '--config'],
      ['etcd', '--config-file'],
    ]) {
      t.match(await run([...flag, saved(text), '--check-config']), { exitCode: 1, err });
    }
  }
});

t.test('import rejects an object with many parts, and accepts a large value', async (t) => {
  const rows = `{"columns":["a","b"],"data":[${'[1,2],'.repeat(270_000)}null]}`;
  t.match(await run('import --dry-run', rows), { exitCode: 3, err: /more than 1000 parts/ });
  const kvs = `{"kvs":[${'{"key":"YQ==","value":""},'.repeat(2_000).slice(0, -1)}],"count":1}`;
  t.match(await run('import --dry-run', kvs), { exitCode: 0, err: /would import 2000 keys/ });
  const large = JSON.stringify({ key: 'a', value: { base64: 'AAAA'.repeat(3.3 * MIB) } });
  t.match(await run('import --dry-run', large), { exitCode: 0, err: /would import 1 keys/ });
});

t.test('a script full of escapes is parsed in a small heap', async (t) => {
  const cases = [
    ['shell', `no-such-command "${'\\n'.repeat(4 * MIB)}"\n`, /unknown command/],
    ['txn', `value("a") = "${'\\n'.repeat(2 * MIB)}" x\n`, /nothing after the value/],
    ['txn', Buffer.alloc(12 * MIB, 0xe9), /not valid UTF-8/],
  ] as const;
  for (const [command, script, stderr] of cases) {
    const input = openSync(saved(script), 'r');
    const outcome = spawnSync('sh', ['-c', `exec ${SHELL_COMMAND} ${command}`], {
      env: { ...process.env, ...environment, NODE_OPTIONS: '--max-old-space-size=128' },
      stdio: [input, 'pipe', 'pipe'],
      encoding: 'utf8',
    });
    closeSync(input);
    t.match(outcome, { signal: null, stderr }, command);
    t.ok(outcome.stderr.length < 10_000, 'the error does not repeat the whole line');
  }
});
