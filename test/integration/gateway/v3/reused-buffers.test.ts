/** A list's bytes pass through reused buffers. Here each one is overwritten at its release. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { LIMITS } from '../../../../include/limits.ts';
import { MEMORY_BASE_BYTES } from '../../../../include/memory.ts';
import { KVService, RangeRequest } from '../../../../src/etcd/schema/kv.ts';
import { rangeRequest } from '../../../../src/gateway/v3/kv-requests.ts';
import { pairOf } from '../../../../src/gateway/v3/kv-responses.ts';
import { PagePool } from '../../../../src/rpc/frames/page-pool.ts';
import { SegmentPool } from '../../../../src/rpc/frames/segment-pool.ts';
import { PacedClient } from '../../../support/conformance/paced-client.ts';
import { gatewayFor } from '../../../support/gateway/test-gateway.ts';
import { clientOf } from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { createPeerAuthority } from '../../../support/tls/issued-peers.ts';
import { until } from '../../../support/wait.ts';

const limits = { ...LIMITS, memoryBytes: MEMORY_BASE_BYTES };
const secret = Buffer.alloc(32, 1);
const COUNT = 200;
const WIDE_WINDOW_BYTES = 2 ** 30;
const ALL = { ...RangeRequest.create(), key: Buffer.from('k/'), range_end: Buffer.from('k0') };

/** Overwrites what the pools take back, and counts the buffers of pages. */
function overwriteOnRelease(t) {
  const counts = { taken: 0, created: 0 };
  const seen = new WeakSet();
  const { take, release } = PagePool.prototype;
  const releaseSegment = SegmentPool.prototype.release;
  t.teardown(() => {
    Object.assign(PagePool.prototype, { take, release });
    SegmentPool.prototype.release = releaseSegment;
  });
  PagePool.prototype.take = function (sizeBytes) {
    const page = take.call(this, sizeBytes);
    counts.taken += sizeBytes;
    if (!seen.has(page.buffer)) counts.created += sizeBytes;
    seen.add(page.buffer);
    return page;
  };
  PagePool.prototype.release = function (page) {
    release.call(this, page.fill(0xdb));
  };
  SegmentPool.prototype.release = function (segment) {
    segment.bytes.fill(0xdb);
    releaseSegment.call(this, segment);
  };
  return counts;
}

/** Starts a relay that stops reading from the gateway while it is blocked. */
async function startRelay(t, port) {
  const relay = { port: 0, block: () => {}, unblock: () => {} };
  const server = createServer((client) => {
    const gateway = connect(port, '127.0.0.1');
    for (const socket of [client, gateway]) {
      socket.on('error', () => {});
      t.teardown(() => socket.destroy());
    }
    client.pipe(gateway).pipe(client);
    relay.block = () => gateway.unpipe(client);
    relay.unblock = () => gateway.pipe(client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close());
  relay.port = server.address().port;
  return relay;
}

async function start(t, isTls) {
  const counts = overwriteOnRelease(t);
  const lone = await LoneMember.start(t, { limits, secret });
  const { member, endpoint, openOwn } = lone;
  const client = clientOf(t, [endpoint]);
  for (let slot = 0; slot < COUNT; slot += 1) {
    await client.put(`k/${(slot * 7) % COUNT}`, Buffer.alloc(500 * slot, `${slot},`));
    if (slot === COUNT - 20) await member.store.flush();
  }
  const issue = isTls ? await createPeerAuthority(temporaryDirectory(t)) : undefined;
  const { certFile, keyFile, trustedCaFile } = (await issue?.('server', ['127.0.0.1'])) ?? {};
  const tls = issue && { client: { certFile, keyFile } };
  const listens = [{ host: '127.0.0.1', port: 0, isSecure: isTls }];
  const options = { limits, secret, openOwn, tls, listens };
  const [port] = (await gatewayFor(t, endpoint, member.options.clusterId, options)).ports;
  const dial = (windowBytes, to = port) => {
    const ca = trustedCaFile && readFileSync(trustedCaFile);
    const grpc = new PacedClient(`127.0.0.1:${to}`, windowBytes, ca);
    t.teardown(() => grpc.close());
    return grpc;
  };
  const expected = (range) => member.store.range(rangeRequest(range)).kvs;
  /** Starts lists of several sizes. Each returns whether its pairs are right. */
  const startLists = (grpc) =>
    [KVService.Range, KVService.RangeStream].flatMap((method) =>
      [5, 40, 0].map((limit) => {
        const call = grpc.start(method, { ...ALL, limit });
        const isRight = async () => {
          const kvs = (await call.rest()).flatMap((each) => (each.range_response ?? each).kvs);
          return isDeepStrictEqual(kvs, expected({ ...ALL, limit }).map(pairOf));
        };
        return { call, isRight };
      }),
    );
  return { counts, client, port, dial, expected, startLists };
}

async function areRight(lists) {
  return (await Promise.all(lists.map(({ isRight }) => isRight()))).every(Boolean);
}

for (const isTls of [false, true]) {
  t.test(`no client gets released bytes, ${isTls ? 'with' : 'without'} TLS`, async (t) => {
    const { counts, client, port, dial, expected, startLists } = await start(t, isTls);
    const fast = dial(WIDE_WINDOW_BYTES);
    t.ok(await areRight(startLists(fast)), 'a fast client');
    t.ok(await areRight(startLists(dial(20_000))), 'a slow client');

    const stalled = startLists(dial());
    const cancelled = startLists(dial());
    await Promise.all([...stalled, ...cancelled].map(({ call }) => call.started));
    for (const { call } of cancelled) call.cancel();
    t.ok(await areRight(startLists(fast)), 'beside stalled and cancelled clients');
    t.ok(await areRight(stalled), 'a stalled client');

    const relay = await startRelay(t, port);
    const distant = dial(WIDE_WINDOW_BYTES, relay.port);
    await distant.call(KVService.Range, { key: ALL.key });
    relay.block();
    const takenBytes = counts.taken;
    const [blocked, abandoned] = [startLists(distant), startLists(distant)];
    await until(() => counts.taken - takenBytes > 8_000_000);
    for (const { call } of abandoned) call.cancel();
    t.ok(await areRight(startLists(fast)), 'beside a full socket');
    relay.unblock();
    t.ok(await areRight(blocked), 'a client whose socket was full');

    const { kvs } = await client.range('k/', { prefix: true });
    t.ok(isDeepStrictEqual(kvs, expected(ALL)), 'a native client');
  });
}

t.test('a repeated list needs hardly any new buffers', async (t) => {
  const { counts, dial } = await start(t, false);
  const grpc = dial(WIDE_WINDOW_BYTES);
  for (const method of [KVService.Range, KVService.RangeStream]) {
    Object.assign(counts, { taken: 0, created: 0 });
    for (let round = 0; round < 10; round += 1)
      await grpc.start(method, { ...ALL, limit: 60 }).rest();
    t.ok(counts.created < counts.taken / 3, method.name, counts);
  }
});
