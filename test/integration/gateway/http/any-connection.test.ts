/**
 * Whatever one connection sends, the gateway keeps serving the others. Each case combines a method,
 * a path, an upgrade, a body, `Expect`, trailers and an early close. The gateway runs in this
 * thread, so an exception that would end its thread fails the test.
 *
 * CASES=n sets the number of cases of each kind, and SEED=n repeats a run.
 */

import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import t from 'tap';
import { createRandom, generateSeed, type Random } from '../../../../src/base/random.ts';
import { H2Flag, H2Frame } from '../../../../src/gateway/http2/frames.ts';
import { clientFrame, WebSocketOp } from '../../../support/gateway/http/web-socket-client.ts';
import { frame, headersFrame, OPENING, u32 } from '../../../support/gateway/http2/raw-http2.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { createPeerAuthority } from '../../../support/tls/issued-peers.ts';
import { until } from '../../../support/wait.ts';

const CASES = Number(process.env.CASES ?? 400);
const SEED = Number(process.env.SEED ?? generateSeed());
const HOST = '127.0.0.1';

/** Connections that run at once. */
const WAVE = 20;

/** Milliseconds for which a connection may wait for a response. Some requests get none. */
const LISTEN_MS = 30;

const METHODS = [
  'GET',
  'GET',
  'GET',
  'POST',
  'POST',
  'PUT',
  'HEAD',
  'DELETE',
  'OPTIONS',
  'CONNECT',
];
const PATHS = [
  ...['/v3/kv/range', '/v3/kv/put', '/v3/watch', '/v3/lease/keepalive', '/v3/none'],
  ...['/ui/', '/ui/ping', '/ui/live', '/health', '/metrics', '/etcdserverpb.KV/Range'],
  ...['/v2/keys/a', '/v2/keys/a?wait=true', '/v2/keys/a?wait=true&stream=true', '*', '//%'],
];
const BODIES = ['', '{"key":"YQ=="}', '{"create_request":{"key":"YQ=="}}', 'value=1', '\0\0\0\0\0'];
const TYPES = ['application/json', 'application/grpc', 'application/x-www-form-urlencoded'];
const WEB_SOCKET = [
  ...['connection: upgrade', 'upgrade: websocket', 'sec-websocket-version: 13'],
  'sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==',
];
const UPGRADES = [[], [], WEB_SOCKET, WEB_SOCKET, ['connection: upgrade', 'upgrade: h2c']];
const EXTRAS = [[], [], ['expect: 100-continue'], ['expect: other'], ['connection: close']];

t.setTimeout(600_000);

function pick<Value>(random: Random, values: readonly Value[]): Value {
  return values[random.below(values.length)]!;
}

function pickBody(random: Random): string {
  return pick(random, BODIES).padEnd(pick(random, [0, 0, 0, 70_000]));
}

/** Returns the parts of up to three pipelined requests. */
function http1Parts(random: Random): Buffer[] {
  return Array.from({ length: 1 + random.below(3) }).flatMap(() => {
    const body = pickBody(random);
    const chunks = body === '' ? '' : `${body.length.toString(16)}\r\n${body}\r\n`;
    const [framing, sent] = pick(random, [
      [[], ''],
      [[], clientFrame(WebSocketOp.Text, body.slice(0, 100))],
      [[`content-length: ${body.length}`], body],
      [[`content-length: ${body.length + 1}`], body],
      [['transfer-encoding: chunked'], `${chunks}0\r\n\r\n`],
      [['transfer-encoding: chunked', 'trailer: a'], `${chunks}0\r\na: 1\r\n\r\n`],
    ]);
    const version = pick(random, ['1.1', '1.1', '1.1', '1.0']);
    const lines = [`${pick(random, METHODS)} ${pick(random, PATHS)} HTTP/${version}`];
    lines.push(`host: ${HOST}`, `content-type: ${pick(random, TYPES)}`, ...framing);
    lines.push(...pick(random, UPGRADES), ...pick(random, EXTRAS));
    return [Buffer.from(`${lines.join('\r\n')}\r\n\r\n`), Buffer.from(sent)];
  });
}

/** Returns the frames of up to three streams. */
function http2Parts(random: Random): Buffer[] {
  const streams = [1, 3, 5].slice(random.below(3)).flatMap((id) => {
    const extras = [...pick(random, [[], [], ...UPGRADES]), ...pick(random, EXTRAS)];
    const headers = [
      ...[`:method: ${pick(random, METHODS)}`, ':scheme: http', `:path: ${pick(random, PATHS)}`],
      ...[`:authority: ${HOST}`, ...pick(random, [[], [], [], [':protocol: websocket']])],
      ...[`content-type: ${pick(random, TYPES)}`, ...extras],
    ].map((line) => line.split(': '));
    const body = Buffer.from(pickBody(random).slice(0, 16_000));
    const steps = [
      frame(H2Frame.Data, 0, id, body),
      frame(H2Frame.Data, H2Flag.EndStream, id, body),
      headersFrame(id, [['a', '1']], true),
      frame(H2Frame.RstStream, 0, id, u32(8)),
    ];
    const rest = Array.from({ length: random.below(4) }, () => pick(random, steps));
    return [headersFrame(id, headers, random.below(4) === 0), ...rest];
  });
  return [OPENING, ...streams];
}

async function open(port: number, isSecure: boolean) {
  const socket = connect({ port, host: HOST, noDelay: true }).on('error', () => {});
  const stream = isSecure ? connectTls({ socket, rejectUnauthorized: false }) : socket;
  await once(stream, isSecure ? 'secureConnect' : 'connect');
  return { socket, stream: stream.on('error', () => {}) };
}

/** Sends the parts at once or one by one, perhaps not all, and closes in one of three ways. */
async function play(port: number, isSecure: boolean, parts: Buffer[], random: Random) {
  const { socket, stream } = await open(port, isSecure);
  if (random.below(4) > 0) stream.resume();
  const whole = Buffer.concat(parts);
  const cut = [whole.subarray(0, random.below(whole.length))];
  for (const part of pick(random, [parts, parts, [whole], cut])) {
    stream.write(part);
    await nextIteration();
  }
  const listen = () => new Promise((resolve) => setTimeout(resolve, random.below(LISTEN_MS)));
  if (random.below(4) > 0) await listen();
  const how = pick(random, ['end', 'destroy', 'reset']);
  // TLS owns the raw socket, so it is only closed. With unread data, that sends a reset too.
  if (how === 'reset' && !isSecure && !socket.destroyed) socket.resetAndDestroy();
  if (how === 'end') {
    stream.end();
    await listen();
  }
  stream.destroy();
}

const certificate = await (await createPeerAuthority(t.testdir()))('member');

async function start(t) {
  const listens = [{ host: HOST, port: 0, isSecure: true, acceptsPlain: true }];
  return startInProcess(t, { listens, tls: { client: certificate }, hasV2: true, hasUi: true });
}

for (const [protocol, partsOf] of Object.entries({
  'HTTP/1.1': http1Parts,
  'HTTP/2': http2Parts,
})) {
  for (const isSecure of [false, true]) {
    const name = `${protocol} ${isSecure ? 'with' : 'without'} TLS`;
    t.test(`no request over ${name} ends another connection's watch`, async (t) => {
      t.comment(`SEED=${SEED}`);
      const { port, client } = await start(t);
      const watch = await fetch(`http://${HOST}:${port}/v3/watch`, {
        method: 'POST',
        body: JSON.stringify({ create_request: { key: btoa('watched') } }),
      });
      const lines = watch.body!.pipeThrough(new TextDecoderStream()).getReader();
      t.match((await lines.read()).value, '"created":true');
      for (let first = 0; first < CASES; first += WAVE) {
        const randoms = Array.from({ length: WAVE }, (_, at) => createRandom(SEED + first + at));
        await Promise.all(randoms.map((random) => play(port, isSecure, partsOf(random), random)));
      }
      await client.put('watched', 'still');
      t.match((await lines.read()).value, btoa('still'));
      await lines.cancel();
    });
  }
}

for (const framing of ['content-length: 1', 'transfer-encoding: chunked']) {
  t.test(`a WebSocket handshake with ${framing} is rejected`, async (t) => {
    const { stream } = await open((await start(t)).port, true);
    let response = '';
    stream.on('data', (chunk) => {
      response += chunk;
    });
    stream.write(
      ['GET /v3/watch HTTP/1.1', 'host: a', ...WEB_SOCKET, framing, '', ''].join('\r\n'),
    );
    await until(() => stream.destroyed);
    t.match(response, /^HTTP\/1.1 400 .*a WebSocket handshake cannot have a body/s);
  });
}
