/** Two arguments of `del` are a range only with --range, or under `kvorum etcdctl`. */

import t from 'tap';
import { startOneNode } from '../../../support/commands/one-node.ts';

const { client, endpoint, run, start } = await startOneNode(t);
const keyCount = async (): Promise<number> => (await client.range('', { fromKey: true })).count;

t.beforeEach(() => client.txn({ then: [...'abc'].map((put) => ({ put })) }));

for (const [line, before, after] of [
  ['txn', '\n', '\n\n\n'],
  ['shell', '', '\n'],
]) {
  t.test(`a range in ${line} needs --range`, async (t) => {
    t.match(await run(line, `${before}del a c${after}`), { exitCode: 128, err: /add --range/ });
    t.equal(await keyCount(), 3);
    t.match(await run(line, `${before}del a c --range${after}`), { exitCode: 0 });
    t.equal(await keyCount(), 1);
  });
}

t.test('a range needs --range', async (t) => {
  t.match(await run('del a c'), { exitCode: 128, err: /between "a" and "c": add --range/ });
  t.equal(await keyCount(), 3);
  t.strictSame(await run('del a c --range'), { exitCode: 0, out: '2\n', err: '' });
});

t.test('etcdctl warns, and an interrupt cancels the deletion', async (t) => {
  const line = `etcdctl --endpoints ${endpoint} del a c`;
  const deleting = start(line);
  await deleting.complained('Warning: Keys between "a" and "c" will be deleted.');
  deleting.interrupt();
  t.match(await deleting.ended, { exitCode: 130 });
  t.equal(await keyCount(), 3);
  t.strictSame(await run(`${line} --range`), { exitCode: 0, out: '2\n', err: '' });
});

t.test('etcdctl txn warns too', async (t) => {
  const deleting = start(`etcdctl --endpoints ${endpoint} txn`);
  deleting.input.end('\ndel a c\n\n\n');
  await deleting.complained('Warning: Keys between "a" and "c" will be deleted.');
  deleting.interrupt();
  t.match(await deleting.ended, { exitCode: 130 });
  t.equal(await keyCount(), 3);
});
