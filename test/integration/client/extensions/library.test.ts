/** The library's argument checks, TTLs, cancellation, namespaces, builder and typed values. */

import { deepStrictEqual } from 'node:assert';
import { getEventListeners, once } from 'node:events';
import { existsSync } from 'node:fs';
import { inspect } from 'node:util';
import t from 'tap';
import { z } from 'zod';
import { resolveOptions } from '../../../../src/client/extensions/connect-options.ts';
import {
  connect,
  createQueue,
  ErrorCode,
  InvalidValueError,
  KvorumError,
  transact,
  WatchError,
} from '../../../../src/client/library.ts';
import { createNode } from '../../../../src/kvorum.ts';
import { startCluster } from '../../../../src/testing.ts';
import { startFakeNode } from '../../../support/client/fake-node.ts';
import { connectPartitionable, untyped } from '../../../support/client/library-cluster.ts';
import { clusterFor } from '../../../support/test-cluster.ts';

const cluster = await clusterFor(t, 1);
const { client } = cluster;
const invalid = (message: string | RegExp) => ({ code: ErrorCode.FrameMalformed, message });
const keysOf = ({ kvs }: { kvs: readonly { key: Buffer }[] }) => kvs.map(({ key }) => String(key));

t.test('an unknown field in a transaction throws, and nothing is written', async (t) => {
  const then = [{ put: 'guarded', value: '1' }];
  const cases: [unknown, string | RegExp][] = [
    [{ if: [{ key: 'a', value: 'no' }], then }, 'unknown field "if"; did you mean "when"?'],
    [{ then, else: [] }, 'did you mean "otherwise"?'],
    [{ when: [{ key: 'a', version: 0, op: '>' }], then }, /when\[0\]: .*"op".*"operator"/],
    [{ then: [{ put: 'guarded', val: '1' }] }, /then\[0\]: .*"val".*"value"/],
    [{ then: [{ txn: { whne: [], then } }] }, /then\[0\]\.txn: .*"whne".*"when"/],
    [{ then: then[0] }, 'transaction.then must be an array, but is an object'],
    [{ then: [{ put: 'guarded', value: 1 }] }, 'then[0].value must be a string or a Uint8Array'],
  ];
  for (const each of [client, client.namespace('n/')]) {
    for (const [transaction, message] of cases) {
      await t.rejects(each.txn(untyped(transaction)), invalid(message));
    }
    t.equal(await each.get('guarded'), undefined);
  }
});

t.test('an argument of the wrong type throws an error that names it', async (t) => {
  await t.rejects(client.put('a', untyped(1)), invalid(/^value must be a string .* is a number/));
  await t.rejects(client.get(untyped(undefined)), invalid(/^key must be .* is undefined/));
  await t.rejects(client.put('a', '1', untyped(60)), invalid('put: options must be an object'));
  await t.rejects(client.put('a', '1', untyped({ lease: {} })), invalid("must be a lease's id"));
  await t.rejects(client.delete('a', untyped({ prefix: 'true' })), invalid('options.prefix'));
  await t.rejects(client.grantLease(untyped('5')), invalid('ttlSeconds must be a number'));
  await t.rejects(client.compareAndSwap('a', untyped({ absent: false }), '1'), invalid('absent'));
  t.throws(() => client.watch('a', untyped({ startRevision: 1n })), invalid('is a bigint'));
  const mapped = await Promise.all(['a', 'b'].map(untyped(client.get)));
  t.strictSame(mapped, [undefined, undefined], 'a method still works as a callback of map');
});

t.test('connect takes a string, an array, options or the environment', async (t) => {
  process.env.KVORUM_ENDPOINTS = cluster.endpoints.join();
  t.teardown(() => void delete process.env.KVORUM_ENDPOINTS);
  const options = { requestTimeoutMs: 60_000 };
  const clients = [
    connect(),
    connect(options),
    connect(cluster.endpoints.join(), options),
    connect(cluster.endpoints, options),
    connect({ endpoints: cluster.endpoints }),
  ];
  for (const each of clients) {
    await using open = each;
    t.strictSame(open.endpoints, cluster.endpoints);
    t.equal(await open.text().get('none', { timeoutMs: 60_000 }), undefined);
  }
  await t.rejects(clients[0]!.get('a'), { code: ErrorCode.Stopped }, 'disposal closes a client');
  t.throws(() => connect(untyped({ hosts: 'a:1' })), invalid('did you mean "endpoints"?'));
  t.throws(() => connect(untyped(7001)), invalid('must be a string or an array of strings'));
});

t.test('the variables apply only without endpoints, and options override them', async (t) => {
  const variables = {
    KVORUM_ENDPOINTS: 'a:1,b:2',
    KVORUM_USER: 'ann:se:cret',
    KVORUM_CACERT: 'ca.crt',
    KVORUM_COMMAND_TIMEOUT: '1m',
    KVORUM_DIAL_TIMEOUT: '1s',
  };
  t.match(resolveOptions({ dialTimeoutMs: 7 }, variables), {
    endpoints: ['a:1', 'b:2'],
    user: 'ann',
    password: 'se:cret',
    tls: { trustedCaFile: 'ca.crt' },
    requestTimeoutMs: 60_000,
    dialTimeoutMs: 7,
  });
  t.strictSame(resolveOptions({ endpoints: 'c:3' }, variables), { endpoints: ['c:3'] });
  t.equal(resolveOptions({ user: 'bob' }, { KVORUM_AUTH_JWT_TOKEN: 'x' }).token, undefined);
  t.throws(() => resolveOptions({}, { KVORUM_DIAL_TIMEOUT: 'x' }), invalid('KVORUM_DIAL_TIMEOUT'));
});

t.test('connect reads getters and inherited options', async (t) => {
  class Settings {
    get endpoints(): readonly string[] {
      return cluster.endpoints;
    }
  }
  const old = connect(new Settings());
  t.teardown(old.close);
  t.strictSame(old.endpoints, cluster.endpoints);
  const given = Object.create({ endpoints: ['a:1'], tls: {} });
  t.strictSame(resolveOptions(given, {}), { endpoints: ['a:1'], tls: {} });
  t.throws(() => connect('a:1', untyped({ tls: true })), invalid('tls must be an object'));
  t.throws(() => connect(untyped(null)), invalid('endpoints must be a string or an array'));
});

t.test('a null signal counts as omitted', async (t) => {
  const none = untyped({ signal: null });
  await using watcher = client.watch('lenient', none);
  await watcher.created;
  await client.put('lenient', '1', none);
  const queue = createQueue(client, 'lenient');
  const [item] = await Promise.all([queue.take(none), queue.add(Uint8Array.of(1, 2))]);
  t.strictSame([...item.value], [1, 2]);
});

t.test('every way to connect gives the same methods and the same results', async (t) => {
  const node = await createNode({ dataDir: t.testdir() });
  await using embedded = node.client({ requestTimeoutMs: 60_000 });
  await using byOptions = connect({ endpoints: cluster.endpoints, requestTimeoutMs: 60_000 });
  await using byList = connect(cluster.endpoints, { requestTimeoutMs: 60_000 });
  for (const each of [embedded, byOptions, byList, client.namespace('n/')]) {
    t.strictSame(Object.keys(each), Object.keys(client));
    await each.put('same', 'text');
    t.match(JSON.stringify(await each.get('same')), '"value":"text"');
    t.strictSame((await each.quotas()).quotas, []);
  }
  await node.stop();
});

t.test('results can be stringified and logged, and still equal plain objects', async (t) => {
  const { revision } = await client.put('shown', 'text');
  await client.put('shown', Buffer.from([0xff]));
  const pair = await client.get('shown', { revision });
  const plain = { createRevision: revision, modRevision: revision, version: 1 };
  const json = (value: unknown): unknown => JSON.parse(JSON.stringify(value));
  t.strictSame(json(pair), { key: 'shown', value: 'text', ...plain, lease: '0' });
  deepStrictEqual(pair, { ...pair });
  t.match(inspect(pair), 'value: <Buffer "text">');
  const { results } = await client.txn({ then: [{ get: 'shown' }] });
  t.match(json(results), [{ kind: 'get', result: { kvs: [{ value: { base64: '/w==' } }] } }]);
  await using watcher = client.watch('shown', { startRevision: revision });
  const { value: batch } = await watcher[Symbol.asyncIterator]().next();
  t.match(json(batch.events[0]), { kind: 'put', kv: { value: 'text' } });
  await using lease = await client.holdLease(60);
  t.match(json([lease, await client.status()]), [{ id: String(lease.id) }, { clusterId: String }]);
});

t.test("an error has a readable code, and its stack includes the caller's", async (t) => {
  async function applicationCode(): Promise<void> {
    await client.namespace('n/').json().get('a', { revision: 1e9 });
  }
  const error = await applicationCode().catch((thrown) => thrown);
  t.match(error, { codeName: 'FutureRevision', stack: /applicationCode/ });
  t.ok(error instanceof KvorumError && !(error instanceof WatchError));
});

t.test('a signal cancels requests in flight, at the node too', async (t) => {
  const arrived = Promise.withResolvers<void>();
  const node = await startFakeNode(0, () => node.requests.length === 20 && arrived.resolve());
  await using silent = connect(node.endpoint, { requestTimeoutMs: Number.POSITIVE_INFINITY });
  t.teardown(() => node.close());
  const controller = new AbortController();
  const { signal } = controller;
  const calls = Array.from({ length: 10 }, (_, n) => [
    silent.get('a', { signal }),
    silent.put(`${n}`, '1', { signal }),
  ]).flat();
  await arrived.promise;
  const reason = new KvorumError(ErrorCode.NotHeld);
  controller.abort(reason);
  const outcomes = await Promise.allSettled([
    ...calls,
    silent.status({ signal }),
    silent.defragment({ signal }),
  ]);
  t.ok(outcomes.every((each) => each.status === 'rejected' && each.reason === reason));
  await new Promise<void>((resolve) => {
    node.script = () => resolve();
    silent.get('after').catch(() => {});
  });
  t.equal(node.cancelCount(), 20);
});

t.test('a signal ends a watch, and a finished call leaves no listener', async (t) => {
  const controller = new AbortController();
  const { signal } = controller;
  await client.get('a', { signal });
  t.strictSame(getEventListeners(signal, 'abort'), []);
  const watcher = client.watch('quiet', { signal });
  await watcher.created;
  const next = watcher[Symbol.asyncIterator]().next();
  controller.abort();
  t.match(await next, { done: true });
  t.match(await client.watch('quiet', { signal })[Symbol.asyncIterator]().next(), { done: true });
});

t.test('a key with a TTL gets a lease of its own, however it was written', async (t) => {
  const own = client.namespace('ttl/');
  const ttl = { ttlSeconds: 600 };
  await own.put('a', '1', ttl);
  await own.compareAndSwap('b', { absent: true }, '1', ttl);
  await own.txn({ then: [{ txn: { then: [{ put: 'c', ...ttl }] } }] });
  await own.json<number>().update('d', () => 1, ttl);
  for (const key of ['a', 'b', 'c', 'd']) {
    const { lease } = (await own.get(key))!;
    const { grantedTtlSeconds, keys } = await own.leaseTimeToLive(lease, { keys: true });
    t.strictSame([grantedTtlSeconds, keys.map(String)], [600, [key]]);
  }
  await t.rejects(own.put('a', '1', { ...ttl, lease: 1n }), invalid('excludes lease'));
  await t.rejects(own.put('a', '1', { ttlSeconds: 0 }), invalid('at least 1'));
});

t.test('a namespace confines ranges, transactions, watches and recipes', async (t) => {
  for (const key of ['ns', 'ns0', 'nt']) await client.put(key, 'outside');
  const own = client.namespace('ns/');
  await using lease = await own.holdLease(60);
  const { revision } = await own.put('a', '1', { lease: lease.id });
  await client.put('nu', 'outside', { lease: lease.id });
  await own.namespace('b/').put('c', '2');
  for (const span of [{ prefix: true }, { fromKey: true }, { rangeEnd: '\0' }, { rangeEnd: 'z' }]) {
    t.strictSame(keysOf(await own.range('', span)), ['a', 'b/c']);
  }
  t.strictSame((await own.leaseTimeToLive(lease.id, { keys: true })).keys.map(String), ['a']);
  t.equal(String((await own.compareAndDelete('a', { version: 9 })).current?.key), 'a');
  const onlyOwn = { value: '2', fromKey: true };
  t.ok((await own.compareAndDelete('b', onlyOwn)).succeeded, 'a swap compares no outside key');
  const reply = await own.txn({
    when: [{ key: 'b', fromKey: true, value: '2' }],
    then: [{ txn: { then: [{ delete: 'b', fromKey: true, prevKv: true }] } }],
  });
  t.match(JSON.stringify(reply), /"prevKvs":\[\{"key":"b\/c"[^{]*\]/);
  const seen: string[] = [];
  for await (const { events } of own.watch('', { fromKey: true, startRevision: revision })) {
    if (seen.push(...events.map(({ kv }) => String(kv.key))) >= 3) break;
  }
  t.strictSame(seen, ['a', 'b/c', 'b/c']);
  {
    await using held = await own.lock('lock');
    t.equal(await client.tryLock('ns/lock'), undefined);
    t.ok((await own.transaction().whenHeld(held).commit()).succeeded);
  }
  await createQueue(own, 'queue').add('item');
  t.equal(String((await createQueue(client, 'ns/queue').take()).value), 'item');
  await transact(own, async (stm) => stm.put('d', `${await stm.get('a')}!`));
  t.strictSame(keysOf(await own.range('', { prefix: true })), ['a', 'd']);
  t.equal((await own.delete('', { fromKey: true })).deleted, 2);
  t.equal((await client.range('ns', { rangeEnd: 'nv' })).count, 4);
});

t.test('disposing of a lost lease, lock or leadership does not hide an error', async (t) => {
  const own = cluster.connect();
  const failure = new Error('the work was interrupted');
  const run = async (): Promise<void> => {
    await using _lease = await own.holdLease(60);
    await using _lock = await own.lock('closed/lock');
    await using _leadership = await own.campaign('closed/election', 'a');
    await own.close();
    throw failure;
  };
  t.equal(await run().catch((error: unknown) => error), failure);
});

t.test('disposing of a lost lock revokes its lease without waiting', async (t) => {
  const link = connectPartitionable(t, cluster);
  await using deletions = client.watch('lost/attached', { noPut: true });
  await deletions.created;
  {
    await using held = await link.client.lock('lost/lock', { ttlSeconds: 3_600 });
    await client.put('lost/attached', '', { lease: (await client.get(held.key))!.lease });
    await Promise.all([once(held.lost, 'abort'), client.delete(held.key)]);
    link.partition();
  }
  link.heal();
  for await (const { events } of deletions) if (events.length > 0) break;
});

t.test('a collection validates what it writes and reads', async (t) => {
  const users = client.json('users/', { schema: z.object({ age: z.number().min(0) }) });
  t.ok(await users.create('ann', { age: 30 }));
  t.notOk(await users.create('ann', { age: 31 }));
  t.match(await users.list(), { entries: [{ key: 'ann', value: { age: 30 }, version: 1 }] });
  await t.rejects(users.put('bob', { age: -1 }), { message: /key "users\/bob": age: / });
  for (const value of [Number.NaN, undefined, new Map(), 1n]) {
    await t.rejects(client.json().put('lossy', value), InvalidValueError);
  }
  await client.put('users/cat', '{');
  await t.rejects(users.get('cat'), { name: 'InvalidValueError', key: 'users/cat' });
  const schema = z.string().refine(async (text) => text !== 'bad');
  await t.rejects(client.json('', { schema }).put('async', 'bad'), InvalidValueError);
});

t.test('concurrent updates lose nothing, and keep the lease of the key', async (t) => {
  const counters = client.json<number>('counters/');
  const add = () => counters.update('a', (count = 0) => count + 1, { ttlSeconds: 600 });
  await add();
  const { lease } = (await client.get('counters/a'))!;
  const updates = await Promise.all(Array.from({ length: 20 }, add));
  t.equal(new Set(updates.map(({ value }) => value)).size, 20);
  t.match(await counters.update('a', (count = 0) => count), { value: 21 });
  t.match(await client.get('counters/a'), { version: 21, lease });
});

t.test('the builder types the results of both branches', async (t) => {
  const sizes = client.json<number>('sizes/');
  const create = client
    .transaction()
    .when(sizes.at('a'), { exists: false })
    .put(sizes.at('a'), 7)
    .get('sizes/a')
    .otherwise((txn) => txn.get(sizes.at('a')));
  const [first, second] = [await create.commit(), await create.commit()];
  const bytes: Buffer | undefined = first.succeeded ? first.results[1]?.value : undefined;
  const size: number | undefined = second.succeeded ? undefined : second.results[0];
  t.strictSame([String(bytes), size], ['7', 7]);
  // @ts-expect-error: the collection holds numbers
  create.put(sizes.at('a'), 'seven');
  t.throws(() => client.namespace('n/').transaction().get(sizes.at('a')), invalid('namespace'));
  t.throws(() => create.otherwise((txn) => txn.when('a', { version: 1 })), invalid('operations'));
});

t.test('a test cluster reports a lost quorum, restarts, and removes its data', async (t) => {
  let dataDir = '';
  const note = (_event: string, fields?: object): void => {
    dataDir ||= /[^"]*kvorum-test-\w+/.exec(inspect(fields).replaceAll("'", '"'))?.[0] ?? '';
  };
  const log = { debug: note, info: note, warn: note, error: note };
  {
    await using own = await startCluster({ size: 1, log });
    await own.client.put('a', '1');
    t.equal(await own.killLeader(), 0);
    await t.rejects(own.leader(), /no quorum: 0 of 1 nodes/);
    await t.rejects(own.kill(1), /there is no node 1/);
    await own.restart(0);
    t.equal(await own.client.text().get('a'), '1');
    t.ok(existsSync(dataDir));
  }
  t.notOk(existsSync(dataDir));
  await t.rejects(startCluster({ size: 0 }), /size must be a whole number from 1 to 9/);
});
