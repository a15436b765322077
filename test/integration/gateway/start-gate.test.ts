/** What etcd's clients get from a member that has no data yet, with authentication enabled. */

import { once } from 'node:events';
import t from 'tap';
import { AuthService } from '../../../src/etcd/schema/auth.ts';
import { KVService } from '../../../src/etcd/schema/kv.ts';
import { ElectionService } from '../../../src/etcd/schema/v3election.ts';
import { WatchService } from '../../../src/etcd/schema/watch.ts';
import { GrpcClient } from '../../support/conformance/grpc-client.ts';
import { PacedClient } from '../../support/conformance/paced-client.ts';
import { gatewayFor } from '../../support/gateway/test-gateway.ts';
import { clientOf, enableAuth, PASSWORD } from '../../support/node/admit/auth-fixture.ts';
import { GrowingCluster } from '../../support/node/growing-cluster.ts';
import { until } from '../../support/wait.ts';

const secret = 'gateway';
const key = Buffer.from('key');
const login = { name: 'root', password: PASSWORD };

t.test('a new member keeps gRPC clients and credentials waiting, but not probes', async (t) => {
  const cluster = await GrowingCluster.start(t, { secret });
  const endpointOf = (id) => `127.0.0.1:${cluster.ports.get(id)}`;
  // The request timeout grows with the election timeout.
  const startGateway = async (nodeId, electionMs = 60_000) => {
    const { clusterId } = cluster.nodes.get(nodeId).member.options;
    const options = { nodeId, secret, electionMs, openOwn: cluster.nodes.get(nodeId).openStream };
    const { ports } = await gatewayFor(t, endpointOf(nodeId), clusterId, options);
    return `127.0.0.1:${ports[0]}`;
  };
  const connect = (Client, address) => {
    const client = new Client(address);
    t.teardown(() => client.close());
    return client;
  };
  const root = await enableAuth(t, [endpointOf(0)]);
  const old = connect(PacedClient, await startGateway(0));
  const { token } = await old.call(AuthService.Authenticate, login);
  await root.put('key', 'value');
  await root.put('election/1', 'first');
  const port = await cluster.choosePort();
  await root.addMember({ address: '127.0.0.1', port, isLearner: true });
  cluster.ports.set(1, port);

  // Without its only peer, the new member stays empty.
  await cluster.stopNode(0);
  await cluster.startNode(1);
  const address = await startGateway(1);
  const waiting = connect(GrpcClient, address);
  // Unlike a gRPC library, this client sends its requests before it has the server's settings.
  const hasty = connect(PacedClient, address);
  const watch = hasty.open(WatchService.Watch, { token });
  watch.send({ create_request: { key, start_revision: 1 } });
  const observed = hasty.start(
    ElectionService.Observe,
    { name: Buffer.from('election') },
    { token },
  );
  const range = hasty.start(KVService.Range, { key }, { token });
  const post = (path, body, headers) =>
    fetch(`http://${address}/v3/${path}`, { method: 'POST', body: JSON.stringify(body), headers });
  const jsonLogin = post('auth/authenticate', login);
  const jsonWatch = post('watch', { create_request: { key: 'a2V5' } }, { authorization: token });

  const [probed] = await once(hasty.session.request({ ':path': '/livez' }).resume(), 'response');
  t.equal(probed[':status'], 200, 'a health page responds over HTTP/2');
  t.equal((await fetch(`http://${address}/health`)).status, 503);
  t.equal((await clientOf(t, [address]).status()).appliedIndex, 0, 'so does the native protocol');
  t.equal(waiting.isReady, false, 'the gRPC connection is unanswered');
  const impatient = await startGateway(1, 100);
  const statusOf = async (path, body, headers = {}) => {
    const request = { method: 'POST', body: JSON.stringify(body), headers };
    return (await fetch(`http://${impatient}/v3/${path}`, request)).status;
  };
  const calls = [
    statusOf('kv/put', { key: 'a2V5' }, { authorization: token }),
    statusOf('auth/authenticate', login),
  ];
  t.strictSame(await Promise.all(calls), [503, 503], 'a wait ends, so that its client fails over');

  await cluster.startNode(0);
  await until(() => waiting.isReady);
  t.match(await watch.next(), { created: true, canceled: false });
  t.equal(`${(await watch.next()).events[0].kv.value}`, 'value');
  t.equal(`${(await observed.next()).kv.value}`, 'first');
  t.equal(`${(await range.next()).kvs[0].value}`, 'value');
  t.type((await (await jsonLogin).json()).token, 'string');
  const lines = (await jsonWatch).body.getReader();
  const { result } = JSON.parse(Buffer.from((await lines.read()).value));
  await lines.cancel();
  t.strictSame([result.created, result.canceled], [true, undefined]);
});
