/** The flood limits leave real clients alone at any speed. These tests use a manual clock. */

import t, { type Test } from 'tap';
import {
  CONTROL_FRAMES_MAX,
  FLOOD_WINDOW_MS,
  H2Error,
  H2Flag,
  H2Frame,
  RAPID_RESET_MS,
  RAPID_RESETS_MAX,
} from '../../../../src/gateway/http2/frames.ts';
import { writeHeaderBlock } from '../../../../src/gateway/http2/hpack.ts';
import type { Http2Stream } from '../../../../src/gateway/http2/stream.ts';
import {
  frame,
  headersFrame,
  OPENING,
  RawClient,
  REQUEST,
  serve,
  u32,
} from '../../../support/gateway/http2/raw-http2.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

const HEAD: Buffer = writeHeaderBlock([[':status', '200']]);
const BODY: Buffer = Buffer.from('x');
const PING: Buffer = frame(H2Frame.Ping, 0, 0, Buffer.alloc(8));
const SETTINGS: Buffer = frame(H2Frame.Settings, 0, 0, Buffer.alloc(0));
const OPEN: Buffer = writeHeaderBlock(REQUEST);

const open = (id: number): Buffer => frame(H2Frame.Headers, H2Flag.EndHeaders, id, OPEN);
const cancel = (id: number): Buffer => frame(H2Frame.RstStream, 0, id, u32(H2Error.Cancel));
const widen = (id: number): Buffer => frame(H2Frame.WindowUpdate, 0, id, u32(1));

function respond(stream: Http2Stream): void {
  stream.respond(HEAD);
  stream.write(BODY);
}

function respondAndEnd(stream: Http2Stream): void {
  respond(stream);
  stream.end(HEAD);
}

/** Frames for `count` streams. */
function forStreams(count: number, frames: (id: number) => Buffer[], firstId = 1): Buffer {
  return Buffer.concat(Array.from({ length: count }, (_, at) => frames(firstId + 2 * at)).flat());
}

async function start(t: Test, onStream: (stream: Http2Stream) => void) {
  const clock = new ManualClock();
  const { port } = await serve(t, onStream, {}, clock);
  const client = new RawClient(port);
  t.teardown(() => client.socket.destroy());
  client.send(OPENING);
  let markerCount = 0;
  /** Sends frames. Returns 'served' once the server has processed them, or its GOAWAY text. */
  const send = async (bytes: Buffer): Promise<string> => {
    markerCount += 1;
    const marker = Buffer.concat([u32(markerCount), u32(0)]);
    client.send(bytes, frame(H2Frame.Ping, 0, 0, marker));
    const last = await client.until(({ type, payload }) =>
      type === H2Frame.Ping ? payload.equals(marker) : type === H2Frame.GoAway,
    );
    client.frames.length = 0;
    return last.type === H2Frame.Ping ? 'served' : last.payload.subarray(8).toString();
  };
  return { clock, send };
}

t.test('a client may follow every response with window updates, a ping and a reset', async (t) => {
  const { send } = await start(t, respondAndEnd);
  const call = (id: number): Buffer[] => [headersFrame(id), widen(0), widen(id), PING, cancel(id)];
  t.equal(await send(forStreams(CONTROL_FRAMES_MAX + 1, call)), 'served');
});

t.test('a client may cancel every stream as soon as it has its first response', async (t) => {
  const { send } = await start(t, respond);
  const call = (id: number): Buffer[] => [open(id), cancel(id)];
  t.equal(await send(forStreams(2 * RAPID_RESETS_MAX + 2, call)), 'served');
});

t.test('a client may cancel any number of calls that have been waiting', async (t) => {
  const { clock, send } = await start(t, () => {});
  const count = 2 * RAPID_RESETS_MAX + 2;
  await send(forStreams(count, (id) => [open(id)]));
  clock.advance(RAPID_RESET_MS);
  t.equal(await send(forStreams(count, (id) => [cancel(id)])), 'served');
});

t.test('responses pay for a limited number of control frames', async (t) => {
  const { send } = await start(t, respondAndEnd);
  await send(forStreams(100, (id) => [headersFrame(id)]));
  t.equal(
    await send(Buffer.concat(Array(CONTROL_FRAMES_MAX + 2_000).fill(SETTINGS))),
    'too many frames',
  );
});

t.test('the limit on control frames is a rate', async (t) => {
  const { clock, send } = await start(t, () => {});
  const almost = Buffer.concat(Array(CONTROL_FRAMES_MAX - 10).fill(widen(0)));
  t.equal(await send(almost), 'served');
  clock.advance(FLOOD_WINDOW_MS);
  t.equal(await send(almost), 'served');
  t.equal(await send(almost), 'too many frames');
});
