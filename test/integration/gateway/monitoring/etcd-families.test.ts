/**
 * Compares the metric families of /metrics with etcd's. etcd-families.txt lists the name, type and
 * labels of each family that 3.5.30 exposed under load, plus those added in the 3.7 sources.
 */

import { readFileSync } from 'node:fs';
import t, { type Test } from 'tap';
import { openGateway } from '../../../support/gateway/ask-gateway.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { create, WatchClient } from '../../../support/gateway/watch-client.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { clusterFor } from '../../../support/test-cluster.ts';

const FAMILIES_FILE = new URL(
  '../../../support/gateway/monitoring/etcd-families.txt',
  import.meta.url,
);

/** Families that kvorum does not expose. docs/reference/etcd-compatibility.md explains why. */
const MISSING = [
  'etcd_debugging_disk_backend_commit_rebalance_duration_seconds',
  'etcd_debugging_disk_backend_commit_spill_duration_seconds',
  'etcd_debugging_disk_backend_commit_write_duration_seconds',
  'etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds',
  'etcd_debugging_mvcc_pending_events_total',
  'etcd_debugging_mvcc_range_total',
  'etcd_debugging_server_watch_send_loop_control_stream_duration_seconds',
  'etcd_debugging_server_watch_send_loop_progress_duration_seconds',
  'etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds',
  'etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds',
  'etcd_debugging_snap_save_marshalling_duration_seconds',
  'etcd_debugging_snap_save_total_duration_seconds',
  'etcd_debugging_store_expires_total',
  'etcd_debugging_store_reads_total',
  'etcd_debugging_store_watch_requests_total',
  'etcd_debugging_store_watchers',
  'etcd_debugging_store_writes_total',
  'etcd_grpc_proxy_cache_hits_total',
  'etcd_grpc_proxy_cache_keys_total',
  'etcd_grpc_proxy_cache_misses_total',
  'etcd_grpc_proxy_events_coalescing_total',
  'etcd_grpc_proxy_watchers_coalescing_total',
  'etcd_mvcc_db_open_read_transactions',
  'etcd_network_peer_received_failures_total',
  'etcd_network_server_stream_failures_total',
  'etcd_server_go_version',
  'etcd_snap_db_fsync_duration_seconds',
  'etcd_snap_db_save_total_duration_seconds',
  'etcd_snap_fsync_duration_seconds',
  'process_network_receive_bytes_total',
  'process_network_transmit_bytes_total',
  'process_virtual_memory_max_bytes',
  'promhttp_metric_handler_requests_in_flight',
  'promhttp_metric_handler_requests_total',
];

/** Families that have no series in a healthy cluster. */
const WITHOUT_SERIES = [
  'etcd_debugging_server_alarms',
  'etcd_network_snapshot_receive_failures',
  'etcd_network_snapshot_receive_inflights_total',
  'etcd_network_snapshot_receive_success',
  'etcd_network_snapshot_receive_total_duration_seconds',
  'etcd_network_snapshot_send_failures',
  'etcd_network_snapshot_send_inflights_total',
  'etcd_network_snapshot_send_success',
  'etcd_network_snapshot_send_total_duration_seconds',
];

/** Starts two in-process members, and serves the leader's pages. */
async function startPair(t: Test) {
  const { client, endpoints } = await clusterFor(t, 2);
  await client.put('a', '1');
  const { clusterId, leader } = await client.status();
  const page = await openGateway(t, endpoints[leader]!, clusterId);
  return { client, page };
}

/** Parses the type and labels of each metric family on a page. */
function readFamilies(page: string): Map<string, { type: string; labels: Set<string> }> {
  const families = new Map<string, { type: string; labels: Set<string> }>();
  for (const line of page.split('\n')) {
    const [, name, type] = /^# TYPE (\S+) (\S+)$/.exec(line) ?? [];
    if (name !== undefined && type !== undefined) families.set(name, { type, labels: new Set() });
    const [, series = '', text = ''] = /^([a-z_0-9]+)(?:\{(.*)\})? /i.exec(line) ?? [];
    const family = families.get(series) ?? families.get(series.replace(/_(bucket|sum|count)$/, ''));
    family?.labels.add([...text.matchAll(/(\w+)="/g)].map(([, label]) => label).join());
  }
  return families;
}

t.test('every etcd metric has the same type and labels or is known as missing', async (t) => {
  const { client, page } = await startPair(t);
  await client.get('a');
  await t.rejects(client.promoteMember(0), { message: /only promote a learner/ });
  await page('/readyz');
  await page('/v3/kv/range', { method: 'POST', body: '{"key":"YQ=="}' });
  const { text } = await page('/metrics');
  const families = readFamilies(text);
  const withoutSeries: string[] = [];
  const lines = readFileSync(FAMILIES_FILE, 'utf8').trimEnd().split('\n');
  for (const [name = '', type, labels = ''] of lines.map((line) => line.split(' '))) {
    const family = families.get(name);
    t.equal(family === undefined, MISSING.includes(name), `whether ${name} is missing`);
    if (family === undefined) continue;
    t.equal(family.type, type, `the type of ${name}`);
    if (family.labels.size === 0) withoutSeries.push(name);
    for (const seen of family.labels) {
      const own = seen.split(',').filter((label) => label !== 'le' && label !== '');
      t.equal(own.sort().join(), labels, `the labels of ${name}`);
    }
  }
  t.strictSame(withoutSeries, WITHOUT_SERIES);
  t.equal(text.match(/^etcd_network_known_peers/gm)?.length, 2, 'a member knows itself');
});

t.test('the metrics count the requests that were made', async (t) => {
  const lone = await LoneMember.start(t);
  const page = await openGateway(t, lone.endpoint, lone.member.options.clusterId);
  const ask = async (path: string, request: object, version = '3.6') => {
    const headers = { 'grpc-metadata-client-api-version': version };
    const body = JSON.stringify(request);
    return (await page(path, { method: 'POST', body, headers })).status;
  };
  const key = 'YQ==';
  for (const value of ['MQ==', 'Mg==', 'Mw==']) await ask('/v3/kv/put', { key, value });
  t.equal(await ask('/v3/kv/put', { key, lease: '7' }), 404, 'there is no such lease');
  await ask('/v3/kv/range', { key });
  await ask('/v3/kv/range', { key, revision: '99' }, 'x'.repeat(99));
  await ask('/v3/kv/compaction', { revision: '4', physical: true });
  await ask('/v3/maintenance/hash', {});
  const { text } = await page('/metrics');
  for (const line of [
    'etcd_server_client_requests_total{client_api_version="3.6",type="unary"} 7',
    'etcd_server_client_requests_total{client_api_version="other",type="unary"} 1',
    'etcd_server_request_duration_seconds_count{type="Put",success="true"} 3',
    'etcd_server_request_duration_seconds_count{type="Put",success="false"} 1',
    'etcd_server_apply_duration_seconds_count{version="v3",op="Put",success="true"} 3',
    'etcd_server_apply_duration_seconds_count{version="v3",op="Put",success="false"} 1',
    'etcd_server_range_duration_seconds_count{success="true"} 1',
    'etcd_server_range_duration_seconds_count{success="false"} 1',
    'etcd_debugging_mvcc_db_compaction_keys_total 2',
    'etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count 1',
    'etcd_mvcc_hash_rev_duration_seconds_count 1',
    'etcd_server_feature_enabled{name="LeaseCheckpoint",stage="ALPHA"} 1',
  ]) {
    t.ok(text.includes(`\n${line}\n`), line);
  }
  t.match(text, /\netcd_debugging_mvcc_db_compaction_last 1\d{9}\n/);
});

t.test('transactions and watch streams are counted as in etcd', async (t) => {
  const secret = 'a secret that identifies the gateway';
  const { port, client } = await startInProcess(t, { secret }, { secret });
  const post = async (path: string, request: object): Promise<string> => {
    const body = JSON.stringify(request);
    return (await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', body })).text();
  };
  const key = 'YQ==';
  const compare = [{ key, target: 'VERSION', result: 'LESS', version: '9' }];
  await post('/v3/kv/txn', { compare, success: [{ request_put: { key } }] });
  await post('/v3/kv/txn', { compare, success: [{ request_range: { key } }] });
  for (let count = 0; count < 3; count += 1) {
    const stream = new WatchClient(`127.0.0.1:${port}`);
    t.teardown(() => stream.close());
    stream.send(create({ key: Buffer.from('a') }), create({ key: Buffer.from('b') }));
    for (let created = 0; created < 2; created += 1) await stream.next();
  }
  const native = client.watch('a');
  await native.progress();
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  await native.close();
  for (const line of [
    'etcd_mvcc_txn_total 1',
    'etcd_mvcc_range_total 3',
    'etcd_debugging_mvcc_watch_stream_total 4',
    'etcd_debugging_mvcc_watcher_total 7',
    'etcd_debugging_mvcc_compact_revision -1',
  ]) {
    t.ok(text.includes(`\n${line}\n`), line);
  }
  t.notMatch(text, /handling_seconds_count{grpc_method="(Lock|Campaign)"/, 'waits are not latency');
  t.match(text, /handled_total{grpc_code="OK",grpc_method="Lock"/);
});
