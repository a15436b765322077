/** HTTP/2 connections with Node's client, with fragmented input and with misbehaving clients. */

import { connect } from 'node:http2';
import t, { type Test } from 'tap';
import { createRandom } from '../../../../src/base/random.ts';
import { CLOSES_MAX } from '../../../../src/gateway/http2/close-queue.ts';
import {
  CONTROL_FRAMES_MAX,
  FRAME_BYTES_MAX,
  H2Error,
  H2Flag,
  H2Frame,
  H2Setting,
  HEADER_BLOCK_BYTES_MAX,
  RAPID_RESETS_MAX,
  STREAM_WINDOW_BYTES,
} from '../../../../src/gateway/http2/frames.ts';
import { type Header, writeHeaderBlock } from '../../../../src/gateway/http2/hpack.ts';
import {
  echo,
  frame,
  headersFrame,
  OPENING,
  RawClient,
  REQUEST,
  serve,
  u32,
} from '../../../support/gateway/http2/raw-http2.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { until } from '../../../support/wait.ts';

const NONE = Buffer.alloc(0);

async function open(t: Test): Promise<RawClient> {
  const { port } = await serve(t, echo);
  const client = new RawClient(port);
  t.teardown(() => client.socket.destroy());
  return client;
}

t.test('concurrent requests of all sizes from node:http2 are echoed', async (t) => {
  const { port } = await serve(t, echo);
  const client = connect(`http://127.0.0.1:${port}`);
  t.teardown(() => client.destroy());
  const random = createRandom(1);
  const sizes = [0, 1, 100, 16_383, 16_384, 16_385, 65_535, 65_536, 1_048_576, 3_000_000];
  await Promise.all(
    [...sizes, ...sizes, ...Array.from({ length: 100 }, () => random.below(50_000))].map(
      async (size) => {
        const body = Buffer.alloc(size, size % 251);
        const request = client.request({ ':method': 'POST', ':path': '/' });
        let trailer: unknown;
        request.on('trailers', (trailers) => {
          trailer = trailers['x-end'];
        });
        request.end(body);
        const parts: Buffer[] = [];
        for await (const part of request) parts.push(part);
        t.ok(Buffer.concat(parts).equals(body), `${size} bytes`);
        t.equal(trailer, '1');
      },
    ),
  );
});

t.test('a client may lower its header table size, at the start or later', async (t) => {
  const { port } = await serve(t, echo);
  for (const sizes of [[0], [4_096, 1_024, 1_024, 65_536, 0]]) {
    const client = connect(`http://127.0.0.1:${port}`);
    t.teardown(() => client.destroy());
    for (const headerTableSize of sizes) {
      await new Promise((resolve) => client.settings({ headerTableSize }, resolve));
      const request = client.request({ ':method': 'POST', ':path': '/' }).end('body');
      t.equal(String(await request.toArray()), 'body', `${headerTableSize} bytes`);
    }
  }
});

t.test('a request sent byte by byte is parsed', async (t) => {
  const client = await open(t);
  const block = writeHeaderBlock(REQUEST);
  const bytes = Buffer.concat([
    OPENING,
    frame(H2Frame.Headers, 0, 1, block.subarray(0, 3)),
    frame(H2Frame.Continuation, H2Flag.EndHeaders, 1, block.subarray(3)),
    frame(H2Frame.Data, H2Flag.Padded, 1, Buffer.from('\x03one\0\0\0')),
    frame(H2Frame.Priority, 0, 1, Buffer.alloc(5)),
    frame(0x77, 0, 1, Buffer.alloc(5)),
    frame(H2Frame.Data, H2Flag.EndStream, 1, Buffer.from('two')),
  ]);
  for (const byte of bytes) client.send(Buffer.from([byte]));
  await client.until(({ type, flags }) => type === H2Frame.Headers && (flags & 1) !== 0);
  const data = client.frames.filter(({ type }) => type === H2Frame.Data);
  t.equal(Buffer.concat(data.map(({ payload }) => payload)).toString(), 'onetwo');
});

t.test('response data waits until the flow-control window grows', async (t) => {
  const client = await open(t);
  const windows = frame(
    H2Frame.Settings,
    0,
    0,
    Buffer.from([0, H2Setting.InitialWindowSize, 0, 0, 0, 4]),
  );
  const body = (id: number): Buffer =>
    frame(H2Frame.Data, H2Flag.EndStream, id, Buffer.from('0123456789'));
  client.send(OPENING, windows, headersFrame(1, REQUEST, false), body(1));
  client.send(headersFrame(3, REQUEST, false), body(3));
  const received = (id: number): string =>
    client.frames
      .filter(({ type, streamId }) => type === H2Frame.Data && streamId === id)
      .map(({ payload }) => payload.toString())
      .join('');
  await client.until(() => received(1) === '0123' && received(3) === '0123');
  client.send(frame(H2Frame.WindowUpdate, 0, 3, u32(3)));
  await client.until(() => received(3) === '0123456');
  t.equal(received(1), '0123');
  // Lowering the initial window size shrinks the stream's window, and raising it grows it again.
  const resize = (bytes: number): Buffer =>
    frame(H2Frame.Settings, 0, 0, Buffer.from([0, H2Setting.InitialWindowSize, 0, 0, 0, bytes]));
  client.send(resize(0), resize(100));
  await client.until(
    ({ streamId, flags, type }) => streamId === 3 && type === H2Frame.Headers && (flags & 1) === 1,
  );
  await client.until(
    ({ streamId, flags, type }) => streamId === 1 && type === H2Frame.Headers && (flags & 1) === 1,
  );
  t.equal(received(1), '0123456789');
  t.equal(received(3), '0123456789');
});

/** Connection errors, with the GOAWAY code of each. */
const FATAL: readonly (readonly [name: string, code: number, bytes: Buffer])[] = [
  [
    'an oversized frame',
    H2Error.FrameSize,
    frame(H2Frame.Data, 0, 1, Buffer.alloc(FRAME_BYTES_MAX + 1)),
  ],
  ['DATA on stream 0', H2Error.Protocol, frame(H2Frame.Data, 0, 0, NONE)],
  ['DATA on an idle stream', H2Error.Protocol, frame(H2Frame.Data, 0, 1, NONE)],
  ['an even stream ID', H2Error.Protocol, headersFrame(2)],
  ['HEADERS on stream 0', H2Error.Protocol, headersFrame(0)],
  ['a stray CONTINUATION', H2Error.Protocol, frame(H2Frame.Continuation, 4, 1, NONE)],
  [
    'a frame within a header block',
    H2Error.Protocol,
    Buffer.concat([frame(H2Frame.Headers, 0, 1, NONE), frame(H2Frame.Ping, 0, 0, Buffer.alloc(8))]),
  ],
  [
    'a block that does not decode',
    H2Error.Compression,
    frame(H2Frame.Headers, 5, 1, Buffer.from([0x80])),
  ],
  [
    'padding beyond the frame',
    H2Error.Protocol,
    frame(H2Frame.Headers, 13, 1, Buffer.from([5, 0x82])),
  ],
  ['a push', H2Error.Protocol, frame(H2Frame.PushPromise, 4, 1, Buffer.alloc(4))],
  ['SETTINGS on a stream', H2Error.Protocol, frame(H2Frame.Settings, 0, 1, NONE)],
  ['truncated SETTINGS', H2Error.FrameSize, frame(H2Frame.Settings, 0, 0, Buffer.alloc(5))],
  [
    'a SETTINGS ACK with a payload',
    H2Error.FrameSize,
    frame(H2Frame.Settings, 1, 0, Buffer.alloc(6)),
  ],
  ['a window beyond its limit', H2Error.FlowControl, setting(H2Setting.InitialWindowSize, 2 ** 31)],
  ['a frame size that is too small', H2Error.Protocol, setting(H2Setting.MaxFrameSize, 16_383)],
  ['an invalid ENABLE_PUSH', H2Error.Protocol, setting(H2Setting.EnablePush, 2)],
  ['PING on a stream', H2Error.Protocol, frame(H2Frame.Ping, 0, 1, Buffer.alloc(8))],
  ['a truncated PING', H2Error.FrameSize, frame(H2Frame.Ping, 0, 0, Buffer.alloc(7))],
  ['a zero WINDOW_UPDATE', H2Error.Protocol, frame(H2Frame.WindowUpdate, 0, 0, u32(0))],
  [
    'an overflowing WINDOW_UPDATE',
    H2Error.FlowControl,
    frame(H2Frame.WindowUpdate, 0, 0, u32(2 ** 31 - 1)),
  ],
  ['RST_STREAM on an idle stream', H2Error.Protocol, frame(H2Frame.RstStream, 0, 1, u32(8))],
  ['a truncated RST_STREAM', H2Error.FrameSize, frame(H2Frame.RstStream, 0, 1, NONE)],
  ['a truncated PRIORITY', H2Error.FrameSize, frame(H2Frame.Priority, 0, 1, NONE)],
  [
    'headers in many frames',
    H2Error.EnhanceYourCalm,
    Buffer.concat([
      frame(H2Frame.Headers, 0, 1, NONE),
      ...Array.from({ length: 40 }, () => frame(H2Frame.Continuation, 0, 1, NONE)),
    ]),
  ],
  [
    'headers that are too long',
    H2Error.EnhanceYourCalm,
    Buffer.concat([
      frame(H2Frame.Headers, 0, 1, Buffer.alloc(FRAME_BYTES_MAX)),
      ...Array.from({ length: HEADER_BLOCK_BYTES_MAX / FRAME_BYTES_MAX }, () =>
        frame(H2Frame.Continuation, 0, 1, Buffer.alloc(FRAME_BYTES_MAX)),
      ),
    ]),
  ],
];

function setting(name: number, value: number): Buffer {
  return frame(H2Frame.Settings, 0, 0, Buffer.concat([Buffer.from([0, name]), u32(value)]));
}

for (const [name, code, bytes] of FATAL) {
  t.test(`the server sends GOAWAY with an error code for ${name}`, async (t) => {
    const client = await open(t);
    client.send(OPENING, bytes);
    const goAway = await client.until(({ type }) => type === H2Frame.GoAway);
    t.equal(goAway.payload.readUInt32BE(4), code);
    await client.closed();
  });
}

t.test('a wrong preface closes the connection', async (t) => {
  const client = await open(t);
  client.send(Buffer.from('GET / HTTP/1.1\r\nhost: x\r\n\r\n'));
  await client.until(({ type }) => type === H2Frame.GoAway);
  await client.closed();
});

/** Invalid headers that reset only their stream. */
const HEADERS_REFUSED: readonly (readonly [name: string, headers: readonly Header[]])[] = [
  ['no path', REQUEST.filter(([name]) => name !== ':path')],
  ['two paths', [...REQUEST, [':path', '/']]],
  ['an unknown pseudo-header', [...REQUEST, [':x', '/']]],
  ['a pseudo-header after a regular header', [['a', 'b'], ...REQUEST]],
  ['a name in upper case', [...REQUEST, ['A', 'b']]],
  ['an empty name', [...REQUEST, ['', 'b']]],
  ['a connection-specific header', [...REQUEST, ['connection', 'close']]],
  ['a te that is not trailers', [...REQUEST, ['te', 'gzip']]],
];
for (const [name, headers] of HEADERS_REFUSED) {
  t.test(`a request with ${name} is reset, and the next one is served`, async (t) => {
    const client = await open(t);
    client.send(OPENING, headersFrame(1, headers), headersFrame(3));
    const reset = await client.until(({ type }) => type === H2Frame.RstStream);
    t.equal(reset.streamId, 1);
    t.equal(reset.payload.readUInt32BE(0), H2Error.Protocol);
    await client.until(({ type, streamId }) => type === H2Frame.Headers && streamId === 3);
  });
}

t.test('a zero or overflowing WINDOW_UPDATE resets its stream', async (t) => {
  const { port } = await serve(t, () => undefined);
  const client = new RawClient(port);
  t.teardown(() => client.socket.destroy());
  client.send(OPENING, headersFrame(1, REQUEST, false), headersFrame(3, REQUEST, false));
  client.send(frame(H2Frame.WindowUpdate, 0, 3, u32(0)));
  const none = await client.until(({ type }) => type === H2Frame.RstStream);
  t.equal(none.streamId, 3);
  t.equal(none.payload.readUInt32BE(0), H2Error.Protocol);
  client.send(frame(H2Frame.WindowUpdate, 0, 1, u32(2 ** 31 - 1)));
  const tooFar = await client.until(
    ({ type, streamId }) => type === H2Frame.RstStream && streamId === 1,
  );
  t.equal(tooFar.payload.readUInt32BE(0), H2Error.FlowControl);
});

t.test('the receive window is replenished as data arrives', async (t) => {
  const client = await open(t);
  client.send(OPENING, headersFrame(1, REQUEST, false));
  const part = frame(H2Frame.Data, 0, 1, Buffer.alloc(FRAME_BYTES_MAX));
  for (let sent = 0; sent < STREAM_WINDOW_BYTES; sent += FRAME_BYTES_MAX) client.send(part);
  await client.until(({ type, streamId }) => type === H2Frame.WindowUpdate && streamId === 1);
  t.notOk(client.frames.some(({ type }) => type === H2Frame.RstStream));
});

t.test('a flood of resets or control frames closes the connection', async (t) => {
  const floods: readonly (readonly [name: string, parts: Buffer[]])[] = [
    [
      'resets',
      Array.from({ length: 2 * RAPID_RESETS_MAX + 2 }, (_, at) =>
        Buffer.concat([
          headersFrame(2 * at + 1, REQUEST, false),
          frame(H2Frame.RstStream, 0, 2 * at + 1, u32(8)),
        ]),
      ),
    ],
    ['settings', Array(2 * CONTROL_FRAMES_MAX + 2).fill(frame(H2Frame.Settings, 0, 0, NONE))],
    [
      'priorities',
      Array(2 * CONTROL_FRAMES_MAX + 2).fill(frame(H2Frame.Priority, 0, 1, Buffer.alloc(5))),
    ],
    [
      'empty data',
      [
        headersFrame(1, REQUEST, false),
        ...Array(2 * CONTROL_FRAMES_MAX + 2).fill(frame(H2Frame.Data, 0, 1, NONE)),
      ],
    ],
  ];
  for (const [name, parts] of floods) {
    // The clock is stopped, so the flood has the same rate on a slow machine.
    const client = new RawClient((await serve(t, echo, {}, new ManualClock())).port);
    t.teardown(() => client.socket.destroy());
    client.send(OPENING, ...parts);
    const goAway = await client.until(({ type }) => type === H2Frame.GoAway);
    t.equal(goAway.payload.readUInt32BE(4), H2Error.EnhanceYourCalm, name);
    await client.closed();
  }
});

t.test('frequent pings close the connection with too_many_pings', async (t) => {
  const client = await open(t);
  const ping = frame(H2Frame.Ping, 0, 0, Buffer.from('12345678'));
  client.send(OPENING, ping, ping, ping);
  await client.until(({ type, flags }) => type === H2Frame.Ping && flags === H2Flag.Ack);
  t.notOk(client.isClosed);
  client.send(ping, ping);
  const goAway = await client.until(({ type }) => type === H2Frame.GoAway);
  t.equal(goAway.payload.subarray(8).toString(), 'too_many_pings');
});

t.test('the ping interval and the stream limit are configurable', async (t) => {
  const { port } = await serve(t, () => {}, { pingMinMs: 0, streamsMax: 2 });
  const client = new RawClient(port);
  t.teardown(() => client.socket.destroy());
  const ping = frame(H2Frame.Ping, 0, 0, Buffer.from('12345678'));
  client.send(OPENING, headersFrame(1), ping, ping, ping, ping, ping, ping);
  const settings = await client.until(({ type }) => type === H2Frame.Settings);
  t.ok(settings.payload.includes(Buffer.from([0, H2Setting.MaxConcurrentStreams, ...u32(2)])));
  client.send(headersFrame(3), headersFrame(5));
  const reset = await client.until(({ type }) => type === H2Frame.RstStream);
  t.strictSame([reset.streamId, reset.payload.readUInt32BE(0)], [5, H2Error.RefusedStream]);
  t.notOk(client.isClosed);
});

t.test('a broken connection notifies and releases all its streams', async (t) => {
  let closedCount = 0;
  const { port, connections } = await serve(t, (stream) => {
    stream.listener = {
      onData: () => undefined,
      onEnd: () => undefined,
      onClosed: () => {
        closedCount += 1;
      },
      onDrain: () => undefined,
    };
  });
  const client = new RawClient(port);
  client.send(OPENING, ...Array.from({ length: 100 }, (_, at) => headersFrame(2 * at + 1)));
  client.send(frame(H2Frame.RstStream, 0, 1, u32(8)));
  await until(() => closedCount >= 1);
  const [connection] = connections;
  t.equal(connection?.streamCount, 99);
  client.socket.resetAndDestroy();
  await until(() => connections.size <= 0);
  t.equal(closedCount, 100);
  t.equal(connection?.streamCount, 0);
});

t.test('clients that leave together are closed a few per iteration', async (t) => {
  const clientCount = 4 * CLOSES_MAX;
  let [openCount, closedCount] = [0, 0];
  const { port, connections } = await serve(t, (stream) => {
    openCount += 1;
    const onClosed = () => (closedCount += 1);
    stream.listener = { onData: () => {}, onEnd: () => {}, onClosed, onDrain: () => {} };
  });
  const clients = Array.from({ length: clientCount }, () => new RawClient(port));
  for (const client of clients.slice(clientCount / 2)) client.send(OPENING, headersFrame(1));
  await until(() => openCount >= clientCount / 2 && connections.size >= clientCount);
  for (const { socket } of clients) socket.end();
  let largestStep = 0;
  for (let left = connections.size; left > 0; left = connections.size) {
    await new Promise(setImmediate);
    largestStep = Math.max(largestStep, left - connections.size);
  }
  t.ok(largestStep <= CLOSES_MAX, `${largestStep} closed in one iteration`);
  t.equal(closedCount, openCount, 'their open streams end');
  await Promise.all(clients.map((client) => client.closed()));
});

t.test('a client that pauses reading gets all the data when it resumes', async (t) => {
  const body = Buffer.alloc(8 * 1024 * 1024);
  let waitingBytes = 0;
  const { port } = await serve(t, (stream) => {
    stream.respond(writeHeaderBlock([[':status', '200']]));
    stream.write(body);
    stream.end();
    waitingBytes += stream.queuedBytes;
  });
  const client = new RawClient(port);
  t.teardown(() => client.socket.destroy());
  client.send(OPENING, setting(H2Setting.InitialWindowSize, 2 ** 30));
  client.send(frame(H2Frame.WindowUpdate, 0, 0, u32(2 ** 30)));
  client.socket.pause();
  client.send(headersFrame(1), headersFrame(3));
  await until(() => waitingBytes !== 0);
  client.socket.resume();
  await client.until(
    ({ type, streamId, flags }) => type === H2Frame.Data && streamId === 1 && flags === 1,
  );
  await client.until(
    ({ type, streamId, flags }) => type === H2Frame.Data && streamId === 3 && flags === 1,
  );
  const bytes = client.frames
    .filter(({ type, streamId }) => type === H2Frame.Data && streamId === 3)
    .reduce((sum, { payload }) => sum + payload.length, 0);
  t.equal(bytes, body.length);
});

t.test('a draining connection finishes open streams and refuses new ones', async (t) => {
  let answer = (): void => {};
  const { port, connections } = await serve(t, (stream) => {
    answer = () => echo(stream);
    stream.listener = undefined;
  });
  const client = new RawClient(port);
  client.send(OPENING, headersFrame(1, REQUEST, false));
  await until(() => connections.size !== 0 && [...connections][0]?.streamCount === 1);
  for (const connection of connections) connection.shutdown();
  await client.until(({ type }) => type === H2Frame.GoAway);
  answer();
  client.send(headersFrame(3), frame(H2Frame.Data, H2Flag.EndStream, 1, Buffer.from('x')));
  await client.until(({ type, streamId }) => type === H2Frame.RstStream && streamId === 3);
  await client.until(
    ({ type, streamId, flags }) => type === H2Frame.Headers && streamId === 1 && flags === 5,
  );
  await client.closed();
});

t.test(
  'a response that the socket cannot take counts as unread, and keeps no request out',
  async (t) => {
    const response = Buffer.alloc(64 * 1024 * 1024);
    const ids: number[] = [];
    const { port, outboxes } = await serve(t, (stream) => {
      if (ids.push(stream.id) === 1) stream.write(response);
    });
    const client = new RawClient(port);
    t.teardown(() => client.socket.destroy());
    client.socket.pause();
    const widen = (id: number) => frame(H2Frame.WindowUpdate, 0, id, u32(response.length));
    const setting = Buffer.concat([
      Buffer.of(0, H2Setting.InitialWindowSize),
      u32(response.length),
    ]);
    client.send(OPENING, frame(H2Frame.Settings, 0, 0, setting), widen(0), headersFrame(1));
    t.ok((await until(() => outboxes.usedBytes)) > response.length / 2);
    client.send(headersFrame(3));
    t.equal(await until(() => ids[1]), 3);
  },
);
