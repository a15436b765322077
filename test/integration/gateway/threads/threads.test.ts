/** Gateway threads look like one server to clients, for limits, metrics and watches. */

import { connect, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import type { GatewayOptions } from '../../../../src/gateway/gateway.ts';
import { createThreadSlots } from '../../../../src/gateway/threads/shared-counters.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';
import { gatewayFor } from '../../../support/gateway/test-gateway.ts';
import { create, WatchClient } from '../../../support/gateway/watch-client.ts';

/** Starts the gateways of two threads on separate ports, so that a test can pick either. */
async function startTwo(
  t: Test,
  limits: Pick<GatewayOptions, 'connectionsMax' | 'hasUi' | 'hasV2'> = {},
): Promise<readonly [string, string]> {
  const { endpoint, client } = await startOneNode(t);
  await client.get('any'); // waits for leadership
  const { clusterId } = await client.status();
  const [one, other] = await Promise.all(
    createThreadSlots(2, `test ${endpoint}`).map(async (place) => {
      const gateway = await gatewayFor(t, endpoint, clusterId, { place, ...limits });
      return `127.0.0.1:${gateway.ports[0]}`;
    }),
  );
  return [one!, other!];
}

async function put(endpoint: string, key: string): Promise<void> {
  const body = JSON.stringify({ key: Buffer.from(key).toString('base64'), value: 'dg==' });
  const response = await fetch(`http://${endpoint}/v3/kv/put`, { method: 'POST', body });
  if (response.status !== 200) throw new Error(await response.text());
}

/** Opens a connection. Resolves with it after a response, or with undefined if it is closed. */
async function hold(t: Test, endpoint: string): Promise<Socket | undefined> {
  const [host, port] = endpoint.split(':');
  const socket = connect(Number(port), host);
  t.teardown(() => socket.destroy());
  socket.on('error', () => undefined);
  socket.write('GET /version HTTP/1.1\r\nhost: a\r\n\r\n');
  const isServed = await new Promise<boolean>((resolve) => {
    socket.once('data', () => resolve(true));
    socket.once('close', () => resolve(false));
  });
  return isServed ? socket : undefined;
}

t.test('a watch on one thread sees writes made through another', async (t) => {
  const [one, other] = await startTwo(t);
  const watch = new WatchClient(one);
  t.teardown(() => watch.close());
  watch.send(create({ key: Buffer.from('a'), range_end: Buffer.from('b') }));
  t.equal((await watch.next()).created, true);
  await put(other, 'a1');
  const { events } = await watch.next();
  t.equal(events[0]?.kv?.key.toString(), 'a1');
});

t.test('metrics and statistics from either thread cover both', async (t) => {
  const [one, other] = await startTwo(t, { hasUi: true, hasV2: true });
  await put(one, 'a');
  await put(other, 'b');
  await put(other, 'c');
  const watches = [one, other].map((endpoint) => new WatchClient(endpoint));
  for (const watch of watches) {
    t.teardown(() => watch.close());
    watch.send(create({ key: Buffer.from('w') }));
    await watch.next();
  }
  for (const endpoint of [one, other]) {
    const response = await fetch(`http://${endpoint}/v2/keys/a?value=1`, { method: 'PUT' });
    t.ok((await response.text()).includes('"action":"set"'));
  }
  for (const endpoint of [one, other]) {
    await (await fetch(`http://${endpoint}/livez`)).text();
    const text = await (await fetch(`http://${endpoint}/metrics`)).text();
    t.match(text, /\ngrpc_server_started_total{grpc_method="Put",[^}]*} 3\n/);
    t.match(text, /\ngrpc_server_handling_seconds_count{grpc_method="Put",[^}]*} 3\n/);
    t.match(text, /\netcd_server_healthcheck{type="livez",[^}]*} 1\n/, 'a gauge is not summed');
    t.equal(text.match(/^etcd_server_version{/gm)?.length, 1);
    t.match(await (await fetch(`http://${endpoint}/v2/stats/store`)).json(), { setsSuccess: 2 });
    const load = await (await fetch(`http://${endpoint}/ui/load`)).json();
    t.match(load, { watches: [{ name: Buffer.from('w').toString('base64'), count: 2 }] });
  }
});

t.test('the connection limit applies to all threads together', async (t) => {
  const [one, other] = await startTwo(t, { connectionsMax: { inAll: 3, perAddress: 3 } });
  const first = await hold(t, one);
  t.ok(await hold(t, other));
  t.ok(await hold(t, other));
  t.notOk(await hold(t, one), 'over the limit, although this thread has only one connection');
  t.notOk(await hold(t, other));
  first?.destroy();
  // The slot is released once the server notices the disconnect.
  let next = await hold(t, other);
  while (next === undefined) next = await hold(t, other);
  t.ok(next);
});
