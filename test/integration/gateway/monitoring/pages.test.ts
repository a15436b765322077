/** The operator endpoints, on a healthy node and on a hung node. */

import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import t, { type Test } from 'tap';
import { AlarmAction, AlarmKind } from '../../../../include/kvstore.ts';
import type { LogFields } from '../../../../include/log.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { dropMemory } from '../../../../src/base/droppable-memory.ts';
import { TEXT_TYPE } from '../../../../src/gateway/http/exchange.ts';
import { METRICS_TEXT_TYPE } from '../../../../src/gateway/monitoring/metrics-text.ts';
import { LEAVING_SUFFIX } from '../../../../src/model/replica-names.ts';
import type { NodeOptions } from '../../../../src/node/node.ts';
import { during, openGateway, startHung } from '../../../support/gateway/ask-gateway.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { gatewayFor } from '../../../support/gateway/test-gateway.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { until } from '../../../support/wait.ts';

async function openLone(t: Test, options: Partial<NodeOptions> = {}) {
  const lone = await LoneMember.start(t, options);
  const { clusterId } = lone.member.options;
  const page = await openGateway(t, lone.endpoint, clusterId);
  return { lone, page };
}

/**
 * The metrics that the alerts and dashboard of etcd's mixin use, except `up`, which Prometheus
 * generates.
 */
const ALERTED = [
  'etcd_disk_backend_commit_duration_seconds_bucket',
  'etcd_disk_wal_fsync_duration_seconds_bucket',
  'etcd_mvcc_db_total_size_in_bytes',
  'etcd_mvcc_db_total_size_in_use_in_bytes',
  'etcd_network_client_grpc_received_bytes_total',
  'etcd_network_client_grpc_sent_bytes_total',
  'etcd_server_has_leader',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_proposals_applied_total',
  'etcd_server_proposals_committed_total',
  'etcd_server_proposals_failed_total',
  'etcd_server_proposals_pending',
  'etcd_server_quota_backend_bytes',
  'grpc_server_handled_total',
  'grpc_server_handling_seconds_bucket',
  'grpc_server_started_total',
  'process_resident_memory_bytes',
];

/** Metrics with one series per peer, which a single node does not have. */
const ALERTED_BY_PEER = [
  'etcd_network_peer_received_bytes_total',
  'etcd_network_peer_round_trip_time_seconds',
  'etcd_network_peer_sent_bytes_total',
  'etcd_network_peer_sent_failures_total',
];

t.test('every metric that the etcd mixin alerts use is exposed', async (t) => {
  const { page } = await openLone(t);
  const { status, text } = await page('/metrics');
  t.equal(status, 200);
  const series = new Set([...text.matchAll(/^(\w+)[{ ]/gm)].map(([, name]) => name));
  t.strictSame(
    ALERTED.filter((name) => !series.has(name)),
    [],
  );
  const families = new Set([...text.matchAll(/^# TYPE (\w+) /gm)].map(([, name]) => name));
  t.strictSame(
    ALERTED_BY_PEER.filter((name) => !families.has(name)),
    [],
  );
});

t.test('every line of /metrics is valid Prometheus text', async (t) => {
  const { page } = await openLone(t);
  const { text } = await page('/metrics');
  const isSample = /^[a-zA-Z_:][\w:]*(\{(\w+="(\\.|[^"\\\n])*",?)+\})? (-?[\d.]+(e[+-]?\d+)?)$/;
  const lines = text.trimEnd().split('\n');
  t.strictSame(
    lines.filter((line) => !/^# (HELP|TYPE) \w+ ./.test(line) && !isSample.test(line)),
    [],
  );
  const names = lines.flatMap((line) => /^# TYPE (\w+)/.exec(line)?.[1] ?? []);
  t.equal(new Set(names).size, names.length, 'no family is duplicated');
});

t.test('a put through the JSON gateway updates all related metrics', async (t) => {
  const { page } = await openLone(t);
  const body = JSON.stringify({ key: 'YQ==', value: 'MQ==' });
  await page('/v3/kv/put', { method: 'POST', body });
  const headers = { 'grpc-metadata-client-api-version': '3.6' };
  await page('/v3/kv/put', { method: 'POST', body, headers });
  headers['grpc-metadata-client-api-version'] = 'x'.repeat(99);
  await page('/v3/kv/put', { method: 'POST', body, headers });
  await page('/livez');
  const { text } = await page('/metrics');
  const labels = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"';
  for (const line of [
    'etcd_mvcc_put_total 3',
    'etcd_debugging_mvcc_total_put_size_in_bytes 6',
    'etcd_debugging_lease_granted_total 0',
    'etcd_debugging_mvcc_keys_total 1',
    'kvorum_request_duration_seconds_count{type="put"} 3',
    `grpc_server_started_total{${labels}} 3`,
    `grpc_server_handled_total{grpc_code="OK",${labels}} 3`,
    `grpc_server_handling_seconds_count{${labels}} 3`,
    'etcd_server_client_requests_total{client_api_version="unknown",type="unary"} 1',
    'etcd_server_client_requests_total{client_api_version="3.6",type="unary"} 1',
    'etcd_server_client_requests_total{client_api_version="other",type="unary"} 1',
    'etcd_server_healthcheck{type="livez",name="serializable_read"} 1',
    'etcd_server_healthchecks_total{type="livez",name="serializable_read",status="success"} 1',
    'etcd_server_has_leader 1',
    'etcd_server_leader_changes_seen_total 1',
  ]) {
    t.ok(text.includes(`\n${line}\n`), line);
  }
});

t.test('a node that serves is healthy, live and ready', async (t) => {
  const { page } = await openLone(t);
  const all = [
    '[+]data_corruption ok',
    '[+]linearizable_read ok',
    '[+]non_learner ok',
    '[+]serializable_read ok',
    'ok\n',
  ];
  const some = all.filter((line) => !/non_learner|data_corruption/.test(line));
  for (const [path, text] of [
    ['/health', '{"health":"true","reason":""}'],
    ['/health?serializable=true', '{"health":"true","reason":""}'],
    ['/livez', 'ok\n'],
    ['/livez?verbose', '[+]serializable_read ok\nok\n'],
    ['/livez/serializable_read?verbose', '[+]serializable_read ok\nok\n'],
    ['/readyz', 'ok\n'],
    ['/readyz?verbose', all.join('\n')],
    ['/readyz?verbose&exclude=non_learner&exclude=data_corruption', some.join('\n')],
    ['/readyz/linearizable_read', 'ok\n'],
  ] as const) {
    t.strictSame(await page(path), { status: 200, text }, path);
  }
  t.equal((await page('/livez/linearizable_read')).status, 404);
  t.equal((await page('/health', { method: 'POST' })).status, 405);
});

t.test('endpoints check the method and redirect unclean paths, as in etcd', async (t) => {
  const { port } = await startInProcess(t);
  const ask = (path: string, method: string) =>
    fetch(`http://127.0.0.1:${port}${path}`, { method, redirect: 'manual' });
  const table = [
    ['/health', 'HEAD', 405, TEXT_TYPE],
    ['/health', 'GET', 200, TEXT_TYPE],
    ['/version', 'HEAD', 405, TEXT_TYPE],
    ['/livez', 'HEAD', 405, TEXT_TYPE],
    ['/metrics', 'HEAD', 200, METRICS_TEXT_TYPE],
    ['/nothing', 'HEAD', 404, TEXT_TYPE],
    ['//health', 'GET', 301, 'text/html; charset=utf-8'],
    ['/v3//kv/./range', 'POST', 307, null],
    ['/v2/keys/app//', 'DELETE', 301, null],
  ] as const;
  for (const [path, method, status, type] of table) {
    const answer = await ask(path, method);
    t.strictSame([answer.status, answer.headers.get('content-type')], [status, type], path);
  }
  const { headers } = await ask('/a//b/?c=d', 'GET');
  t.equal(headers.get('location'), '/a/b/?c=d');
  const body = JSON.stringify({ key: 'a2V5' });
  const put = await fetch(`http://127.0.0.1:${port}//v3/kv/put`, { method: 'POST', body });
  t.equal(put.status, 200, 'a client that follows the redirect keeps its body');
});

t.test('a full store fails /health unless NOSPACE is excluded', async (t) => {
  const { lone, page } = await openLone(t, { maintenance: { quotaBytes: 1 } });
  await until(() => lone.member.store.alarms().length !== 0);
  const text = '{"health":"false","reason":"ALARM NOSPACE"}\n';
  t.strictSame(await page('/health'), { status: 503, text });
  t.equal((await page('/health?exclude=NOSPACE')).status, 200);
  t.equal((await page('/livez')).status, 200);
  t.equal((await page('/readyz')).status, 200, 'the store is not corrupt');
  t.match((await page('/metrics')).text, /\netcd_server_health_failures 1\n/);
});

t.test('a corrupt member fails /health and /readyz', async (t) => {
  const { lone, page } = await openLone(t);
  const body = { nodeId: lone.member.raft.id, kind: AlarmKind.Corrupt, action: AlarmAction.Raise };
  await lone.write({ type: FrameType.AlarmSet, body });
  const text = '{"health":"false","reason":"ALARM CORRUPT"}\n';
  t.strictSame(await page('/health'), { status: 503, text });
  t.match(await page('/readyz'), { status: 503, text: /data_corruption failed/ });
});

t.test("another member's alarm fails no probe", async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  const { added } = await client.addMember({
    address: '127.0.0.1',
    port: await cluster.choosePort(),
  });
  const { member } = cluster.nodes.get(0)!;
  const page = await openGateway(t, `127.0.0.1:${cluster.ports.get(0)}`, member.options.clusterId);
  const nodeId = added[0]!;
  for (const kind of [AlarmKind.Corrupt, AlarmKind.NoSpace]) {
    member.background.maintenance.handleReport(nodeId, {
      type: FrameType.AlarmSet,
      body: { nodeId, kind, action: AlarmAction.Raise },
    });
  }
  await until(async () => (await client.alarms()).alarms.length >= 2);
  for (const path of ['/livez', '/readyz', '/health?serializable=true']) {
    t.equal((await page(path)).status, 200, path);
  }
  t.equal((await page('/health')).status, 503, 'the check for alerting reports it');
});

t.test('a leaving member is not ready, and has its gRPC clients reconnect', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const gateway = await gatewayFor(
    t,
    `127.0.0.1:${cluster.ports.get(0)}`,
    cluster.nodes.get(0)!.member.options.clusterId,
  );
  const origin = `http://127.0.0.1:${gateway.ports[0]}`;
  const session = connectHttp2(origin);
  await once(session, 'remoteSettings');
  await cluster.client().updateMember(0, { name: `kv-0${LEAVING_SUFFIX}` });
  const [response] = await Promise.all([fetch(`${origin}/readyz`), once(session, 'goaway')]);
  t.match(await response.text(), '[-]not_leaving failed');
  await cluster.client().updateMember(0, { name: 'kv-0' });
  t.equal((await fetch(`${origin}/readyz`)).status, 200);
});

t.test('health and metrics endpoints time out with 503 if the node hangs', async (t) => {
  const clock = new ManualClock();
  const page = await openGateway(t, await startHung(t), 7n, clock);
  for (const path of [
    '/livez',
    '/readyz/serializable_read',
    '/health?serializable=true',
    '/metrics',
  ]) {
    const { status, text } = await during(page(path), clock);
    t.equal(status, 503, path);
    t.match(text, /serializable_read failed: |RANGE ERROR:|did not answer/, path);
  }
});

t.test('one connection above the limit is closed at once, and counted', async (t) => {
  const lone = await LoneMember.start(t);
  const gateway = await gatewayFor(t, lone.endpoint, lone.member.options.clusterId, {
    connectionsMax: { inAll: 9, perAddress: 1 },
  });
  const first = connect(gateway.ports[0]!, '127.0.0.1');
  await once(first, 'connect');
  first.write('GET /metrics HTTP/1.1\r\nhost: a\r\n\r\n');
  await once(first, 'data');
  const second = connect(gateway.ports[0]!, '127.0.0.1');
  second.on('error', () => {});
  await new Promise((resolve) => second.once('close', resolve));
  first.write('GET /metrics HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n');
  let text = '';
  for await (const chunk of first) text += chunk;
  t.match(text, /\nkvorum_gateway_connections_refused_total 1\n/);
  // The slot is released once the gateway notices the disconnect.
  let status = 0;
  while (status !== 200) {
    const answer = await fetch(`http://127.0.0.1:${gateway.ports[0]}/livez`).catch(() => undefined);
    status = answer?.status ?? 0;
  }
});

t.test('the log level can be changed at run time', async (t) => {
  const lines: [string, string, LogFields][] = [];
  const tell =
    (level: string) =>
    (event: string, fields: LogFields = {}) =>
      lines.push([level, event, fields]);
  const log = {
    ...{ debug: tell('debug'), info: tell('info'), warn: tell('warn'), error: tell('error') },
  };
  const { lone, page } = await openLone(t, { log });
  const put = (body: string) => page('/config/local/log', { method: 'PUT', body });
  t.strictSame(await put('{"Level":"ERROR"}'), { status: 204, text: '' });
  lines.length = 0;
  lone.member.options.log.warn('nobody hears this');
  lone.member.options.log.error('this everybody does');
  t.strictSame(
    lines.map(([, event]) => event),
    ['this everybody does'],
  );
  t.strictSame(await put('{"Level":"DEBUG"}'), { status: 204, text: '' });
  lone.member.options.log.debug('now it is heard');
  t.equal(lines.at(-1)?.[1], 'now it is heard');
  t.strictSame(await put('{"Level":"loud"}'), {
    status: 400,
    text: '{"message":"Invalid log level loud"}',
  });
  t.strictSame(await put('{'), { status: 400, text: '{"message":"Invalid json body"}' });
  t.equal((await page('/config/local/log')).status, 405);
});

t.test('heap, buffer and cache sizes are exposed, and a release empties the cache', async (t) => {
  const { page } = await openLone(t);
  const sizeOf = async (series) => {
    const lines = (await page('/metrics')).text.split('\n');
    return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length));
  };
  for (const name of ['kvorum_memory_bytes', 'kvorum_gateway_memory_bytes']) {
    for (const kind of ['heapUsed', 'arrayBuffers']) t.ok(await sizeOf(`${name}{kind="${kind}"}`));
  }
  t.ok(await sizeOf('kvorum_memory_bytes{kind="anonymous"}'));
  const post = (path, body) => page(path, { method: 'POST', body: JSON.stringify(body) });
  await post('/v3/kv/put', { key: 'YQ==', value: 'MTEx'.repeat(500) });
  const list = async () => (await post('/v3/kv/range', { key: 'YQ==', range_end: 'Yg==' })).text;
  const listed = await list();
  t.equal(await sizeOf('kvorum_memory_cache_bytes'), 0);
  await list();
  t.ok(await sizeOf('kvorum_memory_cache_bytes'));
  dropMemory();
  t.equal(await sizeOf('kvorum_memory_cache_bytes'), 0);
  t.equal(await list(), listed);
});
