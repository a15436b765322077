/** The order in which fetches get the I/O threads. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { FetchFor } from '../../../../include/kvstore.ts';
import { queueKeys, queueRead } from '../../../../src/kvstore/lmdb/fetch-queue.ts';

/** Creates a disk whose reads end only when the test says so. */
function createDisk(t) {
  const started: string[] = [];
  const running = new Map<string, () => void>();
  const queue = (purpose: FetchFor, name: string, batchCount = 1): void => {
    const keys = Array.from({ length: 64 * batchCount }, (_, slot) => Buffer.of(slot / 64));
    void queueKeys(purpose, keys, ([first]) => {
      started.push(`${name}${first[0]}`);
      return new Promise<void>((resolve) => running.set(started.at(-1), resolve));
    });
  };
  const end = async (name: string): Promise<void> => {
    running.get(name)();
    running.delete(name);
    await nextTurn();
  };
  t.teardown(async () => {
    for (const name of running.keys()) await end(name);
  });
  return { started, queue, end };
}

t.test('a write waits for no list, whether its batches are running or queued', async (t) => {
  const { started, queue, end } = createDisk(t);
  queue(FetchFor.Read, 'list', 8);
  t.strictSame(started.splice(0), ['list0', 'list1', 'list2']);
  queue(FetchFor.Write, 'put');
  queue(FetchFor.Write, 'delete');
  t.strictSame(started.splice(0), ['put0'], 'only one takes the fourth thread');
  await end('put0');
  t.strictSame(started.splice(0), ['delete0']);
  await end('delete0');
  t.strictSame(started, [], 'the list leaves that thread to the WAL');
  await end('list0');
  t.strictSame(started, ['list3']);
});

t.test('writes start before reads, and reads before scans', async (t) => {
  const { started, queue, end } = createDisk(t);
  queue(FetchFor.Write, 'busy', 3);
  queue(FetchFor.Scan, 'scan');
  queue(FetchFor.Read, 'get', 2);
  queue(FetchFor.Write, 'put');
  t.equal(started.length, 3, 'writes leave the WAL a thread');
  for (const name of ['busy0', 'put0', 'get0', 'get1']) await end(name);
  t.strictSame(started.slice(3), ['put0', 'get0', 'get1', 'scan0']);
});

t.test('a read that fails frees its thread', async (t) => {
  const fail = () => Promise.reject(new Error('EIO'));
  for (let count = 0; count < 5; count += 1) await t.rejects(queueRead(FetchFor.Scan, fail), /EIO/);
});
