/** A gateway sends its clients' requests to its own node, whatever its web UI learns elsewhere. */

import { once } from 'node:events';
import { request } from 'node:http';
import t from 'tap';
import type { ClusterView } from '../../../include/dashboard.ts';
import { startGateways } from '../../support/conformance/servers.ts';
import { until } from '../../support/wait.ts';

const post = (url: string, body: object): Promise<Response> =>
  fetch(url, { method: 'POST', body: JSON.stringify(body) });

/** Differs from the members' address, which a block would match at the leader. */
const CLIENT_ADDRESS = '127.0.0.2';

/** Writes a key on a new connection, and returns the HTTP status. */
async function put(base: string): Promise<number> {
  const options = { method: 'POST', localAddress: CLIENT_ADDRESS, agent: false };
  const sent = request(`${base}/v3/kv/put`, options).end('{"key":"YQ==","value":"YQ=="}');
  const [response] = await once(sent, 'response');
  return response.resume().statusCode;
}

/** Returns the error of each member in the web UI's overview; empty for one that responds. */
async function memberErrors(base: string, authorization = ''): Promise<string[]> {
  const response = await fetch(`${base}/ui/cluster`, { headers: { authorization } });
  return ((await response.json()) as ClusterView).members.map(({ error }) => error);
}

t.test('an address block holds at a follower after another member has stopped', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 3);
  const { nodeId: leader } = await cluster.leader();
  const [follower, other] = [0, 1, 2].filter((id) => id !== leader) as [number, number];
  const base = `http://${clientEndpoints[follower]}`;
  t.equal(await put(base), 200);
  // The web UI connects to every member. One that stops names the leader to all its clients.
  t.strictSame(await memberErrors(base), ['', '', '']);
  await cluster.stop(other);

  await cluster.client([leader]).blockClients({ address: CLIENT_ADDRESS }, 600);
  t.equal(await put(base), 403);
});

t.test('the web UI reaches the other members after authentication is enabled', async (t) => {
  const { clientEndpoints } = await startGateways(t, 3, ['--bcrypt-cost', '4']);
  const base = `http://${clientEndpoints[0]}`;
  const root = { name: 'root', password: 'secret' };
  await post(`${base}/v3/auth/user/add`, root);
  await post(`${base}/v3/auth/user/grant`, { user: 'root', role: 'root' });
  await post(`${base}/v3/auth/enable`, {});
  let token = '';
  // A member has applied the change once it grants a token.
  for (const endpoint of clientEndpoints.toReversed()) {
    await until(async () => {
      const response = await post(`http://${endpoint}/v3/auth/authenticate`, root);
      token = ((await response.json()) as { token: string }).token;
      return response.ok;
    });
  }
  t.strictSame(await memberErrors(base, token), ['', '', '']);
});
