/** The cluster secret counts only for a current member, because a removed one still has it. */

import type { Socket } from 'node:net';
import t from 'tap';
import { NO_NODE } from '../../../../include/node.ts';
import { ConnectionRole, ErrorCode, FrameType, LoginMethod } from '../../../../include/rpc.ts';
import { writeHello } from '../../../../src/rpc/codecs/connection.ts';
import { writeRequest } from '../../../../src/rpc/codecs/request.ts';
import { createMemoryPair } from '../../../../src/rpc/connections/memory-pair.ts';
import { CLUSTER_SECRET, enableAuth, PASSWORD } from '../../../support/node/admit/auth-fixture.ts';
import { relayedTo } from '../../../support/node/admit/relayed-client.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { CLIENT_HELLO, RawClient } from '../../../support/rpc/raw-client.ts';

const ROOT_LOGIN = { user: 'root', password: PASSWORD };

const cluster = await GrowingCluster.start(t, { electionMs: 5_000 });
await cluster.growToThree();
const port = cluster.ports.get(0)!;
const root = await enableAuth(t, [`127.0.0.1:${port}`]);
const { clusterId } = await root.put('a', '');

/** Logs in with the cluster secret. The client's last frame is the outcome. */
async function logIn(client: RawClient, role: ConnectionRole, nodeId: number): Promise<RawClient> {
  t.teardown(() => client.close());
  client.write((writer) => writeHello(writer, { ...CLIENT_HELLO, role, clusterId, nodeId }));
  await client.heard(1);
  if (client.lastError !== undefined) return client;
  const body = { method: LoginMethod.Gateway, secret: CLUSTER_SECRET } as const;
  client.write((writer) => writeRequest(writer, 1, { type: FrameType.Login, body }));
  await client.heard(2);
  return client;
}

t.test('the secret is rejected from all but a member at the peer port', async (t) => {
  for (const [name, role, nodeId] of [
    ['a client', ConnectionRole.Client, NO_NODE],
    ['a joining server', ConnectionRole.Member, NO_NODE],
    ['an unknown id', ConnectionRole.Member, 9],
  ] as const) {
    const client = await logIn(await RawClient.connect(port), role, nodeId);
    t.equal(client.lastError?.code, ErrorCode.AuthFailed, name);
  }
  const [near, far] = createMemoryPair();
  cluster.nodes.get(0)!.adoptLocal(far, { remote: '192.0.2.1:1', user: '' });
  const relayed = await logIn(new RawClient(near as Socket), ConnectionRole.Member, 1);
  t.equal(relayed.lastError?.code, ErrorCode.AuthFailed, "a member's id at the client port");
});

t.test('a removal ends the login of that member only, and is confirmed to it', async (t) => {
  const asMember = async (id: number) =>
    logIn(await RawClient.connect(port), ConnectionRole.Member, id);
  const leaving = await asMember(2);
  t.equal(leaving.frames.at(-1)?.type, FrameType.Reply);
  const staying = relayedTo(t, cluster, 1, ROOT_LOGIN);
  await staying.put('a', 'forwarded');

  await t.resolves(relayedTo(t, cluster, 2, ROOT_LOGIN).removeMember(2));
  await leaving.closed;
  t.equal(leaving.lastError?.code, ErrorCode.MemberRemoved);
  t.equal((await asMember(2)).lastError?.code, ErrorCode.MemberRemoved);
  await t.resolves(staying.put('a', 'still forwarded'));
  const added = await cluster.addVoter(root);
  await t.resolves(relayedTo(t, cluster, added, ROOT_LOGIN).put('a', 'from a new member'));
});
