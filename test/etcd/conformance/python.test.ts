/** Debian's Python clients for v3 and v2 get the same results from kvorum as from etcd. */

import { join } from 'node:path';
import t from 'tap';
import { Child } from '../../support/child.ts';
import { needsLibrary, PYTHON } from '../../support/conformance/python.ts';
import { startEtcd, startGateways } from '../../support/conformance/servers.ts';

const SCRIPT = join(import.meta.dirname, '../../support/conformance/python-clients.py');

async function run(library: string, endpoint: string): Promise<string> {
  return (await new Child([PYTHON, SCRIPT, library, ...endpoint.split(':')]).outcome()).output;
}

/** Enables authentication with root and with ann, who may read and write `a`. */
async function addUsers(endpoint: string): Promise<void> {
  const key = Buffer.from('a').toString('base64');
  for (const [path, body] of [
    ['user/add', { name: 'root', password: 'secret' }],
    ['user/grant', { user: 'root', role: 'root' }],
    ['user/add', { name: 'ann', password: 'word' }],
    ['role/add', { name: 'app' }],
    ['role/grant', { name: 'app', perm: { permType: 'READWRITE', key } }],
    ['user/grant', { user: 'ann', role: 'app' }],
    ['enable', {}],
  ] as const) {
    const init = { method: 'POST', body: JSON.stringify(body) };
    await (await fetch(`http://${endpoint}/v3/auth/${path}`, init)).text();
  }
}

t.setTimeout(120_000);
for (const library of ['etcd3', 'etcd3gw', 'etcd']) {
  t.test(
    `python3-${library} does with kvorum what it does with etcd`,
    needsLibrary(library),
    async (t) => {
      const flags = library === 'etcd' ? ['--enable-v2=true'] : [];
      const [etcd, { clientEndpoints }] = await Promise.all([
        startEtcd(t, flags),
        startGateways(t),
      ]);
      const [ours = '', theirs = ''] = await Promise.all(
        [clientEndpoints[0] ?? '', etcd].map((endpoint) => run(library, endpoint)),
      );
      t.strictSame(ours.split('\n'), theirs.split('\n'));
      t.match(theirs, 'members 1 True', 'the script ran to completion');
    },
  );
}

t.test('python3-etcd3 logs in to kvorum as it does to etcd', needsLibrary('etcd3'), async (t) => {
  const [etcd, { clientEndpoints }] = await Promise.all([startEtcd(t), startGateways(t)]);
  const [ours = '', theirs = ''] = await Promise.all(
    [clientEndpoints[0] ?? '', etcd].map(async (endpoint) => {
      await addUsers(endpoint);
      return run('login', endpoint);
    }),
  );
  t.strictSame(ours.split('\n'), theirs.split('\n'));
  t.match(theirs, 'all keys', 'the script ran to completion');
});
