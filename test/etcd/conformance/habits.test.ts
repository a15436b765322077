/** Legal habits of gRPC clients: none of them blocks another call, on etcd or on kvorum. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import t from 'tap';
import { KVService } from '../../../src/etcd/schema/kv.ts';
import { LeaseService } from '../../../src/etcd/schema/lease.ts';
import { MaintenanceService } from '../../../src/etcd/schema/maintenance.ts';
import { ElectionService } from '../../../src/etcd/schema/v3election.ts';
import { WatchCreateRequest, WatchService } from '../../../src/etcd/schema/watch.ts';
import { Child } from '../../support/child.ts';
import { PacedClient } from '../../support/conformance/paced-client.ts';
import { needsLibrary, PYTHON } from '../../support/conformance/python.ts';
import { startEtcd, startGateways } from '../../support/conformance/servers.ts';
import { needs } from '../../support/requirements.ts';
import { until } from '../../support/wait.ts';

/** The large values add up to more than a stream may have queued, plus a client's buffers. */
const COUNT = 64;
const VALUE = Buffer.alloc(256 * 1024, 'v');

const BIG = { key: Buffer.from('big/'), range_end: Buffer.from('big0') };
const SMALL = { key: Buffer.from('small') };

/** A habit that takes longer has hung. */
const HANG_MS = 30_000;

const times = <T>(length: number, make: () => T): T[] => Array.from({ length }, make);

/** Checks that the connection serves every kind of call, with small and large responses. */
async function isServed(client: PacedClient): Promise<void> {
  // A paused stream's backlog builds up during the first rounds.
  for (let round = 0; round < 8; round += 1) {
    await client.call(KVService.Put, { key: Buffer.from('other') });
    assert.equal((await client.call(KVService.Range, SMALL)).count, 1);
    const { kvs } = await client.call(KVService.Range, { key: Buffer.from('big/0') });
    assert.ok(kvs[0].value.equals(VALUE));
    assert.ok(
      (await client.call(KVService.Txn, { success: [{ request_range: SMALL }] })).succeeded,
    );
  }
}

/** Opens a watch that starts at the first revision. */
async function watch(client: PacedClient, keys: object = BIG) {
  const create_request = { ...WatchCreateRequest.create(), ...keys, start_revision: 2 };
  const call = client.open(WatchService.Watch).send({ create_request });
  assert.ok((await call.next()).created);
  return call;
}

/** Reads all large values from a watch, each once and in order. */
async function catchUp(call, onResponse = async () => {}): Promise<void> {
  for (let seen = 0; seen < COUNT; await onResponse()) {
    for (const { kv } of (await call.next()).events) assert.equal(`${kv.key}`, `big/${seen++}`);
  }
}

async function pausedRanges(client: PacedClient, count: number) {
  const calls = times(count, () => client.start(KVService.Range, BIG));
  await Promise.all(calls.map(({ started }) => started));
  return calls;
}

/** A habit, and the flow-control window of its client's streams. */
type Habit = readonly [name: string, run: (client: PacedClient) => Promise<void>, window?: number];

const HABITS: readonly Habit[] = [
  [
    'pausing a watch',
    async (client) => {
      const paused = await watch(client);
      await isServed(client);
      await catchUp(paused);
    },
  ],
  [
    'pausing several watches while reading another',
    async (client) => {
      const paused = await Promise.all(times(3, () => watch(client)));
      await catchUp(await watch(client));
      await isServed(client);
      await catchUp(paused[0]);
    },
  ],
  [
    'pausing several ranges',
    async (client) => {
      const paused = await pausedRanges(client, 3);
      await isServed(client);
      for (const call of paused.reverse()) assert.equal((await call.next()).kvs.length, COUNT);
    },
  ],
  [
    'pausing a snapshot',
    async (client) => {
      const paused = client.start(MaintenanceService.Snapshot, {});
      await paused.next();
      await isServed(client);
      assert.equal((await paused.rest()).at(-1).remaining_bytes, 0);
    },
  ],
  [
    'pausing the observation of an election',
    async (client) => {
      const name = Buffer.from('election');
      const { ID: lease } = await client.call(LeaseService.LeaseGrant, { TTL: 600 });
      const { leader } = await client.call(ElectionService.Campaign, { name, lease });
      const paused = client.start(ElectionService.Observe, { name });
      await paused.next();
      const values = Array.from({ length: 24 }, (_, slot) => Buffer.alloc(VALUE.length, slot));
      for (const value of values) await client.call(ElectionService.Proclaim, { leader, value });
      await isServed(client);
      for (const value of values) assert.ok((await paused.next()).kv.value.equals(value));
    },
  ],
  [
    'renewing a lease and asking for progress beside a paused watch',
    async (client) => {
      await watch(client);
      const { ID } = await client.call(LeaseService.LeaseGrant, { TTL: 600 });
      const other = await watch(client, SMALL);
      await other.next();
      const renewals = client.open(LeaseService.LeaseKeepAlive);
      for (let round = 0; round < 8; round += 1) {
        assert.equal(Number((await renewals.send({ ID }).next()).TTL), 600);
        assert.equal((await other.send({ progress_request: {} }).next()).watch_id, -1n);
      }
    },
  ],
  [
    'calling from a watch callback',
    async (client) => {
      const get = async () => void (await client.call(KVService.Range, SMALL));
      await catchUp(await watch(client), get);
    },
  ],
  [
    'a window of 1,000 bytes',
    async (client) => {
      await watch(client);
      await isServed(client);
    },
    1_000,
  ],
  [
    'a window of one byte',
    async (client) => {
      await pausedRanges(client, 1);
      assert.equal((await client.call(KVService.Range, SMALL)).count, 1);
    },
    1,
  ],
  [
    'closing every window and opening it again',
    async (client) => {
      const paused = await watch(client);
      client.session.settings({ initialWindowSize: 0 });
      await once(client.session, 'localSettings');
      const [range] = await pausedRanges(client, 1);
      client.session.settings({ initialWindowSize: 65_535 });
      await isServed(client);
      assert.equal((await range.next()).kvs.length, COUNT);
      await catchUp(paused);
    },
  ],
  [
    'pausing 200 streams',
    async (client) => {
      const key = Buffer.from('big/1');
      const paused = await Promise.all(times(100, () => watch(client, { key })));
      const gets = times(100, () => client.start(KVService.Range, { key }));
      await Promise.all(gets.map(({ started }) => started));
      await isServed(client);
      for (const call of paused) assert.equal((await call.next()).events.length, 1);
      for (const call of gets) assert.equal((await call.next()).count, 1);
    },
  ],
  [
    'half-closing a watch, and a stream of renewals before reading it',
    async (client) => {
      const paused = (await watch(client)).halfClose();
      const { ID } = await client.call(LeaseService.LeaseGrant, { TTL: 600 });
      const renewals = client.open(LeaseService.LeaseKeepAlive).send({ ID }).send({ ID });
      renewals.halfClose();
      await isServed(client);
      assert.equal((await renewals.rest()).length, 2);
      await catchUp(paused);
    },
  ],
  [
    'cancelling late',
    async (client) => {
      const [paused, cancelled] = [await watch(client), await watch(client)];
      const [range] = await pausedRanges(client, 1);
      const finished = client.start(KVService.Range, SMALL);
      await finished.started;
      for (const call of [cancelled, range, finished]) call.cancel();
      paused.send({ cancel_request: { watch_id: 0n } });
      await isServed(client);
      await until(async () => (await paused.next()).canceled);
    },
  ],
];

async function fill(endpoint: string): Promise<string> {
  const client = new PacedClient(endpoint);
  for (let slot = 0; slot < COUNT; slot += 1) {
    await client.call(KVService.Put, { key: Buffer.from(`big/${slot}`), value: VALUE });
  }
  await client.call(KVService.Put, { ...SMALL, value: Buffer.from('on') });
  client.close();
  return endpoint;
}

const SERVERS = {
  etcd: (t) => startEtcd(t),
  kvorum: async (t) => (await startGateways(t)).clientEndpoints[0],
};

t.setTimeout(600_000);
for (const [server, start] of Object.entries(SERVERS)) {
  t.test(`${server} serves a client with any habit`, needs('etcd'), async (t) => {
    t.setTimeout(600_000);
    const endpoint = await fill(await start(t));
    for (const [name, run, windowBytes] of HABITS) {
      const client = new PacedClient(endpoint, windowBytes);
      const hung = once(AbortSignal.timeout(HANG_MS), 'abort').then(() => assert.fail('it hangs'));
      await t.resolves(Promise.race([run(client), hung]), name);
      client.close();
    }
    await t.test('on the C core of gRPC', needsLibrary('etcd3'), async (t) => {
      t.setTimeout(300_000);
      const script = join(import.meta.dirname, '../../support/conformance/python-habits.py');
      const child = new Child([PYTHON, script, ...endpoint.split(':'), `${COUNT}`]).endWith(t);
      t.strictSame((await child.outcome()).output.trim().split('\n'), [
        'get_in_callback by default: True',
        'get_in_callback with a fixed window: True',
        'list_in_watch_loop with a fixed window: True',
        'get_while_saving_snapshot with a fixed window: True',
      ]);
    });
  });
}
