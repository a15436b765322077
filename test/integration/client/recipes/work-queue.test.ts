/** The work queue through crashed workers, leader kills, partitions and compaction. */

import t from 'tap';
import { z } from 'zod';
import type { Client } from '../../../../include/client.ts';
import { ErrorCode } from '../../../../src/client/library.ts';
import { createWorkQueue } from '../../../../src/client/recipes/work-queue.ts';
import { connectPartitionable, warningsOf } from '../../../support/client/library-cluster.ts';
import { aborted } from '../../../support/client/recipes/embedded.ts';
import { clusterFor } from '../../../support/test-cluster.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(300_000);
const cluster = await clusterFor(t, 3);
const { client } = cluster;
const PATIENT = { ttlSeconds: 600 };

t.test('jobs come by priority and in order, and a returned job keeps its place', async (t) => {
  const queue = client.workQueue<string>('order', PATIENT);
  await queue.add('last', { priority: 1 });
  const id = await queue.add('first');
  await queue.add('second');
  {
    await using job = await queue.take();
    t.match(job, { id, value: 'first', attempt: 1 });
    t.strictSame(await queue.counts(), { waiting: 2, active: 1, dead: 0 });
  }
  const jobs = [await queue.take(), await queue.take(), await queue.take()];
  t.strictSame(
    jobs.map(({ value, attempt }) => `${value} ${attempt}`),
    ['first 2', 'second 1', 'last 1'],
  );
  t.equal(await queue.tryTake(), undefined);
  for (const job of jobs) await job.ack();
  t.equal((await client.range('order/', { prefix: true })).count, 0);
});

t.test("a partitioned worker's job is redelivered, and only one delivery is acked", async (t) => {
  const link = connectPartitionable(t, cluster);
  const queue = client.workQueue<string>('fenced', PATIENT);
  await queue.add('job');
  const stale = await link.client.workQueue('fenced', { ttlSeconds: 3 }).take();
  link.partition();
  const fresh = await queue.take();
  t.ok(fresh.attempt > stale.attempt && fresh.token > stale.token);
  await aborted(stale.lost);
  link.heal();
  const operations = (value: string) => [{ put: 'fenced-result', value }];
  await t.rejects(stale.ack({ operations: operations('stale') }), { code: ErrorCode.NotHeld });
  await stale.nack();
  await fresh.ack({ operations: operations('fresh') });
  t.match(await client.text().entry('fenced-result'), { value: 'fresh', version: 1 });
});

t.test('the cluster rejects an ack whose claim has ended unnoticed', async (t) => {
  const queue = client.workQueue<string>('revoked', PATIENT);
  await queue.add('job');
  const job = await queue.take();
  await client.revokeLease((await client.get(job.key))!.lease);
  await t.rejects(job.ack(), { code: ErrorCode.NotHeld, message: /job .*: its claim was lost/ });
  t.match(await queue.counts(), { waiting: 1 });
});

t.test('failing, invalid and crashing jobs become dead letters', async (t) => {
  const queue = client.workQueue('dead', { ...PATIENT, schema: z.string(), attemptsMax: 2 });
  await client.workQueue('dead').add(7);
  await queue.add('fails');
  const stopping = new AbortController();
  const failures: number[] = [];
  const warnings = await warningsOf(() =>
    queue.work(() => Promise.reject(new Error('no')), {
      retryDelaySeconds: 1,
      signal: stopping.signal,
      onError: (_error, { attempt }) => failures.push(attempt) === 2 && stopping.abort(),
    }),
  );
  t.strictSame(failures, [1, 2]);
  t.match(warnings, [/becomes a dead letter/]);

  await queue.add('crashes');
  for (const _attempt of [1, 2]) {
    await client.revokeLease((await client.get((await queue.take()).key))!.lease);
  }
  t.equal(await queue.tryTake(), undefined);
  const { entries } = await queue.deadLetters.list();
  t.strictSame(
    entries.map(({ value }) => value),
    [7, 'fails', 'crashes'],
  );
  t.strictSame(await queue.counts(), { waiting: 0, active: 0, dead: 3 });
});

t.test('a delayed job is skipped until its delay ends', async (t) => {
  const queue = client.workQueue<string>('delayed', PATIENT);
  await queue.add('job');
  const job = await queue.take();
  await job.nack({ delaySeconds: 600 });
  const message = `kvorum: cannot acknowledge job ${job.id}: nack has already given it up`;
  await t.rejects(job.ack(), { code: ErrorCode.NotHeld, message });
  t.equal(await queue.tryTake(), undefined);
  const taking = queue.take();
  await client.revokeLease((await client.range('delayed/delays/', { prefix: true })).kvs[0]!.lease);
  await (await taking).ack();
});

t.test('a job wakes one of the takers that wait on a client', async (t) => {
  let searchCount = 0;
  const counting: Client = {
    ...client,
    range: (key, options) => client.range(key, options).finally(() => (searchCount += 1)),
  };
  const count = 20;
  const takes = Array.from({ length: count }, () =>
    createWorkQueue<number, never>(counting, 'herd', PATIENT).take(),
  );
  await until(() => searchCount === count + 1);
  const waiting = new Map(takes.map((take, slot) => [slot, take.then((job) => ({ slot, job }))]));
  for (let value = 0; value < count; value += 1) {
    await client.workQueue('herd').add(value);
    const { slot, job } = await Promise.race(waiting.values());
    waiting.delete(slot);
    t.equal(job.value, value);
    await job.ack();
  }
  // A taker searches on arrival, on its turn, after the last job's ack and after its job's add.
  t.ok(searchCount <= 4 * count, `${searchCount} searches`);
});

t.test('the takers that wait on a client claim a burst of jobs at the same time', async (t) => {
  const count = 4;
  let [searchCount, claimingCount] = [0, 0];
  let adding: Promise<unknown> | undefined;
  const gated: Client = {
    ...client,
    range: async (key, options) => {
      await adding;
      return client.range(key, options).finally(() => (searchCount += 1));
    },
    holdLease: async (ttlSeconds, options) => {
      claimingCount += 1;
      await until(() => claimingCount >= count);
      return client.holdLease(ttlSeconds, options);
    },
  };
  const takes = Array.from({ length: count }, () =>
    createWorkQueue<number, never>(gated, 'burst', PATIENT).take(),
  );
  await until(() => searchCount === count + 1);
  adding = Promise.all(takes.map((_, value) => client.workQueue('burst').add(value)));
  const jobs = await Promise.all(takes);
  t.strictSame(jobs.map(({ value }) => value).sort(), [0, 1, 2, 3]);
  for (const job of jobs) await job.ack();
});

t.test('a job whose validation is slow does not delay the next waiting taker', async (t) => {
  let searchCount = 0;
  const counting: Client = {
    ...client,
    range: (key, options) => client.range(key, options).finally(() => (searchCount += 1)),
  };
  let isValidating = true;
  const schema = z.string().refine(async (value) => {
    await until(() => value !== 'slow' || !isValidating);
    return true;
  });
  const queue = createWorkQueue(counting, 'validated', { ...PATIENT, schema });
  const takes = [queue.take(), queue.take()];
  await until(() => searchCount === takes.length + 1);
  for (const value of ['slow', 'fast']) await client.workQueue('validated').add(value);
  t.equal((await Promise.race(takes)).value, 'fast');
  isValidating = false;
  for (const job of await Promise.all(takes)) await job.ack();
});

t.test('a waiting worker finds a job whose event was compacted', async (t) => {
  const link = connectPartitionable(t, cluster);
  const queue = link.client.workQueue<string>('compacted', PATIENT);
  const taking = queue.take();
  for (let read = 0; read < 5; read += 1) await queue.counts(); // lets `take` reach its watch
  link.partition();
  await client.workQueue('compacted').add('job');
  await client.put('filler', '');
  await client.compact((await client.put('filler', '')).revision);
  link.heal();
  t.equal((await taking).value, 'job');
});

t.test('each job is acknowledged once while leaders and workers die', async (t) => {
  const stopping = new AbortController();
  const results = client.json<number>('results/');
  await using done = await results.view();
  const options = { ttlSeconds: 3, attemptsMax: Number.POSITIVE_INFINITY };
  const queue = client.workQueue<number>('chaos', options);
  let [runningCount, runningMax] = [0, 0];
  const workers = [0, 1].map((worker) =>
    cluster
      .connect()
      .workQueue<number>('chaos', options)
      .work(
        async ({ value, ack }) => {
          if (worker === 0) runningMax = Math.max(runningMax, ++runningCount);
          await ack({ operations: [{ put: `results/${value}`, value: '1' }] }).finally(() => {
            if (worker === 0) runningCount -= 1;
          });
        },
        { concurrency: 3, signal: stopping.signal, retryDelaySeconds: 0, onError: () => {} },
      ),
  );
  const doomed = cluster.connect();
  const crashing = doomed.workQueue('chaos', options).take();
  let addedCount = 0;
  let isAdding = true;
  const adding = (async () => {
    while (isAdding) {
      await queue.add(addedCount++);
      if (addedCount % 10 === 0) await client.compact((await client.put('tick', '')).revision);
    }
  })();
  await crashing;
  await doomed.close();
  for (let round = 0; round < 2; round += 1) {
    const killed = await cluster.killLeader();
    await new Promise((resolve) => done.onChange(resolve));
    await cluster.restart(killed);
  }
  isAdding = false;
  await adding;
  await until(() => done.size >= addedCount);
  stopping.abort();
  await Promise.all(workers);
  const { entries } = await results.list();
  t.strictSame(new Set(entries.map(({ version }) => version)), new Set([1]));
  t.equal((await client.range('chaos/', { prefix: true })).count, 0);
  t.ok(runningMax <= 3, 'a worker keeps to its concurrency');
  t.comment(`${addedCount} jobs`);
});
