/** `kvorum lock` and `kvorum elect`: acquiring, running a child command, and exiting. */

import t from 'tap';
import { ROOT } from '../../../../include/kvstore.ts';
import { createElection } from '../../../../src/client/recipes/election.ts';
import { createLock } from '../../../../src/client/recipes/lock.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';
import { enableAuth, PASSWORD } from '../../../support/node/admit/auth-fixture.ts';

t.test('lock', async (t) => {
  const { client, run, start } = await startOneNode(t);

  await t.test('prints its key once acquired, and releases when interrupted', async (t) => {
    const first = start('lock L');
    await first.printed('L/');
    const second = start('lock L');
    t.equal((await client.range('L/', { prefix: true })).count >= 1, true);
    first.interrupt();
    t.match(await first.ended, { out: /^L\/[0-9a-f]+\n\n$/, exitCode: 0, err: '' });
    await second.printed('L/');
    second.interrupt();
    t.equal((await second.ended).exitCode, 0);
    t.equal((await client.range('L/', { prefix: true })).count, 0);
  });

  await t.test('an interrupted waiter exits and removes its key', async (t) => {
    const held = await createLock(client, 'W').acquire();
    const waiting = start('lock W');
    const watch = client.watch('W/', { prefix: true, startRevision: held.revision + 1 });
    for await (const { events } of watch) if (events.length > 0) break;
    waiting.interrupt();
    t.match(await waiting.ended, { out: '', err: 'Error: context canceled\n', exitCode: 1 });
    t.equal((await client.range('W/', { prefix: true })).count, 1);
    await held.release();
  });

  await t.test(
    "a command runs with the key and the token, and its exit code is lock's",
    async (t) => {
      const script = 'echo "$ETCD_LOCK_KEY $ETCD_LOCK_REV $KVORUM_LOCK_TOKEN"; exit 3';
      const { out, err, exitCode } = await run(['lock', 'C', '--', 'sh', '-c', script]);
      t.match(out, /^C\/[0-9a-f]+ \d+ \d+\n$/);
      t.equal(err, 'Error: exit status 3\n');
      t.equal(exitCode, 3);
      t.equal((await client.range('C/', { prefix: true })).count, 0);
      t.match(await run('lock C true'), { out: '', err: '', exitCode: 0 });
      t.match(await run('lock C ./none'), { exitCode: 127 });
    },
  );

  await t.test('the child command is terminated when the lock is lost', async (t) => {
    const running = start(['lock', 'X', '--ttl', '2', '--', 'sh', '-c', 'echo up; exec sleep 60']);
    await running.printed('up\n');
    const [holder] = (await client.range('X/', { prefix: true })).kvs;
    await client.revokeLease(holder?.lease ?? 0n);
    const { err, exitCode } = await running.ended;
    t.equal(err, 'Error: session expired: the lock was lost, so the job must end\n');
    t.equal(exitCode, 1);
  });

  await t.test('an interrupt handler stays installed until the lock is released', async (t) => {
    const running = start('lock Z true');
    const { exitCode } = await running.ended;
    t.equal(exitCode, 0);
    t.equal(running.listenedTimes(), 1, 'without a pause');
  });

  await t.test('a lock that is lost is an error', async (t) => {
    const running = start('lock Y --ttl 2');
    await running.printed('Y/');
    const [holder] = (await client.range('Y/', { prefix: true })).kvs;
    await client.revokeLease(holder?.lease ?? 0n);
    t.match(await running.ended, { err: 'Error: session expired\n', exitCode: 1 });
  });
});

t.test('elect', async (t) => {
  const { client, start } = await startOneNode(t);

  await t.test('leads until interrupted, then resigns; -l prints each leader', async (t) => {
    const listener = start('elect E -l');
    const first = start('elect E one');
    await first.printed('\none\n');
    await listener.printed('\none\n');
    const second = start('elect E two');
    first.interrupt();
    t.match(await first.ended, { out: /^E\/[0-9a-f]+\none\n$/, err: '', exitCode: 0 });
    await second.printed('\ntwo\n');
    await listener.printed('\ntwo\n');
    second.interrupt();
    await second.ended;
    t.equal(await createElection(client, 'E').leader(), undefined);
    listener.interrupt();
    t.match(await listener.ended, {
      out: /^E\/[0-9a-f]+\none\nE\/[0-9a-f]+\ntwo\n$/,
      exitCode: 0,
    });
  });

  await t.test('a leader that loses its lease exits with an error', async (t) => {
    const running = start('elect F one -w json');
    await running.printed('"kvs":[{"key":"');
    await client.revokeLease((await createElection(client, 'F').leader())?.lease ?? 0n);
    t.match(await running.ended, { err: 'Error: elect: session expired\n', exitCode: 1 });
  });
});

t.test('a job gets all its arguments, or does not run', async (t) => {
  const { run, endpoint } = await startOneNode(t);
  const refusal = { exitCode: 1, out: /^$/, err: /put -- before echo/ };
  const locks = ['lock echo', `etcdctl --endpoints ${endpoint} lock echo`];
  for (const line of [...locks, 'service register a --port 1', 'v2 exec-watch /a']) {
    for (const rest of ['-x', '-w', '-v', '-h', '--ttl 5', '--debug', '--user b', '-- b', '--']) {
      t.match(await run(`${line} echo a ${rest}`), refusal, `${line} ${rest}`);
    }
  }
  for (const flag of ['-v', '-o json', '-u b', '-timeout 1s', '-r']) {
    const words = `etcdctl --endpoints ${endpoint} exec-watch /a echo a ${flag}`.split(' ');
    t.match(await runCommand(words, { environment: { ETCDCTL_API: '2' } }), refusal, `v2 ${flag}`);
  }
  for (const line of locks) {
    t.hasStrict(await run(`${line} -v --ttl 5 echo a -1`), { out: 'a -1\n', err: '' });
    t.hasStrict(await run(`${line} -- echo a -v -- 01 -h`), { out: 'a -v -- 01 -h\n', err: '' });
  }
  const tagged = await run('service register a --port 1 --tag b --tag c echo d');
  t.hasStrict(tagged, { exitCode: 0, out: 'd\n' });
});

t.test('a job gets no password or token that the user has not exported', async (t) => {
  const { endpoint } = await startOneNode(t);
  const root = await enableAuth(t, [endpoint]);
  const { token } = await root.logIn(ROOT, PASSWORD);
  for (const [flag, prompted] of [
    [`--user=${ROOT}:${PASSWORD}`, ''],
    [`--user=${ROOT}`, `${PASSWORD}\n`],
    [`--auth-jwt-token=${token}`, ''],
  ]) {
    const input = `${prompted}lock a -- /usr/bin/env\n`;
    const { out } = await runCommand(['shell', `--endpoints=${endpoint}`, flag], { input });
    t.match(out, `KVORUM_ENDPOINTS=${endpoint}`);
    t.notMatch(out, /_(USER|PASSWORD|JWT_TOKEN)=/);
  }
});
