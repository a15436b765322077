/** Nodes of two versions as processes: a rolling upgrade while clients write. */

import t, { type Test } from 'tap';
import { PROTOCOL_VERSION } from '../../include/rpc.ts';
import { findLost, startLoad } from '../support/cluster/load.ts';
import { createCluster } from '../support/cluster/processes.ts';
import { until } from '../support/wait.ts';

const OLDER = PROTOCOL_VERSION - 1;

/** The request timeout. It only bounds a hang and is not a speed target. */
const REQUEST_MS = 120_000;

t.setTimeout(900_000);

/**
 * Does a rolling restart of all nodes to the current version under load, older nodes last.
 *
 * @param older IDs of the nodes that start with an older version
 */
async function upgrade(t: Test, older: readonly number[]): Promise<void> {
  const cluster = await createCluster(t);
  const newer = [0, 1, 2].filter((id) => !older.includes(id));
  // A new cluster does not wait for an older member that has not started yet.
  await Promise.all(older.map((id) => cluster.startOlder(id, OLDER)));
  await Promise.all(newer.map((id) => cluster.start(id)));
  await cluster.leader();
  const client = cluster.client(undefined, REQUEST_MS);
  const statuses = () =>
    Promise.all(cluster.endpoints.map((endpoint) => client.status({ endpoint })));
  // The leader raises the cluster version once all members have reported theirs.
  const reach = async (version: number): Promise<void> => {
    await until(async () => !(await statuses()).some((one) => one.clusterVersion < version));
  };
  await reach(OLDER);
  const load = startLoad([cluster.client(undefined, REQUEST_MS)], 4);
  for (const id of [...newer, ...older]) {
    await load.nextAcknowledgement();
    for (const { clusterVersion } of await statuses()) t.equal(clusterVersion, OLDER);
    const node = cluster.node(id);
    t.match(await node.stop('SIGTERM'), { code: 0 });
    await cluster.start(id);
    await load.nextAcknowledgement();
  }
  await reach(PROTOCOL_VERSION);
  await load.nextAcknowledgement();
  await load.stop();
  t.strictSame(load.failures, [], 'the client retried automatically');
  t.ok(load.acknowledged.size > 0);
  t.strictSame(await findLost(client, load), []);
}

t.test('a rolling upgrade with one older member loses no write under load', (t) => upgrade(t, [2]));

t.test('a rolling upgrade with two older members loses no write', (t) => upgrade(t, [0, 2]));
