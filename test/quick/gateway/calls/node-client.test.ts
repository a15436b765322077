/** A gateway stays with its own node, which enforces the blocks and limits of its clients. */

import t, { type Test } from 'tap';
import { FrameType } from '../../../../include/rpc.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { putRequest } from '../../../../src/client/requests/key-requests.ts';
import { NodeClient } from '../../../../src/gateway/calls/node-client.ts';
import { CLUSTER_ID, redirectTo, serve, startFakeNode } from '../../../support/client/fake-node.ts';

/** Starts a leader, and another node with a gateway's client. */
async function start(t: Test) {
  const [own, leader] = [await startFakeNode(0, serve(0)), await startFakeNode(1, serve(1))];
  const node = new NodeClient({
    endpoint: own.endpoint,
    clusterId: CLUSTER_ID,
    nodeId: 0,
    clock: createSystemClock(),
    random: createRandom(1),
  });
  t.teardown(() => {
    node.close();
    return Promise.all([own.close(), leader.close()]);
  });
  const request = { type: FrameType.Put, body: putRequest('a', '1', {}) } as const;
  return { own, leader, put: () => node.request(request, { principal: undefined }, 60_000) };
}

t.test('a redirected write is repeated at the same node, under its number', async (t) => {
  const { own, leader, put } = await start(t);
  own.script = (asked) => {
    own.script = serve(0);
    asked.redirect(redirectTo(leader));
  };
  t.equal((await put()).nodeId, 0);
  t.strictSame(
    own.sessionHeaders.map(({ sequence }) => sequence),
    [1, 1],
  );
  t.equal(leader.connectionCount(), 0);
});

t.test('a write waits for a node that restarts, although it named the leader', async (t) => {
  const { own, leader, put } = await start(t);
  await put();
  await own.close([redirectTo(leader)]);
  const written = put();
  const again = await startFakeNode(0, serve(0), own.port);
  t.teardown(() => again.close());
  t.equal((await written).nodeId, 0);
  t.equal(leader.connectionCount(), 0);
});
