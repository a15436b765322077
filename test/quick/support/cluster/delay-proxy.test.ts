import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { startDelayProxy } from '../../../support/cluster/delay-proxy.ts';
import { freePorts, listenOnLoopback } from '../../../support/free-ports.ts';

const HOST = '127.0.0.1';
const ROUND_TRIP_MS = 3;

/** Connects to a port through a proxy. */
async function connectDelayed(t: Test, port: number): Promise<Socket> {
  const [advertised] = await freePorts(1);
  const proxy = await startDelayProxy([{ host: HOST, advertised, port }], ROUND_TRIP_MS);
  const socket = connect({ host: HOST, port: advertised, noDelay: true });
  t.teardown(() => proxy[Symbol.asyncDispose]());
  return socket;
}

t.test('no round trip is shorter than the delay', async (t) => {
  const echo = createServer({ noDelay: true }, (socket) => socket.pipe(socket));
  const socket = await connectDelayed(t, await listenOnLoopback(t, echo));
  const timesMs: number[] = [];
  while (timesMs.length < 30) {
    const beganMs = performance.now();
    socket.write('x');
    await once(socket, 'data');
    timesMs.push(performance.now() - beganMs);
  }
  t.ok(Math.min(...timesMs) >= ROUND_TRIP_MS, `${timesMs}`);
});

t.test('all bytes arrive in order before the end of their connection', async (t) => {
  const sent = Buffer.from(Uint32Array.from({ length: 4_000_000 }, (_, at) => at).buffer);
  const server = createServer((socket) => socket.end(sent));
  const socket = await connectDelayed(t, await listenOnLoopback(t, server));
  t.ok(Buffer.concat(await socket.toArray()).equals(sent));
});

t.test('a connection to a closed port ends', async (t) => {
  const [port] = await freePorts(1);
  const socket = await connectDelayed(t, port);
  t.same(await socket.toArray(), []);
});
