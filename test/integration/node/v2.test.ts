/** The keyspace of etcd's v2 API on a node, through the client library. */

import t from 'tap';
import { AlarmKind, V2ErrorCode } from '../../../include/kvstore.ts';
import { ErrorCode, FrameType } from '../../../include/rpc.ts';
import { treeDelete, treePut } from '../../support/kvstore/v2/tree-requests.ts';
import { LoneMember } from '../../support/node/lone-member.ts';
import { clusterFor } from '../../support/test-cluster.ts';
import { until } from '../../support/wait.ts';

t.test('a written value is readable and is delivered to a wait', async (t) => {
  const { client } = await clusterFor(t, 1);
  const waiting = client.v2.wait('/app', { recursive: true });
  const written = await client.v2.put('/app/a', '10');
  t.match(written, { index: 1, refusal: undefined });
  t.match(written.events, [{ action: 'set', node: { key: '/app/a', createdIndex: 1 } }]);
  t.match((await waiting).events, written.events);
  const { events, index } = await client.v2.get('/');
  t.equal(index, 1);
  t.match(events, [{ action: 'get', node: { key: '/', nodes: [{ key: '/app' }] } }]);
  const refused = await client.v2.put('/app/a', '11', { prevValue: '9' });
  const cause = '[9 != 10]';
  t.match(refused, { events: [], refusal: { errorCode: V2ErrorCode.CompareFailed, cause } });
});

t.test('the leader expires a v2 directory, and not before its TTL', async (t) => {
  const { client } = await clusterFor(t, 1);
  const beganMs = performance.now();
  await client.v2.put('/d', '', { directory: true, ttlSeconds: 1 });
  await client.v2.put('/d/a', '1');
  for await (const event of client.v2.watch('/d', { fromIndex: 3 })) {
    t.match(event, { action: 'expire', node: { key: '/d', modifiedIndex: 3 } });
    break;
  }
  const tookMs = performance.now() - beganMs;
  t.ok(tookMs >= 1_000, `after ${tookMs} ms`);
  t.ok(tookMs < 3_000, `after ${tookMs} ms`);
  t.equal((await client.v2.get('/d/a')).refusal?.cause, '/d');
});

t.test('a path beyond its limits is rejected with the limit', async (t) => {
  const { client } = await clusterFor(t, 1);
  const deep = '/a'.repeat(10_000);
  await t.rejects(client.v2.get(deep), {
    code: ErrorCode.KeyTooLong,
    message: /exceeds the limit of 1800/,
  });
  await t.rejects(client.v2.get('/a'.repeat(129)), {
    message: /129 segments exceeds the limit of 128/,
  });
  t.match(await client.v2.put('/a'.repeat(128), '1'), { index: 1 });
  t.match(await client.v2.post(`/${'x'.repeat(1_799)}`, '1'), { index: 2 });
});

t.test('a v2 keyspace over its quota rejects puts and accepts deletes', async (t) => {
  const lone = await LoneMember.start(t, { maintenance: { quotaBytes: 1_000_000 } });
  const { store } = lone.member;
  const write = (body: ReturnType<typeof treePut>) => lone.write({ type: FrameType.V2Write, body });
  const value = 'v'.repeat(100_000);
  for (let number = 0; number < 15; number += 1) await write(treePut(`/${number}`, value));
  await until(() => store.alarms().length !== 0);
  t.strictSame(store.alarms(), [{ nodeId: 0, kind: AlarmKind.NoSpace, isAutomatic: true }]);
  await t.rejects(write(treePut('/more', value)), { code: ErrorCode.NoSpace });
  t.match(await write(treeDelete('/1')), { refusal: undefined });
});
