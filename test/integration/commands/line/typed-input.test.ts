/** Flags accept what people type, unknown names get a warning, and `-w json` is never ignored. */

import { join } from 'node:path';
import t from 'tap';
import { startOneNode } from '../../../support/commands/one-node.ts';

const node = await startOneNode(t);

t.test('a flag accepts a readable number, or says what it expects', async (t) => {
  await node.run('quota set a/ --keys 10,000 --soft-keys 8k');
  t.match((await node.run('quota list')).out, / 8000 +10000 /);
  t.match((await node.run('lease grant 1d')).out, 'TTL(86400s)');
  t.match(await node.run('get a --limit 1,000 --command-timeout 1d'), { exitCode: 0 });
  for (const line of [
    ...['quota set a/ --keys x', 'clients block user a --for x', 'export --rev x', 'session end x'],
    ...['backup restore a --revision x', 'cert issue --days x', 'get a --time x'],
  ]) {
    t.match((await node.run(line)).err, /: expected a /, line);
  }
});

t.test('a user that does not exist gets a warning', async (t) => {
  await node.run('user add ann:secret');
  for (const line of [
    ...['rate-limit set user NAME --requests 1k', 'clients list --of-user NAME'],
    ...['clients disconnect user NAME', 'clients block user NAME'],
  ]) {
    const warned = { exitCode: 0, err: /^Warning: there is no user "nan"/ };
    t.match(await node.run(line.replace('NAME', 'nan')), warned, line);
    t.equal((await node.run(line.replace('NAME', 'ann'))).err, '', line);
  }
});

t.test('a filter or target that matches nothing gets a warning', async (t) => {
  await node.run('put here/a 1');
  for (const [line, warning] of [
    ['usage nowhere/', 'no key has the prefix "nowhere/"'],
    ['export --prefix nowhere/', 'no key has the prefix "nowhere/"'],
    ['history nowhere/a', 'there is no revision of the key "nowhere/a"'],
    ['clients list --address 192.0.2.1', 'nothing matches --address "192.0.2.1"'],
    ['clients load --prefix unused/', 'nothing matches --prefix "unused/"'],
    ['clients disconnect address 192.0.2.1', 'no client has the address "192.0.2.1"'],
    ['clients disconnect connection 0-999', 'no client has the connection "0-999"'],
  ] as const) {
    const { exitCode, out, err } = await node.run(line);
    t.match({ exitCode, err }, { exitCode: 0, err: `Warning: ${warning}\n` }, line);
    t.notMatch(out, 'Warning', line);
  }
  for (const line of [
    ...['usage here/', 'export --prefix here/', 'history here/a', 'clients watches'],
    ...['clients list --address 127.0.0.1', 'get nowhere/a', 'del nowhere/a'],
  ]) {
    t.notMatch((await node.run(line)).err, 'Warning', line);
  }
});

t.test('service watch warns if it starts without an instance', async (t) => {
  await node.run('put services/web/10.0.0.1:80 {}');
  for (const [name, err] of [
    ['wbe', 'Warning: no instance is registered for the service "wbe"\n'],
    ['web --tag x', 'Warning: no instance has every --tag in the service "web"\n'],
    ['web', ''],
  ]) {
    const watching = node.start(`service watch ${name}`);
    await watching.printed('\n');
    watching.interrupt();
    t.equal((await watching.ended).err, err, name);
  }
});

t.test('with -w json, every line is JSON or the flag is rejected', async (t) => {
  const saved = join(t.testdir(), 'saved');
  for (const line of [
    ...['put a 1', 'get a', 'history a', 'export', 'del a', 'compaction 2', 'defrag', 'version'],
    ...['v2 set /d/a 1', 'v2 get /d/a', 'v2 ls /d', 'v2 mkdir /e', 'v2 rm /d/a', 'log-level info'],
    ...[
      'member list',
      'member update 0 --zone a',
      'lease list',
      'status',
      'endpoint health',
      'usage',
    ],
    ...['alarm list', 'alarm disarm', 'auth status', 'auth disable', 'role add r', 'session list'],
    ...['downgrade validate 0.11', `snapshot save ${saved}`, `snapshot status ${saved}`],
    ...['clients unblock user ann', 'quota delete a/', 'service list', 'user get ann --detail'],
  ]) {
    const { exitCode, out, err } = await node.run(`${line} -w json`);
    t.equal(exitCode, 0, `${line} ${err}`);
    t.doesNotThrow(() => out.split('\n').map((each) => each && JSON.parse(each)), `${line} ${out}`);
  }
  t.equal(
    (await node.run('log-level info -w json')).out,
    `{"message":"${node.endpoint}: log level set to info"}\n`,
  );
  t.match((await node.run('snapshot save - -w json')).out, /^kvorumSN/, 'a snapshot stays binary');
  t.equal(
    (await node.run(`etcdctl compaction 3 -w json --endpoints ${node.endpoint}`)).out,
    'compacted revision 3\n',
  );
  // An alias may add the flag to every command.
  for (const line of ['completion bash', 'serve --conf missing.conf', 'dev --conf missing.conf']) {
    t.strictSame(await node.run(`${line} -w json`), await node.run(line), line);
  }
  const top = node.start('top -w json');
  await top.printed(node.endpoint);
  top.interrupt();
  t.equal((await top.ended).err, '');
});
