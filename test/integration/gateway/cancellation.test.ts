/** Range reads are cancelled when their call ends, and paused while the client does not read. */

import { connect as connectTcp } from 'node:net';
import t, { type Test } from 'tap';
import { encode } from '../../../src/etcd/protobuf/encode.ts';
import { KVService, RangeRequest } from '../../../src/etcd/schema/kv.ts';
import { H2Flag, H2Frame, PREFACE } from '../../../src/gateway/http2/frames.ts';
import type { Header } from '../../../src/gateway/http2/hpack.ts';
import { envelope, GrpcClient } from '../../support/conformance/grpc-client.ts';
import { frame, headersFrame, RawClient, u32 } from '../../support/gateway/http2/raw-http2.ts';
import { type InProcess, startInProcess } from '../../support/gateway/in-process.ts';
import { until } from '../../support/wait.ts';

const KEYS = 3_000;
const VALUE_BYTES = 1_000;

/** The approximate size of a response. */
const ANSWER_BYTES = KEYS * (VALUE_BYTES + 50);

/** The number of requests from a client that disconnects, and from one that reads late. */
const RANGES = 60;
const WAITING = 12;

const HEADERS: readonly Header[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/etcdserverpb.KV/Range'],
  [':authority', 'x'],
  ['content-type', 'application/grpc'],
  ['te', 'trailers'],
];

const keys = { key: Buffer.from('k/'), range_end: Buffer.from('k0') };
const BODY = envelope(encode(RangeRequest, { ...RangeRequest.create(), ...keys }));

/** The initial and the maximum flow-control window. */
const NARROW = 65_535;
const WIDE = 0x7fff_ffff;

/** Opens a client with wide stream windows. @param windowBytes the window of the connection */
function open(port: number, windowBytes: number): RawClient {
  const setting = Buffer.concat([Buffer.from([0, 4]), u32(WIDE)]);
  const client = new RawClient(port);
  client.send(PREFACE, frame(H2Frame.Settings, 0, 0, setting));
  if (windowBytes > NARROW) client.send(frame(H2Frame.WindowUpdate, 0, 0, u32(WIDE - NARROW)));
  return client;
}

function ask(client: RawClient, count: number, headers = HEADERS): number[] {
  const streams = Array.from({ length: count }, (_, slot) => 2 * slot + 1);
  for (const stream of streams) {
    const body = frame(H2Frame.Data, H2Flag.EndStream, stream, BODY);
    client.send(headersFrame(stream, headers, false), body);
  }
  return streams;
}

/** Starts a gateway whose node stores a few megabytes. */
async function start(t: Test): Promise<InProcess> {
  const started = await startInProcess(t);
  const value = 'v'.repeat(VALUE_BYTES);
  const puts = Array.from({ length: KEYS }, (_, slot) => started.client.put(`k/${slot}`, value));
  await Promise.all(puts);
  return started;
}

/** Returns the number of reads in progress on the node. */
async function underWay({ client }: InProcess): Promise<number> {
  const { families } = await client.metrics();
  const family = families.find(({ name }) => name === 'kvorum_reads_under_way');
  const [sample] = family?.samples ?? [];
  return sample !== undefined && 'value' in sample ? sample.value : 0;
}

/** Starts reads, abandons them in progress, and returns how much the node still sent. */
async function leave(
  started: InProcess,
  begin: () => { readonly leave: () => void; readonly hasLeft?: () => boolean },
): Promise<number> {
  const before = started.toldBytes();
  const caller = begin();
  await until(async () => (await underWay(started)) !== 0 || caller.hasLeft?.());
  caller.leave();
  await until(async () => (await underWay(started)) <= 0);
  return started.toldBytes() - before;
}

t.test('range reads are cancelled when their call ends', async (t) => {
  const started = await start(t);
  const { port } = started;
  const most = (RANGES * ANSWER_BYTES) / 2;
  const tell = (bytes: number): string => `${bytes} of ${RANGES * ANSWER_BYTES} bytes were sent`;

  await t.test('when the connection closes', async (t) => {
    const told = await leave(started, () => {
      const client = open(port, WIDE);
      ask(client, RANGES);
      return { leave: () => client.socket.destroy() };
    });
    t.ok(told < most, tell(told));
  });

  await t.test('when the client sends RST_STREAM', async (t) => {
    const client = open(port, WIDE);
    t.teardown(() => client.socket.destroy());
    const told = await leave(started, () => {
      const streams = ask(client, RANGES);
      const resets = streams.map((stream) => frame(H2Frame.RstStream, 0, stream, u32(8)));
      return { leave: () => client.send(...resets) };
    });
    t.ok(told < most, tell(told));
    t.notOk(client.isClosed);
  });

  await t.test('when the deadline expires', async (t) => {
    const client = open(port, WIDE);
    t.teardown(() => client.socket.destroy());
    const told = await leave(started, () => {
      const last = ask(client, RANGES, [...HEADERS, ['grpc-timeout', '20m']]).at(-1);
      // The deadlines can pass before a poll has seen any read.
      return {
        leave: () => {},
        hasLeft: () => client.frames.some((each) => each.streamId === last),
      };
    });
    t.ok(told < most, tell(told));
  });

  await t.test('when an HTTP/1.1 JSON connection closes', async (t) => {
    const told = await leave(started, () => {
      const text = '{"key":"ay8=","range_end":"azA="}';
      const length = `Content-Length: ${text.length}`;
      const head = `POST /v3/kv/range HTTP/1.1\r\nHost: a\r\n${length}\r\n\r\n`;
      const sockets = Array.from({ length: RANGES }, () => {
        const socket = connectTcp({ host: '127.0.0.1', port });
        socket.on('error', () => undefined);
        socket.write(head + text);
        return socket;
      });
      return { leave: () => sockets.forEach((socket) => void socket.resetAndDestroy()) };
    });
    t.ok(told < most, tell(told));
  });
});

t.test('ranges wait for a connection whose window is used up, and others are served', async (t) => {
  const started = await start(t);
  const { port, toldBytes } = started;
  const before = toldBytes();
  const client = open(port, NARROW);
  t.teardown(() => client.socket.destroy());
  const streams = ask(client, WAITING);
  const other = new GrpcClient(`127.0.0.1:${port}`);
  t.teardown(() => other.close());
  await until(() => toldBytes() - before >= ANSWER_BYTES);
  await until(async () => (await underWay(started)) <= 0);
  const { kvs } = await other.call(KVService.Range, keys);
  t.equal(kvs.length, KEYS);
  const told = toldBytes() - before;
  t.ok(told < 1.25 * WAITING * ANSWER_BYTES, `no range is read again: ${told} bytes were sent`);

  // Once the client opens its window, every response arrives.
  client.send(frame(H2Frame.WindowUpdate, 0, 0, u32(WIDE - NARROW)));
  for (const stream of streams) {
    const isEnd = (each: { streamId: number; type: number; flags: number }): boolean =>
      each.streamId === stream && each.type === H2Frame.Headers && (each.flags & 1) !== 0;
    await client.until(isEnd);
  }
  const ofBodies = client.frames.filter(({ type }) => type === H2Frame.Data);
  const bytes = ofBodies.reduce((sum, { payload }) => sum + payload.length, 0);
  t.ok(bytes > WAITING * KEYS * VALUE_BYTES, `${bytes} bytes were received`);
});
