import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { FLUSH_MS } from '../../include/kvstore.ts';
import { TRIM_INTERVAL_MS } from '../../include/node.ts';
import { findLost, startLoad } from '../support/cluster/load.ts';
import { startCluster } from '../support/cluster/processes.ts';

t.test('kill -9 of all nodes under load loses no acknowledged write', async (t) => {
  const cluster = await startCluster(t);
  await cluster.leader();
  const clients = [cluster.client(undefined, 1_000), cluster.client(undefined, 1_000)];
  const load = startLoad(clients, 16);
  for (let count = 0; count < 500; count += 1) await load.nextAcknowledgement();
  await Promise.all([0, 1, 2].map((id) => cluster.kill(id)));
  await load.stop();

  await Promise.all([0, 1, 2].map((id) => cluster.start(id)));
  await cluster.leader();
  for (const id of [0, 1, 2]) t.strictSame(await findLost(cluster.client([id]), load), []);
  t.ok(load.acknowledged.size >= 500);
});

t.test('a restarted follower catches up from the log without a snapshot', async (t) => {
  const cluster = await startCluster(t);
  const { nodeId: leader } = await cluster.leader();
  const away = (leader + 1) % 3;
  await cluster.kill(away);
  const client = cluster.client([leader]);
  for (let i = 0; i < 50; i += 1) await client.put(`k${i}`, 'v');
  const node = await cluster.start(away);
  const read = await cluster.client([away]).range('k', { prefix: true, countOnly: true });
  t.equal(read.count, 50);
  t.notOk(node.lines.some((line) => line.event === 'snapshot installed'));
});

t.test('a follower that needs compacted entries receives a snapshot', async (t) => {
  const cluster = await startCluster(t, { flags: ['--log-entries-kept', '20'] });
  const { nodeId: leader } = await cluster.leader();
  const away = (leader + 1) % 3;
  const client = cluster.client([leader]);
  // No event reports that the log was trimmed. If the follower returns before that, try again.
  let attempts = 0;
  do {
    attempts += 1;
    if (attempts > 10) throw new Error('the follower received no snapshot in 10 attempts');
    await client.put('before', 'v');
    await cluster.kill(away);
    for (let i = 0; i < 300; i += 1) await client.put(`k${i % 30}`, `v${i}`);
    await client.delete('before');
    await sleep(FLUSH_MS + TRIM_INTERVAL_MS);
    await cluster.start(away);
    await cluster.client([away], 60_000).get('k0');
  } while (!cluster.node(away).lines.some(({ event }) => event === 'receiving a snapshot'));
  await cluster.node(away).logged('snapshot installed');
  const local = cluster.client([away]);
  const read = await local.range('k', { prefix: true });
  t.equal(read.count, 30);
  t.equal(read.kvs.find((kv) => kv.key.toString() === 'k29')?.value.toString(), 'v299');
  t.equal(await local.get('before'), undefined);
  const old = await local.range('before', { revision: 2 });
  t.equal(old.kvs[0]?.value.toString(), 'v', 'the history was transferred too');

  await cluster.kill(away);
  await cluster.start(away);
  t.equal((await cluster.client([away]).range('k', { prefix: true })).count, 30);
});
