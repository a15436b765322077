/** Gateway threads share one port, are restarted after a crash, and stop together. */

import { connect } from 'node:http2';
import t, { type Test } from 'tap';
import { LIMITS } from '../../../../include/limits.ts';
import type { Log, LogFields } from '../../../../include/log.ts';
import { startThread } from '../../../../src/base/thread.ts';
import { startGatewayThreads, threadsFor } from '../../../../src/server/threads/gateway-threads.ts';
import type { GatewayWorkerData, StartWorker } from '../../../../src/server/threads/messages.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { tuningOf } from '../../../support/server/given-settings.ts';
import { until } from '../../../support/wait.ts';

const BODY = new URL('../../../../src/server/threads/gateway-thread.ts', import.meta.url);

/** A log that can be waited for. */
class Lines {
  readonly all: (LogFields & { readonly event: string })[] = [];

  get log(): Log {
    const tell = (event: string, fields: LogFields = {}): void => {
      this.all.push({ ...fields, event });
    };
    return { debug: tell, info: tell, warn: tell, error: tell };
  }

  async until(event: string, count: number): Promise<void> {
    await until(() => this.all.filter((line) => line.event === event).length >= count);
  }
}

/** Returns the start-up data of a two-thread gateway, with no node at its node's port. */
async function twoThreads(): Promise<GatewayWorkerData> {
  const [port = 0, nodePort = 0] = await freePorts(2);
  return {
    kind: 'gateway',
    id: 0,
    clusterId: 7n,
    threadCount: 2,
    listens: [{ host: '127.0.0.1', port }],
    endpoint: `127.0.0.1:${nodePort}`,
  };
}

/** Opens enough connections for each thread to get some. */
async function ask(t: Test, { listens }: GatewayWorkerData, count = 24): Promise<number> {
  const statuses = await Promise.all(
    Array.from({ length: count }, () => {
      const session = connect(`http://127.0.0.1:${listens[0]?.port}`);
      t.teardown(() => session.destroy());
      return new Promise<number>((resolve) => {
        session.once('error', () => resolve(0));
        const request = session.request({ ':path': '/version' });
        request.on('error', () => resolve(0));
        request.once('response', (headers) => resolve(headers[':status'] ?? 0));
      });
    }),
  );
  return statuses.filter((status) => status === 200).length;
}

t.test('a member starts no more threads than its memory allows, and says so', async (t) => {
  const data = { ...(await twoThreads()), limits: { ...LIMITS, memoryBytes: 512 * 2 ** 20 } };
  let startedCount = 0;
  const start: StartWorker = (workerData) => {
    startedCount += 1;
    return startThread(BODY, { workerData });
  };
  const lines = new Lines();
  const gateway = await startGatewayThreads(start, data, lines.log, () => undefined);
  t.teardown(() => gateway.stop());
  await gateway.open();
  t.equal(startedCount, 1);
  t.match(lines.all[0], { event: 'too little memory for the gateway threads', asked: 2, count: 1 });
});

t.test('a crashed thread is logged and restarted while the other keeps serving', async (t) => {
  const data = await twoThreads();
  const workers: ReturnType<StartWorker>[] = [];
  const start: StartWorker = (workerData) => {
    const worker = startThread(BODY, { workerData });
    workers.push(worker);
    return worker;
  };
  const lines = new Lines();
  const gateway = await startGatewayThreads(start, data, lines.log, () => undefined);
  await gateway.open();
  t.equal(workers.length, 2);
  t.equal(await ask(t, data), 24);
  await workers[1]?.terminate();
  t.equal(await ask(t, data), 24);
  await lines.until('gateway started', 3);
  t.match(lines.all, [
    { event: 'gateway started' },
    { event: 'gateway started', threads: 2 },
    { event: 'gateway failed', thread: 1 },
    { event: 'gateway started' },
  ]);
  t.equal(await ask(t, data), 24);
  await gateway.stop();
  t.equal(await ask(t, data, 1), 0, 'the port is closed');
});

t.test('a port that another gateway shares is reported as in use', async (t) => {
  const data = await twoThreads();
  const start: StartWorker = (workerData) => startThread(BODY, { workerData });
  const open = () => startGatewayThreads(start, data, new Lines().log, () => undefined);
  const [first, second] = [await open(), await open()];
  t.teardown(() => Promise.all([first.stop(), second.stop()]));
  await first.open();
  const why = `cannot listen for clients on 127.0.0.1:${data.listens[0]?.port}: `;
  await t.rejects(second.open(), { message: new RegExp(`^${why}listen EADDRINUSE`) });
});

t.test('--gateway-threads must be 1 to 16, and its default depends on the cores', async (t) => {
  const readGatewayThreads = (text: string) =>
    tuningOf({ 'gateway-threads': text }).gateway.threadCount;
  t.equal(tuningOf({}).gateway.threadCount, undefined);
  t.equal(readGatewayThreads('16'), 16);
  for (const text of ['0', '17', 'all']) {
    const message = `--gateway-threads "${text}": expected a whole number from 1 to 16`;
    t.throws(() => readGatewayThreads(text), { message });
  }
  t.strictSame([1, 2, 3, 4, 8, 64].map(threadsFor), [1, 1, 1, 2, 3, 3]);
});
