/** A renewal does not wait behind its client's writes. */

import t, { type Test } from 'tap';
import { CLIENT_CALLS_MAX, type ClientOptions } from '../../../../include/client.ts';
import { SMALL_MESSAGE_BYTES } from '../../../../include/memory.ts';
import { CLIENT_INFLIGHT_MAX, ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { MemberClient } from '../../../../src/internal-client/member-client.ts';
import { openTcp } from '../../../../src/rpc/connections/dial.ts';
import {
  connectTo,
  type IncomingRequest,
  serve,
  startFakeNode,
  unusedPort,
} from '../../../support/client/fake-node.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { until } from '../../../support/wait.ts';

const PATIENT = { requestTimeoutMs: 20_000 };
const LARGE = 'x'.repeat(SMALL_MESSAGE_BYTES);
const ANONYMOUS = { principal: undefined };
const ignore = (): void => {};

/** Starts a node that answers no put. */
async function startBusy() {
  const puts: IncomingRequest[] = [];
  const renewals: IncomingRequest[] = [];
  const node = await startFakeNode(0, (incoming) => {
    const { type } = incoming.request;
    if (type === FrameType.Put) return void puts.push(incoming);
    if (type === FrameType.Login) return incoming.reject(ErrorCode.AuthNotEnabled);
    if (type === FrameType.LeaseKeepAlive) renewals.push(incoming);
    serve(0)(incoming);
  });
  const isLastBehindPuts = (): boolean => renewals.at(-1)!.connection === puts[0]!.connection;
  return { node, puts, isLastBehindPuts };
}

/** Connects a client to such a node, and sends a large put. */
async function startBurst(t: Test, options: Partial<ClientOptions> = {}, openStream = openTcp) {
  const busy = await startBusy();
  const client = connectTo(t, [busy.node], { ...PATIENT, ...options }, { openStream });
  client.put('a', LARGE).catch(ignore);
  await until(() => busy.puts.length > 0);
  return { ...busy, client };
}

t.test('a renewal takes a second connection only while the first is full', async (t) => {
  const { node, puts, isLastBehindPuts } = await startBusy();
  const client = connectTo(t, [node], PATIENT);
  client.put('a', 'small').catch(ignore);
  await until(() => puts.length > 0);
  await client.keepAliveLease(1n);
  t.equal(node.connectionCount(), 1);

  client.put('a', LARGE).catch(ignore);
  for (const id of [1n, 2n]) {
    await client.keepAliveLease(id);
    t.notOk(isLastBehindPuts());
  }
  t.equal(node.connectionCount(), 2);
  await client.close();
  await until(() => node.connectionCount() === 0);
});

t.test('a renewal takes the first connection if a second cannot be opened', async (t) => {
  const closedPort = await unusedPort();
  const events: string[] = [];
  let dialCount = 0;
  const { client, isLastBehindPuts } = await startBurst(
    t,
    { onEvent: ({ kind }) => events.push(kind) },
    (address, port) => openTcp(address, dialCount++ === 0 ? port : closedPort),
  );
  await client.keepAliveLease(1n);
  t.ok(isLastBehindPuts());
  t.strictSame(events, ['connected'], 'the node does not count as failed');
});

for (const name of ['TooManyRequests', 'AuthFailed'] as const) {
  t.test(`or if its login fails with ${name}`, async (t) => {
    const { node, client, isLastBehindPuts } = await startBurst(t, { user: 'ann', password: 'a' });
    const { script } = node;
    node.script = (incoming) =>
      incoming.request.type === FrameType.Login
        ? incoming.reject(ErrorCode[name])
        : script(incoming);
    await Promise.all([1n, 2n].map((id) => client.keepAliveLease(id)));
    t.ok(isLastBehindPuts());
  });
}

t.test('a renewal is repeated if its second connection breaks', async (t) => {
  const { node, client } = await startBurst(t);
  const { script } = node;
  node.script = (incoming) => {
    node.script = script;
    incoming.hangUp();
  };
  t.equal((await client.keepAliveLease(1n)).ttlSeconds, 60);
});

t.test('a client at its limit of calls still renews', async (t) => {
  const { client } = await startBurst(t);
  for (let count = 1; count < CLIENT_CALLS_MAX; count += 1) client.put('a', '').catch(ignore);
  await t.rejects(client.put('a', ''), { code: ErrorCode.TooManyRequests });
  t.equal((await client.keepAliveLease(1n)).ttlSeconds, 60);
});

t.test("a gateway's renewal passes the writes that fill its connection", async (t) => {
  const { node, puts, isLastBehindPuts } = await startBusy();
  const gateway = new MemberClient({
    endpoint: node.endpoint,
    clock: createSystemClock(),
    random: createRandom(1),
  });
  t.teardown(() => gateway.close());
  t.teardown(() => node.close());
  for (let count = 0; count < CLIENT_INFLIGHT_MAX; count += 1) {
    gateway
      .requestLocal({ type: FrameType.Put, body: putOf('a', '') }, 60_000, ANONYMOUS)
      .catch(ignore);
  }
  await until(() => puts.length > 0);
  const renewal = { type: FrameType.LeaseKeepAlive, body: { id: 1n } } as const;
  t.equal(
    (await gateway.requestLocal(renewal, PATIENT.requestTimeoutMs, ANONYMOUS)).ttlSeconds,
    60,
  );
  t.ok(isLastBehindPuts(), 'it needs no second connection');
});
