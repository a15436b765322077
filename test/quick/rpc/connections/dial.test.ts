import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { CloseReason, ErrorCode, FrameType, type KvorumError } from '../../../../include/rpc.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { writeError, writeHello } from '../../../../src/rpc/codecs/connection.ts';
import type { Connection } from '../../../../src/rpc/connections/connection.ts';
import { dial } from '../../../../src/rpc/connections/dial.ts';
import { NODE_LIMITS } from '../../../../src/rpc/connections/limits.ts';
import { FlushQueue } from '../../../../src/rpc/frames/flush-queue.ts';
import { bytesOf } from '../../../../src/sim/faults/frames.ts';
import { listenOnLoopback } from '../../../support/free-ports.ts';
import { writeStatus } from '../../../support/rpc/frames.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { CLIENT_HELLO } from '../../../support/rpc/raw-client.ts';
import { startServer } from '../../../support/rpc/test-server.ts';

const TIMEOUT_MS = 1_000;

type Outcome =
  | { readonly connection: Connection }
  | { readonly reason: CloseReason; readonly error: KvorumError };

type Attempt = {
  readonly connection: Connection;
  readonly clock: ManualClock;
  readonly outcome: Promise<Outcome>;
};

function attempt(t: Test, port: number, address = '127.0.0.1'): Attempt {
  const clock = new ManualClock();
  let settle: (outcome: Outcome) => void = () => {};
  const outcome = new Promise<Outcome>((resolve) => {
    settle = resolve;
  });
  const connection = dial(
    {
      address,
      port,
      hello: CLIENT_HELLO,
      limits: NODE_LIMITS,
      timeoutMs: TIMEOUT_MS,
      clock,
      flushQueue: new FlushQueue(clock),
    },
    {
      onReady: (ready) => settle({ connection: ready }),
      onFailed: (reason, error) => settle({ reason, error }),
    },
  );
  t.teardown(() => connection.close());
  return { connection, clock, outcome };
}

/** Starts a listener that passes each connection to `onSocket`. */
async function listenRaw(t: Test, onSocket: (socket: Socket) => void): Promise<number> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => {});
    onSocket(socket);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(async () => {
    for (const socket of sockets) socket.destroy();
    server.close();
    await once(server, 'close');
  });
  const address = server.address();
  return address !== null && typeof address === 'object' ? address.port : 0;
}

t.test('a successful dial hands over the connection and cancels its timer', async (t) => {
  const server = await startServer(t, {
    onClient: (connection) => {
      connection.onFrame = (_connection, _type, id) => {
        connection.writer.begin(FrameType.Reply, id);
        connection.writer.end();
      };
    },
  });
  const { connection, clock, outcome } = attempt(t, server.port);
  t.strictSame(await outcome, { connection });
  t.match(connection.hello, { nodeId: 1, clusterId: 0n });
  t.equal(clock.alarmCount, 0);
  const replied = new Promise<number>((resolve) => {
    connection.onFrame = (_connection, _type, id) => resolve(id);
  });
  writeStatus(connection.writer, 77);
  t.equal(await replied, 77);
});

const badNodes: readonly (readonly [string, (socket: Socket) => void, CloseReason, ErrorCode])[] = [
  ['closes at once', (socket) => socket.end(), CloseReason.Unreachable, ErrorCode.Unreachable],
  [
    'resets at once',
    (socket) => socket.resetAndDestroy(),
    CloseReason.Unreachable,
    ErrorCode.Unreachable,
  ],
  [
    'speaks HTTP',
    (socket) => socket.write('HTTP/1.1 400 Bad Request\r\n\r\n'),
    CloseReason.Protocol,
    ErrorCode.HelloExpected,
  ],
  [
    'sends a frame before HELLO',
    (socket) => socket.write(bytesOf((writer) => writeStatus(writer, 1))),
    CloseReason.Protocol,
    ErrorCode.HelloExpected,
  ],
  [
    'responds without a node id',
    (socket) => socket.write(bytesOf((writer) => writeHello(writer, CLIENT_HELLO))),
    CloseReason.Protocol,
    ErrorCode.NodeMismatch,
  ],
  [
    'rejects the connection',
    (socket) =>
      socket.end(bytesOf((writer) => writeError(writer, 0, ErrorCode.TooManyConnections, 'full'))),
    CloseReason.Refused,
    ErrorCode.TooManyConnections,
  ],
];
for (const [name, onSocket, reason, code] of badNodes) {
  t.test(`dialing a node that ${name} fails with the reason`, async (t) => {
    const port = await listenRaw(t, onSocket);
    const { connection, clock, outcome } = attempt(t, port);
    const failed = await outcome;
    t.match(failed, { reason, error: { code } });
    t.equal(connection.isClosed, true);
    connection.close();
    t.equal(clock.alarmCount, 0);
  });
}

t.test('dialing a silent node fails at the timeout', async (t) => {
  const port = await listenRaw(t, () => {});
  const { clock, outcome, connection } = attempt(t, port);
  clock.advance(TIMEOUT_MS - 1);
  t.equal(connection.isClosed, false);
  clock.advance(1);
  t.match(await outcome, {
    reason: CloseReason.Unreachable,
    error: { code: ErrorCode.Unreachable },
  });
});

t.test('a closed port and an unknown host are reported as unreachable', async (t) => {
  const server = await startServer(t);
  await server.server.close();
  const refused = await attempt(t, server.port).outcome;
  t.match(refused, { reason: CloseReason.Unreachable, error: { code: ErrorCode.Unreachable } });
  const text = `127.0.0.1:${server.port}: connection refused: is a node running there?`;
  t.match(refused, { error: { message: text } });
  const unknown = await attempt(t, 1, 'no-such-host..invalid').outcome;
  t.match(unknown, { reason: CloseReason.Unreachable });
});

t.test('an aborted dial is reported and leaves no timer', async (t) => {
  const port = await listenRaw(t, () => {});
  const { connection, clock, outcome } = attempt(t, port);
  connection.close();
  t.match(await outcome, { reason: CloseReason.Local });
  t.equal(clock.alarmCount, 0);
});

for (const [name, onData] of Object.entries({
  'disconnects after a line of input': (socket, chunk) => chunk.includes('\r\n') && socket.end(),
  'disconnects at the HELLO': (socket) => socket.end(),
  'resets the connection at the HELLO': (socket) => socket.resetAndDestroy(),
})) {
  t.test(`the error names etcd if a server ${name}`, async (t) => {
    const server = createServer((socket) => {
      socket.on('error', () => undefined);
      socket.on('data', (chunk: Buffer) => onData(socket, chunk));
    });
    const port = await listenOnLoopback(t, server);
    const clock = createSystemClock();
    const options = { address: '127.0.0.1', port, hello: CLIENT_HELLO, limits: NODE_LIMITS, clock };
    const error = await new Promise((resolve) => {
      dial(
        { ...options, timeoutMs: 60_000, flushQueue: new FlushQueue(clock) },
        { onReady: resolve, onFailed: (_reason, cause) => resolve(cause) },
      );
    });
    t.match(error, { message: /if this is etcd, use etcdctl/ });
  });
}
