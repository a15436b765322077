/** `true` or `false` after a boolean flag is its value, except under `kvorum etcdctl`. */

import t from 'tap';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';

const KEYS = ['a', 'ab', 'b', 'true', 'z'];

const { client, endpoint } = await startOneNode(t);
const environment = { KVORUM_ENDPOINTS: endpoint, ETCDCTL_ENDPOINTS: endpoint };

const cases: readonly (readonly [line: string, input: string, left: string])[] = [
  ['del a --prev-kv true', '', 'ab b true z'],
  ['del a --prefix false', '', 'ab b true z'],
  ['del --prefix true a', '', 'b true z'],
  ['del a -v false', '', 'ab b true z'],
  ['del --prev-kv -- true', '', 'a ab b z'],
  ['txn', '\ndel a --prev-kv true\n\n\n', 'ab b true z'],
  ['shell', 'del a --prev-kv true\n', 'ab b true z'],
  ['etcdctl del a --prev-kv true', '', 'true z'],
  ['etcdctl del --prev-kv true', '', 'a ab b z'],
  ['etcdctl txn', '\ndel a --prev-kv true\n\n\n', 'true z'],
];

for (const [line, input, left] of cases) {
  t.test(`kvorum ${line} ${JSON.stringify(input)} leaves ${left}`, async (t) => {
    await client.txn({ then: KEYS.map((key) => ({ put: key, value: '1' })) });
    t.match(await runCommand(line.split(' '), { environment, input }), { exitCode: 0 });
    const { kvs } = await client.range('', { fromKey: true });
    t.equal(kvs.map(({ key }) => String(key)).join(' '), left);
  });
}
