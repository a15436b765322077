/** The web UI's login and logout at an upgraded member, while the previous release leads. */

import t from 'tap';
import { createCluster } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';
import { clientOf, enableAuth, PASSWORD } from '../support/node/admit/auth-fixture.ts';
import { PREVIOUS } from '../support/released/releases.ts';
import { putWith } from '../support/ui/tokens.ts';
import { needsHistory, unpackRelease } from '../support/upgrade/releases.ts';

t.setTimeout(300_000);

await t.test('a logout ends a token on members of both releases', needsHistory(), async (t) => {
  const { program } = await unpackRelease(PREVIOUS);
  const ports = await freePorts(3);
  const attributes = Object.fromEntries(ports.map((port, id) => [id, `client=${port}`]));
  const cluster = await createCluster(t, { attributes });
  await Promise.all([0, 1, 2].map((id) => cluster.start(id, [], {}, program)));
  const { nodeId: leader } = await cluster.leader();
  await enableAuth(t, cluster.endpoints);
  const id = (leader + 1) % 3;
  await cluster.stop(id);
  await (await cluster.start(id)).logged('gateway started');
  const [old = '', upgraded = ''] = [leader, id].map((each) => `127.0.0.1:${ports[each]}`);
  const body = JSON.stringify({ name: 'root', password: PASSWORD });
  // A linearizable read waits until the member follows the leader again.
  await clientOf(t, [cluster.endpoints[id]], { user: 'root', password: PASSWORD }).get('a');

  const login = { method: 'POST', body };
  const response = await fetch(`http://${upgraded}/ui/v3/auth/authenticate`, login);
  const { token } = await response.json();
  for (const endpoint of [old, upgraded]) t.equal(await putWith(token, endpoint), 200);
  const logout = { method: 'PUT', headers: { cookie: `kvorum=${token}` } };
  t.equal((await fetch(`http://${upgraded}/ui/session`, logout)).status, 204);
  for (const endpoint of [old, upgraded]) t.equal(await putWith(token, endpoint), 401);
});
