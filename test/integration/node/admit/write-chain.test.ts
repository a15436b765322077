/** The writes of a previous release's client do not pass one that a change of leader turns back. */

import t, { type Test } from 'tap';
import { NO_NODE } from '../../../../include/node.ts';
import {
  type Command,
  ConnectionRole,
  ErrorCode,
  FrameType,
  LoginMethod,
  type Request,
  WIRE_VERSION_MIN,
} from '../../../../include/rpc.ts';
import { writeForward } from '../../../../src/rpc/codecs/connection.ts';
import { decodeReply } from '../../../../src/rpc/codecs/reply.ts';
import { writeRequest } from '../../../../src/rpc/codecs/request.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { GATEWAY_SECRET } from '../../../support/node/admit/auth-fixture.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { CLIENT_HELLO, RawClient } from '../../../support/rpc/raw-client.ts';
import { until } from '../../../support/wait.ts';

const PUT: Command = { type: FrameType.Put, body: putOf('a', '') };
const OLD_HELLO = { ...CLIENT_HELLO, version: WIRE_VERSION_MIN };
const APPLIED = 'applied';
const REDIRECTED = 'redirected';

/** Starts three voters. Elections are slow, so that node 0 leads until a test changes that. */
async function start(t: Test) {
  const cluster = await GrowingCluster.start(t, { electionMs: 5_000, secret: GATEWAY_SECRET });
  const admin = cluster.client([0]);
  await cluster.addVoter(admin);
  await cluster.addVoter(admin);
  const raftOf = (id: number) => cluster.nodes.get(id)!.member.raft;
  const moveLeader = async (to: number): Promise<void> => {
    await admin.moveLeader(to);
    await until(() => [0, 1, 2].every((id) => raftOf(id).leader === to));
  };
  return { cluster, raftOf, moveLeader };
}

/** Opens a session at node 0, and a connection to a node. The test numbers the writes itself. */
async function writerAt(t: Test, cluster: GrowingCluster, id: number, hello = OLD_HELLO) {
  const opener = await RawClient.greet(cluster.ports.get(0)!);
  const client = await RawClient.greet(cluster.ports.get(id)!, hello);
  t.teardown(() => Promise.all([opener.close(), client.close()]));
  const send = async (request: Request, on = client) => {
    const isResponse = ({ id, type }: RawClient['frames'][number]) =>
      id === 1 && type !== FrameType.Proposed;
    on.frames.length = 0;
    on.write((writer) => writeRequest(writer, 1, request));
    await until(() => on.frames.some(isResponse));
    return on.frames.find(isResponse)!;
  };
  const { body } = await send({ type: FrameType.SessionOpen, body: { ttlSeconds: 600 } }, opener);
  const { session } = decodeReply(FrameType.SessionOpen, body, 0, body.length).body;
  const write = async (sequence: number, acknowledged = 0, command = PUT) => {
    const sessionHeader = { session, sequence, acknowledged };
    const { type } = await send({ type: FrameType.Once, sessionHeader, command });
    if (type === FrameType.Error) return client.lastError?.code;
    return type === FrameType.Reply ? APPLIED : REDIRECTED;
  };
  return { client, send, write };
}

t.setTimeout(300_000);

t.test('a follower forwards no write to a new leader ahead of an unsettled one', async (t) => {
  const { cluster, moveLeader } = await start(t);
  const { client, write } = await writerAt(t, cluster, 1);
  client.write((writer) => writeForward(writer, true));
  t.equal(await write(1), APPLIED);
  await moveLeader(2);
  t.equal(await write(2), ErrorCode.NoLeader, 'the client has no response to the first yet');
  t.equal(await write(3, 1), ErrorCode.NoLeader, 'the third would pass the second');
  t.strictSame([await write(2), await write(3, 1), await write(4, 1)], [APPLIED, APPLIED, APPLIED]);

  await moveLeader(0);
  t.equal(await write(5, 4), APPLIED, 'a client that awaits its writes notices nothing');
});

t.test('a new leader accepts no write ahead of one that it has redirected', async (t) => {
  const { cluster, moveLeader } = await start(t);
  const { write } = await writerAt(t, cluster, 1);
  t.equal(await write(1), REDIRECTED);
  await moveLeader(1);
  t.equal(await write(2), ErrorCode.NoLeader);
  const revoke = { type: FrameType.LeaseRevoke, body: { id: 7n } } as const;
  t.equal(await write(3, 0, revoke), ErrorCode.NoLeader, "a lock's release would pass the writes");
  t.equal(await write(4), ErrorCode.NoLeader);
  t.strictSame([await write(1), await write(2), await write(4)], [APPLIED, APPLIED, APPLIED]);
});

t.test('writes resume after a failed transfer, however the client goes on', async (t) => {
  const { cluster, raftOf } = await start(t);
  for (const [how, sequence, acknowledged] of [
    ['it resends the first write', 1, 0],
    ['it resends the last write first', 3, 0],
    ['it abandons writes and resends none', 4, 2],
  ] as const) {
    const { write } = await writerAt(t, cluster, 0);
    raftOf(0).transferTarget = 7;
    t.equal(await write(1), ErrorCode.NoLeader);
    raftOf(0).transferTarget = NO_NODE;
    t.strictSame([await write(2), await write(3)], [ErrorCode.NoLeader, ErrorCode.NoLeader]);
    t.strictSame([await write(sequence, acknowledged), await write(5)], [APPLIED, APPLIED], how);
  }
});

t.test('the writes of a gateway or a member do not depend on each other', async (t) => {
  const { cluster, moveLeader } = await start(t);
  const gateway = await writerAt(t, cluster, 1);
  const login = { method: LoginMethod.Gateway, secret: Buffer.from(GATEWAY_SECRET) } as const;
  await gateway.send({ type: FrameType.Login, body: login });
  const hello = { ...CLIENT_HELLO, role: ConnectionRole.Member, nodeId: 2 };
  const member = await writerAt(t, cluster, 1, hello);
  t.strictSame([await gateway.write(1), await member.write(1)], [REDIRECTED, REDIRECTED]);
  await moveLeader(1);
  t.strictSame([await gateway.write(2), await member.write(2)], [APPLIED, APPLIED]);
});
