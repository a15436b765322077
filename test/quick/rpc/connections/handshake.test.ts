import t from 'tap';
import { NO_NODE } from '../../../../include/node.ts';
import {
  ConnectionRole,
  ErrorCode,
  type Hello,
  PROTOCOL_VERSION,
} from '../../../../include/rpc.ts';
import {
  checkHelloResponse,
  checkIncomingHello,
} from '../../../../src/rpc/connections/handshake.ts';
import { CLIENT_HELLO } from '../../../support/rpc/raw-client.ts';

const CLUSTER = 0xfeed_0000_0000_0001n;
const SELF = 1;
const client = CLIENT_HELLO;
const peer: Hello = {
  version: PROTOCOL_VERSION,
  role: ConnectionRole.Peer,
  clusterId: CLUSTER,
  nodeId: 2,
  targetId: SELF,
};

const callers: readonly (readonly [string, Hello, ErrorCode | undefined])[] = [
  ['a client of any cluster', client, undefined],
  ['a client of this cluster', { ...client, clusterId: CLUSTER }, undefined],
  ['a client of another cluster', { ...client, clusterId: 5n }, ErrorCode.ClusterMismatch],
  ['a client that targets this node', { ...client, targetId: SELF }, undefined],
  ['a client that targets another node', { ...client, targetId: 2 }, ErrorCode.NodeMismatch],
  ['a client with a node id', { ...client, nodeId: 2 }, ErrorCode.RoleRefused],
  ['a peer', peer, undefined],
  ['a peer with a snapshot', { ...peer, role: ConnectionRole.Snapshot }, undefined],
  ['a peer of any cluster', { ...peer, clusterId: 0n }, ErrorCode.ClusterMismatch],
  ['a peer of another cluster', { ...peer, clusterId: 5n }, ErrorCode.ClusterMismatch],
  ['a peer that targets any node', { ...peer, targetId: NO_NODE }, ErrorCode.NodeMismatch],
  ['a peer that targets another node', { ...peer, targetId: 3 }, ErrorCode.NodeMismatch],
  ['a peer without an id', { ...peer, nodeId: NO_NODE }, ErrorCode.RoleRefused],
  ['a peer with the id of this node', { ...peer, nodeId: SELF }, ErrorCode.RoleRefused],
  ['a peer that was removed', { ...peer, nodeId: 9 }, ErrorCode.MemberRemoved],
];
for (const [name, hello, code] of callers) {
  t.test(`${name} is ${code === undefined ? 'accepted' : 'rejected'}`, async (t) => {
    const check = (): void => checkIncomingHello(hello, CLUSTER, SELF, (id) => id === 9);
    if (code === undefined) t.doesNotThrow(check);
    else t.throws(check, { code });
  });
}

t.test('a HELLO from a member below the cluster version is rejected', async (t) => {
  const check = (versionMin: number) => (): void =>
    checkHelloResponse(peer, answer, 'there:1', versionMin);
  t.doesNotThrow(check(answer.version));
  t.throws(check(answer.version + 1), { code: ErrorCode.VersionMismatch });
});

const answer: Hello = { ...peer, nodeId: SELF, targetId: 2 };
const answers: readonly (readonly [string, Hello, Hello, ErrorCode | undefined])[] = [
  ['the intended node', peer, answer, undefined],
  ['another node', peer, { ...answer, nodeId: 3 }, ErrorCode.NodeMismatch],
  ['another cluster', peer, { ...answer, clusterId: 5n }, ErrorCode.ClusterMismatch],
  ['a node that echoes another role', peer, { ...answer, role: 0 }, ErrorCode.RoleRefused],
  ['a node that targets another node', peer, { ...answer, targetId: 4 }, ErrorCode.RoleRefused],
  ['any node', client, { ...client, clusterId: 5n, nodeId: 3 }, undefined],
  ['a sender without a node id', client, client, ErrorCode.NodeMismatch],
];
for (const [name, said, heard, code] of answers) {
  t.test(`a HELLO from ${name} is ${code === undefined ? 'accepted' : 'rejected'}`, async (t) => {
    const check = (): void => checkHelloResponse(said, heard, 'there:1');
    if (code === undefined) t.doesNotThrow(check);
    else t.throws(check, { code });
  });
}
