/** The client follows redirects, caches the leader and limits redirect loops. */

import t from 'tap';
import { type ClientEvent, REDIRECT_HOPS_MAX } from '../../../../include/client.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { createClient } from '../../../../src/client/create-client.ts';
import {
  connectTo,
  redirectTo,
  serve,
  startFakeNode,
  unusedPort,
} from '../../../support/client/fake-node.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

t.test('a put to a follower reaches the leader, which need not be an endpoint', async (t) => {
  const leader = await startFakeNode(0, serve(0));
  const follower = await startFakeNode(1, ({ redirect }) => redirect(redirectTo(leader)));
  const events: ClientEvent[] = [];
  const client = createClient({
    endpoints: [follower.endpoint],
    onEvent: (event) => events.push(event),
  });
  t.teardown(() => Promise.all([client.close(), leader.close(), follower.close()]));

  const reply = await client.put('a', '10');
  t.equal(reply.nodeId, 0);
  t.strictSame(
    events.filter((event) => event.kind === 'redirect'),
    [{ kind: 'redirect', endpoint: follower.endpoint, leaderId: 0, leader: leader.endpoint }],
  );
});

t.test('the leader is cached, so later writes skip the follower', async (t) => {
  const leader = await startFakeNode(0, serve(0));
  const follower = await startFakeNode(1, ({ redirect }) => redirect(redirectTo(leader)));
  const client = createClient({ endpoints: [follower.endpoint] });
  t.teardown(() => Promise.all([client.close(), leader.close(), follower.close()]));

  await client.put('a', '1');
  await client.put('b', '2');
  await client.delete('c');
  t.equal(follower.requests.length, 1);
  t.equal(leader.requests.length, 3);
});

t.test('reads stay on the pinned endpoint even when the leader is known', async (t) => {
  const leader = await startFakeNode(0, serve(0));
  const follower = await startFakeNode(1, (asked) => {
    if (asked.request.type === 0x11) serve(1)(asked);
    else asked.redirect(redirectTo(leader));
  });
  const client = createClient({ endpoints: [follower.endpoint] });
  t.teardown(() => Promise.all([client.close(), leader.close(), follower.close()]));

  await client.put('a', '1');
  t.equal((await client.get('a'))?.value.toString(), 'A');
  t.equal((await client.range('a')).nodeId, 1);
});

t.test('a request in a redirect loop backs off and fails at its deadline', async (t) => {
  const first = await startFakeNode(0, () => {});
  const second = await startFakeNode(1, ({ redirect }) => redirect(redirectTo(first)));
  first.script = ({ redirect }) => redirect(redirectTo(second));
  const clock = new ManualClock();
  const client = createClient({ endpoints: [first.endpoint], requestTimeoutMs: 1_000 }, { clock });
  t.teardown(() => Promise.all([client.close(), first.close(), second.close()]));
  const askedCount = (): number => first.requests.length + second.requests.length;

  let failure: unknown;
  client.put('a', '1').catch((cause: unknown) => {
    failure = cause;
  });
  // Advance time only while no request is in flight. All nodes are in this process.
  while (failure === undefined) {
    const before = askedCount();
    for (let turn = 0; turn < 50; turn += 1) await new Promise(setImmediate);
    if (before > 0 && askedCount() === before) clock.advance(clock.nextOnceMs - clock.nowMs());
  }
  t.match(failure, {
    code: ErrorCode.DeadlineExceeded,
    message: /it redirects to node [01] at .*; it did not take effect$/,
  });
  const rounds = Math.ceil(1_000 / 5);
  t.ok(askedCount() < rounds * (REDIRECT_HOPS_MAX + 1));
});

t.test('a node that redirects to itself is retried', async (t) => {
  const node = await startFakeNode(0, () => {});
  node.script = (asked) => {
    if (node.requests.length < 3) asked.redirect(redirectTo(node));
    else serve(0)(asked);
  };
  const client = connectTo(t, [node]);

  await client.put('a', '1');
  t.equal(node.requests.length, 3);
});

t.test('after a redirect to an unreachable leader, the follower is retried', async (t) => {
  const port = await unusedPort();
  const follower = await startFakeNode(1, (asked) => {
    if (follower.requests.length > 2) serve(1)(asked);
    else asked.redirect({ leaderId: 0, address: '127.0.0.1', port });
  });
  const client = createClient({ endpoints: [follower.endpoint] });
  t.teardown(() => Promise.all([client.close(), follower.close()]));

  t.equal((await client.put('a', '1')).nodeId, 1);
  t.equal(follower.requests.length, 3);
});

t.test('a cached leader is forgotten when it responds with NotLeader', async (t) => {
  const old = await startFakeNode(0, serve(0));
  const follower = await startFakeNode(1, ({ redirect }) => redirect(redirectTo(old)));
  const client = createClient({ endpoints: [follower.endpoint] });
  t.teardown(() => Promise.all([client.close(), old.close(), follower.close()]));

  await client.put('a', '1');
  old.script = ({ reject }) => reject(ErrorCode.NotLeader);
  follower.script = serve(1);
  t.equal((await client.put('a', '2')).nodeId, 1);
  t.equal((await client.put('a', '3')).nodeId, 1);
  t.equal(old.requests.length, 2);
});

t.test('the client fails over to the nodes that a stopping node names, last first', async (t) => {
  const leader = await startFakeNode(0, serve(0));
  const follower = await startFakeNode(1, serve(1));
  const stopping = await startFakeNode(2, serve(2));
  const client = createClient({ endpoints: [stopping.endpoint] });
  t.teardown(() => Promise.all([client.close(), leader.close(), follower.close()]));

  await client.put('a', '1');
  await stopping.close([follower, leader].map(redirectTo));
  t.equal((await client.put('a', '2')).nodeId, 0);
  await leader.close();
  t.equal((await client.put('a', '3')).nodeId, 1);
});
