/** `kvorum check` against an in-process node. The speed of the machine is not tested. */

import t from 'tap';
import { startOneNode } from '../../../support/commands/one-node.ts';

t.test('check perf prints a verdict, then deletes its keys and compacts', async (t) => {
  const { run, client } = await startOneNode(t);
  await client.put('mine', '1');
  const { exitCode, out, err } = await run('check perf --duration=300ms --auto-compact');
  t.equal(err, '');
  const lines = out.trimEnd().split('\n');
  t.equal(lines.length, 4);
  t.match(lines[0], /^(PASS: Throughput is|FAIL: Throughput too low:) \d+ writes\/s$/);
  t.match(lines[1], /^(PASS: Slowest request took|Slowest request took too long:) \d+\.\d{6}s$/);
  t.match(lines[2], /^(PASS: Stddev is|Stddev too high:) \d+\.\d{6}s$/);
  const hasPassed = lines.slice(0, 3).every((line) => line.startsWith('PASS'));
  t.strictSame([lines[3], exitCode], hasPassed ? ['PASS', 0] : ['FAIL', 1]);
  const { count, revision } = await client.range('', { prefix: true });
  t.equal(count, 1);
  t.equal((await client.status()).compactRevision, revision);
});

t.test('check rejects a prefix that has keys, and an unknown load', async (t) => {
  const { run, client } = await startOneNode(t);
  await client.put('/etcdctl-check-datascale/mine', '1');
  const { exitCode, err } = await run('check datascale');
  t.equal(exitCode, 1);
  t.match(err, /prefix "\/etcdctl-check-datascale\/" has keys\. Delete with kvorum del --prefix/);
  t.match(await run('check perf --load=huge'), { exitCode: 1, err: /unknown load option/ });
});
