/** Requests of a native client end on disconnect or CANCEL, and pause under backpressure. */

import t, { type Test } from 'tap';
import { NO_RANGE_END } from '../../../include/kvstore.ts';
import {
  CLIENT_QUEUED_BYTES_PAUSE,
  ErrorCode,
  FrameType,
  type Request,
} from '../../../include/rpc.ts';
import { serveClient } from '../../../src/node/admit/client-connection.ts';
import { writeCancel } from '../../../src/rpc/codecs/connection.ts';
import { decodeReply } from '../../../src/rpc/codecs/reply.ts';
import { writeRequest } from '../../../src/rpc/codecs/request.ts';
import { putOf, rangeOf } from '../../support/kvstore/store-requests.ts';
import { LoneMember } from '../../support/node/lone-member.ts';
import { RawClient } from '../../support/rpc/raw-client.ts';
import { startServer } from '../../support/rpc/test-server.ts';
import { until } from '../../support/wait.ts';

const KEYS = 3_000;
const VALUE_BYTES = 1_000;

/** Requests of a client that leaves, and of one that does not read but will. */
const RANGES = 200;
const WAITING = 20;

function readOf(key: string, rangeEnd: Buffer) {
  return { type: FrameType.Range, body: rangeOf(key, '', { rangeEnd }) } as const;
}

const ALL = readOf('k/', Buffer.from('k0'));
const ONE = readOf('k/1', NO_RANGE_END);

/** A member with some megabytes, and a port. */
async function start(t: Test) {
  const lone = await LoneMember.start(t);
  const value = Buffer.alloc(VALUE_BYTES, 'v');
  await Promise.all(
    Array.from({ length: KEYS }, (_, slot) =>
      lone.write({ type: FrameType.Put, body: putOf(`k/${slot}`, '', { value }) }),
    ),
  );
  const server = await startServer(t, { onClient: (each) => serveClient(lone.member, each) });
  return { lone, server };
}

function ask(client: RawClient, requests: readonly Request[], firstId = 1): void {
  client.write((writer) => {
    for (const [slot, request] of requests.entries()) writeRequest(writer, firstId + slot, request);
  });
}

function codeOf({ type, body }: { readonly type: number; readonly body: Buffer }): number {
  return type === FrameType.Error ? body.readUInt16BE(0) : 0;
}

t.test('range reads end when their client disconnects', async (t) => {
  const { lone, server } = await start(t);
  const { readServer, metrics } = lone.member;
  const client = await RawClient.greet(server.port);
  const asked = Array.from({ length: RANGES }, () => ALL);
  ask(client, asked);
  await until(() => readServer.longReadCount !== 0);
  client.socket.destroy();
  await until(() => readServer.longReadCount <= 0);
  t.ok(metrics.ranges < RANGES / 2, `${metrics.ranges} of ${RANGES} were read`);
  await lone.read(ONE);
});

t.test('a cancelled request fails once with Cancelled', async (t) => {
  const { lone, server } = await start(t);
  const client = await RawClient.greet(server.port);
  const hash = { type: FrameType.HashKv, body: { revision: 0 } } as const;
  ask(client, [ALL, hash, ALL]);
  client.write((writer) => {
    for (const id of [1, 2, 77]) writeCancel(writer, id);
  });
  await client.heard(1 + 3);
  const answers = client.frames.slice(1).sort((a, b) => a.id - b.id);
  t.strictSame(
    answers.map((frame) => [frame.id, codeOf(frame)]),
    [
      [1, ErrorCode.Cancelled],
      [2, ErrorCode.Cancelled],
      [3, 0],
    ],
  );
  t.equal(lone.member.readServer.longReadCount, 0);
});

t.test('a CANCEL that crosses the response does not affect a reused id', async (t) => {
  const { server } = await start(t);
  const client = await RawClient.greet(server.port);
  ask(client, [ONE]);
  await client.heard(2);
  client.write((writer) => writeCancel(writer, 1));
  ask(client, [ALL]);
  await client.heard(3);
  const { type, body } = client.frames[2]!;
  t.equal(type, FrameType.Reply);
  t.equal(decodeReply(FrameType.Range, body, 0, body.length).body.kvs.length, KEYS);
});

t.test('a write that is in the log takes effect although it is cancelled', async (t) => {
  const { lone, server } = await start(t);
  const client = await RawClient.greet(server.port);
  const body = putOf('w', '1');
  ask(client, [{ type: FrameType.Put, body }]);
  client.write((writer) => writeCancel(writer, 1));
  await client.heard(2);
  t.equal(client.frames[1]?.type, FrameType.Reply);
  t.equal((await lone.read(readOf('w', NO_RANGE_END))).kvs.length, 1);
});

t.test('reads pause for a client that does not read, and others are served', async (t) => {
  const { lone, server } = await start(t);
  const { readServer, metrics } = lone.member;
  const client = await RawClient.greet(server.port);
  client.socket.pause();
  ask(
    client,
    Array.from({ length: WAITING }, () => ALL),
  );
  await until(() => readServer.longReadCount !== 0);
  const [connection] = server.clients;
  await until(() => (connection?.queuedBytes ?? 0) >= CLIENT_QUEUED_BYTES_PAUSE);

  const { ranges } = metrics;
  const other = await RawClient.greet(server.port);
  ask(other, [ALL, ONE]);
  await other.heard(3);
  t.equal(metrics.ranges, ranges + 2, 'none of the client that does not read');
  const bound = CLIENT_QUEUED_BYTES_PAUSE + 2 * KEYS * (VALUE_BYTES + 100);
  const queued = connection?.queuedBytes ?? 0;
  t.ok(queued < bound, `${queued} bytes wait for it`);

  client.socket.resume();
  await client.heard(1 + WAITING);
  t.equal(client.frames.filter(({ type }) => type === FrameType.Reply).length, WAITING);
});
