/** `kvorum session`: the output and exit code of each subcommand. */

import t from 'tap';
import { startOneNode } from '../../../support/commands/one-node.ts';

t.test('session', async (t) => {
  const { client, run } = await startOneNode(t);
  await client.put('a', '1');
  const { sessions } = await client.sessions();
  t.match(sessions, [{ ttlSeconds: 60, answers: 1 }]);
  const id = sessions[0]?.session ?? 0;

  await t.test('list prints the sessions in each format', async (t) => {
    const [first, line, ...rest] = (await run('session list')).out.split('\n');
    t.match(first, /^found 1 sessions with 1 cached responses \(\d+ B\)$/);
    t.match(line, new RegExp(`^${id}, 60s, 1, \\d+ B, \\d+$`));
    t.strictSame(rest, ['']);
    const { out } = await run('session list -w json');
    t.match(JSON.parse(out), { count: 1, answers: 1, sessions: [{ session: id, ttl: 60 }] });
    t.match((await run('session list -w fields')).out, `"Session" : ${id}\n"TTL" : 60\n`);
    t.match((await run('session list -w table')).out, / SESSION \| TTL \| ANSWERS \|/);
  });

  await t.test('end removes a session, and fails for an unknown one', async (t) => {
    t.equal((await run(`session end ${id}`)).out, `session ${id} ended\n`);
    t.strictSame((await client.sessions()).sessions, []);
    const again = await run(`session end ${id}`);
    t.equal(again.err, `Error: session ${id} not found\n`);
    t.equal(again.exitCode, 1);
    await client.put('a', '2');
    t.match(await client.sessions(), { count: 1 }, 'the client has opened another one');
  });

  await t.test('invalid arguments are rejected with a message', async (t) => {
    t.match((await run('session')).err, 'session needs a command: list or end');
    t.match((await run('session and')).err, 'unknown command "and" for "kvorum session"');
    t.match((await run('session list a')).err, 'session list command accepts no arguments');
    t.match((await run('session end')).err, 'session end command needs a session ID as argument');
    t.match((await run('session end x')).err, 'bad session ID "x": expected a number');
  });
});
