/** JSON gateway calls over WebSockets: framing, streams, limits and closing. */

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { MESSAGE_BYTES_MAX } from '../../../include/gateway.ts';
import { BODY_FACTOR_MAX } from '../../../src/gateway/http/json-call.ts';
import {
  WebSocketError,
  WebSocketOp,
  WebSocketReader,
  webSocketFrame,
} from '../../../src/gateway/http/web-socket-reader.ts';
import { startInProcess } from '../in-process.ts';
import { clientFrame } from './web-socket-client.ts';

/** What a reader says of bytes: pieces joined, messages ended by `|`. */
function read(chunks: readonly Buffer[]): string {
  let told = '';
  const reader = new WebSocketReader({
    onPiece: (piece) => {
      told += piece.toString();
    },
    onMessageEnd: () => {
      told += '|';
    },
    onControl: (op, payload) => {
      told += `<${op} ${payload}>`;
    },
  });
  // It unmasks in place: each reader has bytes of its own.
  for (const chunk of chunks) reader.push(Buffer.from(chunk));
  return told;
}

const { Text, Continuation, Ping, Close, Binary, Pong } = WebSocketOp;

t.test('frames parse the same wherever the input is split', async (t) => {
  const bytes = Buffer.concat([
    clientFrame(Text, 'one'),
    clientFrame(Text, ''),
    clientFrame(Text, 'two,', { isLast: false }),
    clientFrame(Ping, 'in between'),
    clientFrame(Continuation, 'three', { isLast: false }),
    clientFrame(Continuation, ''),
    clientFrame(Binary, 'x'.repeat(200)),
    clientFrame(Pong, ''),
    clientFrame(Close, ''),
  ]);
  const told = `one||two,<9 in between>three|${'x'.repeat(200)}|<10 ><8 >`;
  for (let cut = 0; cut <= bytes.length; cut += 1) {
    t.equal(read([bytes.subarray(0, cut), bytes.subarray(cut)]), told);
  }
  t.equal(read([...bytes].map((byte) => Buffer.from([byte]))), told);
  const large = clientFrame(Text, 'y'.repeat(70_000));
  t.equal(read([large]), `${'y'.repeat(70_000)}|`);
});

t.test('frames that violate RFC 6455 are rejected', async (t) => {
  const unmasked = webSocketFrame(Text, Buffer.from('a'));
  const reserved = clientFrame(Text, 'a');
  reserved[0] = reserved[0]! | 0x40;
  const endless = Buffer.concat([Buffer.from([0x81, 0xff]), Buffer.alloc(12, 0xff)]);
  const table: readonly [string, readonly Buffer[]][] = [
    ['a frame without a mask', [unmasked]],
    ['a reserved bit', [reserved]],
    ['an opcode that is none', [Buffer.from([0x83, 0x80])]],
    ['a control frame in pieces', [clientFrame(Ping, 'a', { isLast: false })]],
    ['a long control frame', [clientFrame(Ping, 'a'.repeat(126))]],
    ['a continuation of nothing', [clientFrame(Continuation, 'a')]],
    ['a message in a message', [clientFrame(Text, 'a', { isLast: false }), clientFrame(Text, 'b')]],
    ['a length beyond all numbers', [endless]],
  ];
  for (const [name, chunks] of table) t.throws(() => read(chunks), WebSocketError, name);
});

/** Opens a WebSocket as browsers do; tells its messages one by one. */
async function open(t: Test, port: number, path: string) {
  const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`);
  t.teardown(() => socket.close());
  const messages: string[] = [];
  let tell = (): void => {};
  socket.addEventListener('message', ({ data }) => {
    messages.push(String(data));
    tell();
  });
  const closed = new Promise<number>((resolve) => {
    socket.addEventListener('close', ({ code }) => resolve(code));
  });
  await new Promise((resolve) => socket.addEventListener('open', resolve));
  const next = async (): Promise<string> => {
    while (messages.length === 0) {
      await new Promise<void>((resolve) => {
        tell = resolve;
      });
    }
    return messages.shift()!;
  };
  return { next, closed, send: (request: object) => socket.send(JSON.stringify(request)) };
}

t.test('a watch works over a WebSocket', async (t) => {
  const { port, client } = await startInProcess(t);
  const { next, send } = await open(t, port, '/v3/watch');
  send({ create_request: { key: 'YQ==' } });
  t.match(JSON.parse(await next()), { result: { created: true } });
  await client.put('a', '1');
  t.match(JSON.parse(await next()), {
    result: { events: [{ kv: { key: 'YQ==', value: 'MQ==' } }] },
  });
  send({ cancel_request: { watch_id: 0 } });
  t.match(JSON.parse(await next()), { result: { canceled: true } });
});

t.test('a lease keep-alive works over a WebSocket', async (t) => {
  const { port, client } = await startInProcess(t);
  const { id } = await client.grantLease(60);
  const { next, send } = await open(t, port, '/v3/lease/keepalive');
  for (let renewal = 0; renewal < 2; renewal += 1) {
    send({ ID: String(id) });
    t.match(JSON.parse(await next()), { result: { ID: String(id), TTL: '60' } });
  }
});

t.test('a unary call closes the WebSocket after its response', async (t) => {
  const { port, client } = await startInProcess(t);
  await client.put('a', '1');
  const range = await open(t, port, '/v3/kv/range');
  range.send({ key: 'YQ==' });
  t.match(JSON.parse(await range.next()), { kvs: [{ value: 'MQ==' }] });
  t.equal(await range.closed, 1_000);
  const wrong = await open(t, port, '/v3/kv/range');
  wrong.send({});
  t.match(JSON.parse(await wrong.next()), { message: 'etcdserver: key is not provided' });
  t.equal(await wrong.closed, 1_000);
  const nothing = await open(t, port, '/v3/nothing');
  t.equal(await nothing.next(), '{"error":"Not Found","message":"Not Found","code":5}');
  t.equal(await nothing.closed, 1_000);
});

/** A connection on which frames are written by hand. */
async function openRaw(t: Test, port: number, lines: readonly string[] = []): Promise<Socket> {
  const socket = connect(port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  const all = ['GET /v3/watch HTTP/1.1', 'Host: a', 'Connection: Upgrade', 'Upgrade: websocket'];
  const key = 'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==';
  const given = lines.length > 0 ? lines : ['Sec-WebSocket-Version: 13', key];
  socket.write([...all, ...given, '', ''].join('\r\n'));
  return socket;
}

async function readAll(socket: Socket): Promise<string> {
  let text = '';
  for await (const chunk of socket) text += chunk.toString('latin1');
  return text;
}

t.test('the handshake follows RFC 6455, and an invalid one gets 400', async (t) => {
  const { port } = await startInProcess(t);
  const socket = await openRaw(t, port);
  socket.write(clientFrame(Close, ''));
  const text = await readAll(socket);
  t.match(text, /^HTTP\/1.1 101 Switching Protocols\r\n/);
  t.match(text, '\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n');
  for (const lines of [['Sec-WebSocket-Version: 13'], ['Sec-WebSocket-Key: x', 'a: b']]) {
    t.match(await readAll(await openRaw(t, port, lines)), /^HTTP\/1.1 400 .*Version: 13/s);
  }
});

t.test('an invalid frame closes the connection with 1002', async (t) => {
  const { port } = await startInProcess(t);
  const socket = await openRaw(t, port);
  socket.write(webSocketFrame(Text, Buffer.from('{}')));
  const closing = webSocketFrame(
    Close,
    Buffer.from('\x03\xeaa frame of a client is masked', 'latin1'),
  );
  t.ok((await readAll(socket)).endsWith(closing.toString('latin1')));
});

t.test('an unfinished message is rejected at the body size limit', async (t) => {
  const { port } = await startInProcess(t);
  const socket = await openRaw(t, port);
  await once(socket, 'data');
  const piece = clientFrame(Continuation, '['.repeat((BODY_FACTOR_MAX * MESSAGE_BYTES_MAX) / 8), {
    isLast: false,
  });
  socket.write(clientFrame(Text, '{"a":', { isLast: false }));
  for (let sent = 0; sent < 8; sent += 1) socket.write(piece);
  t.match(await readAll(socket), 'Request Entity Too Large');
});

t.test('a stopping gateway closes its WebSockets with 1001', async (t) => {
  const { port, stop } = await startInProcess(t);
  const { send, next, closed } = await open(t, port, '/v3/watch');
  send({ create_request: { key: 'YQ==' } });
  await next();
  await stop();
  t.equal(await closed, 1_001);
});
