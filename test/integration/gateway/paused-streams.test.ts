/** Paused streams that exceed the gateway's memory, and paused watches of the native protocol. */

import t, { type Test } from 'tap';
import { LIMITS } from '../../../include/limits.ts';
import { MEMORY_BASE_BYTES } from '../../../include/memory.ts';
import { memoryBudget } from '../../../src/base/memory.ts';
import { KVService } from '../../../src/etcd/schema/kv.ts';
import { ElectionService } from '../../../src/etcd/schema/v3election.ts';
import { WatchCreateRequest, WatchService } from '../../../src/etcd/schema/watch.ts';
import { Outboxes } from '../../../src/gateway/calls/outbox.ts';
import { H2Error } from '../../../src/gateway/http2/frames.ts';
import { PacedClient } from '../../support/conformance/paced-client.ts';
import { startInProcess } from '../../support/gateway/in-process.ts';
import { until } from '../../support/wait.ts';

const limits = { ...LIMITS, memoryBytes: MEMORY_BASE_BYTES };
const { unreadBytesMax } = memoryBudget(limits);

const MIB = 1024 * 1024;
const COUNT = 24;
const VALUE = Buffer.alloc(MIB / 4);
const BIG = { key: Buffer.from('big/'), range_end: Buffer.from('big0') };

const times = <T>(length: number, make: () => T): T[] => Array.from({ length }, make);

/** Starts a gateway with the least memory, before 6 MiB of values. */
async function start(t: Test) {
  const { port, client: native } = await startInProcess(t, { limits });
  for (let slot = 0; slot < COUNT; slot += 1) await native.put(`big/${slot}`, VALUE);
  await native.put('small', 'on');
  const client = new PacedClient(`127.0.0.1:${port}`);
  t.teardown(() => client.close());
  let peakBytes = 0;
  const { charge } = Outboxes.prototype;
  Outboxes.prototype.charge = function (...args) {
    charge.apply(this, args);
    peakBytes = Math.max(peakBytes, this.usedBytes);
  };
  t.teardown(() => Object.assign(Outboxes.prototype, { charge }));
  const get = async () => (await client.call(KVService.Range, { key: Buffer.from('small') })).count;
  return { client, native, get, peakBytes: () => peakBytes };
}

t.setTimeout(300_000);

t.test('paused ranges hold little memory, and small reads pass them', async (t) => {
  const { client, get, peakBytes } = await start(t);
  const paused = times(18, () => client.start(KVService.Range, BIG));
  await Promise.all(paused.map(({ started }) => started));
  for (let round = 0; round < 10; round += 1) t.equal(await get(), 1);
  const counts = await Promise.all(paused.map(async (call) => (await call.next()).kvs.length));
  t.strictSame(new Set(counts), new Set([COUNT]));
  // The read-ahead memory, the first read that used it up, and one part of each response.
  const bytesMax = unreadBytesMax / 2 + 4 * MIB + paused.length * VALUE.length;
  t.ok(peakBytes() < bytesMax, `${peakBytes()} bytes were unread`);
});

t.test('paused RangeStreams and watches hold less once memory is short', async (t) => {
  const { client, get, peakBytes } = await start(t);
  const create_request = { ...WatchCreateRequest.create(), ...BIG, start_revision: 2 };
  const watches = times(10, () => client.open(WatchService.Watch).send({ create_request }));
  const ranges = times(10, () => client.start(KVService.RangeStream, BIG));
  await until(() => peakBytes() > unreadBytesMax / 2);
  for (let round = 0; round < 10; round += 1) t.equal(await get(), 1);
  for (const call of watches) {
    let count = 0;
    while (count < COUNT) count += (await call.next()).events.length;
    t.equal(count, COUNT);
  }
  for (const pages of await Promise.all(ranges.map((call) => call.rest()))) {
    t.equal(pages.flatMap(({ range_response }) => range_response.kvs).length, COUNT);
  }
});

t.test('watches without room for an event wait, and then miss nothing', async (t) => {
  const { client, native, get, peakBytes } = await start(t);
  const keys = Array.from({ length: 70 }, (_, slot) => Buffer.from(`own/${slot}`));
  const calls = keys.map((key) =>
    client
      .open(WatchService.Watch)
      .send({ create_request: { ...WatchCreateRequest.create(), key } }),
  );
  await Promise.all(calls.map((call) => call.next()));
  for (const sizeBytes of [MIB, 10_000, 10_000, 1]) {
    for (const key of keys) await native.put(key, Buffer.alloc(sizeBytes));
  }
  t.equal(await get(), 1);
  const versionsOf = async (call) => {
    const seen = [];
    while (seen.length < 4) seen.push(...(await call.next()).events.map(({ kv }) => kv.version));
    return seen.join();
  };
  t.strictSame(new Set(await Promise.all(calls.map(versionsOf))), new Set(['1,2,3,4']));
  t.ok(peakBytes() <= unreadBytesMax + 2 * MIB, `${peakBytes()} bytes were unread`);
});

t.test('a paused observer holds a bounded backlog and misses no value', async (t) => {
  const { client, peakBytes } = await start(t);
  const name = Buffer.from('election');
  const { leader } = await client.call(ElectionService.Campaign, { name });
  const paused = client.start(ElectionService.Observe, { name });
  await paused.next();
  const numbers = Array.from({ length: 12 }, (_, number) => number);
  for (const number of numbers) {
    await client.call(ElectionService.Proclaim, { leader, value: Buffer.alloc(MIB, number) });
  }
  for (const number of numbers) t.equal((await paused.next()).kv.value[0], number);
  t.ok(peakBytes() < 8 * MIB, `${peakBytes()} bytes were unread`);
});

t.test('an observer that is paused across a compaction gets the current value', async (t) => {
  const { client, native } = await start(t);
  const name = Buffer.from('election');
  const { leader } = await client.call(ElectionService.Campaign, { name });
  const paused = client.start(ElectionService.Observe, { name });
  await paused.next();
  for (let number = 0; number <= 12; number += 1) {
    await client.call(ElectionService.Proclaim, { leader, value: Buffer.alloc(MIB, number) });
  }
  await native.compact((await native.range('small')).revision);
  const seen = [];
  while (seen.at(-1) !== 12) seen.push((await paused.next()).kv.value[0]);
  t.ok(seen.length < 13, 'the compacted values are skipped');
});

t.test('at twice the limit, the stream paused longest ends, and not its connection', async (t) => {
  const { client, native, get, peakBytes } = await start(t);
  const put = { key: Buffer.from('k'), value: Buffer.alloc(MIB), prev_kv: true };
  await native.put('k', put.value);
  // The response to a write cannot be produced again later.
  const paused = [];
  while (paused.length < (2.25 * unreadBytesMax) / MIB) {
    paused.push(client.start(KVService.Put, put));
    await paused.at(-1).started;
  }
  t.equal(await get(), 1);
  t.equal(paused[0].stream.rstCode, H2Error.Internal);
  t.equal((await paused.at(-1).next()).prev_kv.value.length, MIB);
  t.ok(peakBytes() <= 2 * unreadBytesMax + MIB, `${peakBytes()} bytes were unread`);
});

t.test('a native client calls from a watch loop while other watches are paused', async (t) => {
  const { native } = await start(t);
  for (let slot = COUNT; slot < 2 * COUNT; slot += 1) await native.put(`big/${slot}`, VALUE);
  const watchers = times(3, () => native.watch('big/', { prefix: true, startRevision: 2 }));
  const quiet = native.watch('small');
  for (const watcher of watchers) {
    const keys = [];
    t.equal((await native.range('big/1', { prefix: true })).count, 11);
    for await (const { events, revision } of watcher) {
      t.ok(await native.get('big/1'));
      t.ok((await quiet.progress()) >= revision);
      if (keys.push(...events.map(({ kv }) => `${kv.key}`)) === 2 * COUNT) break;
    }
    t.equal(new Set(keys).size, 2 * COUNT);
  }
});
