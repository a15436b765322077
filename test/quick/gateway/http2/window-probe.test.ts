/** When grpc-go's bandwidth PING is answered. These tests use a manual clock. */

import t from 'tap';
import { H2Frame } from '../../../../src/gateway/http2/frames.ts';
import { writeHeaderBlock } from '../../../../src/gateway/http2/hpack.ts';
import {
  PROBE_WAIT_BYTES,
  PROBE_WAIT_MS,
  WINDOW_PROBE,
} from '../../../../src/gateway/http2/window-probe.ts';
import {
  frame,
  headersFrame,
  OPENING,
  RawClient,
  serve,
} from '../../../support/gateway/http2/raw-http2.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

const HEAD = writeHeaderBlock([[':status', '200']]);
const KEEPALIVE = Buffer.alloc(8);

async function start(t) {
  const clock = new ManualClock();
  let body = Buffer.alloc(0);
  let id = -1;
  const respond = (stream) => {
    stream.respond(HEAD);
    stream.write(body);
    stream.reset(0);
  };
  const client = new RawClient((await serve(t, respond, {}, clock)).port);
  t.teardown(() => client.socket.destroy());
  client.send(OPENING);
  /** Sends pings, then requests a response of that size. Returns the pings answered meanwhile. */
  const exchange = async (sizeBytes, ...pings) => {
    body = Buffer.alloc(sizeBytes);
    id += 2;
    client.send(...pings.map((ping) => frame(H2Frame.Ping, 0, 0, ping)), headersFrame(id));
    await client.until(({ type }) => type === H2Frame.RstStream);
    const answers = client.frames.splice(0).filter(({ type }) => type === H2Frame.Ping);
    return answers.map(({ payload }) => payload);
  };
  return { clock, exchange };
}

t.test('beside small responses, a probe is answered late, and once', async (t) => {
  const { clock, exchange } = await start(t);
  t.strictSame(await exchange(1, WINDOW_PROBE), []);
  clock.advance(PROBE_WAIT_MS);
  t.strictSame(await exchange(1), [WINDOW_PROBE]);
  clock.advance(PROBE_WAIT_MS);
  t.strictSame(await exchange(PROBE_WAIT_BYTES), []);
});

t.test('enough data ends the wait, whether it follows or precedes the probe', async (t) => {
  const { exchange } = await start(t);
  t.strictSame(await exchange(PROBE_WAIT_BYTES - 1, WINDOW_PROBE), []);
  t.strictSame(await exchange(1), [WINDOW_PROBE]);
  await exchange(PROBE_WAIT_BYTES);
  t.strictSame(await exchange(1, WINDOW_PROBE), [WINDOW_PROBE]);
  t.strictSame(await exchange(1, WINDOW_PROBE), []);
});

t.test('a keepalive is answered at once, after every earlier probe', async (t) => {
  const { exchange } = await start(t);
  const pings = [WINDOW_PROBE, WINDOW_PROBE, KEEPALIVE];
  t.strictSame(await exchange(1, ...pings), pings);
});
