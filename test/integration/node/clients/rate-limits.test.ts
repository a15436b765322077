/** A member enforces rate limits on native and etcd clients. */

import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import t from 'tap';
import type { Client } from '../../../../include/client.ts';
import { STREAM_PAGE_BYTES } from '../../../../include/gateway.ts';
import { LIMITS } from '../../../../include/limits.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { Channel } from '../../../../src/client/routing/channel.ts';
import { metricsText } from '../../../../src/gateway/monitoring/metrics-text.ts';
import {
  addUser,
  clientOf,
  enableAuth,
  PASSWORD,
} from '../../../support/node/admit/auth-fixture.ts';
import { http, startStage, untilReport } from '../../../support/node/clients/stage.ts';
import { until } from '../../../support/wait.ts';

/** After one request, this limit stays exceeded for a minute. */
const TINY = { bytesPerSecond: 1 };
const VALUE = 'v'.repeat(100);

const metricsOf = async (client: Client) =>
  [metricsText((await client.metrics()).families)].flat().join('');

t.test('a native client is slowed, and its writes keep their order', async (t) => {
  const { client } = await startStage(t);
  await client.setRateLimit({ prefix: 'slow/' }, { requestsPerSecond: 20 });
  await client.setRateLimit({ prefix: 'other/' }, { requestsPerSecond: 20 });
  const startedMs = performance.now();
  const replies = await Promise.all([
    ...Array.from({ length: 30 }, () => client.put('slow/a', '')),
    client.put('done', ''),
    client.put('other/a', ''),
    client.txn({ then: [{ put: 'slow/a' }, { put: 'free' }] }),
    client.put('free', ''),
    client.delete('', { prefix: true }),
  ]);
  t.ok(performance.now() - startedMs >= 490, '10 requests wait beyond the burst');
  t.ok(replies.every(({ revision }, slot) => revision === replies[0]!.revision + slot));
});

t.test('a limit delays no other reads or clients, and no deletion of a key', async (t) => {
  const { client } = await startStage(t);
  await client.setRateLimit({ prefix: 'slow/' }, TINY);
  await client.setRateLimit({ prefix: 'brisk/' }, { requestsPerSecond: 20 });
  await client.put('slow/a', VALUE);
  const held = Promise.all(['slow/b', 'free', 'brisk/a'].map((key) => client.put(key, '')));
  const other = clientOf(t, client.endpoints);
  await Promise.all([
    t.resolveMatch(client.range('free'), { count: 0 }),
    other.put('unlimited', ''),
    ...Array.from({ length: 22 }, () => client.get('brisk/a')),
  ]);
  t.equal((await other.delete('slow/', { prefix: true })).deleted, 1);
  await client.deleteRateLimit({ prefix: 'slow/' });
  await t.resolves(held, 'it has waited all the time');
});

t.test("small requests of every protocol pass a large response's debt", async (t) => {
  const { client, gateways } = await startStage(t);
  for (const key of 'abc') await client.put(`/t/big/${key}`, Buffer.alloc(400_000));
  for (const key of 'abc') await client.put(`/t/small/${key}`, VALUE);
  await client.v2.put('/t/old', VALUE);
  await client.setRateLimit({ prefix: '/t/' }, { bytesPerSecond: 20_000 });
  const big = { key: btoa('/t/big/'), range_end: btoa('/t/big0') };
  const range = (body: object) => http(`${gateways[0]}/v3/kv/range`, body);
  t.match(await range(big), /^200/);
  await client.get('/t/big/a');
  let settledCount = 0;
  const large = [
    client.range('/t/big/', { prefix: true }),
    client.get('/t/big/a'),
    clientOf(t, client.endpoints).put('/t/new', Buffer.alloc(20_000)),
    range(big),
  ].map((request) => request.finally(() => (settledCount += 1)));
  await until(async () => /exceeded_total{.*} ([4-9]|\d\d)/.test(await metricsOf(client)));
  await Promise.all([
    client.get('/t/health'),
    client.range('/t/small/', { prefix: true }),
    client.range('/t/big/', { prefix: true, countOnly: true }),
    client.txn({ when: [{ key: '/t/small/a', version: 1 }], then: [{ put: '/t/small/a' }] }),
    t.resolveMatch(range({ key: btoa('/t/health') }), /^200/),
    t.resolveMatch(range({ key: btoa('/t/small/'), range_end: btoa('/t/small0') }), /^200/),
    t.resolveMatch(http(`${gateways[0]}/v2/keys/t/old`), /^200/),
  ]);
  t.equal(settledCount, 0, 'the large ones still wait');
  await client.deleteRateLimit({ prefix: '/t/' });
  await Promise.all(large);
});

t.test("a change of one limit does not forgive another's debt", async (t) => {
  const { client } = await startStage(t);
  await client.setRateLimit({ prefix: 'b' }, { ...TINY, isLogOnly: true });
  await client.put('b', VALUE);
  for (const prefix of 'ac') await client.setRateLimit({ prefix }, { watchesMax: 1 });
  await client.deleteRateLimit({ prefix: 'a' });
  await client.put('b', VALUE);
  t.match(await metricsOf(client), /exceeded_total{.*mode="log-only"} 1/);
});

t.test('a RangeStream is one request', async (t) => {
  const { client, gateways } = await startStage(t);
  for (const key of 'abc') await client.put(`big/${key}`, Buffer.alloc(STREAM_PAGE_BYTES));
  await client.setRateLimit({ prefix: 'big/' }, { ...TINY, requestsPerSecond: 1 });
  const session = connectHttp2(`http://${gateways[0]}`);
  t.teardown(() => session.destroy());
  const head = { ':method': 'POST', ':path': '/etcdserverpb.KV/RangeStream' };
  const stream = session.request({ ...head, 'content-type': 'application/grpc' });
  // The fields key and range_end, in one gRPC message.
  stream.resume().end('\0\0\0\0\x0c\x0a\x04big/\x12\x04big0');
  const [trailers] = await once(stream, 'trailers');
  t.equal(trailers['grpc-status'], '0');
  t.match(await metricsOf(client), /exceeded_total{.*} 0/);
});

t.test("etcd's Lock keeps its place when a limit is reached while it waits", async (t) => {
  const { client, gateways } = await startStage(t);
  for (const key of ['lock/a', 'lock/b']) await client.put(key, '');
  const locking = http(`${gateways[0]}/v3/lock/lock`, { name: btoa('lock') });
  await untilReport(client, ({ watchCount }) => watchCount === 1);
  await client.watch('lock/other').created;
  await client.setRateLimit({ prefix: 'lock/' }, { ...TINY, watchesMax: 1 });
  await client.put('lock/b', VALUE);
  await client.delete('lock/b');
  const awaited = Buffer.from('lock/a');
  await Promise.race([
    locking,
    untilReport(client, ({ watches }) => watches.some(({ key }) => awaited.equals(key))),
  ]);
  await client.delete(awaited);
  t.match(await locking, /^200/);
});

t.test('a gateway learns which limit a request has met', async (t) => {
  const { client, gateways } = await startStage(t);
  const { calls } = t.capture(Channel.prototype, 'onRejected', Channel.prototype.onRejected);
  const prefixes = ['a', 'b'];
  for (const prefix of prefixes) await client.setRateLimit({ prefix }, TINY);
  for (const prefix of prefixes) await client.put(prefix, VALUE);
  const puts = prefixes.map((key) => http(`${gateways[0]}/v3/kv/put`, { key: btoa(key) }));
  const idsOf = (prefix: string): unknown[] => {
    const errors = calls.map(({ args }) => args[2]);
    const own = errors.filter(({ message }) => message.includes(`prefix "${prefix}"`));
    return [...new Set(own.map(({ limitId }) => limitId))];
  };
  await until(() => prefixes.every((prefix) => idsOf(prefix).length > 0));
  for (const prefix of prefixes) await client.deleteRateLimit({ prefix });
  t.match(await Promise.all(puts), [/^200/, /^200/]);
  t.strictSame(prefixes.map(idsOf), [[1], [3]]);
});

t.test('metrics can label limits by id, and HTTP 429 says when to retry', async (t) => {
  const { client, gateways } = await startStage(t, {
    limits: { ...LIMITS, limitLabels: 'position' },
  });
  await client.setQuota('/acme/', { hardBytes: 1 });
  await client.setRateLimit({ user: 'acme' }, { watchesMax: 1 });
  const metrics = await metricsOf(client);
  const [quota, limit] = (await client.quotas()).ids!;
  t.match(metrics, `kvorum_quota_hard_limit{prefix="${quota}",resource="bytes"} 1`);
  t.match(metrics, `kvorum_rate_limit_watches{scope="user",target="${limit}",mode="enforce"} 0`);
  t.notMatch(metrics, 'acme');
  await client.watch('/w').created;
  await client.setRateLimit({ prefix: '/w' }, { watchesMax: 1 });
  const body = JSON.stringify({ key: btoa('/acme/a') });
  for (const response of [
    await fetch(`http://${gateways[0]}/v3/kv/put`, { method: 'POST', body }),
    await fetch(`http://${gateways[0]}/v2/keys/w?wait=true`),
  ]) {
    t.strictSame([response.status, response.headers.get('retry-after')], [429, '1']);
  }
});

t.test('an exceeded limit rejects every protocol, and spares what must go on', async (t) => {
  const limits = { ...LIMITS, protectedPrefixes: ['/leases/'] };
  const { endpoint, gateways } = await startStage(t, { limits });
  const root = await enableAuth(t, [endpoint]);
  await addUser(root, 'ann', '/', '0');
  const { token } = await root.logIn('root', PASSWORD);
  const basic = { authorization: `Basic ${btoa(`root:${PASSWORD}`)}` };
  const { id } = await root.grantLease(600);
  await root.setRateLimit({ user: 'root' }, TINY);
  const { revision } = await root.put('/a', VALUE);
  await root.put('/leases/a', VALUE);
  const message = /user "root" is limited to 1 bytes per second/;
  const put = (authorization: string) =>
    http(`${gateways[0]}/v3/kv/put`, { key: btoa('/a') }, { authorization });
  await Promise.all([
    t.rejects(root.range('/leases/', { fromKey: true }), { code: ErrorCode.RateLimited, message }),
    t.rejects(root.put('/a', ''), /limited to 1 bytes.*also delays.*a client of their own/),
    t.resolveMatch(put(token), /^429 .*rate limit exceeded.*have the limit raised"/),
    t.resolveMatch(http(`${gateways[1]}/v2/keys/a`, undefined, basic), /^429 .*rate limit/),
    root.keepAliveLease(id).then(() => root.revokeLease(id)),
    root.get('health'),
    root.compact(revision),
  ]);
  t.match(await put((await root.logIn('ann', PASSWORD)).token), /^200/);
  t.match(
    await metricsOf(root),
    /exceeded_total{scope="user",target="\w{12}",mode="enforce"} [1-9]/,
  );
  await root.deleteRateLimit({ user: 'root' });
  t.match(await put(token), /^200/);

  await root.setRateLimit({ prefix: 'secret/' }, TINY);
  const ann = clientOf(t, [endpoint], { user: 'ann', password: PASSWORD });
  await t.rejects(ann.put('secret/a', VALUE), { code: ErrorCode.PermissionDenied });
  await t.resolves(root.put('secret/a', VALUE), 'a denied request uses none of the rate');
});

t.test("a protected pattern spares every tenant's leases", async (t) => {
  const { client } = await startStage(t, {
    limits: { ...LIMITS, protectedPrefixes: ['/*/leases/'] },
  });
  await client.setRateLimit({ prefix: '/shop/' }, TINY);
  await client.put('/shop/pods/a', VALUE);
  await client.put('/shop/leases/a', VALUE);
  t.match(await metricsOf(client), /exceeded_total{.*} 0/);
});

t.test("a user cannot escape its limit through a neighbour's protected keys", async (t) => {
  const limits = { ...LIMITS, protectedPrefixes: ['/*/leases/'] };
  const { endpoint } = await startStage(t, { limits });
  const root = await enableAuth(t, [endpoint]);
  await addUser(root, 'ann', '/ann/', '/ann0');
  await root.setRateLimit({ user: 'ann' }, { ...TINY, isLogOnly: true });
  const ann = clientOf(t, [endpoint], { user: 'ann', password: PASSWORD });
  for (const key of ['a', 'b']) await ann.put(`/ann/leases/${key}`, VALUE);
  t.match(await metricsOf(root), /exceeded_total{.*} 0/);
  for (const key of ['a', 'b']) {
    await t.rejects(ann.put(`/bob/leases/${key}`, VALUE), { code: ErrorCode.PermissionDenied });
  }
  t.match(await metricsOf(root), /exceeded_total{.*} [1-9]/);
});

t.test('a log-only limit counts and logs, and rejects nothing', async (t) => {
  const { client } = await startStage(t);
  await client.setRateLimit({ prefix: 'a' }, { ...TINY, watchesMax: 1, isLogOnly: true });
  await Promise.all([1, 2, 3].flatMap(() => [client.put('a', VALUE), client.watch('a').created]));
  t.match(await metricsOf(client), /exceeded_total{.*mode="log-only"} [2-4]/);
  const { events } = await client.logTail();
  t.match(events.find(({ event }) => event === 'rate limit exceeded')?.fields, '127.0.0.1');
});

t.test('a limit on watches counts older ones, and frees those that end', async (t) => {
  const { client, endpoint, gateways } = await startStage(t);
  const other = clientOf(t, [endpoint]);
  await other.watch('/w/1').created;
  const wait = await fetch(`http://${gateways[0]}/v2/keys/w/2?wait=true`);
  const own = client.watch('/w/3');
  await own.created;
  await client.setRateLimit({ prefix: '/w/' }, { watchesMax: 3 });
  const tooMany = { code: ErrorCode.TooManyWatches, message: /3 open watches/ };
  await t.rejects(client.watch('/w/4').created, tooMany);
  await Promise.all([other.close(), own.close(), client.v2.put('/w/2', ''), wait.text()]);
  await untilReport(client, ({ watchCount }) => watchCount === 0);
  for (const key of ['/w/4', '/w/5', '/w/6', '/other']) await client.watch(key).created;
  await t.rejects(client.watch('/w/7').created, tooMany);
});
