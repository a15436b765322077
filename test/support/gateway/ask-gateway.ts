/** Test helpers that send HTTP requests to a gateway, whose node may be hung. */

import { createServer } from 'node:net';
import type { Test } from 'tap';
import { LIVE_TIMEOUT_MS } from '../../../include/gateway.ts';
import { NO_LOG } from '../../../include/log.ts';
import { type Clock, createSystemClock } from '../../../src/base/clock.ts';
import { createRandom } from '../../../src/base/random.ts';
import { startGateway } from '../../../src/gateway/gateway.ts';
import { writeHello } from '../../../src/rpc/codecs/connection.ts';
import { bytesOf } from '../../../src/sim/faults/frames.ts';
import { listenOnLoopback } from '../free-ports.ts';
import { ManualClock } from '../rpc/manual-clock.ts';
import { CLIENT_HELLO } from '../rpc/raw-client.ts';
import { nextTick, until } from '../wait.ts';

/** Awaits a promise, and advances the clock meanwhile if it is a manual one. */
export async function during<T>(promise: Promise<T>, clock: Clock): Promise<T> {
  let isSettled = !(clock instanceof ManualClock);
  const settled = promise.finally(() => {
    isSettled = true;
  });
  const pause = (): Promise<void> => {
    if (clock instanceof ManualClock) clock.advance(LIVE_TIMEOUT_MS / 4);
    return nextTick();
  };
  await until(() => isSettled, { what: 'a response on a manual clock', pause });
  return await settled;
}

/** Starts a gateway in front of a node, and returns a function that fetches a page. */
export async function openGateway(
  t: Test,
  endpoint: string,
  clusterId: bigint,
  clock: Clock = createSystemClock(),
) {
  const gateway = await startGateway({
    listens: [{ host: '127.0.0.1', port: 0 }],
    endpoint,
    clusterId,
    nodeId: 0,
    clock,
    random: createRandom(1),
    log: NO_LOG,
  });
  t.teardown(() => during(gateway.stop(), clock));
  const base = `http://127.0.0.1:${gateway.ports[0]}`;
  return async (path: string, init?: RequestInit) => {
    const response = await fetch(`${base}${path}`, init);
    return { status: response.status, text: await response.text() };
  };
}

/** Simulates a node whose event loop hangs: it sends HELLO and nothing else. */
export async function startHung(t: Test): Promise<string> {
  const hello = { ...CLIENT_HELLO, clusterId: 7n, nodeId: 0 };
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.write(bytesOf((writer) => writeHello(writer, hello)));
    t.teardown(() => socket.destroy());
  });
  return `127.0.0.1:${await listenOnLoopback(t, server)}`;
}
