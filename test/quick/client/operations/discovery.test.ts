/** Discovering every node of a cluster. */

import t from 'tap';
import type { PeerStatus } from '../../../../include/node.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { createClient } from '../../../../src/client/create-client.ts';
import { discoverNodes } from '../../../../src/client/operations/discovery.ts';
import {
  connectTo,
  type FakeNode,
  startFakeNode,
  statusOf,
  unusedPort,
} from '../../../support/client/fake-node.ts';

function peer(id: number, port: number): PeerStatus {
  const progress = { matchIndex: 0, snapshotSentBytes: 0, snapshotSizeBytes: 0 };
  const facts = { isOnline: true, isLearner: false, roundTripMicros: 100, ...progress };
  return { id, address: '127.0.0.1', port, ...facts };
}

/** A node whose status names these peers. */
async function nodeWithPeers(id: number, peers: readonly PeerStatus[]): Promise<FakeNode> {
  return startFakeNode(id, ({ request, reply }) => {
    if (request.type !== FrameType.Status) return;
    reply({ type: FrameType.Status, body: statusOf(id, { peers }) });
  });
}

t.test('one endpoint discovers all members, queried once each and sorted by ID', async (t) => {
  const far = await nodeWithPeers(2, []);
  const near = await nodeWithPeers(0, [peer(2, far.port), peer(1, 1)]);
  const first = await nodeWithPeers(1, [peer(0, near.port), peer(2, far.port)]);
  const client = createClient({ endpoints: [first.endpoint] });
  const nodes = [far, near, first];
  t.teardown(() => Promise.all([client.close(), ...nodes.map((node) => node.close())]));

  const found = await discoverNodes(client);
  t.strictSame(
    found.map(({ nodeId, endpoint, error }) => [nodeId, endpoint, error]),
    [
      [0, near.endpoint, ''],
      [1, first.endpoint, ''],
      [2, far.endpoint, ''],
    ],
  );
  t.strictSame(
    nodes.map((node) => node.requests.length),
    [1, 1, 1],
  );
});

t.test('an unreachable member is listed with its ID and the error', async (t) => {
  const port = await unusedPort();
  const node = await nodeWithPeers(0, [peer(5, port)]);
  const client = connectTo(t, [node]);

  const [, missing] = await discoverNodes(client);
  t.match(missing, { nodeId: 5, endpoint: `127.0.0.1:${port}`, status: undefined });
  t.match(missing?.error, /connection refused/);
});

t.test('two endpoints of the same node are listed as one node', async (t) => {
  const node = await nodeWithPeers(0, []);
  const client = createClient({ endpoints: [node.endpoint, `localhost:${node.port}`] });
  t.teardown(() => Promise.all([client.close(), node.close()]));
  t.equal((await discoverNodes(client)).length, 1);
});

t.test('an unreachable endpoint with an unknown ID is listed last', async (t) => {
  const port = await unusedPort();
  const node = await nodeWithPeers(3, []);
  const client = createClient({ endpoints: [`127.0.0.1:${port}`, node.endpoint] });
  t.teardown(() => Promise.all([client.close(), node.close()]));
  const found = await discoverNodes(client);
  t.strictSame(
    found.map(({ nodeId }) => nodeId),
    [3, undefined],
  );
});
