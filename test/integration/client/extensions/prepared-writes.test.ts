/** A write that first encodes, reads or gets a lease keeps the place of its call. */

import t from 'tap';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { connectIn } from '../../../../src/client/connect.ts';
import { connect } from '../../../../src/kvorum.ts';
import { clusterFor } from '../../../support/test-cluster.ts';

const { client, endpoints } = await clusterFor(t, 1);
const TTL = { ttlSeconds: 600 };
const texts = client.text();

const WRITES: Record<string, (key: string, value: string) => Promise<{ revision: number }>> = {
  put: (key, value) => client.put(key, value),
  'put with a TTL': (key, value) => client.put(key, value, TTL),
  "a collection's put": (key, value) => texts.put(key, value),
  "a collection's put with a TTL": (key, value) => texts.put(key, value, TTL),
  "a namespace's put": (key, value) => client.namespace('k').text().put(key.slice(1), value, TTL),
  'txn with a TTL': (put, value) => client.txn({ then: [{ put, value, ...TTL }] }),
  'the builder': (key, value) => client.transaction().put(texts.at(key), value).commit(),
  compareAndSwap: (key, value) =>
    client.compareAndSwap(key, { version: -1, operator: '>' } as never, value, TTL),
};

for (const [name, first] of Object.entries(WRITES)) {
  t.test(`no later write passes ${name}`, async (t) => {
    for (const [other, second] of Object.entries(WRITES)) {
      await Promise.all([first('key', 'first'), second('key', 'second')]);
      t.equal(await texts.get('key'), 'second', other);
      const [one, two] = await Promise.all([first('k1', ''), second('k2', '')]);
      t.ok(one.revision < two.revision, `${other} of another key`);
    }
    const lock = await client.lock('lock');
    const [{ revision }] = await Promise.all([first('key', ''), lock.release()]);
    t.ok(await client.get(lock.key, { revision }), "a lock's release");
    for (const remove of [() => texts.delete('key'), () => client.delete('k', { prefix: true })]) {
      await Promise.all([first('key', 'first'), remove()]);
      t.equal(await texts.get('key'), undefined, String(remove));
    }
  });
}

t.test('a write that waits keeps the bytes that it was called with', async (t) => {
  for (const options of [{}, TTL]) {
    const [key, value] = [Buffer.from('reused'), Buffer.from('good')];
    const writes = [texts.put('reused', 'first'), client.put(key, value, options)];
    if (options === TTL) writes.push(client.put(Buffer.from('leased'), value, options));
    for (const bytes of [key, value]) bytes.fill('X');
    await Promise.all(writes);
    t.equal(await texts.get('reused'), 'good');
  }
  t.equal(await texts.get('leased'), 'good');
});

t.test('later writes wait for a slow codec, until it fails', async (t) => {
  const encoded = Promise.withResolvers<string>();
  const slow = client.collection('', { encode: () => encoded.promise, decode: String });
  const failing = slow.put('slow', 'first');
  const cancel = new AbortController();
  const cancelled = client.put('slow', 'second', { signal: cancel.signal });
  const last = client.put('slow', 'third');
  cancel.abort();
  await t.rejects(cancelled, { name: 'AbortError' });
  await t.rejects(
    texts.put('other', '1', { timeoutMs: 50 }),
    /waiting for its codec.*did not take/,
  );
  t.equal(await texts.get('slow'), undefined);
  encoded.reject(new Error('no encoding'));
  await t.rejects(failing, /no encoding/);
  await last;
  t.match(await client.get('slow'), { version: 1, value: Buffer.from('third') });
});

t.test('the wait behind a row of prepared writes does not use up a timeout', async (t) => {
  const system = createSystemClock();
  let skippedMs = 0;
  const clock = { ...system, nowMs: () => system.nowMs() + skippedMs };
  const own = connectIn({ clock }, { endpoints, requestTimeoutMs: 600_000 });
  t.teardown(() => own.close());
  const row = [1, 2, 3].map(() => {
    const { promise, resolve } = Promise.withResolvers<string>();
    const slow = own.collection('', { encode: () => promise, decode: String });
    return { resolve, written: slow.put('row', '') };
  });
  const json = own.json('');
  const put = own.put('row', ' 1');
  const swap = own.transaction().when(json.at('row'), { value: 1 }).put('row', '2').commit();
  for (const { resolve, written } of row) {
    const late = own.put('late', '', { timeoutMs: 1 });
    skippedMs += 400_000;
    // This failure shows that the client has checked all deadlines.
    await t.rejects(late, /waiting for its codec/);
    resolve('0');
    await written;
  }
  await t.resolves(put);
  t.match(await swap, { succeeded: true });
});

t.test('a typed comparison sees every earlier write of its key', async (t) => {
  const space = client.namespace('n/');
  const key = space.json('').at('key');
  const spaced = '{ "b": 2, "a": 1 }';
  const value = { a: 1, b: 2 };
  for (const [name, write] of Object.entries(WRITES)) {
    if (name === "a namespace's put") continue;
    for (const [operator, between] of [
      ['=', 0],
      ['!=', 0],
      ['=', 300],
    ] as const) {
      await client.put('n/key', '0');
      const writes = [write('n/key', spaced)];
      for (let count = 0; count < between; count += 1) writes.push(client.put('other', ''));
      const { succeeded } = await space
        .transaction()
        .when(key, { value, operator })
        .put('seen', '')
        .commit();
      t.equal(succeeded, operator === '=', `${name}, ${operator}, after ${between} other writes`);
      await Promise.all(writes);
    }
  }
});

t.test('a typed comparison waits only for writes of its key, and not for ever', async (t) => {
  const encoded = Promise.withResolvers<string>();
  const read = Promise.withResolvers<void>();
  await client.put('free', 'stored');
  const slow = client.collection('', { encode: () => encoded.promise, decode: String });
  const noticed = client.collection('', { encode: String, decode: () => read.resolve() });
  const held = slow.put('held', '');
  const stuck = client.transaction().when(client.json('').at('held'), { value: 1 }).delete('held');
  await t.rejects(stuck.commit({ timeoutMs: 1 }), /earlier write.*still in progress.*did not take/);
  const free = client
    .transaction()
    .when(noticed.at('free'), { value: 1 as never })
    .delete('free')
    .commit();
  await read.promise;
  encoded.resolve('');
  await Promise.all([held, free]);
});

t.test('a write whose lease is not granted fails with the error of the grant', async (t) => {
  const unordered = connect(endpoints, { sessions: false });
  t.teardown(() => unordered.close());
  for (const each of [client, unordered]) {
    await t.rejects(each.put('long', '', { ttlSeconds: 2 ** 40 }), {
      codeName: 'LeaseTtlTooLarge',
    });
    await each.put('long', '', TTL);
    t.not((await each.get('long'))?.lease, 0n);
  }
});

t.test('an abort does not revoke the lease of a write that may have taken effect', async (t) => {
  const cancel = new AbortController();
  const aborted = client.put('kept', 'value', { ...TTL, signal: cancel.signal });
  cancel.abort();
  await t.rejects(aborted, { name: 'AbortError' });
  for (const round of ['1', '2']) await client.put('later', round);
  t.equal(await texts.get('kept'), 'value');
});
