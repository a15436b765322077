/** The v2 endpoints other than keys: members, machines, statistics, auth and discovery. */

import { text as readText } from 'node:stream/consumers';
import t from 'tap';
import { startGateways } from '../../../support/conformance/servers.ts';
import { startV2, v2At } from '../../../support/gateway/v2/ask.ts';

const JSON_TYPE = { 'content-type': 'application/json' };

t.test('members are listed, added, moved and removed', async (t) => {
  const { ask } = await startV2(t);
  const { text } = await ask('GET', '/v2/members');
  t.match(text, /^\{"members":\[\{"id":"[0-9a-f]+","name":"[^"]*","peerURLs":\["http:/);
  t.match(await ask('GET', '/v2/members/leader'), { status: 200, text: /^\{"id":/ });
  const url = '{"peerURLs":["http://127.0.0.1:9"]}';
  t.match(await ask('POST', '/v2/members', url), { status: 415 });
  const added = await ask('POST', '/v2/members', url, JSON_TYPE);
  t.match(added, { status: 201, text: /"peerURLs":\["http:\/\/127.0.0.1:9"\]/ });
  t.match(await ask('POST', '/v2/members', url, JSON_TYPE), {
    status: 409,
    text: '{"message":"membership: peerURL exists"}',
  });
  const { id } = JSON.parse(added.text) as { id: string };
  const moved = url.replace(':9', ':10');
  t.match(await ask('PUT', `/v2/members/${id}`, moved, JSON_TYPE), { status: 204, text: '' });
  t.match((await ask('GET', '/v2/members')).text, /127.0.0.1:10/);
  t.match(await ask('DELETE', `/v2/members/${id}`), { status: 204, text: '' });
  t.match(await ask('DELETE', `/v2/members/${id}`), { status: 410, text: /permanently removed/ });
  t.match(await ask('DELETE', '/v2/members/ff'), { status: 404, text: /No such member: ff/ });
});

t.test('statistics report the leader and the operation counts', async (t) => {
  const { ask, open } = await startV2(t);
  await ask('GET', '/v2/keys/nothing');
  await ask('PUT', '/v2/keys/a', 'value=1');
  const store = JSON.parse((await ask('GET', '/v2/stats/store')).text) as object;
  t.match(store, { getsFail: 1, getsSuccess: 0, setsSuccess: 1, setsFail: 0, watchers: 0 });
  const waiting = await open('/v2/keys/b?wait=true');
  t.match((await ask('GET', '/v2/stats/store')).text, /"watchers":1\}/);
  await ask('PUT', '/v2/keys/b', 'value=1');
  await readText(waiting);
  t.match((await ask('GET', '/v2/stats/store')).text, /"watchers":0\}/);
  t.match((await ask('GET', '/v2/stats/self')).text, /"state":"StateLeader"/);
  t.match((await ask('GET', '/v2/stats/leader')).text, /"followers":\{\}/);
  t.match(await ask('POST', '/v2/stats/self'), { status: 405, headers: { allow: 'GET' } });
});

t.test('v2 users and roles are enforced with basic authentication', async (t) => {
  const { clientEndpoints } = await startGateways(t, 1, ['--bcrypt-cost', '4']);
  const [endpoint = ''] = clientEndpoints;
  const { ask } = v2At(t, Number(endpoint.split(':')[1]));
  t.match(await ask('GET', '/v2/machines'), { status: 200, text: `http://${endpoint}` });
  const put = (path: string, body: object) =>
    ask('PUT', `/v2/auth/${path}`, JSON.stringify(body), JSON_TYPE);
  t.match(await put('enable', {}), { status: 409, text: /No root user available/ });
  t.match(await put('users/root', { user: 'root', password: 'secret' }), { status: 201 });
  const kv = { read: ['/a/*'], write: [] };
  t.match(await put('roles/reader', { role: 'reader', permissions: { kv } }), { status: 201 });
  await put('users/anna', { user: 'anna', password: 'pass' });
  t.match(await put('users/anna', { user: 'anna', grant: ['reader'] }), { status: 200 });
  await ask('PUT', '/v2/keys/a/b', 'value=1');
  t.match(await put('enable', {}), { status: 200 });

  const as = (pair: string) => ({ authorization: `Basic ${Buffer.from(pair).toString('base64')}` });
  const [anna, root] = [as('anna:pass'), as('root:secret')];
  const refusal = { status: 401, text: /"errorCode":110/ };
  t.match(await ask('GET', '/v2/keys/a/b'), refusal);
  t.match(await ask('GET', '/v2/keys/a/b', '', as('anna:wrong')), refusal);
  t.match(await ask('GET', '/v2/keys/a/b', '', anna), { status: 200 });
  t.match(await ask('DELETE', '/v2/keys/a/b', '', anna), refusal);
  t.match(await ask('GET', '/v2/keys/a/b?wait=true', '', as('anna:')), refusal);
  t.match(await ask('GET', '/v2/auth/users', '', anna), { status: 401 });
  t.match(await ask('GET', '/v2/auth/users', '', root), { text: /"user":"anna"/ });
  t.match(await ask('DELETE', '/v2/auth/enable', '', root), { status: 200 });
  t.match(await ask('GET', '/v2/auth/enable'), { text: '{"enabled":false}\n' });
});

t.test('/new creates a discovery URL that stores the cluster size', async (t) => {
  const { ask, port } = await startV2(t);
  const { status, text: url } = await ask('GET', '/new?size=5');
  t.equal(status, 200);
  t.match(url, new RegExp(`^http://127.0.0.1:${port}/v2/keys/_etcd/registry/[0-9a-f]{32}$`));
  const { pathname } = new URL(url);
  t.match((await ask('GET', `${pathname}/_config/size`)).text, /"value":"5"/);
  const short = pathname.replace('/v2/keys/_etcd/registry', '');
  t.match(await ask('PUT', `${short}/abc`, 'value=a'), { status: 201, text: /_etcd\/registry/ });
  for (const size of ['0', '-1', 'x', '']) {
    t.match(await ask('GET', `/new?size=${size}`), { status: 400 }, size);
  }
});

t.test('a write through any member reaches the watches on all members', async (t) => {
  const { clientEndpoints } = await startGateways(t, 3);
  const members = clientEndpoints.map((endpoint) => v2At(t, Number(endpoint.split(':')[1])));
  for (const [index, { ask }] of members.entries()) {
    const waits = members.map((member) => member.open(`/v2/keys/at?wait=true`));
    const heads = await Promise.all(waits);
    const written = await ask('PUT', '/v2/keys/at', `value=${index}`);
    t.match(written, { headers: { 'x-etcd-index': String(index + 1) } });
    const told = await Promise.all(heads.map((head) => readText(head)));
    t.strictSame(new Set(told), new Set([written.text]));
    const read = await members[(index + 1) % 3]!.ask('GET', '/v2/keys/at?quorum=true');
    t.match(JSON.parse(read.text), { node: { value: String(index) } });
  }
});
