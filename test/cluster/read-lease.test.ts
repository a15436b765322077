/** Lease-based reads with node processes: a majority of the members must enable them. */

import t from 'tap';
import { MetricKind } from '../../include/metrics.ts';
import { createCluster, type ProcessCluster, runCommand } from '../support/cluster/processes.ts';
import { until } from '../support/wait.ts';

t.setTimeout(120_000);

/** Returns the number of read rounds that a node has served from its lease. */
async function leasedRounds(cluster: ProcessCluster, id: number): Promise<number> {
  const { families } = await cluster.client([id]).metrics({ endpoint: cluster.endpoints[id]! });
  const family = families.find(({ name }) => name === 'kvorum_leased_read_rounds_total');
  return family?.kind === MetricKind.Counter ? (family.samples[0]?.value ?? 0) : Number.NaN;
}

t.test('a leader has a read lease only if a majority enables lease reads', async (t) => {
  const cluster = await createCluster(t);
  const ids = [0, 1, 2];
  await Promise.all(ids.map((id) => cluster.start(id, [], { KVORUM_READS: 'lease' })));
  const client = cluster.client();
  await client.put('a', '1');
  const { nodeId: leader } = await cluster.leader();
  const atLeader = cluster.client([leader]);
  await until(() => leasedRounds(cluster, leader), { pause: () => atLeader.get('a') });

  // Restart both followers, one of them without the option. The other one then becomes the leader,
  // but gets no lease promises.
  const [plain = 0, leased = 0] = ids.filter((id) => id !== leader);
  await cluster.kill(plain);
  await cluster.start(plain);
  await client.moveLeader(leased);
  await cluster.kill(leader);
  t.equal((await cluster.leader([plain, leased])).nodeId, leased);
  const atLeased = cluster.client([leased]);
  for (let count = 0; count < 5; count += 1) await atLeased.get('a');
  t.equal(await leasedRounds(cluster, leased), 0);
});

t.test('an unknown --reads mode is rejected', async (t) => {
  const { code, errorOutput } = await runCommand(['serve', '--id', '0', '--reads=fast']);
  t.equal(errorOutput, 'Error: --reads "fast": expected quorum or lease\n');
  t.equal(code, 1);
});
