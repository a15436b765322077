/**
 * A TCP proxy that delays both directions by the same time, for kernels without `tc netem`.
 *
 * Node's timers may be a millisecond early or late, so a thread sleeps in their place.
 *
 * Invariant: bytes and the end of a connection pass in order, and never before their time.
 */

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { Worker } from 'node:worker_threads';

/** Receives times of `process.hrtime`, and responds to each when it has come. */
const SLEEPER = `
  const { parentPort } = require('node:worker_threads');
  const cell = new Int32Array(new SharedArrayBuffer(4));
  parentPort.on('message', (dueNs) => {
    Atomics.wait(cell, 0, 0, Number(dueNs - process.hrtime.bigint()) / 1e6);
    parentPort.postMessage(undefined);
  });
`;

/** A port that is advertised, and the port of the same host to which it leads. */
export type Route = { readonly host: string; readonly advertised: number; readonly port: number };

/** Runs actions in the order of the calls, now or later. */
type Pass = (act: () => void) => unknown;

/** Starts a proxy that adds `roundTripMs` to each route. Disposing of it closes its sockets. */
export async function startDelayProxy(
  routes: readonly Route[],
  roundTripMs: number,
): Promise<AsyncDisposable> {
  const delayNs = BigInt(Math.round((roundTripMs / 2) * 1e6));
  const waiting: (() => void)[] = [];
  const sleeper = new Worker(SLEEPER, { eval: true, execArgv: [] });
  sleeper.on('message', () => waiting.shift()!());
  const pass: Pass = (act) => {
    waiting.push(act);
    sleeper.postMessage(process.hrtime.bigint() + delayNs);
  };
  await using stack = new AsyncDisposableStack();
  stack.use(sleeper);
  const sockets = new Set<Socket>();
  stack.defer(() => {
    for (const socket of sockets) socket.destroy();
  });
  await once(sleeper, 'online');
  for (const { host, advertised, port } of routes) {
    const server = createServer({ noDelay: true }, (from) => {
      const to = connect({ host, port, noDelay: true });
      for (const socket of [from, to])
        sockets.add(socket.on('close', () => sockets.delete(socket)));
      relayBetween(from, to, pass);
    });
    stack.defer(() => void server.close());
    await once(server.listen(advertised, host), 'listening');
  }
  return stack.move();
}

/** Relays between two sockets until one of them closes. */
export function relayBetween(one: Socket, other: Socket, pass: Pass): void {
  relay(one, other, pass);
  relay(other, one, pass);
}

function relay(from: Socket, to: Socket, pass: Pass): void {
  const write = (chunk: Buffer): void => {
    if (to.writable && !to.write(chunk)) from.pause();
  };
  to.on('drain', () => from.resume());
  from.on('data', (chunk: Buffer) => pass(() => write(chunk)));
  from.on('error', () => {}).on('close', () => pass(() => to.destroySoon()));
}
