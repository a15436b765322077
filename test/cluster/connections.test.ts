/** A node process enforces the connection limits that its flags set. */

import { connect } from 'node:net';
import t from 'tap';
import { ErrorCode } from '../../include/rpc.ts';
import { runCommand, startCluster } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';
import { RawClient } from '../support/rpc/raw-client.ts';

t.setTimeout(290_000);

t.test('a connection beyond --connections-max is refused', async (t) => {
  const cluster = await startCluster(t, { size: 1, flags: ['--connections-max=2'] });
  const port = Number(cluster.endpoints[0]?.split(':')[1]);
  const taken = [await RawClient.greet(port), await RawClient.greet(port)];
  const third = await RawClient.greet(port);
  await third.closed;
  t.equal(third.lastError?.code, ErrorCode.TooManyConnections);
  await Promise.all(taken.map((client) => client.close()));
});

t.test('gateway threads share one connection limit and stop together', async (t) => {
  const [clientPort = 0] = await freePorts(1);
  const cluster = await startCluster(t, {
    size: 1,
    attributes: { 0: `client=${clientPort}` },
    flags: ['--client-port-connections-per-address-max=1', '--gateway-threads=2'],
  });
  await cluster.node(0).logged('gateway started');
  const first = connect(clientPort, '127.0.0.1');
  first.write('GET /version HTTP/1.1\r\nhost: a\r\n\r\n');
  // Wait until the server accepts it. Of two simultaneous connections, either may be rejected.
  await new Promise((resolve) => first.once('data', resolve));
  const second = connect(clientPort, '127.0.0.1');
  second.on('error', () => undefined);
  await new Promise((resolve) => second.once('close', resolve));
  t.equal(first.destroyed, false);
  first.destroy();
  const node = cluster.node(0);
  t.equal((await node.stop('SIGTERM')).code, 0);
});

t.test('an invalid limit fails start-up and names the expected value', async (t) => {
  const { code, errorOutput } = await runCommand(['serve', '--id', '0', '--connections-max', 'x']);
  t.match(errorOutput, /^Error: --connections-max "x": expected a number of connections/);
  t.equal(code, 1);
});
