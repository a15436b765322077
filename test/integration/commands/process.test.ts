/** The CLI as a real process: streams, environment, exit codes and a piped shell. */

import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { PROTOCOL_VERSION } from '../../../include/rpc.ts';
import manifest from '../../../package.json' with { type: 'json' };
import { Child } from '../../support/child.ts';
import { serve, startFakeNode } from '../../support/client/fake-node.ts';
import type { Outcome } from '../../support/commands/fake-terminal.ts';
import { COMMAND, PROGRAM } from '../../support/program.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/wait.ts';

const node = await startFakeNode(0, serve(0));
t.teardown(() => node.close());

function start(args: readonly string[]): Child {
  const environment = { KVORUM_ENDPOINTS: node.endpoint };
  return new Child([...COMMAND, ...args], { environment, isInteractive: true });
}

/** Runs the program to its end. */
async function kvorum(args: readonly string[], input = ''): Promise<Outcome> {
  const child = start(args);
  child.process.stdin!.end(input);
  const { code, output, errorOutput } = await child.outcome();
  return { exitCode: code ?? -1, out: output, err: errorOutput };
}

for (const word of ['version', '--version']) t.test(word, (t) => tellsVersion(t, word));

async function tellsVersion(t: Test, word: string): Promise<void> {
  const { out, exitCode } = await kvorum([word]);
  t.match(
    out,
    new RegExp(`^kvorum version: ${manifest.version}\nprotocol version: ${PROTOCOL_VERSION}\n`),
  );
  t.equal(exitCode, 0);
}

t.test('put reads its value from stdin, and the process exits', async (t) => {
  t.strictSame(await kvorum(['put', 'a'], 'a value\n'), { exitCode: 0, out: 'OK\n', err: '' });
  t.match(node.requests.at(-1), { body: { value: Buffer.from('a value\n') } });
  t.strictSame(await kvorum(['get', 'a']), { exitCode: 0, out: 'a\nA\n', err: '' });
});

t.test('wrong arguments exit with 128 and print the reason on stderr', async (t) => {
  const { exitCode, out, err } = await kvorum(['get']);
  t.equal(exitCode, 128);
  t.equal(out, '');
  t.match(err, /^Error: get command needs one argument/);
});

t.test(
  'a piped shell continues after errors and exits with the code of the last one',
  async (t) => {
    const lines = [
      'put a 10',
      '',
      '# a comment',
      'get a',
      'bogus',
      'put "open',
      'put c',
      'shell',
      'etcd',
      '-v serve --id 0',
      '--endpoints x:1 --hex=true -w json dev',
      'get --hex "x y"',
      'help endpoint',
      'get',
    ];
    const { exitCode, out, err } = await kvorum(['shell'], lines.join('\n'));
    t.match(out, /^OK\na\nA\n\\x78\\x20\\x79\n\\x58\\x20\\x59\nkvorum endpoint <command>/);
    t.strictSame(
      err.split('\n').filter((line) => line.startsWith('Error')),
      [
        'Error: unknown command "bogus" for "kvorum"',
        'Error: the quote " is not closed',
        'Error: put command needs 2 arguments inside kvorum shell',
        'Error: shell cannot run inside kvorum shell',
        'Error: etcd cannot run inside kvorum shell',
        'Error: serve cannot run inside kvorum shell',
        'Error: dev cannot run inside kvorum shell',
        'Error: get command needs one argument as key and an optional argument as range_end',
      ],
    );
    t.equal(exitCode, 128);
  },
);

t.test('the flags of the shell apply to its lines, and exit ends it', async (t) => {
  const before = node.requests.length;
  const { out, exitCode } = await kvorum(['shell', '--hex'], 'get a\nexit\nput b 1\n');
  t.equal(out, '\\x61\n\\x41\n');
  t.equal(exitCode, 0);
  t.equal(node.requests.length, before + 1);
});

t.test('a hundred lines of a shell share one connection', async (t) => {
  const lines = Array.from({ length: 100 }, (_, i) => `put k${i} v`).join('\n');
  const before = node.requests.length;
  const running = kvorum(['shell'], lines);
  let most = 0;
  await until(() => {
    if (node.requests.length >= before + 100) return true;
    most = Math.max(most, node.connectionCount());
    return false;
  });
  t.equal(most, 1);
  t.equal((await running).out, 'OK\n'.repeat(100));
});

t.test('a finished command does not wait for the end of stdin', async (t) => {
  const child = start(['txn']).endWith(t);
  child.process.stdin!.write('bogus\n');
  t.equal((await child.ended).code, 3);
});

t.test('the process exits with 141 when its stdout is closed', async (t) => {
  const child = start(['shell']);
  child.process.stdin!.write('get a\n');
  await child.line(0);
  child.process.stdout!.destroy();
  child.process.stdin!.write('get a\n'.repeat(10));
  t.equal((await child.ended).code, 141);
});

const skip = process.platform !== 'linux' && 'only Linux has /proc';

t.test('the process has the name of its link, and keeps its command line', { skip }, async (t) => {
  const link = (target: string, name: string) => {
    const path = join(temporaryDirectory(t), name);
    symlinkSync(target, path);
    return path;
  };
  for (const start of [
    COMMAND.with(0, link(COMMAND[0], 'my-store')),
    // npm links the script, whose first line starts `node`, whatever file that name leads to.
    [link(process.execPath, 'node'), link(PROGRAM, 'my-store')],
  ]) {
    const words = [...start, 'shell', `--endpoints=${node.endpoint}`];
    const child = new Child(words, { isInteractive: true }).endWith(t);
    child.process.stdin!.write('get a\n');
    await child.printed('A\n');
    const read = (name: string) => readFileSync(`/proc/${child.process.pid}/${name}`, 'utf8');
    t.equal(read('comm'), 'my-store\n');
    t.equal(read('cmdline'), `${words.join('\0')}\0`);
  }
});
