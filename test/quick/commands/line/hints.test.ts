/** Users' names and paths in errors, and in the commands that kvorum suggests. */

import t from 'tap';
import { startOneNode } from '../../../support/commands/one-node.ts';

const { client, endpoint, run } = await startOneNode(t);

t.test('the hint of check deletes only its prefix, in its cluster', async (t) => {
  for (const [prefix, words] of [
    ['R&D/', "'R&D/'"],
    ['-a', '-- -a'],
    ['a\nb', `"$(printf 'a\\012b')"`],
  ] as const) {
    await client.put(prefix, '');
    const { err } = await run(['check', 'perf', `--prefix=${prefix}`, '--endpoints', endpoint]);
    t.match(err, `kvorum del --endpoints ${endpoint} --prefix ${words} first\n`);
  }
});

t.test('a hint quotes a path', async (t) => {
  const { err } = await run(['cert', 'issue', '--client', 'a', '--dir', 'no certs']);
  t.match(err, "`kvorum cert init --dir 'no certs'`");
});

t.test("a CA's name and a server's hosts reach the certificate as they are", async (t) => {
  const dir = ['--dir', t.testdir()];
  t.match((await run(['cert', 'init', ...dir, '--name', 'a "b", O=#c'])).out, ': a "b", O=#c,');
  const issued = await run(['cert', 'issue', ...dir, '--server', 's', '--hosts', 'fe80::1%eth0']);
  t.match(issued.out, ', fe80::1, valid until');
});

t.test('the variables of member add quote the name', async (t) => {
  const line = ['member', 'add', '$(id)', '--learner', '--peer-urls', 'http://127.0.0.1:1'];
  t.match((await run(line)).out, /_NAME='\$\(id\)'\n/);
});

t.test('a name cannot add a line to an error', async (t) => {
  const { err } = await run(['cert', 'show', 'a\nError: \x1b']);
  t.equal(err, 'Error: a\\nError: \\x1b cannot be read (ENOENT)\n');
});
