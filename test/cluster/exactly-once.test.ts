/**
 * Writes take effect exactly once. Many workers write continuously while leaders are killed and
 * paused, and every effect is counted.
 */

import t from 'tap';
import type { Client } from '../../include/client.ts';
import { type ProcessCluster, startCluster } from '../support/cluster/processes.ts';
import { until } from '../support/wait.ts';

const WORKERS = 32;

/** The number of acknowledged writes between two faults. */
const WRITES_BETWEEN = 300;

/** Milliseconds a write may take: longer than any election here. */
const TIMEOUT_MS = 60_000;

/** Workers that write without a pause, each to a key of its own. */
type Workers = {
  /** The number of acknowledged writes of each worker, by its key. */
  readonly counts: Map<string, number>;
  /** Resolves after `count` more writes are acknowledged, or when a worker fails. */
  readonly untilMore: (count: number) => Promise<void>;
  readonly stop: () => Promise<void>;
};

/** @param write writes to a key for the n-th time, from 0 */
function startWorkers(
  client: Client,
  write: (client: Client, key: string, count: number) => Promise<void>,
): Workers {
  const counts = new Map<string, number>();
  let total = 0;
  let isStopped = false;
  const work = async (key: string): Promise<void> => {
    for (let count = 0; !isStopped; count += 1) {
      await write(client, key, count);
      counts.set(key, count + 1);
      total += 1;
    }
  };
  const workers = Promise.all(Array.from({ length: WORKERS }, (_, at) => work(`${at}`)));
  workers.catch(() => {
    isStopped = true;
  });
  return {
    counts,
    untilMore: async (count) => {
      const goal = total + count;
      await until(() => total >= goal || isStopped);
    },
    stop: async () => {
      isStopped = true;
      await workers;
    },
  };
}

/** Kills a leader, stops the next one for a while, kills the one after, then all nodes. */
async function harass(cluster: ProcessCluster, workers: Workers): Promise<void> {
  for (const misfortune of ['kill', 'stop', 'kill'] as const) {
    await workers.untilMore(WRITES_BETWEEN);
    const { nodeId: leader } = await cluster.leader();
    const survivors = [0, 1, 2].filter((id) => id !== leader);
    if (misfortune === 'kill') await cluster.kill(leader);
    else cluster.node(leader).kill('SIGSTOP');
    await cluster.leader(survivors);
    await workers.untilMore(WRITES_BETWEEN);
    if (misfortune === 'kill') await cluster.start(leader);
    else cluster.node(leader).kill('SIGCONT');
  }
  await workers.untilMore(WRITES_BETWEEN);
  await Promise.all([0, 1, 2].map((id) => cluster.kill(id)));
  await Promise.all([0, 1, 2].map((id) => cluster.start(id)));
  await workers.untilMore(WRITES_BETWEEN);
}

t.test('puts in flight when leaders die all succeed and apply exactly once', async (t) => {
  const cluster = await startCluster(t);
  const workers = startWorkers(
    cluster.client(undefined, TIMEOUT_MS),
    async (client, key, count) => {
      await client.put(key, `${count}`);
    },
  );
  await harass(cluster, workers);
  await workers.stop();

  const { kvs } = await cluster.client().range('', { prefix: true });
  const versions = new Map(kvs.map(({ key, version }) => [key.toString(), version]));
  t.strictSame(versions, workers.counts);
  t.ok(kvs.every(({ key, value }) => Number(value) === (workers.counts.get(`${key}`) ?? 0) - 1));
});

t.test('a retried compare-and-swap returns its original result', async (t) => {
  // With such a short log, a restarted node gets a snapshot, which must carry the sessions.
  const cluster = await startCluster(t, { flags: ['--log-entries-kept', '20'] });
  let failedCount = 0;
  const workers = startWorkers(
    cluster.client(undefined, TIMEOUT_MS),
    async (client, key, count) => {
      const expected = count === 0 ? { absent: true as const } : { value: `${count}` };
      const { succeeded } = await client.compareAndSwap(key, expected, `${count + 1}`);
      // The key has no other writer, so a failure means that the write was applied before.
      if (!succeeded) failedCount += 1;
    },
  );
  await harass(cluster, workers);
  await workers.stop();
  t.equal(failedCount, 0);
});
