/** HTTP/1 requests that do not arrive in time are closed; streams and long polls are not. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { type Clock, createSystemClock } from '../../../../src/base/clock.ts';
import { Outboxes } from '../../../../src/gateway/calls/outbox.ts';
import { type Exchange, respondWith } from '../../../../src/gateway/http/exchange.ts';
import { FastHttp1 } from '../../../../src/gateway/http/fast-http1.ts';
import { Http1Server } from '../../../../src/gateway/http/http1.ts';
import {
  BODY_MS,
  BODY_SILENCE_MS,
  HEADERS_MS,
  IDLE_MS,
  POLL_MS,
  RequestTimeouts,
} from '../../../../src/gateway/http/request-timeouts.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { until } from '../../../support/wait.ts';

const DAY_MS = 86_400_000;

function post(path: string, bodyBytes: number): string {
  return `POST ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${bodyBytes}\r\n\r\n`;
}

/** Answers when the body has arrived; `/early` answers before that, and `/wait` never does. */
function serve(exchange: Exchange): void {
  const answer = (): void => respondWith(exchange, 200, {}, 'done');
  const ignore = (): void => {};
  if (exchange.path.endsWith('/early')) answer();
  else if (!exchange.path.endsWith('/wait')) {
    exchange.listener = { onBody: ignore, onEnd: answer, onClosed: ignore, onDrain: ignore };
  }
}

/** Opens a connection to both servers: `/plain` is served without node:http. */
async function open(t: Test) {
  const clock = new ManualClock();
  const outboxes = new Outboxes(clock);
  const timeouts = new RequestTimeouts(clock);
  const http1 = new Http1Server(outboxes, timeouts, serve);
  const plain = new FastHttp1({
    ...{ clock, outboxes, timeouts, target: '/plain', onExchange: serve },
    handOver: (socket, head) => http1.accept(socket, head),
  });
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  client.on('error', () => undefined).setNoDelay(true);
  const [socket] = (await once(server, 'connection')) as [Socket];
  socket.once('data', (head: Buffer) => plain.accept(socket, head));
  t.teardown(() => {
    client.destroy();
    socket.destroy();
    server.close();
  });
  /** Resolves when the server has processed the text. */
  const send = async (text: string): Promise<void> => {
    client.write(text);
    await until(() => socket.bytesRead >= client.bytesWritten || socket.destroyed);
    await nextTurn();
  };
  /** Returns the time until the server closes, give or take the first poll. */
  const closedAfterMs = async (trickle = ''): Promise<number> => {
    let elapsedMs = -POLL_MS;
    for (; !socket.destroyed && elapsedMs < 2 * BODY_MS; elapsedMs += POLL_MS) {
      await send(trickle);
      clock.advance(POLL_MS);
    }
    return socket.destroyed ? elapsedMs : Number.POSITIVE_INFINITY;
  };
  return { clock, http1, client, socket, send, closedAfterMs };
}

for (const path of ['/plain', '/other']) {
  for (const [name, text, trickle, expectedMs] of [
    ['headers that stop', `GET ${path} HTTP/1.1\r\nHost: a`, '', HEADERS_MS],
    ['headers that trickle', `GET ${path} HTTP/1.1\r\nHost: a`, 'a', HEADERS_MS],
    ['a body that stops', `${post(path, 999)}a`, '', BODY_SILENCE_MS],
    ['a body that trickles', post(path, 999), 'a', BODY_MS],
    ['a body that trickles after its response', post(`${path}/early`, 999), 'a', BODY_MS],
  ] as const) {
    t.test(`${path}: the server times out ${name}`, async (t) => {
      const { send, closedAfterMs } = await open(t);
      await send(text);
      t.equal(await closedAfterMs(trickle), expectedMs);
    });
  }

  t.test(`${path}: a long poll is not timed out`, async (t) => {
    const { send, closedAfterMs } = await open(t);
    await send(`${post(`${path}/wait`, 1)}aGET ${path}`);
    t.equal(await closedAfterMs(), Number.POSITIVE_INFINITY);
  });

  t.test(`${path}: the timeout restarts with each request`, async (t) => {
    const { clock, socket, send } = await open(t);
    await send(post(path, 1));
    for (let count = 0; count < 10; count += 1) {
      clock.advance(BODY_SILENCE_MS);
      await send(`a${post(path, 1)}`);
    }
    t.notOk(socket.destroyed);
  });
}

t.test('the headers of a later request are timed out too', async (t) => {
  const { client, send, closedAfterMs } = await open(t);
  await Promise.all([once(client, 'data'), send(`${post('/other', 0)}GET / HTTP/1.1\r\nHost: a`)]);
  t.equal(await closedAfterMs('a'), IDLE_MS + HEADERS_MS);
});

t.test('a stopping server closes an idle connection, and polling ends', async (t) => {
  const { clock, http1, client, socket, send } = await open(t);
  await Promise.all([once(client, 'data'), send(post('/other', 0))]);
  http1.closeIdle();
  t.ok(socket.destroyed);
  await once(socket, 'close');
  clock.advance(POLL_MS);
  t.equal(clock.alarmCount, 0);
});

t.test('a watch with an open body and a WebSocket outlive a half-sent put', async (t) => {
  // Only the poll runs on manual time: the gateway's link to its node must not time out.
  const manual = new ManualClock();
  const system = createSystemClock();
  const every: Clock['every'] = (ms, run) => (ms === POLL_MS ? manual : system).every(ms, run);
  const { port, client } = await startInProcess(t, { clock: { ...system, every } });
  const request = (text: string) => {
    const socket = connect(port, '127.0.0.1').on('error', () => undefined);
    t.teardown(() => void socket.destroy());
    let received = '';
    socket.on('data', (chunk) => {
      received += chunk.toString();
    });
    socket.write(text);
    const heard = async (part: string) => {
      await until(() => received.includes(part) || socket.closed);
      t.match(received, part);
    };
    return { socket, heard };
  };
  // The interim response shows that the server has the headers.
  const begin = (path: string): string =>
    post(path, 999).replace('\r\n\r\n', '\r\nExpect: 100-continue\r\n\r\n');
  const create = '{"create_request":{"key":"aw=="}}';
  const put = request(`${begin('/v3/kv/put')}{"key":`);
  const watch = request(`${begin('/v3/watch')}${create}`);
  const later = request(begin('/v3/watch'));
  const webSocket = request(
    'GET /v3/watch HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n' +
      'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n',
  );
  await Promise.all([put.heard('100 Continue'), later.heard('100 Continue')]);
  await Promise.all([watch.heard('"created"'), webSocket.heard('101')]);

  manual.advance(DAY_MS);
  await once(put.socket, 'close');
  later.socket.write(create);
  await later.heard('"created"');
  // A text frame with a mask of zeros.
  webSocket.socket.write(Buffer.from([0x81, 0x80 + create.length, 0, 0, 0, 0]));
  webSocket.socket.write(create);
  await webSocket.heard('"created"');
  await client.put('k', 'v');
  await watch.heard('"events"');
});
