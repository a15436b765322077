/** Request deadlines and the errors that they produce. */

import t from 'tap';
import { ErrorCode } from '../../../../include/rpc.ts';
import { createClient } from '../../../../src/client/create-client.ts';
import {
  connectTo,
  serve,
  startFakeNode,
  statusOf,
  unusedPort,
} from '../../../support/client/fake-node.ts';
import { until } from '../../../support/wait.ts';

t.test('if no endpoint is reachable, the error names each one and its failure', async (t) => {
  const ports = [await unusedPort(), await unusedPort()];
  const endpoints = ports.map((port) => `127.0.0.1:${port}`);
  const client = createClient({ endpoints, requestTimeoutMs: 1_000 });
  t.teardown(() => client.close());

  for (const request of [client.get('a'), client.put('a', '1')]) {
    const error = await request.catch((failure) => failure);
    t.match(error, { code: ErrorCode.Unreachable });
    t.match(error.message, /^context deadline exceeded: no endpoint could be reached: /);
    for (const endpoint of endpoints) {
      t.match(error.message, `${endpoint}: connection refused`);
    }
  }
});

t.test('the error of a put that was never sent says that it did not take effect', async (t) => {
  const client = createClient({
    endpoints: [`127.0.0.1:${await unusedPort()}`],
    requestTimeoutMs: 500,
  });
  t.teardown(() => client.close());
  await t.rejects(client.put('a', '1'), { message: /; it did not take effect$/ });
});

t.test('a put whose node is lost while it is in flight has an unknown outcome', async (t) => {
  const node = await startFakeNode(0, serve(0));
  const client = createClient({ endpoints: [node.endpoint], requestTimeoutMs: 1_000 });
  t.teardown(() => client.close());
  await client.put('a', '1');
  node.script = ({ hangUp }) => {
    void node.close();
    hangUp();
  };
  await t.rejects(client.put('a', '2'), {
    code: ErrorCode.DeadlineExceeded,
    message: /; the write may or may not have taken effect$/,
  });
});

t.test('the deadline error includes the error message of the node', async (t) => {
  const why = 'etcdserver: no leader: cannot reach node 1 at 127.0.0.1:7002';
  const node = await startFakeNode(0, ({ reject }) => reject(ErrorCode.NoLeader, why));
  const client = connectTo(t, [node], { requestTimeoutMs: 1_000 });

  // The deadline may expire between two attempts or during the last one.
  await t.rejects(client.put('a', '1'), { code: ErrorCode.DeadlineExceeded, message: why });
  await t.rejects(client.get('a'), { code: ErrorCode.DeadlineExceeded, message: why });
});

t.test('an attempt without a response does not hide the previous error', async (t) => {
  const why = 'etcdserver: no leader';
  let count = 0;
  const node = await startFakeNode(0, ({ reject }) => {
    count += 1;
    if (count === 1) reject(ErrorCode.NoLeader, why);
  });
  const client = connectTo(t, [node], { requestTimeoutMs: 1_000 });

  await t.rejects(client.put('a', '1'), {
    message:
      `no response to the request, previous error: ${why}; ` +
      'the write may or may not have taken effect',
  });
});

t.test('the deadline error names the peers that an unresponsive node cannot reach', async (t) => {
  const progress = { matchIndex: 0, snapshotSentBytes: 0, snapshotSizeBytes: 0 };
  const facts = { isOnline: false, isLearner: false, roundTripMicros: 0, ...progress };
  const peer = { ...facts, address: '127.0.0.1' };
  const status = statusOf(0, {
    peers: [
      { ...peer, id: 1, port: 7002 },
      { ...peer, id: 2, port: 7003, isOnline: true },
      { ...peer, id: 3, port: 7004 },
    ],
  });
  const node = await startFakeNode(0, ({ request, reply }) => {
    if (request.type === 0x14) reply({ type: request.type, body: status });
  });
  const client = connectTo(t, [node], { requestTimeoutMs: 1_000 });

  const why = 'it cannot reach node 1 at 127.0.0.1:7002 and node 3 at 127.0.0.1:7004';
  await t.rejects(client.put('a', '1'), {
    code: ErrorCode.DeadlineExceeded,
    message:
      `context deadline exceeded: ${node.endpoint}: no response to the request, ${why}` +
      '; the write may or may not have taken effect',
  });
  await t.rejects(client.get('a'), {
    message: `context deadline exceeded: ${node.endpoint}: no response to the read, ${why}`,
  });
  t.equal(node.requests.filter(({ type }) => type === 0x10).length, 1, 'the put went out once');
});

t.test('a reply after its deadline is dropped and does not affect later requests', async (t) => {
  const late: (() => void)[] = [];
  const node = await startFakeNode(0, (asked) => {
    if (asked.request.type === 0x11) late.push(() => serve(0)(asked));
    else serve(0)(asked);
  });
  const client = connectTo(t, [node]);

  await client.put('connected', '');
  await t.rejects(client.get('a', { timeoutMs: 50 }), { code: ErrorCode.DeadlineExceeded });
  await until(() => late.length !== 0);
  const answers = [client.put('b', '1'), client.put('c', '1')];
  for (const answer of late) answer();
  for (const answer of answers) t.equal((await answer).nodeId, 0);
  t.equal(node.connectionCount(), 1);
});

t.test('each request has its own timeout', async (t) => {
  const { promise: asked, resolve } = Promise.withResolvers<void>();
  const node = await startFakeNode(0, () => resolve());
  const client = createClient({ endpoints: [node.endpoint], requestTimeoutMs: 60_000 });
  t.teardown(() => node.close());
  const long = client.get('a');
  await asked;
  await t.rejects(client.get('b', { timeoutMs: 30 }), { code: ErrorCode.DeadlineExceeded });
  await client.close();
  await t.rejects(long, { code: ErrorCode.Stopped });
});

t.test('a timed-out request is cancelled at the node', async (t) => {
  const node = await startFakeNode(0, serve(0));
  const client = connectTo(t, [node]);
  await client.get('b');
  node.script = () => {};
  await t.rejects(client.get('a', { timeoutMs: 50 }), { code: ErrorCode.DeadlineExceeded });
  node.script = serve(0);
  await client.get('b');
  t.equal(node.cancelCount(), 1);
});
