/** A peer whose release is older than the cluster version. */

import t, { type Test } from 'tap';
import type { NodeId } from '../../../../include/node.ts';
import {
  ConnectionRole,
  ErrorCode,
  FrameType,
  KvorumError,
  PROTOCOL_VERSION,
} from '../../../../include/rpc.ts';
import { decodeHello } from '../../../../src/rpc/codecs/connection.ts';
import { writeIntroduction } from '../../../../src/rpc/codecs/introduction.ts';
import { PLAIN_INTRODUCTION } from '../../../support/rpc/introduction.ts';
import { RawClient } from '../../../support/rpc/raw-client.ts';
import { CLUSTER_ID, startServer } from '../../../support/rpc/test-server.ts';

const INTRODUCTION = { ...PLAIN_INTRODUCTION, incarnation: 70, cluster: 7 };

async function dialAs(t: Test, nodeId: NodeId): Promise<RawClient> {
  const { port } = await startServer(t, {
    clusterVersion: () => PROTOCOL_VERSION,
    wasRemoved: (id) => id === 5,
    introducer: {
      introduce: () => INTRODUCTION,
      receiveIntroduction: () => {
        throw new KvorumError(ErrorCode.MemberRemoved);
      },
      compareHistories: () => {},
    },
  });
  const ids = { clusterId: CLUSTER_ID, nodeId, targetId: 1 };
  return RawClient.greet(port, {
    version: PROTOCOL_VERSION - 1,
    role: ConnectionRole.Peer,
    ...ids,
  });
}

t.test('a member is refused for its version', async (t) => {
  const peer = await dialAs(t, 2);
  t.equal(peer.lastError?.code, ErrorCode.VersionMismatch);
  await peer.close();
});

t.test('a removed member first learns the history that answers in its place', async (t) => {
  const peer = await dialAs(t, 5);
  const { type, body } = peer.frames[0]!;
  t.equal(type, FrameType.Hello);
  t.equal(decodeHello(body, 0, body.length).introduction?.cluster, INTRODUCTION.cluster);
  peer.write((writer) => writeIntroduction(writer, INTRODUCTION));
  await peer.closed;
  t.equal(peer.lastError?.code, ErrorCode.MemberRemoved);
});
