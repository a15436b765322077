/**
 * `make soak`: runs lock, watch and job cycles on one client, one signal and one lease, and fails
 * if the client's heap grows. The node runs in a child process. CYCLES sets the number of cycles.
 */

import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ConnectedClient, connect, type HeldLease } from '../../src/client/library.ts';

const CYCLE_COUNT = Number(process.env.CYCLES ?? 100_000);
const SAMPLE_COUNT = 10;
const LANE_COUNT = 200;

/** Allowed growth after the first sample: about 12 bytes per cycle of a default run. */
const GROWTH_BYTES_MAX = 1024 * 1024;

const TTL_SECONDS = 600;

/** Takes a lock, sees a watch event and completes a job. Every tenth also cancels a waiter. */
async function cycle(
  client: ConnectedClient,
  n: number,
  lease: HeldLease,
  signal: AbortSignal,
): Promise<void> {
  const hold = n % 2 === 0 ? { lease } : { ttlSeconds: TTL_SECONDS };
  const held = await client.lock(`lock${n}`, { ...hold, signal });
  const stopping = new AbortController();
  const cancelled = n % 10 === 1 && client.lock(`lock${n}`, { lease, signal: stopping.signal });
  const queue = client.workQueue(`queue${n}`, { ttlSeconds: TTL_SECONDS });
  const watcher = client.watch(`queue${n}/`, { prefix: true, signal });
  await watcher.created;
  await queue.add(n, { signal });
  for await (const _batch of watcher) break;
  await (await queue.take({ signal })).ack({ signal });
  stopping.abort();
  if (cancelled) await assert.rejects(cancelled);
  await held.release();
}

async function soak(client: ConnectedClient): Promise<void> {
  const { signal } = new AbortController();
  const lease = await client.holdLease(TTL_SECONDS);
  const heaps: number[] = [];
  let startedCount = 0;
  for (let sample = 1; sample <= SAMPLE_COUNT; sample += 1) {
    const runLane = async (): Promise<void> => {
      while (startedCount < (CYCLE_COUNT * sample) / SAMPLE_COUNT) {
        startedCount += 1;
        await cycle(client, startedCount, lease, signal);
      }
    };
    await Promise.all(Array.from({ length: LANE_COUNT }, runLane));
    await client.compact((await client.put('sample', '')).revision);
    await sleep(500);
    globalThis.gc!();
    heaps.push(process.memoryUsage().heapUsed);
    console.log(`${startedCount} cycles: heap ${(heaps.at(-1)! / 2 ** 20).toFixed(2)} MiB`);
  }
  assert(heaps.at(-1)! - heaps[0]! <= GROWTH_BYTES_MAX, 'the heap has grown');
  assert.deepEqual((await client.leases()).ids, [lease.id], 'a lease is left');
  assert.equal((await client.range('', { prefix: true })).count, 1, 'a key is left');
  console.log('The heap is flat, and no key or lease is left.');
}

if (process.send === undefined) {
  const node = fork(import.meta.filename);
  const [endpoints] = await once(node, 'message');
  const client = connect(endpoints as string[], { requestTimeoutMs: 120_000 });
  try {
    await soak(client);
  } finally {
    await client.close();
    node.disconnect();
  }
} else {
  const { startCluster } = await import('../../src/testing.ts');
  const cluster = await startCluster({ size: 1 });
  process.once('disconnect', () => void cluster.stop());
  process.send(cluster.endpoints);
}
