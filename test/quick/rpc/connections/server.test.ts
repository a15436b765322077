import { once } from 'node:events';
import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { CoreMessageType, MessageType, NO_NODE } from '../../../../include/node.ts';
import {
  CloseReason,
  ConnectionRole,
  ErrorCode,
  FrameType,
  HELLO_LENGTH_MAX,
  HELLO_TIMEOUT_MS,
  type Hello,
  KvorumError,
  PEER_SILENCE_MAX_MS,
  UNKNOWN_PEER_CONNECTIONS_MAX,
} from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import {
  decodeHello,
  writeHello,
  writePing,
  writePong,
} from '../../../../src/rpc/codecs/connection.ts';
import { decodeMessage, writeMessage } from '../../../../src/rpc/codecs/raft.ts';
import { CONNECTION_TICK_MS } from '../../../../src/rpc/connections/limits.ts';
import { REJECTIONS_LOG_MS } from '../../../../src/rpc/connections/rejection-log.ts';
import { listen } from '../../../../src/rpc/connections/server.ts';
import { FlushQueue } from '../../../../src/rpc/frames/flush-queue.ts';
import { bytesOf } from '../../../../src/sim/faults/frames.ts';
import { writeStatus } from '../../../support/rpc/frames.ts';
import { drawMessage } from '../../../support/rpc/generate.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { CLIENT_HELLO, RawClient } from '../../../support/rpc/raw-client.ts';
import { CLUSTER_ID, startServer } from '../../../support/rpc/test-server.ts';
import { until } from '../../../support/wait.ts';

const PEER_HELLO: Hello = {
  ...CLIENT_HELLO,
  role: ConnectionRole.Peer,
  clusterId: CLUSTER_ID,
  nodeId: 2,
  targetId: 1,
};

function helloIn(client: RawClient): Hello {
  const { body } = client.frames[0]!;
  return decodeHello(body, 0, body.length);
}

t.test(
  'the HELLO response has the node id, and the cluster id only if the client sent it',
  async (t) => {
    const { port, clients } = await startServer(t);
    const knows = await RawClient.greet(port, { ...CLIENT_HELLO, clusterId: CLUSTER_ID });
    t.equal(helloIn(knows).clusterId, CLUSTER_ID);
    await knows.close();
    clients.length = 0;
    const client = await RawClient.greet(port);
    const [frame] = client.frames;
    t.equal(frame?.type, FrameType.Hello);
    t.strictSame(helloIn(client), { ...CLIENT_HELLO, nodeId: 1 });
    t.equal(clients.length, 1);
    t.strictSame(clients[0]?.hello, CLIENT_HELLO);
    await client.close();
  },
);

const http = Buffer.from('GET / HTTP/1.1\r\nHost: example.org\r\n\r\n');
const goodHello = bytesOf((writer) => writeHello(writer, CLIENT_HELLO));
const wrongMagic = Buffer.from(goodHello);
wrongMagic[10] = 0;
const wrongVersion = Buffer.from(goodHello);
wrongVersion[15] = 0;
const withFlags = Buffer.from(goodHello);
withFlags[5] = 1;
const tooLong = Buffer.alloc(4);
tooLong.writeUInt32BE(HELLO_LENGTH_MAX + 1);
const helloOf = (hello: Hello): Buffer => bytesOf((writer) => writeHello(writer, hello));

const badOpenings: readonly (readonly [string, Buffer, ErrorCode])[] = [
  ['speaks HTTP', http, ErrorCode.FrameTooLong],
  ['sends zeros', Buffer.alloc(64), ErrorCode.FrameTooShort],
  ['announces a HELLO above its limit', tooLong, ErrorCode.FrameTooLong],
  ['sends a request before HELLO', bytesOf((w) => writeStatus(w, 1)), ErrorCode.HelloExpected],
  ['sends a PING before HELLO', bytesOf((w) => writePing(w, 1)), ErrorCode.HelloExpected],
  ['sends HELLO without the magic', wrongMagic, ErrorCode.HelloExpected],
  ['sends HELLO with an unsupported version', wrongVersion, ErrorCode.VersionMismatch],
  ['sets a flag that does not exist', withFlags, ErrorCode.FrameMalformed],
  ['names another cluster', helloOf({ ...CLIENT_HELLO, clusterId: 3n }), ErrorCode.ClusterMismatch],
  ['names another node', helloOf({ ...CLIENT_HELLO, targetId: 2 }), ErrorCode.NodeMismatch],
  ['comes from a removed member', helloOf({ ...PEER_HELLO, nodeId: 7 }), ErrorCode.MemberRemoved],
];
for (const [name, bytes, code] of badOpenings) {
  t.test(`only a connection that ${name} is closed, with the reason`, async (t) => {
    const { port, clock, lines, clients } = await startServer(t);
    const beside = await RawClient.greet(port);
    const badClient = await RawClient.connect(port);
    badClient.socket.write(bytes);
    await badClient.closed;
    t.equal(badClient.lastError?.code, code);
    t.equal(badClient.frames.length, 1);
    await until(() => lines.length > 0);
    t.match(lines, [{ event: 'connection refused', fields: { count: 1 } }]);

    clients[0]!.onFrame = (connection, _type, id) => {
      connection.writer.begin(FrameType.Reply, id);
      connection.writer.end();
    };
    beside.write((writer) => writeStatus(writer, 5));
    await beside.heard(2);
    t.equal(beside.frames[1]?.id, 5);
    await beside.close();
    t.equal(clock.alarmCount, 1, 'only the ticker is left');
  });
}

t.test('a connection without HELLO is closed at the timeout, not before', async (t) => {
  const { port, clock, server } = await startServer(t);
  const silent = await RawClient.connect(port);
  await until(() => server.connectionCount !== 0);
  clock.advance(HELLO_TIMEOUT_MS - 1);
  await new Promise(setImmediate);
  t.equal(silent.frames.length, 0);
  clock.advance(1);
  await silent.closed;
  t.equal(silent.lastError?.code, ErrorCode.HelloExpected);
});

t.test('an idle client stays connected after its HELLO', async (t) => {
  const { port, clock, clients } = await startServer(t);
  const idle = await RawClient.greet(port);
  clock.advance(10 * 60_000);
  t.equal(clients[0]?.isClosed, false);
  await idle.close();
});

t.test('a client above the limit is rejected until another one leaves', async (t) => {
  const connectionsMax = { inAll: 2, perAddress: 9 };
  const { port, server, lines } = await startServer(t, { connectionsMax });
  const first = await RawClient.greet(port);
  const second = await RawClient.greet(port);
  const third = await RawClient.greet(port);
  await third.closed;
  t.equal(third.lastError?.code, ErrorCode.TooManyConnections);
  await until(() => lines.length > 0);
  t.match(lines[0]?.fields, { cause: 'TooManyConnections' });
  await first.close();
  await until(() => server.connectionCount <= 1);
  const fourth = await RawClient.greet(port);
  await Promise.all([second.close(), fourth.close()]);
});

t.test('the per-address limit applies even below the total limit', async (t) => {
  const connectionsMax = { inAll: 9, perAddress: 2 };
  const { port } = await startServer(t, { connectionsMax });
  const taken = [await RawClient.greet(port), await RawClient.greet(port)];
  const third = await RawClient.greet(port);
  await third.closed;
  t.equal(third.lastError?.code, ErrorCode.TooManyConnections);
  t.match(third.lastError?.message, '2 connections from');
  await Promise.all(taken.map((client) => client.close()));
});

t.test('a peer is accepted when the client limit is reached', async (t) => {
  const connectionsMax = { inAll: 1, perAddress: 1 };
  const { port, peers } = await startServer(t, { connectionsMax });
  const client = await RawClient.greet(port);
  const peer = await RawClient.greet(port, PEER_HELLO);
  await until(() => peers.length === 1);
  await Promise.all([client.close(), peer.close()]);
});

t.test('rejections are logged once per cause and period, with their count', async (t) => {
  const { port, clock, lines, server } = await startServer(t);
  const refuse = async (): Promise<void> => {
    const badClient = await RawClient.connect(port);
    badClient.socket.write(http);
    await badClient.closed;
    await until(() => server.connectionCount <= 0);
  };
  for (let count = 0; count < 4; count += 1) await refuse();
  await until(() => lines.length > 0);
  t.equal(lines.length, 1);
  clock.advance(REJECTIONS_LOG_MS);
  await refuse();
  await until(() => lines.length > 1);
  t.match(lines[1]?.fields, { cause: 'FrameTooLong', count: 4 });
});

t.test('messages of a peer arrive in order', async (t) => {
  const { port, peers, messages } = await startServer(t);
  const peer = await RawClient.greet(port, PEER_HELLO);
  t.strictSame(peers, [2]);
  const random = createRandom(1);
  const types = Object.values(CoreMessageType).filter((type) => type !== MessageType.Snapshot);
  const sent = types.map((type) => ({ ...drawMessage(random, type), from: 2, to: 1 }));
  peer.write((writer) => {
    for (const message of sent) writeMessage(writer, message);
  });
  await until(() => messages.length === sent.length);
  t.strictSame(messages, sent);
  await peer.close();
});

t.test('a message can be sent over the connection that the peer opened', async (t) => {
  const { port, server } = await startServer(t);
  const peer = await RawClient.greet(port, PEER_HELLO);
  const answer = { ...drawMessage(createRandom(1), MessageType.AppendReply), from: 1, to: 2 };
  server.sendOnInboundLink(answer);
  server.sendOnInboundLink({ ...answer, to: 3 }); // Dropped: node 3 is not connected.
  await peer.heard(2);
  const { type, body } = peer.frames[1]!;
  t.strictSame(decodeMessage(type, body, 0, body.length), answer);
  await peer.close();
});

t.test('only the removed peer is disconnected, with MemberRemoved', async (t) => {
  const removed = new Set<number>();
  const { port, server, losses } = await startServer(t, {
    wasRemoved: (id) => removed.has(id),
  });
  const stays = await RawClient.greet(port, PEER_HELLO);
  const goes = await RawClient.greet(port, { ...PEER_HELLO, nodeId: 3 });
  removed.add(3);
  server.dropRemoved();
  await goes.closed;
  t.equal(goes.lastError?.code, ErrorCode.MemberRemoved);
  await until(() => losses.length > 0);
  t.match(losses, [{ nodeId: 3 }]);
  await until(() => server.connectionCount <= 1);
  t.equal(stays.socket.closed, false);
  await stays.close();
});

const impostors = [
  ['as another member', { from: 3, to: 1 }],
  ['to another member', { from: 2, to: 3 }],
] as const;
for (const [name, ends] of impostors) {
  t.test(`a peer that sends a message ${name} is disconnected`, async (t) => {
    const { port, messages, losses } = await startServer(t);
    const peer = await RawClient.greet(port, PEER_HELLO);
    const message = { ...drawMessage(createRandom(2), MessageType.Vote), ...ends };
    peer.write((writer) => writeMessage(writer, message));
    await peer.closed;
    t.equal(peer.lastError?.code, ErrorCode.FrameMalformed);
    await until(() => losses.length > 0);
    t.match(losses, [{ nodeId: 2, reason: CloseReason.Protocol }]);
    t.equal(messages.length, 0);
  });
}

t.test('a peer that closes or resets its connection is reported as lost', async (t) => {
  const { port, losses } = await startServer(t);
  const polite = await RawClient.greet(port, PEER_HELLO);
  polite.socket.end();
  await until(() => losses.length === 1);
  t.match(losses[0], { nodeId: 2, reason: CloseReason.Remote });
  const killed = await RawClient.greet(port, { ...PEER_HELLO, nodeId: 3 });
  killed.socket.resetAndDestroy();
  await until(() => losses.length === 2);
  t.match(losses[1], { nodeId: 3, reason: CloseReason.Lost, error: KvorumError });
});

for (const role of [ConnectionRole.Peer, ConnectionRole.Snapshot]) {
  t.test(`a duplicate peer connection is rejected (role ${role})`, async (t) => {
    const { port, losses, peers, server } = await startServer(t);
    const hello = { ...PEER_HELLO, role };
    const older = await RawClient.greet(port, hello);
    const claim = await RawClient.greet(port, hello);
    await claim.closed;
    t.equal(claim.lastError?.code, ErrorCode.AlreadyConnected);
    await older.heard(2);
    t.equal(older.frames[1]?.type, FrameType.Ping, 'the older connection is pinged');
    older.write((writer) => writePong(writer, 0, 0));
    t.strictSame(losses, []);
    await older.close();
    await until(() => server.connectionCount <= 0);
    const newer = await RawClient.greet(port, hello);
    t.equal(newer.lastError, undefined, 'accepted once the older connection has closed');
    if (role === ConnectionRole.Peer) {
      await until(() => peers.length === 2);
      t.equal(losses.length, 1);
    }
    await newer.close();
  });
}

t.test('a PONG from a peer is not delivered as a message', async (t) => {
  const { port, messages } = await startServer(t);
  const peer = await RawClient.greet(port, PEER_HELLO);
  peer.write((writer) => writePong(writer, 0, 0));
  const message = { ...drawMessage(createRandom(3), MessageType.Vote), from: 2, to: 1 };
  peer.write((writer) => writeMessage(writer, message));
  await until(() => messages.length > 0);
  t.strictSame(messages, [message]);
  await peer.close();
});

t.test('non-member peers are limited, and do not lock out members', async (t) => {
  const { port } = await startServer(t);
  const newcomers = await Promise.all(
    Array.from({ length: UNKNOWN_PEER_CONNECTIONS_MAX }, (_, slot) => {
      const role = slot % 2 === 0 ? ConnectionRole.Peer : ConnectionRole.Snapshot;
      return RawClient.greet(port, { ...PEER_HELLO, role, nodeId: 100 + slot });
    }),
  );
  const further = await RawClient.greet(port, { ...PEER_HELLO, nodeId: 99 });
  await further.closed;
  t.equal(further.lastError?.code, ErrorCode.TooManyConnections);
  const member = await RawClient.greet(port, PEER_HELLO);
  t.equal(member.lastError, undefined);
  await Promise.all([member, ...newcomers].map((client) => client.close()));
});

t.test('a silent peer is disconnected at the limit, but an active one is not', async (t) => {
  const { port, clock, losses } = await startServer(t);
  const silent = await RawClient.greet(port, PEER_HELLO);
  const talking = await RawClient.greet(port, { ...PEER_HELLO, nodeId: 3 });
  const ticks = PEER_SILENCE_MAX_MS / CONNECTION_TICK_MS;
  for (let tick = 0; tick < ticks; tick += 1) {
    t.equal(losses.length, 0, `tick ${tick}`);
    talking.write((writer) => writePing(writer, tick));
    await talking.heard(2 + tick);
    clock.advance(CONNECTION_TICK_MS);
  }
  // The first tick only clears the activity of the HELLO.
  clock.advance(CONNECTION_TICK_MS);
  await until(() => losses.length > 0);
  t.match(losses, [{ nodeId: 2, reason: CloseReason.Silence }]);
  await silent.closed;
  await talking.close();
});

t.test('closing the server sends Stopped to every connection', async (t) => {
  const { port, server, losses } = await startServer(t);
  const client = await RawClient.greet(port);
  const peer = await RawClient.greet(port, PEER_HELLO);
  const closed = server.close();
  await Promise.all([client.closed, peer.closed, closed]);
  t.equal(client.lastError?.code, ErrorCode.Stopped);
  t.equal(peer.lastError?.code, ErrorCode.Stopped);
  t.match(losses, [{ reason: CloseReason.Local }]);
  t.equal(server.connectionCount, 0);
});

const wrongPlaces = [
  ['a busy port', '127.0.0.1', undefined, 'in use'],
  [
    'an address of another machine',
    '192.0.2.1',
    0,
    /no such address on this machine.*NAT.*--bind$/,
  ],
  // The resolver rejects an empty label without asking a DNS server.
  ['a host that does not exist', 'no-such-host..invalid', 0, 'name'],
] as const;
for (const [name, address, port, text] of wrongPlaces) {
  t.test(`listening on ${name} fails with the address and the reason`, async (t) => {
    const busy = await startServer(t);
    const attempt = listen({
      address,
      port: port ?? busy.port,
      clusterId: CLUSTER_ID,
      nodeId: NO_NODE,
      clock: new ManualClock(),
      flushQueue: new FlushQueue(new ManualClock()),
      log: NO_LOG,
      isMember: () => true,
      wasRemoved: () => true,
      onClient: () => {},
      onPeer: () => {},
      onMessage: () => {},
      onReport: () => {},
      onPeerLost: () => {},
      onSnapshot: () => {},
    });
    const error = await attempt.catch((cause: unknown) => cause);
    t.match(error, { code: ErrorCode.BadEndpoint });
    t.match((error as Error).message, text);
    t.match((error as Error).message, `cannot listen on ${address}:`);
    t.ok((error as Error).cause instanceof Error);
  });
}

t.test('connections that send random bytes are closed without a crash', async (t) => {
  const { port, server } = await startServer(t);
  const random = createRandom(9);
  for (let round = 0; round < 30; round += 1) {
    const badClient = await RawClient.connect(port);
    const noise = Buffer.alloc(1 + random.below(10_000));
    for (let offset = 0; offset < noise.length; offset += 1) noise[offset] = random.below(256);
    if (random.below(2) === 0) goodHello.copy(noise);
    const cut = random.below(noise.length);
    badClient.socket.write(noise.subarray(0, cut));
    badClient.socket.end(noise.subarray(cut));
    if (!badClient.socket.destroyed) await once(badClient.socket, 'close');
  }
  await until(() => server.connectionCount <= 0);
});
