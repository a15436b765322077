import { createServer } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { LIMITS, type Limits } from '../../../../include/limits.ts';
import { MessageType } from '../../../../include/node.ts';
import {
  CloseReason,
  ERRORS,
  ErrorCode,
  PEER_ARRIVAL_MAX_MS,
  PEER_QUEUED_BYTES_MAX,
  PEER_SILENCE_MAX_MS,
  RECONNECT_MAX_MS,
  RECONNECT_MIN_MS,
} from '../../../../include/rpc.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { writeHello } from '../../../../src/rpc/codecs/connection.ts';
import { CONNECTION_TICK_MS } from '../../../../src/rpc/connections/limits.ts';
import { PeerLink, type PeerLinkOptions } from '../../../../src/rpc/connections/peer-link.ts';
import { FlushQueue } from '../../../../src/rpc/frames/flush-queue.ts';
import { freePorts, listenOnLoopback } from '../../../support/free-ports.ts';
import { drawMessage } from '../../../support/rpc/generate.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { RawClient } from '../../../support/rpc/raw-client.ts';
import {
  CLUSTER_ID,
  createTestLog,
  type LogLine,
  startServer,
  type TestServer,
} from '../../../support/rpc/test-server.ts';
import { until } from '../../../support/wait.ts';

type TestLink = {
  readonly link: PeerLink;
  readonly clock: ManualClock;
  /** 'online', or the reason for going offline. */
  readonly transitions: ('online' | CloseReason)[];
  readonly lines: LogLine[];
};

/** Creates a link from node 2 to node 1. */
function createLink(t: Test, port: number, options: Partial<PeerLinkOptions> = {}): TestLink {
  const clock = new ManualClock();
  const transitions: ('online' | CloseReason)[] = [];
  const lines: LogLine[] = [];
  const link = new PeerLink({
    clusterId: CLUSTER_ID,
    selfId: 2,
    peerId: 1,
    address: '127.0.0.1',
    port,
    clock,
    random: createRandom(1),
    flushQueue: new FlushQueue(clock),
    log: createTestLog(lines),
    onMessage: () => {},
    onOnline: () => {
      transitions.push('online');
    },
    onOffline: (_peerId, reason) => {
      transitions.push(reason);
    },
    ...options,
  });
  t.teardown(() => link.close());
  return { link, clock, transitions, lines };
}

/** Resolves in the iteration in which a link goes online, before its first PING is answered. */
const untilOnline = (link: PeerLink) => until(() => link.isOnline, { pause: () => nextTurn() });

/** Creates a link and brings it online, with a round trip of 3 ms. */
async function openLink(t: Test, port: number): Promise<TestLink> {
  const made = createLink(t, port);
  const { link, clock } = made;
  link.start();
  await untilOnline(link);
  clock.advance(3);
  await until(() => link.roundTripMicros !== 0);
  return made;
}

const vote = { ...drawMessage(createRandom(1), MessageType.Vote), from: 2, to: 1 };

t.test('a link goes online, and its messages arrive in order', async (t) => {
  const server = await startServer(t);
  const { link, transitions } = createLink(t, server.port);
  t.equal(link.send(vote), false, 'dropped before it is online');
  t.equal(link.droppedCount, 1);
  link.start();
  await untilOnline(link);
  t.strictSame(transitions, ['online']);
  t.strictSame(server.peers, [2]);
  for (let context = 0; context < 100; context += 1) t.ok(link.send({ ...vote, context }));
  await until(() => server.messages.length === 100);
  t.strictSame(
    server.messages.map(({ context }) => context),
    Array.from({ length: 100 }, (_, slot) => slot),
  );
});

t.test('the round trip is measured on the clock of the sender', async (t) => {
  const server = await startServer(t);
  const { link, clock } = await openLink(t, server.port);
  t.equal(link.roundTripMicros, 3_000);
  clock.advance(CONNECTION_TICK_MS - 3);
  clock.advance(11);
  await until(() => link.roundTripMicros !== 3_000);
  t.equal(link.roundTripMicros, 11_000);
});

t.test('a busy link delays its PING until the next message, one tick at most', async (t) => {
  const server = await startServer(t);
  const { link, clock } = await openLink(t, server.port);

  link.send(vote);
  clock.advance(CONNECTION_TICK_MS - 3);
  clock.advance(5);
  link.send(vote);
  clock.advance(7);
  await until(() => link.roundTripMicros !== 3_000);
  t.equal(link.roundTripMicros, 7_000, 'the PING is sent with the message');

  clock.advance(CONNECTION_TICK_MS);
  clock.advance(CONNECTION_TICK_MS - 12);
  clock.advance(2);
  await until(() => link.roundTripMicros !== 7_000);
  t.equal(link.roundTripMicros, 2_000, 'no message came');
});

t.test(
  'an absent peer is redialed with exponential backoff, and causes one warning when overdue',
  async (t) => {
    const [port = 0] = await freePorts(1);
    const { link, clock, lines, transitions } = createLink(t, port);
    link.start();
    await until(() => lines.length === 1);
    t.match(lines, [{ level: 'info', event: 'peer not there yet', fields: { peer: 1 } }]);
    t.match(lines[0]?.fields?.reason, 'connection refused');
    let pauseMs = RECONNECT_MIN_MS;
    for (let attempt = 0; attempt < 9; attempt += 1) {
      // During a dial, its timeout is the only one-shot timer.
      await until(() => clock.nextOnceMs - clock.nowMs() < PEER_SILENCE_MAX_MS);
      const waitMs = clock.nextOnceMs - clock.nowMs();
      t.ok(waitMs >= pauseMs / 2 && waitMs <= pauseMs + 1, `${waitMs} of ${pauseMs} ms`);
      clock.advance(waitMs);
      pauseMs = Math.min(pauseMs * 2, RECONNECT_MAX_MS);
    }
    t.equal(lines.length, 1);
    clock.advance(PEER_ARRIVAL_MAX_MS);
    await until(() => lines.length > 1);
    t.match(lines[1], { level: 'warn', event: 'peer cannot be reached', fields: { peer: 1 } });
    for (let attempt = 0; attempt < 3; attempt += 1) {
      await until(() => clock.nextOnceMs - clock.nowMs() < PEER_SILENCE_MAX_MS);
      clock.advance(clock.nextOnceMs - clock.nowMs());
    }
    t.equal(lines.length, 2);
    t.strictSame(transitions, [], 'it was never online');
  },
);

t.test('a lost peer is reported once, and reconnected when it returns', async (t) => {
  const server = await startServer(t);
  const { link, clock, transitions, lines } = createLink(t, server.port);
  link.start();
  await untilOnline(link);
  const closed = server.server.close();
  await until(() => transitions.length === 2);
  t.strictSame(transitions, ['online', CloseReason.Refused]);
  t.equal(link.isOnline, false);
  t.equal(link.send(vote), false);
  server.clock.advance(10_000);
  await closed;

  const again = await startServer(t, { port: server.port });
  while (!link.isOnline) {
    clock.advance(RECONNECT_MIN_MS);
    await nextTurn();
  }
  t.equal(transitions.length, 3);
  t.strictSame(
    lines.map(({ level, event }) => `${level} ${event}`),
    ['info peer online', 'warn peer offline', 'info peer online'],
    'the loss is logged once',
  );
  t.ok(link.send(vote));
  await until(() => again.messages.length === 1);
});

t.test('wake() dials a long-absent peer immediately', async (t) => {
  const [port = 0] = await freePorts(1);
  const { link, clock, lines } = createLink(t, port);
  link.start();
  await until(() => lines.length === 1);
  for (let round = 0; round < 30; round += 1) {
    clock.advance(RECONNECT_MAX_MS);
    await nextTurn();
  }
  await startServer(t, { port });
  link.wake();
  await untilOnline(link);
  t.pass('without any time passing');
});

t.test('wake() replaces a hanging dial, but not a fresh one', async (t) => {
  let accepted = 0;
  const hanging = createServer((socket) => {
    accepted += 1;
    socket.on('error', () => {});
    t.teardown(() => socket.destroy());
  });
  const port = await listenOnLoopback(t, hanging);
  const { link, clock } = createLink(t, port);
  link.start();
  await until(() => accepted >= 1);
  link.wake();
  for (let turns = 0; turns < 20; turns += 1) await nextTurn();
  t.equal(accepted, 1, 'a fresh attempt is left alone');
  clock.advance(RECONNECT_MIN_MS);
  link.wake();
  await until(() => accepted >= 2);
  t.equal(clock.alarmCount, 2, 'the ticker and the timeout of the new attempt');
});

t.test('wake() pings the peer of a link that is online', async (t) => {
  const server = await startServer(t);
  const { link, clock } = createLink(t, server.port);
  link.start();
  await untilOnline(link);
  clock.advance(1);
  await until(() => link.roundTripMicros !== 0);
  link.wake();
  clock.advance(2);
  await until(() => link.roundTripMicros !== 1_000);
  t.equal(link.roundTripMicros, 2_000);
});

t.test('a link skips its backoff when its restarted peer dials in', async (t) => {
  const clock = createSystemClock();
  const links: PeerLink[] = [];
  const first = await startServer(t, { onPeer: () => links[0]!.wake() });
  const [port = 0] = await freePorts(1);
  // This jitter makes the backoff outlast the test.
  const random = { ...createRandom(1), below: () => 3_600_000 };
  const there = createLink(t, port, { clock, random, selfId: 1, peerId: 2 });
  links.push(there.link);
  there.link.start();
  await until(() => there.lines.length === 1);

  await startServer(t, { port, nodeId: 2 });
  const back = createLink(t, first.port, { clock });
  back.link.start();
  await Promise.all([until(() => back.link.isOnline), until(() => there.link.isOnline)]);
  t.ok(there.link.isOnline);
});

/** Starts a peer that sends HELLO and then stays silent. */
async function startMute(t: Test): Promise<{ port: number; clients: RawClient[] }> {
  const clients: RawClient[] = [];
  const server = createServer((socket) => {
    const client = new RawClient(socket);
    clients.push(client);
    client.write((writer) =>
      writeHello(writer, { version: 14, role: 1, clusterId: CLUSTER_ID, nodeId: 1, targetId: 2 }),
    );
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await new Promise((resolve) => server.close(resolve));
  });
  const address = server.address();
  return { port: address !== null && typeof address === 'object' ? address.port : 0, clients };
}

t.test('a peer that ignores PINGs is disconnected at the silence limit', async (t) => {
  const { port } = await startMute(t);
  const { link, clock, transitions } = createLink(t, port);
  link.start();
  await untilOnline(link);
  // The first tick only clears the activity of the HELLO.
  clock.advance(PEER_SILENCE_MAX_MS);
  t.strictSame(transitions, ['online']);
  clock.advance(CONNECTION_TICK_MS);
  t.strictSame(transitions, ['online', CloseReason.Silence]);
});

t.test('peerReadMs and peerWriteMs set when a peer is disconnected', async (t) => {
  const { port, clients } = await startMute(t);
  const cutAfter = async (limits: Partial<Limits>, isFilled: boolean): Promise<number> => {
    const { link, clock, transitions } = createLink(t, port, {
      limits: { ...LIMITS, ...limits },
    });
    link.start();
    await untilOnline(link);
    clients.at(-1)?.socket.pause();
    const data = Buffer.alloc(8 * 1024 * 1024);
    const entries = [{ index: 1, term: 1, type: 1 as const, data }];
    const append = { ...vote, type: MessageType.Append, term: 1, index: 0, logTerm: 0, entries };
    if (isFilled) link.send(append);
    await nextTurn();
    let ticks = 0;
    for (; transitions.length < 2; ticks += 1) {
      clock.advance(CONNECTION_TICK_MS);
      await nextTurn();
    }
    return ticks;
  };
  t.equal(await cutAfter({ peerReadMs: 20 * CONNECTION_TICK_MS }, false), 21);
  t.equal(await cutAfter({ peerReadMs: 3 * CONNECTION_TICK_MS }, false), 4);
  const reading = { peerReadMs: 1_000 * CONNECTION_TICK_MS };
  const ticks = await cutAfter({ ...reading, peerWriteMs: 5 * CONNECTION_TICK_MS }, true);
  t.ok(ticks < 100, `${ticks} ticks`);
});

t.test('a peer that does not read is disconnected at the queue limit', async (t) => {
  const { port, clients } = await startMute(t);
  const { link, transitions } = createLink(t, port);
  link.start();
  await untilOnline(link);
  clients[0]?.socket.pause();
  const data = Buffer.alloc(1024 * 1024);
  const entries = [{ index: 1, term: 1, type: 1 as const, data }];
  const append = { ...vote, type: MessageType.Append, term: 1, index: 0, logTerm: 0, entries };
  let queuedBytes = 0;
  let sent = 0;
  while (link.send(append)) {
    sent += 1;
    queuedBytes = Math.max(queuedBytes, link.queuedBytes);
    await nextTurn();
  }
  t.ok(sent >= 63, `${sent} MiB were accepted`);
  t.ok(queuedBytes <= PEER_QUEUED_BYTES_MAX);
  t.strictSame(transitions, ['online', CloseReason.SlowReader]);
  t.equal(link.queuedBytes, 0);
});

const refusals: readonly (readonly [string, Partial<PeerLinkOptions>, ErrorCode])[] = [
  ['of another cluster', { clusterId: 5n }, ErrorCode.ClusterMismatch],
  ['with another node id', { peerId: 3 }, ErrorCode.NodeMismatch],
  ['that has removed this member', { selfId: 9 }, ErrorCode.MemberRemoved],
];
for (const [name, options, code] of refusals) {
  t.test(`a peer ${name} never goes online, and the log says why`, async (t) => {
    const server: TestServer = await startServer(t);
    const { link, lines, transitions } = createLink(t, server.port, options);
    link.start();
    await until(() => lines.length > 0);
    t.match(lines, [{ event: 'peer cannot be reached' }]);
    await until(() => server.lines.length > 0);
    t.match(server.lines[0]?.fields?.reason, lines[0]?.fields?.reason as string);
    t.strictSame(transitions, []);
    t.equal(server.lines[0]?.fields?.cause, ERRORS.get(code)?.name);
  });
}

t.test('a closed link calls no callbacks and stops dialing', async (t) => {
  const server = await startServer(t);
  const { link, clock, transitions } = createLink(t, server.port);
  link.start();
  await untilOnline(link);
  link.close();
  link.wake();
  t.equal(link.send(vote), false);
  await until(() => server.losses.length === 1);
  t.strictSame(transitions, ['online']);
  t.equal(clock.alarmCount, 0);
});

t.test('a link that is closed while dialing leaves no timer', async (t) => {
  const server = await startServer(t);
  const { link, clock } = createLink(t, server.port);
  link.start();
  link.close();
  for (let turns = 0; turns < 20; turns += 1) await nextTurn();
  t.equal(clock.alarmCount, 0);
  t.equal(link.isOnline, false);
});
