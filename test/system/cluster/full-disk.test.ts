/** A node on a small file system that really runs out of space. */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import type { Client } from '../../../include/client.ts';
import { AlarmKind } from '../../../include/kvstore.ts';
import { DEADLINE_CHECK_MS } from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { Cleanup } from '../../support/chaos/cleanup.ts';
import { probeMachine } from '../../support/chaos/machine.ts';
import { SmallDisk } from '../../support/chaos/small-disk.ts';
import { createCluster } from '../../support/cluster/processes.ts';
import { needsAll } from '../../support/requirements.ts';
import { until } from '../../support/wait.ts';

const needsMounts = needsAll({ 'permission to mount a tmpfs': probeMachine().hasMounts });

const VALUE = 'v'.repeat(20_000);

/** Puts until a put is rejected, and returns how many were acknowledged. */
async function putUntilFull(client: Client, prefix: string): Promise<number> {
  for (let count = 0; ; count += 1) {
    try {
      await client.put(`${prefix}${count}`, VALUE);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      // A write that was in flight when the disk filled up may time out instead.
      if (error.code === ErrorCode.NoSpace) return count;
      if (error.code !== ErrorCode.DeadlineExceeded) throw error;
    }
  }
}

/** Deletes are admitted until a write really fails, so these use up what the WAL has allocated. */
async function deleteUntilFull(client: Client): Promise<void> {
  for (;;) {
    try {
      await client.delete(VALUE);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (error.code === ErrorCode.NoSpace) return;
      if (error.code !== ErrorCode.DeadlineExceeded) throw error;
    }
  }
}

/** Retries a put until it is accepted. */
async function putUntilTaken(client: Client, key: string): Promise<void> {
  await until(() =>
    client.put(key, 'taken').catch((error: unknown) => {
      if (!(error instanceof KvorumError) || error.code !== ErrorCode.NoSpace) throw error;
    }),
  );
}

t.test(
  'a node with a full disk rejects writes, serves reads, and recovers when space is freed',
  needsMounts,
  async (t) => {
    const cluster = await createCluster(t, { size: 1 });
    const cleanup = new Cleanup();
    t.teardown(() => cleanup.putAway());
    const directory = join(cluster.directory, 'node-0');
    const disk = new SmallDisk(directory, 64, cleanup);
    const node = await cluster.start(0);
    await cluster.leader();
    const client = cluster.client([0], 3_000);
    await client.put('first', '1');

    for (const prefix of ['a', 'b']) {
      disk.fill();
      const count = await putUntilFull(client, prefix);
      await deleteUntilFull(client);
      t.equal((await client.get('first'))?.value.toString(), '1', 'a linearizable read');
      t.equal((await client.get('first', { serializable: true }))?.value.toString(), '1');
      await t.rejects(client.delete('first'), { code: ErrorCode.NoSpace });
      t.ok(node.isRunning);
      disk.clear();
      await putUntilTaken(client, `${prefix} again`);
      const { kvs } = await client.range(prefix, { prefix: true, keysOnly: true });
      t.ok(kvs.length >= count + 1, `${kvs.length} keys, expected at least ${count} + 1`);
    }
    const events = node.lines.map(({ event }) => event);
    t.ok(events.includes('disk full'));
    t.ok(events.includes('disk has room again'));

    const before = await client.range('', { prefix: true });
    await cluster.kill(0);
    await cluster.start(0);
    await cluster.leader();
    const after = await cluster.client([0]).range('', { prefix: true });
    t.strictSame(after.kvs, before.kvs, 'nothing is lost');

    // After a graceful stop, a node must create a new file when it starts.
    const stopped = cluster.nodes[0]!;
    await stopped.stop('SIGTERM');
    disk.fill();
    await cluster.start(0);
    await cluster.leader();
    t.equal(String((await cluster.client([0]).get('first'))?.value), '1', 'starts on a full disk');
  },
);

t.test('a node that fills its own disk can restart, delete and compact', needsMounts, async (t) => {
  const cluster = await createCluster(t, { size: 1 });
  const cleanup = new Cleanup();
  t.teardown(() => cleanup.putAway());
  new SmallDisk(join(cluster.directory, 'node-0'), 12, cleanup);
  const node = await cluster.start(0);
  await cluster.leader();
  const client = cluster.client([0], 10_000);
  const hasLogged = (wanted: string): boolean => node.lines.some(({ event }) => event === wanted);
  // A burst is rejected early, for the space that its flush needs. Go on until the shortage lasts.
  const isShort = async (): Promise<boolean> =>
    hasLogged('disk space low') && (await client.alarms()).alarms[0]?.kind === AlarmKind.NoSpace;
  for (let round = 0; !(await isShort()) && !hasLogged('disk full'); round += 1) {
    await putUntilFull(client, `fill/${round}/`);
    await sleep(DEADLINE_CHECK_MS);
  }
  t.notOk(hasLogged('disk full'), 'no write has failed');

  await node.stop('SIGTERM');
  await cluster.start(0);
  await cluster.leader();
  const { revision } = await client.delete('fill/', { prefix: true });
  await client.compact(revision, { physical: true });
  await putUntilTaken(client, 'again');
  // Space is freed gradually, so a write can fit before the shortage has ended for good.
  const hasNoAlarm = async (): Promise<boolean> => (await client.alarms()).alarms.length === 0;
  await t.resolves(until(hasNoAlarm), 'the alarm ends by itself');
});
