/** Sends the same requests to the JSON gateways of kvorum and etcd, and compares the responses. */

import { request as httpRequest } from 'node:http';
import t, { type Test } from 'tap';
import { startEtcd, startGateways } from '../../support/conformance/servers.ts';
import { answerTo } from '../../support/http-client.ts';
import { needs } from '../../support/requirements.ts';
import { until } from '../../support/wait.ts';

/** Selects the response format of the etcd release under comparison. */
const AS_ETCD = ['--report-version', '3.4.23'];

type Asked = {
  readonly path: string;
  /** A string is sent unchanged, and an object as JSON. */
  readonly body?: string | object;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Excluded from the comparison, because kvorum follows later etcd releases here. */
  readonly ignores?: readonly string[];
};

type Told = {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly text: string;
};

const encode = (text: string): string => Buffer.from(text).toString('base64');

const [a, b, w, x] = [encode('a'), encode('b'), encode('w'), encode('x')];

const REQUESTS: readonly Asked[] = [
  { path: '/v3/kv/put', body: { key: a, value: b } },
  { path: '/v3/kv/put', body: { key: a, value: b, prevKv: true } },
  { path: '/v3/kv/put', body: { key: a, value: b, prev_kv: true, unknown: 1 } },
  { path: '/v3beta/kv/put', body: { key: b, value: a } },
  { path: '/v3alpha/kv/put', body: { key: b, value: a } },
  { path: '/v3/kv/range', body: { key: a } },
  { path: '/v3/kv/range', body: { key: encode('nothing') } },
  { path: '/v3/kv/range', body: { key: a, rangeEnd: encode('z'), limit: '1' } },
  { path: '/v3/kv/range', body: { key: a, range_end: encode('z'), count_only: true } },
  { path: '/v3/kv/range', body: { key: a, revision: 2 } },
  { path: '/v3/kv/range', body: { key: a, revision: '99' } },
  { path: '/v3/kv/range', body: { key: a, range_end: encode('z'), sort_order: 'DESCEND' } },
  { path: '/v3/kv/range', body: { key: a, range_end: encode('z'), sort_order: 2 } },
  { path: '/v3/kv/range', body: {} },
  { path: '/v3/kv/range', body: '' },
  { path: '/v3/kv/range', body: '{', ignores: ['text'] },
  { path: '/v3/kv/range', body: '[]', ignores: ['text'] },
  { path: '/v3/kv/range', body: '"a"', ignores: ['text'] },
  { path: '/v3/kv/range', body: { key: 'a' }, ignores: ['text'] },
  { path: '/v3/kv/range', body: { key: 1 }, ignores: ['text'] },
  { path: '/v3/kv/range', body: { key: a, limit: 2.5 }, ignores: ['text'] },
  { path: '/v3/kv/range', body: { key: a, limit: true }, ignores: ['text'] },
  { path: '/v3/kv/range', body: { key: a, sort_order: 'UP' }, ignores: ['text'] },
  { path: '/v3/kv/range', body: { key: null, range_end: null } },
  {
    path: '/v3/kv/txn',
    body: {
      compare: [{ target: 'CREATE', key: a, create_revision: '2' }],
      success: [
        { request_put: { key: a, value: x } },
        { requestRange: { key: a } },
        { request_delete_range: { key: b, prev_kv: true } },
        { request_txn: { success: [{ request_range: { key: a } }] } },
      ],
      failure: [{ request_range: { key: a } }],
    },
  },
  { path: '/v3/kv/txn', body: { success: [{}] } },
  { path: '/v3/kv/txn', body: {} },
  { path: '/v3/kv/deleterange', body: { key: a, prev_kv: true } },
  { path: '/v3/kv/deleterange', body: { key: a } },
  { path: '/v3/kv/compaction', body: { revision: '3' } },
  { path: '/v3/kv/compaction', body: { revision: '3' } },
  { path: '/v3/lease/grant', body: { TTL: 60, ID: 77 } },
  { path: '/v3/lease/grant', body: { TTL: 60, ID: '77' }, ignores: ['status'] },
  { path: '/v3/lease/grant', body: { TTL: '60', ID: '7587862072907233798' } },
  { path: '/v3/lease/grant', body: '{"TTL":60,"ID":7587862072907233799}' },
  { path: '/v3/lease/grant', body: { TTL: '9000000001' } },
  { path: '/v3/lease/timetolive', body: { ID: 7 } },
  { path: '/v3/kv/lease/timetolive', body: { ID: 7 } },
  { path: '/v3/lease/keepalive', body: { ID: 77 } },
  { path: '/v3/lease/keepalive', body: { ID: 7 } },
  { path: '/v3/lease/keepalive', body: '{"ID":77}{"ID":7} {"ID":"77"}' },
  { path: '/v3/lease/revoke', body: { ID: 77 } },
  { path: '/v3/lease/revoke', body: { ID: 77 } },
  { path: '/v3/lease/leases', method: 'GET' },
  { path: '/v3/nothing', body: {} },
  { path: '/nothing', method: 'GET' },
  { path: '/v3/kv/put', method: 'OPTIONS' },
  { path: '/v3/kv/range', body: { key: a }, headers: { 'Grpc-Timeout': '5S' } },
  { path: '/v3/kv/range', body: { key: a }, headers: { 'Content-Type': 'text/plain' } },
  { path: '/v3/auth/authenticate', body: { name: 'a', password: 'b' }, ignores: ['status'] },
  { path: '/v3/maintenance/alarm', body: {}, ignores: ['text'] },
  { path: '/v3/maintenance/defragment', body: {} },
  { path: '/v3/cluster/member/remove', body: { ID: 1 } },
  { path: '/v3/lock/lock', body: { name: encode('lk'), lease: '7587862072907233798' } },
  { path: '/v3/lock/lock', body: { name: encode('lk'), lease: '7587862072907233798' } },
  { path: '/v3/lock/unlock', body: { key: encode('lk/694d7f0d00000006') } },
  { path: '/v3/lock/lock', body: { name: encode('lk'), lease: '12345' } },
  { path: '/v3/lock/lock', body: {}, ignores: ['text'] },
  { path: '/v3/election/leader', body: { name: encode('el') } },
  { path: '/v3/election/proclaim', body: {} },
  {
    path: '/v3/election/campaign',
    body: { name: encode('el'), lease: '7587862072907233798', value: a },
  },
  {
    path: '/v3/election/campaign',
    body: { name: encode('el'), lease: '7587862072907233798', value: b },
  },
  { path: '/v3/election/leader', body: { name: encode('el') } },
  {
    path: '/v3/election/resign',
    body: { leader: { name: encode('el'), key: encode('no'), rev: '4' } },
  },
  { path: '/v3/watch', body: '[', ignores: ['text'] },
  { path: '/v3/kv/range', body: ` \n\t{"key":"${a}"} \n` },
  { path: '/v3/kv/range', body: ' \n' },
  { path: '/v3/kv/range', body: `{"key":"${a}"}{"key":"${b}"}` },
  { path: '/v3/kv/put', body: `{"key":"${a}","value":"${b}"} {"key":"${b}"}` },
  { path: '/v3/kv/range', body: `{"key":"${a}"}] x` },
  { path: '/v3/kv/range', body: `x {"key":"${a}"}`, ignores: ['text'] },
  { path: '/v3/kv/range', body: 'null' },
  { path: '/v3/lease/keepalive', body: '', ignores: ['grpc-metadata-content-type'] },
  { path: '/v3/lease/keepalive', body: ' ', ignores: ['grpc-metadata-content-type'] },
  { path: '/v3/lease/keepalive', body: '{"ID":7} x {"ID":7}' },
  { path: '/v3/lease/keepalive', body: 'null{"ID":7}' },
  { path: '/health', method: 'GET', ignores: ['text'] },
  { path: '/health', body: '' },
  ...['/health', '/version', '/metrics', '/nothing', '/v3/kv/range'].map((path) => {
    return { path, method: 'HEAD', ignores: path === '/metrics' ? ['content-type'] : [] };
  }),
  { path: '//health', method: 'GET' },
  { path: '/./health?a=b', method: 'GET' },
  { path: '/nothing/../v3//kv/range', body: { key: a }, ignores: ['status'] },
  { path: '//v3/kv/range', method: 'HEAD' },
  { path: '//v3/kv/range', method: 'OPTIONS' },
  { path: '/v3/kv/range/', body: { key: a } },
  { path: '/nothing//', method: 'GET' },
];

function ask(endpoint: string, { path, body, method = 'POST', headers }: Asked): Promise<Told> {
  const [host, port] = endpoint.split(':');
  const call = httpRequest({ host, port, path, method, headers });
  return answerTo(call, typeof body === 'object' ? JSON.stringify(body) : body);
}

/** Returns the parts of a response that are compared. */
function comparable(told: Told, ignores: readonly string[]): object {
  // Unlike etcd, kvorum sends CORS headers only to the origins in --cors.
  const names = ['content-type', 'grpc-metadata-content-type', 'allow', 'location'];
  const headers = names
    .filter((name) => !ignores.includes(name))
    .map((name) => [name, told.headers[name]]);
  return {
    ...(ignores.includes('status') ? {} : { status: told.status }),
    headers,
    ...(ignores.includes('text') ? {} : { text: told.text.replace(IDENTITY, '"$1":"n"') }),
  };
}

const IDENTITY = /"(cluster_id|member_id|raft_term)":"\d+"/g;

t.test('every request gets the same response as from etcd', needs('etcd'), async (t) => {
  const [etcd, { clientEndpoints }] = await Promise.all([
    startEtcd(t),
    startGateways(t, 1, AS_ETCD),
  ]);
  for (const asked of REQUESTS) {
    const [ours, theirs] = await Promise.all(
      [clientEndpoints[0] ?? '', etcd].map((endpoint) => ask(endpoint, asked)),
    );
    const ignores = asked.ignores ?? [];
    const name = `${asked.method ?? 'POST'} ${asked.path} ${JSON.stringify(asked.body)}`;
    t.strictSame(comparable(ours!, ignores), comparable(theirs!, ignores), name);
  }
});

t.test('a watch streams what etcd streams', needs('etcd'), compareWatches);

async function compareWatches(t: Test): Promise<void> {
  const [etcd, { clientEndpoints }] = await Promise.all([
    startEtcd(t),
    startGateways(t, 1, AS_ETCD),
  ]);
  const lines = await Promise.all(
    [clientEndpoints[0] ?? '', etcd].map(async (endpoint) => {
      const put = (value: string) => ask(endpoint, { path: '/v3/kv/put', body: { key: w, value } });
      await put(a);
      await put(b);
      await ask(endpoint, { path: '/v3/kv/compaction', body: { revision: 2 } });
      const watch = openWatch(endpoint, [
        { create_request: { key: w, range_end: x, start_revision: 2, prev_kv: true } },
        { create_request: { key: x, watch_id: '-5', filters: ['NOPUT'] } },
        { create_request: { key: x, watch_id: '-5' } },
        { create_request: { key: x, range_end: w } },
        { create_request: { key: w, start_revision: 1 } },
        { progress_request: {} },
        { cancel_request: { watch_id: '-5' } },
        { cancel_request: { watch_id: '55' } },
        {},
      ]);
      // Headers carry the store revision, so wait for all responses before writing again.
      await watch.until((each) => each.length === 9);
      await put(x);
      await ask(endpoint, { path: '/v3/kv/deleterange', body: { key: w } });
      const all = await watch.until((each) => each.length === 11);
      watch.close();
      return all.map((line) => line.replace(IDENTITY, '"$1":"n"'));
    }),
  );
  const [ours = [], theirs = []] = lines;
  t.strictSame(answersIn(ours), answersIn(theirs), 'responses are in request order');
  t.strictSame(byWatch(ours), byWatch(theirs), 'each watch delivers its events in order');
}

/** Returns the responses to create and cancel requests. */
function answersIn(lines: readonly string[]): string[] {
  return lines.filter((line) => /"created":true|"canceled":true}/.test(line));
}

/** Groups lines by watch, because the order between watches that catch up is unspecified. */
function byWatch(lines: readonly string[]): string[] {
  const idOf = (line: string): number => Number(/"watch_id":"(-?\d+)"/.exec(line)?.[1] ?? 0);
  return lines.toSorted((one, other) => idOf(one) - idOf(other));
}

function openWatch(endpoint: string, requests: readonly object[]) {
  const [host, port] = endpoint.split(':');
  const lines: string[] = [];
  const call = httpRequest({ host, port, path: '/v3/watch', method: 'POST' }, (reply) => {
    let rest = '';
    reply.on('error', () => undefined);
    reply.on('data', (chunk: Buffer) => {
      const parts = `${rest}${chunk}`.split('\n');
      rest = parts.pop() ?? '';
      lines.push(...parts);
    });
  });
  call.on('error', () => undefined);
  call.end(requests.map((request) => JSON.stringify(request)).join(''));
  return {
    close: () => call.destroy(),
    until: async (isEnough: (lines: readonly string[]) => boolean): Promise<string[]> => {
      await until(() => isEnough(lines), { what: `the lines ${isEnough}` });
      return lines;
    },
  };
}

t.setTimeout(120_000);
