import t from 'tap';
import type { Client } from '../../include/client.ts';
import { FrameType } from '../../include/rpc.ts';
import { writeRequest } from '../../src/rpc/codecs/request.ts';
import { decodeWatchEvents } from '../../src/rpc/codecs/watch.ts';
import { startCluster } from '../support/cluster/processes.ts';
import { watchOf } from '../support/kvstore/watch/watch-requests.ts';
import { RawClient } from '../support/rpc/raw-client.ts';
import { until } from '../support/wait.ts';

/** Adds one to a counter, by a transaction that would fail if it took effect twice. */
async function increment(client: Client, key: string): Promise<void> {
  for (;;) {
    const found = await client.get(key);
    const count = Number(found?.value.toString() ?? 0);
    const expected = found === undefined ? { absent: true as const } : { value: String(count) };
    const swap = await client.compareAndSwap(key, expected, String(count + 1));
    if (swap.succeeded) return;
  }
}

t.test('each of three nodes serves transactions, leases and watches', async (t) => {
  const cluster = await startCluster(t);
  const { nodeId: leader } = await cluster.leader();
  const follower = cluster.client([(leader + 1) % 3]);

  await t.test('a transaction sent to a follower is redirected to the leader', async (t) => {
    const created = await follower.txn({
      when: [{ key: 'a', version: 0 }],
      then: [{ put: 'a', value: '1' }, { get: 'a' }],
    });
    t.equal(created.succeeded, true);
    t.equal(created.results.length, 2);
    const read = await follower.txn({ then: [{ get: 'a' }] });
    t.equal(read.revision, created.revision);
  });

  await t.test('a lease is granted, renewed, queried and revoked via a follower', async (t) => {
    const { id } = await follower.grantLease(60);
    await follower.put('leased', 'x', { lease: id });
    t.equal((await follower.keepAliveLease(id)).ttlSeconds, 60);
    const left = await follower.leaseTimeToLive(id, { keys: true });
    t.strictSame(left.keys.map(String), ['leased']);
    t.strictSame((await follower.leases()).ids, [id]);
    await follower.revokeLease(id);
    t.equal(await follower.get('leased'), undefined);
    t.equal((await follower.keepAliveLease(id)).ttlSeconds, 0);
  });

  await t.test(
    'an expired lease deletes its keys, and watches on all nodes report the deletion',
    async (t) => {
      const watchers = cluster.endpoints.map((endpoint) => follower.watch('brief', { endpoint }));
      await Promise.all(watchers.map((watcher) => watcher.created));
      const { id, ttlSeconds } = await follower.grantLease(1);
      t.equal(ttlSeconds, 2, 'the minimum TTL');
      await follower.put('brief', 'x', { lease: id });
      for (const watcher of watchers) {
        const kinds: number[] = [];
        for await (const { events } of watcher) {
          kinds.push(...events.map(({ kind }) => kind));
          if (kinds.length === 2) break;
        }
        t.strictSame(kinds, [0, 1]);
      }
      t.equal((await follower.leaseTimeToLive(id)).ttlSeconds, -1);
    },
  );
});

t.test('a lease survives the loss of the leader and still expires', async (t) => {
  const cluster = await startCluster(t);
  const { nodeId: leader } = await cluster.leader();
  const client = cluster.client();
  const { id } = await client.grantLease(3);
  await client.put('leased', 'x', { lease: id });
  await cluster.kill(leader);
  const survivors = [0, 1, 2].filter((each) => each !== leader);
  await cluster.leader(survivors);
  t.equal((await client.keepAliveLease(id)).ttlSeconds, 3);
  const watcher = client.watch('leased');
  await watcher.created;
  for await (const { events } of watcher) {
    t.strictSame(
      events.map(({ kind }) => kind),
      [1],
    );
    break;
  }
  t.equal((await client.keepAliveLease(id)).ttlSeconds, 0);
});

t.test('increments are applied and watched exactly once across kill -9', async (t) => {
  const cluster = await startCluster(t);
  const clients = [cluster.client(), cluster.client()];
  const [first] = clients;
  const watcher = cluster.client().watch('count');
  await watcher.created;
  let acknowledged = 0;
  let isStopping = false;
  const work = clients.map(async (client) => {
    while (!isStopping) {
      await increment(client, 'count');
      acknowledged += 1;
    }
  });
  for (let round = 0; round < 2; round += 1) {
    const { nodeId: leader } = await cluster.leader();
    const before = acknowledged;
    await until(() => acknowledged >= before + 50, { pause: async () => first?.get('count') });
    await cluster.kill(leader);
    await cluster.leader([0, 1, 2].filter((id) => id !== leader));
    await cluster.start(leader);
  }
  isStopping = true;
  await Promise.all(work);
  t.equal((await first?.get('count'))?.value.toString(), String(acknowledged));

  let told = 0;
  for await (const { events } of watcher) {
    for (const { kv } of events) {
      told += 1;
      if (kv.value.toString() !== String(told)) t.equal(kv.value.toString(), String(told));
    }
    if (told === acknowledged) break;
  }
  t.equal(told, acknowledged);
});

t.test('a watch has no gap or duplicate after its node installs a snapshot', async (t) => {
  const cluster = await startCluster(t, { flags: ['--log-entries-kept', '20'] });
  const { nodeId: leader } = await cluster.leader();
  const away = (leader + 1) % 3;
  const client = cluster.client([leader]);
  const raw = await RawClient.greet(Number(cluster.endpoints[away]?.split(':')[1]));
  const body = { watchId: 5, ...watchOf('a') };
  raw.write((writer) => writeRequest(writer, 1, { type: FrameType.WatchCreate, body }));
  await raw.heard(2);
  const told = (): string[] =>
    raw.frames
      .filter(({ type }) => type === FrameType.WatchEvents)
      .flatMap(({ body }) => decodeWatchEvents(body, 0, body.length).events)
      .map(({ kv }) => kv.value.toString());

  const written: string[] = [];
  const write = async (value: string): Promise<void> => {
    await client.put('a', value);
    written.push(value);
  };
  await write('before');
  const node = cluster.node(away);
  const isInstalled = (): boolean => node.lines.some(({ event }) => event === 'snapshot installed');
  // The log is trimmed once per second, up to the flushed index, so the pause must be long.
  for (let puts = 500; !isInstalled(); puts *= 2) {
    node.kill('SIGSTOP');
    for (let i = 0; i < puts; i += 1) await write(`${puts} ${i}`);
    node.kill('SIGCONT');
    await cluster.client([away]).get('a');
  }
  await write('after');
  while (told().length < written.length) await raw.heard(raw.frames.length + 1);
  t.strictSame(told(), written);
  await raw.close();
});
