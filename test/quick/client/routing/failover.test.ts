/** Retries and failover: which requests are resent, and to which node. */

import t from 'tap';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { createClient } from '../../../../src/client/create-client.ts';
import {
  connectTo,
  type FakeNode,
  serve,
  startFakeNode,
  unusedPort,
} from '../../../support/client/fake-node.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { nextTick, until } from '../../../support/wait.ts';

t.test('reads and writes skip an unreachable endpoint', async (t) => {
  const port = await unusedPort();
  const node = await startFakeNode(0, serve(0));
  const endpoints = [`127.0.0.1:${port}`, node.endpoint];
  t.teardown(() => node.close());

  for (const pin of [0, 1]) {
    const client = createClient({ endpoints }, { random: { below: () => pin } });
    t.equal((await client.get('a'))?.value.toString(), 'A');
    await client.put('a', '1');
    await client.close();
  }
});

t.test('reads stick to one endpoint', async (t) => {
  const nodes = await Promise.all([0, 1, 2].map((id) => startFakeNode(id, serve(id))));
  const endpoints = nodes.map((node) => node.endpoint);
  const client = createClient({ endpoints }, { random: { below: () => 1 } });
  t.teardown(() => Promise.all([client.close(), ...nodes.map((node) => node.close())]));

  for (let i = 0; i < 20; i += 1) await client.get('a');
  t.strictSame(
    nodes.map((node) => node.requests.length),
    [0, 20, 0],
  );
  t.equal(nodes[0]?.connectionCount(), 0);
});

t.test('a client with one endpoint fails over to discovered members', async (t) => {
  const nodes = await Promise.all([0, 1, 2].map((id) => startFakeNode(id, serve(id))));
  const [first, second, third] = nodes as [FakeNode, FakeNode, FakeNode];
  for (const node of nodes) node.members = nodes;
  const client = createClient({ endpoints: [first.endpoint] });
  t.teardown(() => Promise.all([client.close(), second.close(), third.close()]));

  await client.put('a', '1');
  t.equal((await client.range('a')).nodeId, 0);
  await first.close();
  t.equal((await client.put('a', '2')).nodeId, 1);
  t.equal((await client.range('a')).nodeId, 1);
  second.members = [second, third];
  await second.close();
  t.equal((await client.range('a')).nodeId, 2);
});

t.test('DataLoss from the only configured endpoint is reported without failover', async (t) => {
  const first = await startFakeNode(0, ({ request, reject, ...asked }) => {
    if (request.type === FrameType.Put) serve(0)({ request, reject, ...asked });
    else reject(ErrorCode.DataLoss);
  });
  const second = await startFakeNode(1, serve(1));
  first.members = [first, second];
  const client = createClient({ endpoints: [first.endpoint] });
  t.teardown(() => Promise.all([client.close(), first.close(), second.close()]));

  await client.put('a', '1');
  await t.rejects(client.get('a'), { code: ErrorCode.DataLoss });
  t.equal(second.connectionCount(), 0);
});

t.test('a read is retried on another node when its connection breaks', async (t) => {
  const first = await startFakeNode(0, ({ hangUp }) => hangUp());
  const second = await startFakeNode(1, serve(1));
  const client = connectTo(t, [first, second], {}, { random: { below: () => 0 } });

  t.equal((await client.get('a'))?.value.toString(), 'A');
  t.equal(first.requests.length, 1);
  t.equal(second.requests.length, 1);
});

t.test('without sessions, a put on a broken connection fails with unknown outcome', async (t) => {
  const first = await startFakeNode(0, ({ hangUp }) => hangUp());
  const second = await startFakeNode(1, serve(1));
  const client = connectTo(t, [first, second], { sessions: false }, { random: { below: () => 0 } });

  await t.rejects(client.put('a', '1'), {
    code: ErrorCode.ConnectionLost,
    message: /the write may or may not have taken effect$/,
  });
  t.equal(second.requests.length, 0);
  t.equal((await client.put('a', '2')).nodeId, 1, 'the next one goes elsewhere');
});

t.test('a client reconnects after its node restarts', async (t) => {
  const before = await startFakeNode(0, serve(0));
  const client = createClient({ endpoints: [before.endpoint] });
  await client.put('a', '1');
  await before.close();

  const late = client.get('a');
  const after = await startFakeNode(0, serve(0), before.port);
  t.teardown(() => Promise.all([client.close(), after.close()]));
  t.equal((await late)?.value.toString(), 'A');
});

const retried = [
  ['no leader', ErrorCode.NoLeader],
  ['not leader', ErrorCode.NotLeader],
  ['too many requests', ErrorCode.TooManyRequests],
] as const;
for (const [name, code] of retried) {
  t.test(`a put rejected with "${name}" is retried`, async (t) => {
    const node = await startFakeNode(0, () => {});
    node.script = (asked) => {
      if (node.requests.length < 4) asked.reject(code);
      else serve(0)(asked);
    };
    const client = connectTo(t, [node]);
    await client.put('a', '1');
    t.equal(node.requests.length, 4);
  });
}

t.test('a put that a peer URL rejects is retried at another endpoint', async (t) => {
  const peer = await startFakeNode(0, ({ reject }) => reject(ErrorCode.LearnerRefused));
  const other = await startFakeNode(1, serve(1));
  const client = connectTo(t, [peer, other], {}, { random: { below: () => 0 } });
  t.equal((await client.put('a', '1')).nodeId, 1);
  t.equal(peer.requests.length, 1);
});

const unknown = [
  ['timed out', ErrorCode.TimedOut],
  ['leader changed', ErrorCode.LeaderChanged],
  ['stopped', ErrorCode.Stopped],
] as const;
for (const [name, code] of unknown) {
  t.test(`without sessions, a put that fails with "${name}" has unknown outcome`, async (t) => {
    const node = await startFakeNode(0, ({ reject }) => reject(code, 'it says why'));
    const client = connectTo(t, [node], { sessions: false });
    await t.rejects(client.put('a', '1'), {
      code,
      message: 'it says why; the write may or may not have taken effect',
    });
    t.equal(node.requests.length, 1);
  });

  t.test(`a read that fails with "${name}" is retried on another endpoint`, async (t) => {
    const first = await startFakeNode(0, ({ reject }) => reject(code));
    const second = await startFakeNode(1, serve(1));
    const client = connectTo(t, [first, second], {}, { random: { below: () => 0 } });
    await client.get('a');
    t.equal(first.requests.length, 1);
    t.equal(second.requests.length, 1);
  });
}

t.test('a permanent error is not retried', async (t) => {
  const node = await startFakeNode(0, ({ reject }) => reject(ErrorCode.Compacted));
  const client = connectTo(t, [node]);
  const refusal = {
    code: ErrorCode.Compacted,
    message: 'etcdserver: mvcc: required revision has been compacted',
  };
  await t.rejects(client.get('a', { revision: 1 }), refusal);
  await t.rejects(client.put('a', '1'), refusal);
  t.equal(node.requests.length, 2);
});

t.test('reads fail over from a node that stops responding', async (t) => {
  const first = await startFakeNode(0, serve(0));
  const second = await startFakeNode(1, serve(1));
  const client = connectTo(t, [first, second], {}, { random: { below: () => 0 } });
  await client.get('a');
  // A stopped process: its kernel takes what is sent, nothing comes back.
  first.freeze();
  t.equal((await client.range('a')).nodeId, 1);
  await client.status();
});

for (const method of ['hashKv', 'defragment', 'debug']) {
  t.test(`${method} outlasts a stall of its node, but not a minute of silence`, async (t) => {
    const node = await startFakeNode(0, () => {});
    const clock = new ManualClock();
    const client = connectTo(t, [node], {}, { clock });
    let failure: unknown;
    const leading = method === 'debug' ? [{ profileMs: 1_000 }] : [];
    client[method](...leading, { endpoint: node.endpoint, timeoutMs: 600_000 }).catch((error) => {
      failure = error;
    });
    await until(() => node.requests.length > 0);
    node.freeze();
    clock.advance(30_000);
    await nextTick();
    t.equal(failure, undefined);
    clock.advance(90_000);
    await until(() => failure !== undefined);
    t.match(failure, { message: /no data received/ });
  });
}

t.test('a hash on a node that stops responding does not keep other reads there', async (t) => {
  const [first, second] = [await startFakeNode(0, serve(0)), await startFakeNode(1, serve(1))];
  const client = connectTo(t, [first, second], {}, { random: { below: () => 0 } });
  await client.get('a');
  first.freeze();
  const hashing = client.hashKv({ endpoint: first.endpoint, timeoutMs: 600_000 });
  const lost = t.rejects(hashing, { message: /no data received/ });
  t.equal((await client.range('a')).nodeId, 1);
  await lost;
});

t.test('a request for a specific endpoint never fails over', async (t) => {
  const port = await unusedPort();
  const node = await startFakeNode(0, serve(0));
  const client = connectTo(t, [node]);
  await t.rejects(client.status({ endpoint: `127.0.0.1:${port}` }), {
    code: ErrorCode.Unreachable,
    message: /connection refused/,
  });
  t.equal((await client.status({ endpoint: node.endpoint })).nodeId, 0);
  t.equal(node.requests.filter(({ type }) => type === FrameType.Status).length, 1);
});
