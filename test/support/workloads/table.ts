/** Ordinary workloads. Each rejects if a client gets an error or a wrong result. */

import { deepEqual, equal } from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { startApiServer } from '../conformance/api-server.ts';
import { until } from '../wait.ts';

const MB = 1_000_000;
const FAST = Number.POSITIVE_INFINITY;
export const DATA = { key: Buffer.from('data/'), range_end: Buffer.from('data0') };

export const times = (length, run) => Promise.all(Array.from({ length }, (_, slot) => run(slot)));
const keyOf = (slot) => Buffer.from(`data/${String(slot).padStart(7, '0')}`);

/** Stores keys in order. Returns the SHA-1 of what etcdctl prints for them, after `heading`. */
export async function fill(stage, count, valueBytes, heading = '') {
  const { kv } = stage.client(stage);
  const hash = createHash('sha1').update(heading);
  const batch = Math.min(100, Math.ceil(MB / 2 / valueBytes));
  for (let first = 0; first < count; first += batch) {
    const success = await times(Math.min(batch, count - first), (slot) => {
      const pair = { key: keyOf(first + slot), value: randomBytes(valueBytes) };
      hash.update(`${pair.key}\n`).update(pair.value).update('\n');
      return { request_put: pair };
    });
    await kv.txn({ success });
  }
  return hash.digest('hex');
}

function lists({
  count,
  valueBytes,
  clients = 1,
  rate = FAST,
  flags = '',
  beside = async () => {},
}) {
  return async (stage) => {
    const hash = await fill(stage, count, valueBytes);
    const links = await times(clients, () => stage.link(rate));
    const list = async (link) =>
      equal(await stage.etcdctl(link, `get --prefix data/${flags}`), hash);
    await Promise.all([...links.map(list), beside(stage, links)]);
  };
}

/** Once the lists are arriving, replaces their keys and removes every trace of the old ones. */
async function replaceAndCompact(stage, links) {
  await until(() => links.every(({ receivedBytes }) => receivedBytes > 100_000));
  const { kv, maintenance } = stage.client(stage);
  await kv.deleteRange(DATA);
  const { header } = await kv.put({ key: Buffer.from('other') });
  await kv.compact({ revision: header.revision, physical: true });
  await fill(stage, 100, 10);
  await maintenance.defragment();
  await stage.etcdctl(stage, 'endpoint hashkv');
  for (const link of links) link.rate = FAST;
}

/** Watchers of all keys, or each of its own, get every event in order. */
function watchers({
  clients = 1,
  streams = 1,
  watches = 1,
  rate = FAST,
  count,
  valueBytes,
  isOwn = false,
}) {
  return async (stage) => {
    const keys = await times(count, (slot) => `${keyOf(slot)}`);
    const failed = Promise.withResolvers();
    const received = [];
    await times(clients, async (number) => {
      const client = stage.client(await stage.link(rate));
      await times(streams, async (slot) => {
        const own = keyOf(number * streams + slot);
        const stream = (await client.watchClient.watch()).on('error', failed.reject);
        const byId = new Map();
        stream.on('data', ({ watch_id, created, canceled, events }) => {
          if (canceled) failed.reject(new Error('a watch was cancelled'));
          if (created) byId.set(watch_id, { seen: [], expected: isOwn ? [`${own}`] : keys });
          byId.get(watch_id).seen.push(...events.map(({ kv }) => `${kv.key}`));
        });
        await times(watches, () => stream.write({ create_request: isOwn ? { key: own } : DATA }));
        await until(() => byId.size === watches);
        received.push(...byId.values());
      });
    });
    let hasFailed = false;
    failed.promise.catch(() => {
      hasFailed = true;
    });
    await fill(stage, count, valueBytes);
    const isComplete = () => received.every(({ seen, expected }) => seen.length >= expected.length);
    await Promise.race([
      failed.promise,
      until(() => hasFailed || isComplete(), { timeoutMs: 240_000 }),
    ]);
    for (const { seen, expected } of received) deepEqual(seen, expected);
  };
}

/** One revision holds all the events, and a client without `fragment` gets them in one message. */
async function deleteWatched(stage) {
  const expected = await fill(stage, 900, MB / 10);
  const client = stage.client(await stage.link());
  const stream = await client.watchClient.watch();
  stream.on('error', () => {}).write({ create_request: { ...DATA, prev_kv: true } });
  await once(stream, 'data');
  const [[{ events }]] = await Promise.all([once(stream, 'data'), client.kv.deleteRange(DATA)]);
  const hash = createHash('sha1');
  for (const { prev_kv } of events)
    hash.update(`${prev_kv.key}\n`).update(prev_kv.value).update('\n');
  equal(hash.digest('hex'), expected);
}

async function listInTxn(stage) {
  const hash = await fill(stage, 40, MB, 'SUCCESS\n\n');
  equal(await stage.etcdctl(await stage.link(), 'txn', '\nget --prefix data/\n\n\n'), hash);
}

async function listAsJson(stage) {
  await fill(stage, 200, MB / 10);
  const body = JSON.stringify({ key: btoa('data/'), range_end: btoa('data0') });
  const response = await fetch(`http://${stage.endpoint}/v3/kv/range`, { method: 'POST', body });
  equal((await response.json()).kvs?.length, 200);
}

async function manyGets(stage) {
  await fill(stage, 1, 1.5 * MB);
  const { kv } = stage.client(await stage.link(20 * MB));
  await times(60, async () =>
    equal((await kv.range({ key: keyOf(0) })).kvs[0].value.length, 1.5 * MB),
  );
}

async function listBesideTrickles(stage) {
  const hash = await fill(stage, 20, MB);
  const links = await times(60, () => stage.link(10_000));
  const trickles = links.map((link) => stage.client(link).kv.range(DATA));
  const list = async () => {
    await until(
      () => !stage.member.isRunning || links.every(({ receivedBytes }) => receivedBytes > 1_000),
    );
    equal(await stage.etcdctl(await stage.link(), 'get --prefix data/'), hash);
  };
  await Promise.race([list(), ...trickles]);
}

async function restartApiServer({ t, endpoint }) {
  const secrets = '/api/v1/namespaces/default/secrets';
  const first = await startApiServer(t, [endpoint]);
  for (let number = 0; number < 40; number += 1) {
    const secret = {
      metadata: { name: `s${number}` },
      data: { s: randomBytes(MB).toString('base64') },
    };
    equal((await first.ask('POST', secrets, secret)).status, 201);
  }
  await first.stop();
  const second = await startApiServer(t, [endpoint]);
  equal((await second.ask('GET', secrets)).body.items.length, 40);
}

/** The cases that run for every change. */
export const FEW = {
  'a slow list of 30 MB beside a compaction, a defragmentation and a hash': lists({
    count: 300,
    valueBytes: MB / 10,
    rate: MB / 2,
    beside: replaceAndCompact,
  }),
  '8 lists of 10 MB at 3 MB/s': lists({ count: 10, valueBytes: MB, clients: 8, rate: 3 * MB }),
  '100 watch streams of one client, and 1 MB': watchers({ streams: 100, count: 1, valueBytes: MB }),
};

/** All cases. */
export const ALL = {
  ...FEW,
  'a list of 60 MB, in values of 1.5 MB': lists({ count: 40, valueBytes: 1.5 * MB }),
  'a list of 200 MB': lists({ count: 2_000, valueBytes: MB / 10 }),
  'a list of 100,000 small keys': lists({ count: 100_000, valueBytes: 20 }),
  'a list of 40 MB by mod revision': lists({
    count: 40,
    valueBytes: MB,
    flags: ' --sort-by=MODIFY',
  }),
  'a sorted list of 100,000 small keys': lists({
    count: 100_000,
    valueBytes: 20,
    flags: ' --sort-by=MODIFY',
  }),
  'a list of 40 MB in a transaction': listInTxn,
  'a list of 20 MB as JSON': listAsJson,
  '30 lists of 2 MB at 700 kB/s': lists({
    count: 1_000,
    valueBytes: 2_000,
    clients: 30,
    rate: 0.7 * MB,
  }),
  'a list beside 60 that trickle': listBesideTrickles,
  '60 gets of 1.5 MB on one connection': manyGets,
  '100 watches on one stream, and 1.5 MB': watchers({
    watches: 100,
    count: 1,
    valueBytes: 1.5 * MB,
  }),
  '60 slow watchers of a key each, and 1.5 MB': watchers({
    clients: 60,
    rate: MB / 4,
    count: 60,
    valueBytes: 1.5 * MB,
    isOwn: true,
  }),
  '20 slow watchers of a load of 10 MB': watchers({
    clients: 20,
    rate: MB,
    count: 1_000,
    valueBytes: 10_000,
  }),
  'a deletion of 90 MB under a watch with previous values': deleteWatched,
  'an API server restarts with 40 MB of Secrets': restartApiServer,
};
