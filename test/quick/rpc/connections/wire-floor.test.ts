/** Clients, peers and servers whose release is older than the previous one. */

import t from 'tap';
import { ConnectionRole, ErrorCode, FrameType, WIRE_VERSION_MIN } from '../../../../include/rpc.ts';
import { openTcp } from '../../../../src/rpc/connections/dial.ts';
import { probePorts } from '../../../../src/server/bootstrap/probe-ports.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { CLIENT_HELLO, RawClient } from '../../../support/rpc/raw-client.ts';
import { CLUSTER_ID, startServer } from '../../../support/rpc/test-server.ts';

t.test('a client of the previous release is accepted', async (t) => {
  const { port } = await startServer(t);
  const client = await RawClient.greet(port, { ...CLIENT_HELLO, version: WIRE_VERSION_MIN });
  t.equal(client.frames[0]?.type, FrameType.Hello);
  await client.close();
});

t.test('an older client gets one error, which names the version to send', async (t) => {
  const { port } = await startServer(t);
  const client = await RawClient.greet(port, { ...CLIENT_HELLO, version: 6 });
  await client.closed;
  t.equal(client.frames.length, 1);
  t.equal(client.lastError?.code, ErrorCode.VersionMismatch);
  t.match(
    client.lastError?.message,
    /version 6, .* upgrade the client; .* send version 15 in HELLO/,
  );
});

for (const role of [ConnectionRole.Peer, ConnectionRole.Snapshot, ConnectionRole.Member]) {
  t.test(`an older member in role ${role} is told to upgrade with a full stop`, async (t) => {
    const { port } = await startServer(t);
    const hello = { version: 11, role, clusterId: CLUSTER_ID, nodeId: 2, targetId: 1 };
    const peer = await RawClient.greet(port, hello);
    await peer.closed;
    t.equal(peer.lastError?.code, ErrorCode.VersionMismatch);
    t.match(peer.lastError?.message, /node 2 .* \(release 0\.8\), .* stop all members/);
  });
}

t.test('a caller reports a server that is too old', async (t) => {
  const { port } = await startServer(t, { protocolVersion: 11 });
  const options = { clock: new ManualClock(), timeoutMs: 1_000, openStream: openTcp };
  const [error] = await probePorts([{ address: '127.0.0.1', port }], CLIENT_HELLO, options);
  t.match(error, {
    code: ErrorCode.VersionMismatch,
    message: /node 1 .* \(release 0\.8\), .* stop all members/,
  });
});
