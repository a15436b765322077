/** Responses that are too large for the member's memory, or whose clients are slow. */

import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { text } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { PermissionType } from '../../../../include/auth.ts';
import { LIMITS } from '../../../../include/limits.ts';
import { MEMORY_BASE_BYTES } from '../../../../include/memory.ts';
import { toJson } from '../../../../src/etcd/protobuf/json.ts';
import { AuthService } from '../../../../src/etcd/schema/auth.ts';
import { KVService, RangeRequest, RequestOp, TxnRequest } from '../../../../src/etcd/schema/kv.ts';
import { Outboxes } from '../../../../src/gateway/calls/outbox.ts';
import { rangeRequest, txnRequest } from '../../../../src/gateway/v3/kv-requests.ts';
import { rangeResponse, txnResponse } from '../../../../src/gateway/v3/kv-responses.ts';
import { SLICE_BYTES } from '../../../../src/gateway/v3/paged/paged-response.ts';
import { SortedKeys } from '../../../../src/kvstore/state/sorted-keys.ts';
import { withFixedPrincipal } from '../../../../src/node/respond/responder.ts';
import { PacedClient } from '../../../support/conformance/paced-client.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { finishRead } from '../../../support/kvstore/entries.ts';
import { clientOf } from '../../../support/node/admit/auth-fixture.ts';
import { until } from '../../../support/wait.ts';

const limits = { ...LIMITS, memoryBytes: MEMORY_BASE_BYTES };
const COUNT = 60;
const BIG = { ...RangeRequest.create(), key: Buffer.from('big/'), range_end: Buffer.from('big0') };

/** Starts a member with the least memory, and 18 MB of values. */
async function start(t) {
  const secret = Buffer.alloc(32, 1);
  const started = await startInProcess(t, { limits, secret, bcryptCost: 4 }, { limits, secret });
  for (let slot = 0; slot < COUNT; slot += 1) {
    await started.client.put(`big/${(slot * 7) % COUNT}`, Buffer.alloc(300_000, slot));
  }
  const grpc = new PacedClient(`127.0.0.1:${started.port}`);
  t.teardown(() => grpc.close());
  return { ...started, grpc, store: started.member.store };
}

t.test('a response in pages equals the whole one, in protobuf and in JSON', async (t) => {
  const { grpc, port, store, client } = await start(t);
  const check = async (method, request, whole, name) => {
    const response = await grpc.call(method, request);
    const expected = toJson(method.response, whole(response.header));
    t.ok(toJson(method.response, response) === expected, name);
    const post = { method: 'POST', body: toJson(method.request, request) };
    const json = await fetch(`http://127.0.0.1:${port}${method.httpPaths[0]}`, post);
    t.ok((await json.text()) === expected, `${name} as JSON`);
  };
  for (const options of [
    { limit: COUNT },
    { limit: 15 },
    { limit: 16, sort_order: 2 },
    { revision: 30, min_mod_revision: 10 },
    { limit: COUNT - 2, sort_order: 2, sort_target: 3 },
  ]) {
    const range = { ...BIG, ...options };
    const whole = (header) => rangeResponse(header, store.range(rangeRequest(range)));
    await check(KVService.Range, range, whole, JSON.stringify(options));
  }
  const get = (more) => ({ ...RequestOp.create(), request_range: { ...BIG, ...more } });
  const success = [get({ count_only: true }), get({ revision: 1 }), get({ limit: 1 }), get({})];
  const txn = { ...TxnRequest.create(), success };
  await check(
    KVService.Txn,
    txn,
    (header) => txnResponse(header, finishRead(store.beginReadTxn(txnRequest(txn, 128)))),
    'txn',
  );

  const { kvs, more, count } = await client.range('big/', { prefix: true, limit: COUNT - 1 });
  t.ok(isDeepStrictEqual(kvs, store.range(rangeRequest(BIG)).kvs.slice(0, -1)), 'native');
  t.strictSame([more, count], [true, COUNT]);
});

t.test('a compaction frees the space once paused lists are read or cancelled', async (t) => {
  const { grpc, store, client } = await start(t);
  const [read, cancelled] = [grpc.start(KVService.Range, BIG), grpc.start(KVService.Range, BIG)];
  await Promise.all([read.started, cancelled.started]);
  const { revision } = await client.delete('big/', { prefix: true });
  await client.compact(revision, { physical: true });
  t.equal((await read.next()).kvs.length, COUNT);
  t.ok(store.isSweepHeld());
  cancelled.cancel();
  await until(() => store.compactedPhysically() === revision);
});

t.test('a list whose hold has ended fails, and is never short', async (t) => {
  const { grpc, port, store, client } = await start(t);
  const call = grpc.start(KVService.Range, BIG);
  const post = { method: 'POST', body: toJson(RangeRequest, BIG) };
  const json = await fetch(`http://127.0.0.1:${port}/v3/kv/range`, post);
  await call.started;
  await client.compact((await client.put('k', '')).revision);
  store.expireHolds(0, 0);
  await t.rejects(call.next(), /status 14/);
  await t.rejects(json.text());
});

t.test("a list needs its user's permission until its end", async (t) => {
  const { grpc, client, endpoint, store } = await start(t);
  for (const name of ['root', 'app']) {
    await client.addUser(name, { password: name });
    await client.addRole(name);
    await client.grantRole(name, name);
  }
  await client.grantPermission('app', 'big/', { prefix: true, type: PermissionType.Read });
  await client.enableAuth();
  const { token } = await grpc.call(AuthService.Authenticate, { name: 'app', password: 'app' });
  const [first, second] = [0, 1].map(() => grpc.start(KVService.Range, BIG, { token }));
  await second.started;
  t.equal((await first.next()).kvs.length, COUNT);
  const root = clientOf(t, [endpoint], { user: 'root', password: 'root' });
  await root.revokeRole('app', 'app');
  await t.rejects(second.next(), /status 7/);
  const { revision } = await root.put('k', '');
  await root.compact(revision);
  await until(() => store.compactedPhysically() === revision);
});

t.test('a filtered range fails if a permission is missing for one of its pages', async (t) => {
  const { grpc, client, endpoint, member } = await start(t);
  for (const name of ['root', 'app']) {
    await client.addUser(name, { password: name });
    await client.addRole(name);
    await client.grantRole(name, name);
  }
  await client.grantPermission('app', 'big/', { prefix: true, type: PermissionType.Read });
  await client.filterRanges('app', true);
  await client.enableAuth();
  const root = clientOf(t, [endpoint], { user: 'root', password: 'root' });
  const app = clientOf(t, [endpoint], { user: 'app', password: 'app' });
  const { token } = await grpc.call(AuthService.Authenticate, { name: 'app', password: 'app' });
  const { readServer } = member;
  const { serveLocal } = readServer;
  const denial = { prefix: true, type: PermissionType.Read, denies: true };
  /** Runs `before` ahead of the next page but the first, and `after` once that is read. */
  const aroundNextPage = (before, after) => {
    readServer.serveLocal = async (read) => {
      if (read.request.body?.uncounted !== true) return serveLocal.call(readServer, read);
      delete readServer.serveLocal;
      await before();
      const respond = async (id, reply) => {
        const encoded = reply.body.encoded;
        const writer = read.responder.sideWriter();
        encoded.moveTo(writer);
        await after();
        const moveTo = (to) => to.append(writer);
        read.responder.respond(id, {
          ...reply,
          body: { ...reply.body, encoded: { ...encoded, moveTo } },
        });
      };
      readServer.serveLocal({
        ...read,
        responder: { ...withFixedPrincipal(read.responder), respond },
      });
    };
  };
  const hideForOnePage = () =>
    aroundNextPage(
      () => root.grantPermission('app', 'big/2', denial),
      () => root.revokePermission('app', 'big/2', denial),
    );
  hideForOnePage();
  await t.rejects(grpc.start(KVService.Range, BIG, { token }).rest(), /status 14/);
  hideForOnePage();
  await t.rejects(grpc.start(KVService.RangeStream, BIG, { token }).rest(), /status 3/);
  hideForOnePage();
  await t.rejects(app.range('big/', { prefix: true, serializable: true }), /permissions changed/);
  hideForOnePage();
  const pages = app.pages('big/', { prefix: true, serializable: true })[Symbol.asyncIterator]();
  await pages.next();
  await t.rejects(pages.next(), /permissions changed/, 'before the page is used');
  t.notOk('filterChecksum' in (await app.range('big/', { prefix: true, limit: 1 })));

  aroundNextPage(
    () => root.addRole('other'),
    () => root.grantPermission('other', 'big/2', denial),
  );
  const [{ kvs }] = await grpc.start(KVService.Range, BIG, { token }).rest();
  t.equal(kvs.length, COUNT, "another role's change does not interrupt it");
});

/** Counts the pairs that the node sends to its gateway during a call, and its sorts. */
async function costOf(t, { grpc, toldBytes }, request) {
  const sorts = t.capture(SortedKeys.prototype, 'add', SortedKeys.prototype.add);
  const beforeBytes = toldBytes();
  const { kvs } = await grpc.call(KVService.Range, { ...BIG, ...request });
  const readCount = Math.round((toldBytes() - beforeBytes) / 300_000);
  return { pairCount: kvs.length, readCount, sortCount: sorts().length };
}

t.test(
  'a list that fits into read-ahead memory is read once, also after cancelled ones',
  async (t) => {
    const started = await start(t);
    const { grpc, client, store } = started;
    const paused = Array.from({ length: 6 }, () => grpc.start(KVService.Range, BIG));
    await Promise.all(paused.map((call) => call.started));
    t.has(
      await costOf(t, started, { limit: 20 }),
      { pairCount: 20 },
      'paused lists block no other',
    );
    for (const call of paused) call.cancel();
    const { revision } = await client.put('k', '');
    await client.compact(revision);
    await until(() => store.compactedPhysically() === revision);
    t.has(await costOf(t, started, { limit: 20 }), { pairCount: 20, readCount: 20 });
  },
);

t.test('a list in pages is sorted once', async (t) => {
  t.has(await costOf(t, await start(t), { sort_target: 3 }), { pairCount: COUNT, sortCount: 1 });
});

t.test('a list starts again if a compaction follows its first page', async (t) => {
  const { grpc, client, member } = await start(t);
  const { readServer } = member;
  readServer.serveLocal = async (read) => {
    delete readServer.serveLocal;
    await client.compact((await client.delete('big/0')).revision);
    readServer.serveLocal(read);
  };
  const { kvs, count } = await grpc.call(KVService.Range, BIG);
  t.strictSame([kvs.length, count], [COUNT - 1, COUNT - 1]);
});

t.test('the part that a paused stream has queued does not keep its page in memory', async (t) => {
  const { grpc } = await start(t);
  const retained = t.capture(Outboxes.prototype, 'retain', Outboxes.prototype.retain);
  await grpc.start(KVService.Range, BIG).started;
  t.strictSame(
    retained.args().map(([{ buffer }]) => buffer.byteLength),
    [SLICE_BYTES],
  );
});

t.test('a stalled list gives up its read-ahead memory, and is complete later', async (t) => {
  const { grpc, port, store } = await start(t);
  let outboxes: Outboxes;
  const { charge } = Outboxes.prototype;
  t.capture(Outboxes.prototype, 'charge', function (deltaBytes) {
    outboxes = this;
    charge.call(this, deltaBytes);
  });
  const isDropped = () => outboxes.usedBytes < 4 * SLICE_BYTES;
  for (const options of [{}, { sort_order: 2 }, { sort_target: 3, limit: COUNT - 1 }]) {
    const range = { ...BIG, ...options };
    const call = grpc.start(KVService.Range, range);
    await call.started;
    await until(isDropped);
    const { header, ...response } = await call.next();
    const whole = rangeResponse(header, store.range(rangeRequest(range)));
    t.ok(isDeepStrictEqual({ header, ...response }, whole), JSON.stringify(options));
  }
  const request = httpRequest(`http://127.0.0.1:${port}/v3/kv/range`, { method: 'POST' });
  const [json] = await once(request.end(toJson(RangeRequest, BIG)), 'response');
  await until(isDropped);
  const { kvs } = JSON.parse(await text(json));
  const values = store.range(rangeRequest(BIG)).kvs.map(({ value }) => value.toString('base64'));
  t.ok(
    isDeepStrictEqual(
      kvs.map(({ value }) => value),
      values,
    ),
    'JSON',
  );
});
