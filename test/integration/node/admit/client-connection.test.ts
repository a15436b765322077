import t, { type Test } from 'tap';
import {
  CLIENT_STALL_MAX_MS,
  ErrorCode,
  FrameType,
  LoginMethod,
  PROTOCOL_VERSION,
  type Request,
  WATCHER_STALL_MAX_MS,
  WIRE_VERSION_MIN,
} from '../../../../include/rpc.ts';
import { serveClient } from '../../../../src/node/admit/client-connection.ts';
import { STATES } from '../../../../src/node/standing/member-state.ts';
import { WAITS } from '../../../../src/node/standing/waits.ts';
import { encodeCommand } from '../../../../src/rpc/codecs/command.ts';
import { decodeReply } from '../../../../src/rpc/codecs/reply.ts';
import { writeRequest } from '../../../../src/rpc/codecs/request.ts';
import { decodeWatchEvents } from '../../../../src/rpc/codecs/watch.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { watchOf } from '../../../support/kvstore/watch/watch-requests.ts';
import {
  addUser,
  clientOf,
  enableAuth,
  PASSWORD,
} from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { CLIENT_HELLO, RawClient } from '../../../support/rpc/raw-client.ts';
import { startServer } from '../../../support/rpc/test-server.ts';

const MIB = 1024 * 1024;

function put(key: string, value: Buffer) {
  return { type: FrameType.Put, body: putOf(key, '', { value }) } as const;
}

function watch(watchId: number, key: string): Request {
  return { type: FrameType.WatchCreate, body: { watchId, ...watchOf(key) } };
}

function ask(client: RawClient, id: number, request: Request): void {
  client.write((writer) => writeRequest(writer, id, request));
}

t.test('with auth enabled, a client is the user that its certificate names', async (t) => {
  const lone = await LoneMember.start(t);
  const root = await enableAuth(t, [lone.endpoint]);
  await addUser(root, 'ann', 'a');
  const guest = { isSecure: true, isPeer: false, isValidFor: () => false };
  const names = { hostnames: [], addresses: [], serialNumber: '1' };
  const { port } = await startServer(t, {
    onClient: (each) => {
      const certificate = { ...names, commonName: 'ann' };
      each.accepted = {
        ...guest,
        certificate,
        refusal: undefined,
      } as unknown as typeof each.accepted;
      serveClient(lone.member, each);
    },
  });
  const client = await RawClient.greet(port);
  ask(client, 1, put('a', Buffer.from('1')));
  await client.heard(2);
  t.equal(client.frames.at(-1)?.type, FrameType.Reply);
  ask(client, 2, put('b', Buffer.from('1')));
  await client.heard(3);
  t.equal(client.lastError?.code, ErrorCode.PermissionDenied);
});

t.test('a partial list of leases is marked', async (t) => {
  const lone = await LoneMember.start(t);
  const root = await enableAuth(t, [lone.endpoint]);
  await addUser(root, 'ann', 'a');
  await root.put('b', '', { lease: (await root.grantLease(600)).id });
  const user = { user: 'ann', password: PASSWORD, origin: '', wantsToken: false };
  const list = async (version: number) => {
    const port = Number(lone.endpoint.split(':')[1]);
    const client = await RawClient.greet(port, { ...CLIENT_HELLO, version });
    t.teardown(() => client.close());
    ask(client, 1, { type: FrameType.Login, body: { method: LoginMethod.Password, ...user } });
    await client.heard(2);
    ask(client, 2, { type: FrameType.LeaseList });
    await client.heard(3);
    const { body } = client.frames[2]!;
    const read = () => decodeReply(FrameType.LeaseList, body, 0, body.length).body.isPartial;
    return client.lastError?.code ?? read();
  };
  t.equal(await list(WIRE_VERSION_MIN), true);
});

t.test('a status has the flag of a skipped check', async (t) => {
  const lone = await LoneMember.start(t, { checksReconfiguration: false });
  const flag = async (version: number) => {
    const port = Number(lone.endpoint.split(':')[1]);
    const client = await RawClient.greet(port, { ...CLIENT_HELLO, version });
    t.teardown(() => client.close());
    ask(client, 1, { type: FrameType.Status });
    await client.heard(2);
    const { body } = client.frames[1]!;
    return decodeReply(FrameType.Status, body, 0, body.length).body.skipsReconfigurationCheck;
  };
  t.equal(await flag(WIRE_VERSION_MIN), true);
});

t.test('a client cannot send an internal command, even in a session', async (t) => {
  const lone = await LoneMember.start(t);
  const { port } = await startServer(t, { onClient: (each) => serveClient(lone.member, each) });
  const expire = { type: FrameType.Expire, body: { leases: [], sessions: [] } } as const;
  const data = encodeCommand(expire);
  const sessionHeader = Buffer.alloc(24);
  sessionHeader.writeBigUInt64BE(4n, 0);
  sessionHeader.writeBigUInt64BE(1n, 8);
  const bodies = [
    [FrameType.Expire, data.subarray(1)],
    [FrameType.Once, Buffer.concat([sessionHeader, data])],
  ] as const;
  for (const [type, body] of bodies) {
    const client = await RawClient.greet(port);
    client.write((writer) => {
      writer.begin(type, 7);
      writer.bytes(body);
      writer.end();
    });
    await client.closed;
    t.equal(client.lastError?.code, ErrorCode.FrameUnknown);
  }
});

/** Opens a watch whose client stops reading, and writes 24 MiB for it. */
async function stallWatcher(t: Test) {
  const lone = await LoneMember.start(t);
  const { port, clock, clients } = await startServer(t, {
    onClient: (each) => serveClient(lone.member, each),
  });
  const client = await RawClient.greet(port);
  ask(client, 1, watch(5, 'a'));
  await client.heard(2);
  client.socket.pause();
  for (let i = 0; i < 24; i += 1) await lone.write(put('a', Buffer.alloc(MIB, i)));
  return { client, clock, clients };
}

t.test('a briefly stalled watcher stays connected and misses no event', async (t) => {
  const { client, clock, clients } = await stallWatcher(t);
  const [connection] = clients;
  t.ok((connection?.queuedBytes ?? 0) > 0, 'output is queued');
  t.ok((connection?.queuedBytes ?? 0) < 6 * MIB, 'the rest waits on disk');
  clock.advance(2 * CLIENT_STALL_MAX_MS);
  t.equal(connection?.isClosed, false);

  client.socket.resume();
  await client.heard(26);
  const events = client.frames.slice(2).flatMap(({ type, body }) => {
    t.equal(type, FrameType.WatchEvents);
    return decodeWatchEvents(body, 0, body.length).events;
  });
  const values = events.map(({ kv }) => kv.value[0]);
  t.strictSame(values, [...Array(24).keys()]);
  await client.close();
});

t.test('a watcher that stalls for too long is disconnected', async (t) => {
  const { client, clock, clients } = await stallWatcher(t);
  clock.advance(2 * WATCHER_STALL_MAX_MS);
  t.equal(clients[0]?.isClosed, true);
  await client.close();
});

t.test('watches on a connection share one event frame and end when it closes', async (t) => {
  const lone = await LoneMember.start(t);
  const { port } = await startServer(t, { onClient: (each) => serveClient(lone.member, each) });
  const client = await RawClient.greet(port);
  for (let watchId = 1; watchId <= 1_000; watchId += 1) ask(client, watchId, watch(watchId, 'a'));
  await client.heard(1_001);
  await lone.write(put('a', Buffer.from('1')));
  await client.heard(2_001);
  const count = (wanted: number): number =>
    client.frames.filter(({ type }) => type === wanted).length;
  t.equal(count(FrameType.WatchEvents), 1, 'the event is sent once');
  t.equal(count(FrameType.WatchRepeat), 999, 'the other watches get a short reference to it');
  await client.close();
  await lone.write(put('a', Buffer.from('2')));
  t.equal(client.frames.length, 2_001);
});

t.test('all kinds of requests go through one connection', async (t) => {
  const lone = await LoneMember.start(t);
  const { port } = await startServer(t, { onClient: (each) => serveClient(lone.member, each) });
  const client = await RawClient.greet(port);
  const requests = [
    { type: FrameType.SessionOpen, body: { ttlSeconds: 60 } },
    { type: FrameType.LeaseGrant, body: { id: 7n, ttlSeconds: 60 } },
    { type: FrameType.LeaseKeepAlive, body: { id: 7n } },
    { type: FrameType.LeaseTimeToLive, body: { id: 7n, keys: true } },
    { type: FrameType.LeaseList },
    { type: FrameType.Txn, body: { compares: [], success: [], failure: [] } },
    { type: FrameType.WatchProgress },
    { type: FrameType.WatchCancel, body: { watchId: 9 } },
    { type: FrameType.Status },
    { type: FrameType.LeaseRevoke, body: { id: 7n } },
  ] as const satisfies readonly Request[];
  for (const [slot, request] of requests.entries()) {
    ask(client, slot + 1, request);
    await client.heard(slot + 2);
    const frame = client.frames.at(-1);
    t.equal(frame?.type, FrameType.Reply);
    t.equal(frame?.id, slot + 1);
    t.ok(decodeReply(request.type, frame?.body ?? Buffer.alloc(0), 0, frame?.body.length ?? 0));
  }
  await client.close();
});

t.test("a status has the member's state", async (t) => {
  const lone = await LoneMember.start(t);
  const stateFor = async (version: number) => {
    const port = Number(lone.endpoint.split(':')[1]);
    const client = await RawClient.greet(port, { ...CLIENT_HELLO, version });
    t.teardown(() => client.close());
    ask(client, 1, { type: FrameType.Status });
    await client.heard(2);
    const { body } = client.frames[1]!;
    return decodeReply(FrameType.Status, body, 0, body.length).body.state;
  };
  t.equal(await stateFor(PROTOCOL_VERSION), undefined);
  lone.member.cluster.standing.awaitIndex(1_000);
  t.match(await stateFor(PROTOCOL_VERSION), { name: 'catching-up', wait: 'catch-up' });
});

t.test('only root learns what a member waits for', async (t) => {
  const lone = await LoneMember.start(t);
  const root = await enableAuth(t, [lone.endpoint]);
  await addUser(root, 'ann', 'a');
  const ann = clientOf(t, [lone.endpoint], { user: 'ann', password: PASSWORD });
  await ann.status();
  lone.member.cluster.standing.awaitIndex(1_000);
  const name = 'catching-up';
  const { reason, remedy } = STATES[name];
  t.strictSame((await ann.status()).state, { name, others: [], reason, remedy });
  const wait = 'catch-up';
  t.strictSame((await root.status()).state, { name, others: [], ...WAITS[wait], wait });
});
