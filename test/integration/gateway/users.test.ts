/** Authentication and RBAC on the client port, over gRPC and JSON. */

import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import type { Duplex } from 'node:stream';
import t, { type Test } from 'tap';
import { AuthAction, type Permission, PermissionType } from '../../../include/kvstore.ts';
import type { NodeId } from '../../../include/node.ts';
import type { ProcessCluster } from '../../support/cluster/processes.ts';
import { startGateways } from '../../support/conformance/servers.ts';
import {
  type Caller,
  grpcCaller,
  jsonCaller,
  METHODS,
} from '../../support/differential/auth/caller.ts';
import type { Json } from '../../support/differential/etcd-json.ts';
import { clientFrame } from '../../support/gateway/http/web-socket-client.ts';
import { create, WatchClient } from '../../support/gateway/watch-client.ts';
import { clientOf } from '../../support/node/admit/auth-fixture.ts';

t.setTimeout(300_000);

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const FROM_KEY = base64('\0');
const DENIED = { error: 'etcdserver: permission denied', code: 7 };
const NOBODY = { error: 'etcdserver: user name is empty', code: 3 };
const FORGED = { error: 'etcdserver: invalid auth token', code: 16 };

/** The methods that need no login. */
const OPEN = ['/v3/auth/status', '/v3/auth/authenticate'];

/** A gateway with authentication enabled. Besides root, ann may read and write `a` and read `b`. */
type Guarded = {
  readonly cluster: ProcessCluster;
  readonly leader: NodeId;
  /** The endpoints of all nodes. */
  readonly endpoints: readonly string[];
  readonly endpoint: string;
  readonly callers: readonly Caller[];
  readonly ask: (path: string, body: Json, token?: string) => Promise<Json>;
  readonly root: string;
  readonly ann: string;
};

async function startGuarded(
  t: Test,
  more: readonly Permission[] = [],
  size = 1,
  flags: readonly string[] = [],
): Promise<Guarded> {
  const { clientEndpoints, cluster } = await startGateways(t, size, ['--bcrypt-cost=4', ...flags]);
  const endpoint = clientEndpoints[0]!;
  const port = Number(endpoint.split(':')[1]);
  const callers = [jsonCaller(port), grpcCaller(port)];
  t.teardown(() => {
    for (const caller of callers) caller.close();
  });
  const ask = async (path: string, body: Json, token?: string): Promise<Json> => {
    const answer = await callers[1]!.ask(`/v3/${path}`, body, token);
    return 'error' in answer ? answer : { ...answer, header: undefined };
  };
  for (const [path, body] of [
    ['auth/user/add', { name: 'root', password: 'secret' }],
    ['auth/user/add', { name: 'ann', password: 'word' }],
    ['auth/user/grant', { user: 'root', role: 'root' }],
    ['auth/role/add', { name: 'app' }],
    ['auth/role/grant', { name: 'app', perm: { permType: 'READWRITE', key: base64('a') } }],
    ['auth/role/grant', { name: 'app', perm: { permType: 'READ', key: base64('b') } }],
    ['auth/user/grant', { user: 'ann', role: 'app' }],
  ] as const) {
    t.notOk('error' in (await ask(path, body)), path);
  }
  const client = cluster.client();
  const action = AuthAction.RoleGrantPermission;
  for (const permission of more) await client.changeAuth({ action, role: 'app', permission });
  for (const key of ['a', 'b', 'c']) await ask('kv/put', { key: base64(key), value: base64('1') });
  // Find the leader first, while an anonymous client can still get the full status.
  const { nodeId: leader } = await cluster.leader();
  await ask('auth/enable', {});
  const logIn = async (name: string, password: string): Promise<string> =>
    String((await ask('auth/authenticate', { name, password })).token);
  const root = await logIn('root', 'secret');
  return {
    cluster,
    leader,
    endpoints: clientEndpoints,
    endpoint,
    callers,
    ask,
    root,
    ann: await logIn('ann', 'word'),
  };
}

/** Three members, each with a caller of its own. */
async function startMembers(t: Test): Promise<Guarded> {
  const guarded = await startGuarded(t, [], 3);
  const callers = guarded.endpoints.map((each) => grpcCaller(Number(each.split(':')[1])));
  t.teardown(() => {
    for (const caller of callers) caller.close();
  });
  return { ...guarded, callers };
}

t.test('nothing is served without a login (CVE-2026-33413)', async (t) => {
  const { callers } = await startGuarded(t);
  const lease = { ID: '7', TTL: '60' };
  const bodies: Readonly<Record<string, Json>> = {
    '/v3/kv/range': { key: base64('a') },
    '/v3/kv/put': { key: base64('a') },
    '/v3/kv/deleterange': { key: base64('a') },
    '/v3/kv/txn': { success: [{ request_put: { key: base64('a') } }] },
    '/v3/kv/compaction': { revision: '1' },
    '/v3/watch': { create_request: { key: base64('a') } },
    '/v3/cluster/member/add': { peerURLs: ['http://127.0.0.1:1'] },
    '/v3/lease/grant': lease,
    '/v3/lock/lock': { name: base64('a') },
    '/v3/lock/unlock': { key: base64('a') },
    '/v3/election/proclaim': { leader: { key: base64('a') } },
    '/v3/election/resign': { leader: { key: base64('a') } },
  };
  const paths = [...METHODS.keys()].filter((path) => !OPEN.includes(path));
  for (const path of paths) {
    for (const [slot, caller] of callers.entries()) {
      for (const [token, refusal] of [
        [undefined, NOBODY],
        ['forged.1', FORGED],
      ] as const) {
        const answer = await caller.ask(path, bodies[path] ?? {}, token);
        const text = String(answer.error ?? answer.cancel_reason);
        const why = `${path} by ${slot === 0 ? 'JSON' : 'gRPC'}`;
        t.ok(text.endsWith(refusal.error), `${why}: ${text}`);
      }
    }
  }
});

t.test('operations nested in a transaction need permissions too (CVE-2026-33343)', async (t) => {
  const { ask, ann, root } = await startGuarded(t);
  const a = { key: base64('a') };
  const c = { key: base64('c') };
  const nested = (op: Json): Json => ({
    success: [{ request_range: a }],
    failure: [{ request_txn: { success: [{ request_txn: { failure: [op] } }] } }],
  });
  t.match(await ask('kv/txn', nested({ request_put: a }), ann), { succeeded: true });
  for (const op of [
    { request_range: c },
    { request_put: c },
    { request_put: { key: base64('b') } },
    { request_delete_range: c },
    { request_delete_range: { ...a, range_end: base64('c'), prev_kv: true } },
  ]) {
    t.strictSame(await ask('kv/txn', nested(op), ann), DENIED, JSON.stringify(op));
  }
  const compared = { compare: [{ ...c, target: 'VERSION', version: '1' }], success: [] };
  const inner = { success: [{ request_txn: compared }] };
  t.strictSame(await ask('kv/txn', inner, ann), DENIED, 'a nested comparison reveals a key');

  await ask('lease/grant', { ID: '7', TTL: '60' }, root);
  await ask('kv/put', { ...c, lease: '7' }, root);
  const hung = { request_put: { ...a, lease: '7' } };
  t.strictSame(await ask('kv/txn', nested(hung), ann), DENIED, 'a lease that holds the key c');
});

t.test(
  'permission to read a key does not allow watching a range (GHSA-xg4h-6gfc-h4m8)',
  async (t) => {
    const { ask, ann } = await startGuarded(t);
    const watch = (key: string, range_end: string): Promise<Json> =>
      ask('watch', { create_request: { key, range_end } }, ann);
    t.match(await watch(base64('b'), ''), { created: true, canceled: undefined });
    const cancel_reason = `rpc error: code = PermissionDenied desc = ${DENIED.error}`;
    for (const [key, end] of [
      [base64('b'), FROM_KEY],
      [base64('b'), base64('d')],
      [base64('c'), ''],
      ['', ''],
      ['', FROM_KEY],
      [FROM_KEY, FROM_KEY],
    ] as const) {
      t.match(
        await watch(key, end),
        { created: true, canceled: true, cancel_reason },
        `${key} ${end}`,
      );
    }
  },
);

t.test('a watch is cancelled when its user loses read permission', async (t) => {
  const { endpoint, ask, ann, root } = await startGuarded(t);
  const client = new WatchClient(endpoint, { token: ann });
  t.teardown(() => client.close());
  client.send(create({ key: Buffer.from('a') }), create({ key: Buffer.from('b') }));
  t.match([await client.next(), await client.next()], [{ created: true }, { created: true }]);
  await ask('auth/role/revoke', { role: 'app', key: base64('b') }, root);
  t.match(await client.next(), {
    ...{ watch_id: 1n, canceled: true, created: false },
    cancel_reason: `rpc error: code = PermissionDenied desc = ${DENIED.error}`,
  });
  await ask('kv/put', { key: base64('b') }, root);
  await ask('kv/put', { key: base64('a') }, root);
  const { watch_id, events } = await client.next();
  t.equal(watch_id, 0n, 'the other watch continues');
  t.equal(events.length, 1);
});

t.test('deny rules are enforced but not listed to etcd clients', async (t) => {
  const key = Buffer.from('b');
  const denial = { type: PermissionType.Read, key, rangeEnd: Buffer.alloc(0), isDenial: true };
  const whole = { ...denial, type: PermissionType.ReadWrite, rangeEnd: Buffer.from('d') };
  const { ask, ann } = await startGuarded(t, [{ ...whole, isDenial: false }, denial]);
  t.strictSame(await ask('kv/range', { key: base64('b') }, ann), DENIED);
  t.match(await ask('kv/range', { key: base64('c') }, ann), { count: '1' });
  const { perm } = await ask('auth/role/get', { role: 'app' }, ann);
  t.strictSame(perm, [
    { permType: 'READWRITE', key: base64('a') },
    { permType: 'READWRITE', key: base64('b'), range_end: base64('d') },
  ]);
});

t.test('a role that filters ranges gets the readable part of a range', async (t) => {
  const { ask, cluster, ann } = await startGuarded(t);
  const all = { key: base64('a'), range_end: FROM_KEY };
  t.match(await ask('kv/range', all, ann), DENIED);
  const who = { user: 'root', password: 'secret' };
  await clientOf(t, [...cluster.endpoints.values()], who).filterRanges('app', true);
  t.match(await ask('kv/range', all, ann), { count: '2', kvs: [{ key: base64('a') }, {}] });
  t.match(await ask('kv/range', { key: base64('c') }, ann), DENIED);
});

t.test('a token is accepted in every header that recent etcd releases accept', async (t) => {
  const { endpoint, ann } = await startGuarded(t);
  const get = async (headers: Readonly<Record<string, string>>): Promise<number> => {
    const body = JSON.stringify({ key: base64('a') });
    const init = { method: 'POST', body, headers };
    return (await fetch(`http://${endpoint}/v3/kv/range`, init)).status;
  };
  t.equal(await get({ authorization: ann }), 200);
  t.equal(await get({ authorization: `Bearer ${ann}` }), 200);
  t.equal(await get({ 'grpc-metadata-token': ann }), 200);
  t.equal(await get({ token: ann }), 400, 'no metadata');
  t.equal(await get({ authorization: 'x'.repeat(5_000) }), 401, 'an oversized token');
});

/** Creates a watch of `a` over a WebSocket. Returns `created`, or the reason for its rejection. */
async function watchOverWebSocket(endpoint: string, headers: object): Promise<string> {
  const call = httpRequest(`http://${endpoint}/v3/watch`, {
    headers: {
      ...{ connection: 'Upgrade', upgrade: 'websocket', 'sec-websocket-version': '13' },
      'sec-websocket-key': Buffer.alloc(16).toString('base64'),
      ...headers,
    },
  });
  const socket: Duplex = (await once(call.end(), 'upgrade'))[1];
  socket.write(clientFrame(1, JSON.stringify({ create_request: { key: base64('a') } })));
  const [frame] = await once(socket, 'data');
  socket.destroy();
  const { result } = JSON.parse(String(frame).slice(String(frame).indexOf('{"result"')));
  return result.cancel_reason ?? (result.created && 'created');
}

t.test("a WebSocket's token is its subprotocol, or the cookie of a trusted page", async (t) => {
  const { endpoint, ann } = await startGuarded(t, [], 1, ['--cors=http://listed.test,*']);
  const watch = (headers: object): Promise<string> => watchOverWebSocket(endpoint, headers);
  const protocol = { 'sec-websocket-protocol': `Bearer, ${ann}` };
  const cookie = `other=1; token=${ann}`;
  const from = (origin: string): object => ({ cookie, origin, 'user-agent': 'Mozilla/5.0' });
  t.equal(await watch(protocol), 'created');
  t.equal(await watch({ cookie }), 'created');
  t.equal(await watch({ cookie: `token="${ann}"` }), 'created');
  t.equal(await watch({ ...protocol, cookie: 'token=foreign' }), 'created');
  t.equal(await watch(from(`http://${endpoint}`)), 'created');
  t.equal(await watch(from('http://listed.test')), 'created');
  t.match(await watch(from('http://any.test')), NOBODY.error);
  const init = { method: 'POST', body: JSON.stringify({ key: base64('a') }), headers: { cookie } };
  t.equal((await fetch(`http://${endpoint}/v3/kv/range`, init)).status, 400, 'not for a POST');
});

t.test('a role added through one member is immediately visible on the others', async (t) => {
  const { callers, root } = await startMembers(t);
  for (let count = 0; count < 30; count += 1) {
    const [told, asked] = [callers[count % 3]!, callers[(count + 1) % 3]!];
    const role = `role ${count}`;
    await told.ask('/v3/auth/role/add', { name: role }, root);
    t.notOk('error' in (await asked.ask('/v3/auth/role/get', { role }, root)), role);
  }
});

t.test('a token is valid on all members, even after the leader dies', async (t) => {
  const { cluster, leader, callers, ask, ann } = await startMembers(t);
  const put = { key: base64('a'), value: base64('2') };
  for (const caller of callers) t.notOk('error' in (await caller.ask('/v3/kv/put', put, ann)));
  t.strictSame(await ask('kv/put', { key: base64('b') }, ann), DENIED);

  await cluster.kill(leader);
  for (const [id, caller] of callers.entries()) {
    if (id === leader) continue;
    t.notOk('error' in (await caller.ask('/v3/kv/put', put, ann)), `at node ${id}`);
    t.match(await caller.ask('/v3/kv/put', put, 'forged'), FORGED);
  }
});

t.test('health and metrics need no login, but setting the log level needs root', async (t) => {
  const { endpoint, ann, root } = await startGuarded(t);
  for (const path of ['/health', '/livez', '/readyz', '/metrics', '/version']) {
    t.equal((await fetch(`http://${endpoint}${path}`)).status, 200, path);
  }
  const set = async (headers: Readonly<Record<string, string>>): Promise<number> => {
    const init = { method: 'PUT', body: '{"Level":"INFO"}', headers };
    return (await fetch(`http://${endpoint}/config/local/log`, init)).status;
  };
  t.equal(await set({}), 400);
  t.equal(await set({ authorization: ann }), 403);
  t.equal(await set({ authorization: root }), 204);
});

t.test('--public-member-list opens the member list, and no other call', async (t) => {
  const { callers, endpoint } = await startGuarded(t, [], 1, ['--public-member-list']);
  for (const path of ['members', 'members/leader', 'machines'])
    t.match(await (await fetch(`http://${endpoint}/v2/${path}`)).text(), endpoint, path);
  for (const caller of callers) {
    for (const [token, rejection] of [
      [undefined, NOBODY],
      ['expired.1', FORGED],
    ] as const) {
      for (const linearizable of [false, true]) {
        const list = await caller.ask('/v3/cluster/member/list', { linearizable }, token);
        t.match(list, { members: { length: 1 } });
      }
      t.match(await caller.ask('/v3/kv/range', { key: base64('a') }, token), rejection);
      t.match(await caller.ask('/v3/cluster/member/remove', { ID: '1' }, token), rejection);
    }
  }
});
