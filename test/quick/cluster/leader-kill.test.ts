/** Leader failover with three processes. Part of the quick suite. */

import t from 'tap';
import { findLost, startLoad } from '../../support/cluster/load.ts';
import { startCluster } from '../../support/cluster/processes.ts';

t.test('kill -9 of the leader loses no acknowledged write, and writes continue', async (t) => {
  const cluster = await startCluster(t);
  const { nodeId: leader } = await cluster.leader();
  const load = startLoad([cluster.client(), cluster.client()], 4);
  await load.nextAcknowledgement();
  await cluster.kill(leader);
  const survivors = [0, 1, 2].filter((id) => id !== leader);
  const next = await cluster.leader(survivors);
  t.not(next.nodeId, leader);
  for (let count = 0; count < 100; count += 1) await load.nextAcknowledgement();
  await load.stop();
  for (const id of survivors) t.strictSame(await findLost(cluster.client([id]), load), []);

  await cluster.start(leader);
  const returned = cluster.client([leader]);
  t.strictSame(await findLost(returned, load), [], 'the killed leader catches up');
});
