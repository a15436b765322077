/** The web UI's connections to the other members of a real cluster. */

import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { parseEndpoint } from '../../../../src/client/routing/endpoint.ts';
import { NodeClient } from '../../../../src/gateway/calls/node-client.ts';
import { MemberChannels } from '../../../../src/gateway/ui/member-channels.ts';
import { enableAuth } from '../../../support/node/admit/auth-fixture.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

t.test('another member is still observed after authentication is enabled', async (t) => {
  const secret = 'of the node';
  const cluster = await GrowingCluster.start(t, { secret });
  const client = cluster.client();
  await cluster.addVoter(client);
  const { clusterId } = await client.status();
  const [endpoint, other] = [0, 1].map((id) => `127.0.0.1:${cluster.ports.get(id)}`);
  const options = { nodeId: 0, clock: createSystemClock(), log: NO_LOG };
  const node = new NodeClient({ ...options, endpoint, clusterId, secret, random: createRandom(1) });
  const channels = new MemberChannels(node, options);
  t.teardown(() => {
    channels.close();
    node.close();
  });
  const observe = (at) => channels.request(parseEndpoint(at), { type: FrameType.Metrics }, 60_000);

  t.match(await Promise.all([endpoint, other].map(observe)), [{ nodeId: 0 }, { nodeId: 1 }]);
  await enableAuth(t, [endpoint]);
  const members = [...cluster.nodes.values()].map(({ member }) => member);
  await until(() => members.every(({ store }) => store.auth.status().isEnabled));
  t.match(await observe(other), { nodeId: 1 }, 'with the secret that the own node has by now');
});
