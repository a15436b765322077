/** `kvorum v2` compared with etcdctl v2: output, errors and exit codes. */

import t from 'tap';
import { etcdctl } from '../../../../support/commands/etcdctl/real-etcdctl.ts';
import { type OneNode, startOneNode } from '../../../../support/commands/one-node.ts';
import { startEtcd } from '../../../../support/conformance/servers.ts';
import { needs } from '../../../../support/requirements.ts';

t.setTimeout(120_000);

/** Lines in their order; with the input behind `<`. */
const LINES = [
  ...['set /a 1', 'set a/ 2', 'get /a', '-o extended get a', '-o json get /a', 'get -q --sort /a'],
  ...['get /none', 'get', 'set', 'set /a', 'set /a < from input', 'get /a', 'set -- /a -x'],
  ...['set --swap-with-value two /a 3', 'set --swap-with-value=-x /a 3', 'get /a extra'],
  ...['set --swap-with-index 3 /a 4', 'set --swap-with-index 3 --swap-with-value 4 /a 4'],
  ...['mk /a 1', 'mk /b 1', 'mk /b', 'mk --in-order /q 1', '-o json mk --in-order /q <&>é\\"\b'],
  ...['update /none 1', 'update /b 2', 'update', '-o extended update /b 3', 'set /b/c 1'],
  ...['mkdir /d', 'mkdir /d', '-o json mkdir /d/e', '-o extended mkdir /d/f', 'mkdir', 'get /d'],
  ...['set /d 1', 'set /d/e/f 1', 'set /d/g 2', 'set /_hidden 1', 'get /_hidden', 'ls /d/g'],
  ...['ls --sort', 'ls --sort -p /', 'ls --sort -r', 'ls --sort -r -p /d', 'ls /none', 'ls /_none'],
  ...['-o json ls --sort /', '-o json ls --sort --recursive /d', '-o extended ls /d'],
  ...[
    'setdir /d',
    'setdir /s',
    'setdir /b',
    'setdir',
    'updatedir /d',
    'updatedir /none',
    'updatedir',
  ],
  ...['-o json updatedir /s', '-o extended updatedir /s', '-o json setdir /s2'],
  ...[
    'rm /d',
    'rmdir /d',
    'rm --dir /d',
    'rmdir /s',
    '-o json rmdir /s2',
    'rmdir /a',
    'rm /',
    'rm',
  ],
  ...['rm --with-value 1 /_hidden', 'set /a 1', 'rm --with-value 2 /a', 'rm --with-index 3 /a'],
  ...['-o json rm /a', '-o json rm -r /d/e', '-o extended rm -r /d/f', 'rm -r /d', 'rmdir'],
  ...['watch --after-index 3 /a', '-o json watch --after-index 4 /a', 'watch', 'exec-watch /a'],
  ...[
    '-o json watch -r --after-index 4 /',
    'watch --recursive --after-index 5 /d',
    '-o json get /no',
  ],
];

/** Brings both trees to the same index. */
async function align(etcd: string, { client }: OneNode): Promise<void> {
  const { headers } = await fetch(`http://${etcd}/v2/keys/`);
  const index = Number(headers.get('x-etcd-index'));
  for (let made = 1; made < index; made += 1) await client.v2.put('/first', '');
  await client.v2.delete('/first');
}

t.test('each command behaves as in etcdctl v2', needs('etcd', 'etcdctl'), async (t) => {
  const [etcd, node] = await Promise.all([startEtcd(t, ['--enable-v2=true']), startOneNode(t)]);
  await align(etcd, node);
  const port = Number(etcd.split(':')[1]);
  for (const line of LINES) {
    const [command = '', input = ''] = line.split(' < ');
    const words = command.split(' ');
    const both = [node.run(['v2', ...words], input), etcdctl(words, input, port, '2')];
    const [kvorum, real] = await Promise.all(both);
    t.strictSame(kvorum, real, line);
  }
});

t.test('watch, watch --forever and exec-watch report changes as they happen', async (t) => {
  const node = await startOneNode(t);
  const { client } = node;
  await client.v2.put('/first', '');
  const one = node.start('v2 watch --recursive --after-index 1 /d');
  const all = node.start('v2 watch -f -r --after-index 1 /d');
  const words = ['sh', '-c', 'env | grep ETCD_WATCH'];
  const run = node.start(['v2', 'exec-watch', '-r', '--after-index=1', '/d', '--', ...words]);
  await client.v2.put('/d/x', '', { directory: true });
  await client.v2.put('/d/a', '1');
  t.strictSame(await one.ended, { exitCode: 0, out: '[set] /d/a\n1\n', err: '' });
  await client.v2.delete('/d/a');
  await all.printed('[delete] /d/a\nPrevNode.Value: 1\n');
  all.interrupt();
  t.equal((await all.ended).out, '[set] /d/a\n1\n[delete] /d/a\nPrevNode.Value: 1\n');
  await run.complained('Ignored dir /d/x change\n');
  await run.printed('ETCD_WATCH_ACTION=delete\n');
  run.interrupt();
  const { out } = await run.ended;
  t.match(out, /^ETCD_WATCH_MODIFIED_INDEX=3$/m);
  t.match(out, /^ETCD_WATCH_VALUE=1$/m);
  t.match(out, /^ETCD_WATCH_KEY=\/d\/a$/m);
});
