/** The HTTP/1.1 fast path serves simple requests and hands other connections to node:http. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { Outboxes } from '../../../../src/gateway/calls/outbox.ts';
import { type Exchange, respondWith } from '../../../../src/gateway/http/exchange.ts';
import { FastHttp1 } from '../../../../src/gateway/http/fast-http1.ts';
import { HEAD_BYTES_MAX, readHead } from '../../../../src/gateway/http/request-head.ts';
import { RequestTimeouts } from '../../../../src/gateway/http/request-timeouts.ts';
import { ResponseCache } from '../../../../src/gateway/http/response-cache.ts';
import { StateVersion } from '../../../../src/rpc/connections/state-version.ts';

/** Starts a server that echoes requests and records the sockets that it hands over. */
async function open(
  t: Test,
  onExchange: (exchange: Exchange) => void = tell,
  cache: ResponseCache | undefined = undefined,
) {
  const given: string[] = [];
  const clock = createSystemClock();
  const plain = new FastHttp1({
    ...{ clock, outboxes: new Outboxes(clock), onExchange, cache },
    timeouts: new RequestTimeouts(clock),
    target: '/mine',
    handOver: (socket, head) => {
      given.push(head.toString());
      socket.end('given away');
    },
  });
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (head) => plain.accept(socket, head));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  t.teardown(() => {
    socket.destroy();
    server.close();
  });
  return { given, plain, socket, until: reader(socket) };
}

/** Collects a socket's data, and returns a function that waits for a substring. */
function reader(socket: Socket): (part: string) => Promise<string> {
  let text = '';
  socket.setEncoding('utf8');
  socket.on('data', (chunk: string) => {
    text += chunk;
  });
  return async (part) => {
    while (!text.includes(part)) await once(socket, 'data');
    return text;
  };
}

/** Responds with the method, path, query and body. */
function tell(exchange: Exchange): void {
  let body = '';
  exchange.listener = {
    onBody: (chunk) => {
      body += chunk.toString();
    },
    onEnd: () => {
      const { method, path, search } = exchange;
      respondWith(exchange, 200, {}, `<${method} ${path} ${search} ${body} é>`);
    },
    onClosed: () => {},
    onDrain: () => {},
  };
}

t.test('pipelined and fragmented requests get their responses in order', async (t) => {
  const { socket, until, given } = await open(t);
  const requests =
    'PUT /mine?q HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nbody' +
    'GET /mine/2 HTTP/1.1\r\nhost:a\r\nconnection: keep-alive\r\n\r\n';
  socket.write(requests);
  const text = await until('<GET');
  t.match(text, /^HTTP\/1\.1 200 OK\r\n/);
  t.match(text, /content-length: 21\r\n.*<PUT \/mine q body é>HTTP/s);
  // Send the head in one piece and the body byte by byte.
  socket.write('PUT /mine/3 HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\n');
  for (const byte of 'slow') {
    await new Promise((resolve) => socket.write(byte, resolve));
  }
  await until('<PUT /mine/3  slow é>');
  t.strictSame(given, []);
});

t.test('an unusual request or another path hands the socket over', async (t) => {
  for (const request of [
    'GET /other HTTP/1.1\r\nHost: a\r\n\r\n',
    'GET /mine HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n\r\n',
    'GET /mine HTTP/1.1\r\nHost: a\r\n',
  ]) {
    const { socket, until, given } = await open(t);
    socket.write('GET /mine/1 HTTP/1.1\r\nHost: a\r\n\r\n');
    await until('/mine/1');
    socket.write(request);
    await until('given away');
    t.strictSame(given, [request]);
  }
});

t.test('a stream is sent in chunks and ends when the server stops', async (t) => {
  const { socket, until, plain } = await open(t, (exchange) => {
    exchange.respond(200, { 'x-index': '5' });
    exchange.write('');
    setImmediate(() => exchange.write('é\n'));
  });
  socket.write('GET /mine HTTP/1.1\r\nHost: a\r\n\r\n');
  await until('x-index: 5\r\n');
  t.match(await until('\n\r\n'), /transfer-encoding: chunked\r\n.*\r\n3\r\né\n\r\n$/s);
  plain.closeIdle();
  t.match(await until('0\r\n\r\n'), /3\r\né\n\r\n0\r\n\r\n$/);
  await once(socket, 'close');
});

t.test('an identical request gets the cached response until the state changes', async (t) => {
  const stateVersion = new StateVersion();
  let askedCount = 0;
  const answerAndKeep = (exchange: Exchange): void => {
    askedCount += 1;
    exchange.cacheResponse?.(stateVersion.current, () => {});
    respondWith(exchange, 200, {}, `<${askedCount} é>`);
  };
  const { socket, until } = await open(t, answerAndKeep, new ResponseCache(stateVersion));
  const get = 'GET /mine HTTP/1.1\r\nHost: a\r\n\r\n';
  socket.write(get.repeat(3));
  // A different header, a body or a state change bypasses the cached response.
  socket.write('GET /mine HTTP/1.1\r\nHost: b\r\n\r\n');
  const text = await until('<2 é>');
  t.match(text, /^(HTTP\/1\.1 200 OK\r\n[^<]*\r\ndate: [^<]*\r\n\r\n<1 é>){3}HTTP/);
  for (const count of [3, 4]) {
    socket.write('GET /mine HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n1');
    await until(`<${count} é>`);
  }
  stateVersion.increment();
  socket.write(get);
  await until('<5 é>');
  t.equal(askedCount, 5);
});

t.test('a response in pieces is cached too', async (t) => {
  const stateVersion = new StateVersion();
  let askedCount = 0;
  const answerAndKeep = (exchange: Exchange): void => {
    askedCount += 1;
    exchange.cacheResponse?.(stateVersion.current, () => {});
    respondWith(exchange, 200, {}, [Buffer.from('<é'), Buffer.from(`${exchange.path}>`)]);
  };
  const { socket, until } = await open(t, answerAndKeep, new ResponseCache(stateVersion));
  const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;
  socket.write(get('/mine').repeat(3) + get('/mine/2'));
  const text = await until('/mine/2>');
  t.match(text, /^(HTTP\/1\.1 200 OK\r\ncontent-length: 9\r\ndate: .*\r\n\r\n<é\/mine>){3}HTTP/);
  t.equal(askedCount, 2);
});

t.test('the listener is notified when the client disconnects', async (t) => {
  const closed = Promise.withResolvers<void>();
  const { socket } = await open(t, (exchange) => {
    exchange.listener = {
      onBody: () => {},
      onEnd: () => socket.destroy(),
      onClosed: () => closed.resolve(),
      onDrain: () => {},
    };
  });
  socket.write('GET /mine HTTP/1.1\r\nHost: a\r\n\r\n');
  await closed.promise;
  t.pass();
});

t.test('an ambiguous request head is not parsed', async (t) => {
  const plain = 'GET / HTTP/1.1\r\nHost: a';
  t.match(readHead(plain), { method: 'GET', target: '/', bodyBytes: 0 });
  const strange = [
    ...['Content-Length: 1\r\nContent-Length: 1', 'Content-Length: +1', 'Host: b', 'a : b'],
    ...['Transfer-Encoding: chunked', 'Connection: close', ' folded', 'a: b\nc: d', 'x'],
  ];
  for (const line of strange) t.equal(readHead(`${plain}\r\n${line}`), undefined, line);
  for (const head of [
    'GET / HTTP/1.1',
    'GET / HTTP/1.0\r\nHost: a',
    'GET  / HTTP/1.1\r\nHost: a',
  ]) {
    t.equal(readHead(head), undefined, head);
  }
  t.ok(HEAD_BYTES_MAX >= 16_384);
});

t.test('the first request target selects the fast path', async (t) => {
  const { plain } = await open(t);
  const wants = (head: string): boolean => plain.wants(Buffer.from(head));
  for (const method of ['GET', 'DELETE']) t.ok(wants(`${method} /mine/1 HTTP/1.1\r\n`), method);
  for (const head of ['GET /other /mine', 'POST /v3/kv/put HTTP/1.1', 'GET', 'GET /min']) {
    t.notOk(wants(head), head);
  }
});

t.test('only spaces and tabs are trimmed from a header value', async (t) => {
  const read = (line: string) => readHead(`PUT / HTTP/1.1\r\nHost: a\r\n${line}`);
  t.equal(read('X: a\xa0 \t')?.headers.at(-1), 'a\xa0');
  t.equal(read('Content-Length: 5\xa0'), undefined);
});

t.test(
  'a body in pieces follows its head, and the connection serves the next request',
  async (t) => {
    const { socket, until } = await open(t, (exchange) =>
      respondWith(exchange, 200, {}, [Buffer.from('é'), Buffer.from(exchange.path)]),
    );
    socket.write('GET /mine/1 HTTP/1.1\r\nhost: a\r\n\r\n');
    t.match(await until('/mine/1'), /^HTTP.*content-length: 9\r\n.*\r\n\r\né\/mine\/1$/s);
    socket.write('GET /mine/2 HTTP/1.1\r\nhost: a\r\n\r\n');
    t.match(await until('/mine/2'), /\/mine\/1HTTP.*é\/mine\/2$/s);
  },
);
