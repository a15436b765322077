/** Large revisions and many watches are served only in the memory that is free. */

import t, { type Test } from 'tap';
import { LIMITS } from '../../../../include/limits.ts';
import { GATEWAY_WATCH_BYTES, MEMORY_SHARE_BYTES_MIN } from '../../../../include/memory.ts';
import { WatchCreateRequest, WatchService } from '../../../../src/etcd/schema/watch.ts';
import { PacedClient } from '../../../support/conformance/paced-client.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { create, WatchClient } from '../../../support/gateway/watch-client.ts';

const MIB = 1024 * 1024;
const RANGE = { key: Buffer.from('big/'), range_end: Buffer.from('big0') };
const REASON = /^kvorum: revision \d+ has at least \d+ bytes of events, too many for .* memory/;

t.setTimeout(120_000);

/** Starts a gateway and stores `mib` values of 1 MiB. Returns the revision of their deletion. */
async function start(t: Test, memoryBytes: number, mib: number) {
  const limits = { ...LIMITS, memoryBytes };
  const { port, client } = await startInProcess(t, { limits });
  for (let slot = 0; slot < mib; slot += 1) await client.put(`big/${slot}`, Buffer.alloc(MIB));
  const { revision } = await client.delete('big/', { prefix: true });
  const watcher = new WatchClient(`127.0.0.1:${port}`);
  t.teardown(() => watcher.close());
  return { port, watcher, revision };
}

t.test('a revision beyond the free memory cancels its watch as compacted', async (t) => {
  const { port, watcher, revision } = await start(t, 64 * MIB, 20);
  const request = { ...RANGE, start_revision: revision };
  watcher.send(create({ ...request, prev_kv: true }));
  const [, ended] = await watcher.until(({ created }) => !created);
  t.match(ended, { canceled: true, compact_revision: revision + 1, cancel_reason: REASON });
  t.equal(ended?.events.length, 0);

  watcher.send(create(request));
  const [, delivered] = await watcher.until(({ created }) => !created);
  t.equal(delivered?.events.length, 20, 'the stream serves a watch without prev_kv');

  const [key, range_end] = [btoa('big/'), btoa('big0')];
  const body = JSON.stringify({ create_request: { ...request, key, range_end, prev_kv: true } });
  const response = await fetch(`http://127.0.0.1:${port}/v3/watch`, { method: 'POST', body });
  let text = '';
  for await (const chunk of response.body!) {
    text += Buffer.from(chunk).toString();
    if (text.split('\n').length > 2) break;
  }
  t.match(JSON.parse(text.split('\n')[1]!).result, { canceled: true, cancel_reason: REASON });
});

t.test('without free memory, watches beyond their share are rejected in order', async (t) => {
  const { watcher } = await start(t, 64 * MIB, 0);
  const count = MEMORY_SHARE_BYTES_MIN / GATEWAY_WATCH_BYTES;
  watcher.send(...Array.from({ length: count + 1_000 }, () => create(RANGE)));
  const responses = await watcher.until(({ canceled }) => canceled);
  t.ok(responses.length > count, `${responses.length} responses`);
  t.match(responses.at(-1), { created: true, cancel_reason: /watches/ });
});

for (const [name, memoryBytes, mib] of [
  ['within the response limit, however low the configured memory', 64 * MIB, 6],
  ['above the response limit, if memory is free', 1_024 * MIB, 100],
] as const) {
  t.test(`a revision is delivered ${name}`, async (t) => {
    const { port, revision } = await start(t, memoryBytes, mib);
    const client = new PacedClient(`127.0.0.1:${port}`);
    t.teardown(() => client.close());
    const request = { ...RANGE, start_revision: revision, prev_kv: true };
    const create_request = { ...WatchCreateRequest.create(), ...request };
    const call = client.start(WatchService.Watch, { create_request });
    await call.next();
    t.equal((await call.next()).events.length, mib);
  });
}
