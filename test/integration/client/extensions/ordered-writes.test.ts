/** A write that first encodes its value or gets a lease is not passed by a later one of its key. */

import t from 'tap';
import { clusterFor } from '../../../support/test-cluster.ts';

const { client } = await clusterFor(t, 1);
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
  t.test(`no later write of the key passes ${name}`, async (t) => {
    for (const [other, second] of Object.entries(WRITES)) {
      await Promise.all([first('key', 'first'), second('key', 'second')]);
      t.equal(await texts.get('key'), 'second', other);
    }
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

t.test('a slow codec delays only its key, and a failed or cancelled write frees it', async (t) => {
  const encoded = Promise.withResolvers<string>();
  const slow = client.collection('', { encode: () => encoded.promise, decode: String });
  const failing = slow.put('slow', 'first');
  const cancel = new AbortController();
  const cancelled = client.put('slow', 'second', { signal: cancel.signal });
  const last = client.put('slow', 'third');
  cancel.abort();
  await t.rejects(cancelled, { name: 'AbortError' });
  await texts.put('other', '1');
  t.equal(await texts.get('slow'), undefined);
  encoded.reject(new Error('no encoding'));
  await t.rejects(failing, /no encoding/);
  await last;
  t.match(await client.get('slow'), { version: 1, value: Buffer.from('third') });
});
