/** A client connected to a node with an older protocol version. */

import t from 'tap';
import { ErrorCode, FrameType, PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import { watchRequest } from '../../../../src/client/requests/key-requests.ts';
import { adaptRequest } from '../../../../src/client/routing/protocol-compatibility.ts';
import type { Connection } from '../../../../src/rpc/connections/connection.ts';
import { connectTo, serve, startFakeNode } from '../../../support/client/fake-node.ts';
import { RELEASES } from '../../../support/released/releases.ts';

t.test('an unsupported request fails with ClusterTooOld and is not sent', async (t) => {
  const node = await startFakeNode(0, serve(0), 0, RELEASES['0.1'].protocolVersion);
  const client = connectTo(t, [node]);
  const tooOld = { code: ErrorCode.ClusterTooOld, message: /upgrade all of them/ };
  await t.rejects(client.addRole('r'), tooOld);
  await t.rejects(client.users(), tooOld);
  await t.rejects(client.v2.put('/a', '1'), tooOld);
  await t.rejects(client.v2.get('/a'), tooOld);
  await t.rejects(client.logTail(), tooOld);
  await client.put('a', '1');
  t.strictSame(
    node.requests.map(({ type }) => type),
    [FrameType.Put],
  );
});

t.test('only a node that knows the flag is told that a watch is resumed', async (t) => {
  const body = { ...watchRequest('a', {}), watchId: 1, isResumed: true };
  const sentTo = (version: number) =>
    adaptRequest({ hello: { version } } as Connection, { type: FrameType.WatchCreate, body });
  t.match(sentTo(RELEASES['0.4'].protocolVersion), { body: { isResumed: false } });
  t.match(sentTo(PROTOCOL_VERSION), { body: { isResumed: true } });
});
