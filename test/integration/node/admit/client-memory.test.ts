/** What a node holds for its native clients stays within its budget, and they stay connected. */

import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { AuthAction, AuthQueryKind } from '../../../../include/kvstore.ts';
import { LIMITS } from '../../../../include/limits.ts';
import { MEMORY_BYTES_MIN } from '../../../../include/memory.ts';
import { ErrorCode, FrameType, type Request } from '../../../../include/rpc.ts';
import { memoryBudget } from '../../../../src/base/memory.ts';
import { decodeError } from '../../../../src/rpc/codecs/connection.ts';
import { writeRequest } from '../../../../src/rpc/codecs/request.ts';
import { bytesOf } from '../../../../src/sim/faults/frames.ts';
import { putOf, putOp, rangeOf, rangeOp, txnOf } from '../../../support/kvstore/store-requests.ts';
import { clientOf } from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { grant } from '../../../support/node/member/large-member.ts';
import { RawClient } from '../../../support/rpc/raw-client.ts';
import { until } from '../../../support/wait.ts';

const MEGABYTE = 'x'.repeat(1_000_000);
const MEMORY = memoryBudget({ memoryBytes: MEMORY_BYTES_MIN });

/** Twice the limit, the largest response, and the one that crosses the line. */
const UNREAD_BYTES_MAX = 2 * MEMORY.clientsQueuedBytesMax + MEMORY.responseBytesMax + 6_000_000;
const frameOf = (request: Request, id = 1): Buffer =>
  bytesOf((writer) => writeRequest(writer, id, request));
const LARGE_PUT = frameOf({ type: FrameType.Put, body: putOf('large', MEGABYTE) });
const SMALL_PUT = frameOf({ type: FrameType.Put, body: putOf('small', 'v') }, 2);
const readingPut = (key: string): Buffer =>
  frameOf({ type: FrameType.Txn, body: txnOf([], [putOp('small'), rangeOp(key)]) });

async function start(t: Test) {
  const lone = await LoneMember.start(t, { limits: { ...LIMITS, memoryBytes: MEMORY_BYTES_MIN } });
  const connect = async (count: number): Promise<RawClient[]> => {
    const port = Number(lone.endpoint.split(':')[1]);
    const all = await Promise.all(Array.from({ length: count }, () => RawClient.greet(port)));
    t.teardown(() => Promise.all(all.map((each) => each.close())));
    return all;
  };
  await lone.write({ type: FrameType.Put, body: putOf('large', MEGABYTE) });
  return { lone, connect, clients: lone.member.clients };
}

/** Returns the error code of each response so far, or 0 for a reply. */
function outcomesOf({ frames }: RawClient): number[] {
  return frames.flatMap(({ type, body }) => {
    if (type === FrameType.Error) return decodeError(body, 0, body.length).code;
    return type === FrameType.Reply ? 0 : [];
  });
}

async function outcomes(client: RawClient, count: number): Promise<number[]> {
  await until(() => outcomesOf(client).length >= count || client.socket.closed);
  return outcomesOf(client);
}

t.setTimeout(300_000);

t.test('partial frames beyond the budget wait, and small requests pass them', async (t) => {
  const { connect, clients } = await start(t);
  const { intake } = clients;
  const [light, ...senders] = await connect(41);
  for (const { socket } of senders) socket.write(LARGE_PUT.subarray(0, -1));
  await until(() => intake.usedBytes >= intake.bytesMax);
  light.socket.write(SMALL_PUT);
  t.strictSame(await outcomes(light, 1), [0]);
  t.ok(intake.usedBytes < intake.bytesMax + LARGE_PUT.length);
  await until(() => senders.some(({ frames }) => frames.at(-1).type === FrameType.Pong));
  for (const { socket } of senders) socket.write(LARGE_PUT.subarray(-1));
  const all = await Promise.all(senders.map((each) => outcomes(each, 1)));
  t.strictSame(all.flat(), Array(40).fill(0), 'all succeed');
  t.equal(intake.usedBytes, 0);
});

t.test('a stalled frame gives way to a waiting one, and its connection survives', async (t) => {
  const { lone, connect, clients } = await start(t);
  const { intake } = clients;
  const stalled = await connect(Math.ceil(intake.bytesMax / LARGE_PUT.length));
  for (const { socket } of stalled) socket.write(LARGE_PUT.subarray(0, 100));
  await until(() => intake.usedBytes >= intake.bytesMax);
  await t.resolves(clientOf(t, [lone.endpoint]).put('waiting', MEGABYTE, { timeoutMs: 60_000 }));
  const first = stalled.find((each) => outcomesOf(each).length > 0);
  first.socket.write(Buffer.concat([LARGE_PUT.subarray(100), SMALL_PUT]));
  t.strictSame(await outcomes(first, 2), [ErrorCode.TooManyRequests, 0]);
});

t.test('a client that pipelines large writes is paused, and loses none', async (t) => {
  const { connect, clients } = await start(t);
  const [client] = await connect(1);
  let mostBytes = 0;
  for (let id = 1; id <= 100; id += 1) {
    client.socket.write(frameOf({ type: FrameType.Put, body: putOf('large', MEGABYTE) }, id));
  }
  await until(() => {
    mostBytes = Math.max(mostBytes, clients.intake.usedBytes);
    return outcomesOf(client).length === 100;
  });
  t.strictSame(outcomesOf(client), Array(100).fill(0));
  t.ok(mostBytes < clients.intake.bytesMax + 2 * LARGE_PUT.length, `${mostBytes} bytes`);
});

t.test('writes with large responses wait for their client, and keep their order', async (t) => {
  const { lone } = await start(t);
  const client = clientOf(t, [lone.endpoint]);
  const options = { timeoutMs: 60_000 };
  const writes = Array.from({ length: 200 }, (_, slot) =>
    slot % 2 === 0
      ? client.put('large', '', { ...options, ignoreValue: true, prevKv: true })
      : client.put('small', 'v', options),
  );
  const revisions = (await Promise.all(writes)).map(({ revision }) => revision);
  t.strictSame(
    revisions,
    revisions.map((_, slot) => revisions[0] + slot),
  );
});

t.test('the writes of a client that does not read wait before they take effect', async (t) => {
  const { lone, connect, clients } = await start(t);
  const [client] = await connect(1);
  const before = lone.member.store.revision();
  client.socket.pause();
  const frames = Array.from({ length: 200 }, (_, slot) => {
    const frame = Buffer.from(readingPut('large'));
    frame.writeUInt32BE(slot + 1, 6);
    return frame;
  });
  client.socket.write(Buffer.concat(frames));
  await until(() => clients.intake.usedBytes > 0);
  await until(() => clients.intake.usedBytes === 0);
  const appliedCount = lone.member.store.revision() - before;
  t.ok(appliedCount < 60, `${appliedCount} writes`);
  client.socket.resume();
  const all = await outcomes(client, 200);
  t.equal(all.filter((code) => code === 0).length, appliedCount);
  t.equal(all.filter((code) => code === ErrorCode.TooManyRequests).length, 200 - appliedCount);
});

t.test('responses that are far larger than expected are dropped at twice the limit', async (t) => {
  const { lone, connect, clients } = await start(t);
  const [client] = await connect(1);
  for (let count = 1; count <= 5; count += 1) {
    client.socket.write(readingPut('none'));
    await outcomes(client, count);
  }
  const revision = lone.member.store.revision() + 200;
  client.socket.pause().write(Buffer.concat(Array(200).fill(readingPut('large'))));
  await until(() => lone.member.store.revision() === revision);
  t.ok(clients.unread.usedBytes < UNREAD_BYTES_MAX);
  client.socket.resume();
  t.strictSame(new Set(await outcomes(client, 205)), new Set([0, ErrorCode.AnswerForgotten]));
});

t.test('a response that does not wait for room is rejected at twice the limit', async (t) => {
  const { lone, connect, clients } = await start(t);
  await lone.write({ type: FrameType.Auth, body: { action: AuthAction.RoleAdd, role: 'large' } });
  for (const key of ['a', 'b', 'c']) {
    await lone.write({ type: FrameType.Auth, body: grant('large', key + MEGABYTE) });
  }
  const body = { question: AuthQueryKind.RoleGet, name: 'large' };
  const queries = Buffer.concat(Array(4).fill(frameOf({ type: FrameType.AuthQuery, body })));
  for (const { socket } of await connect(60)) socket.pause().write(queries);
  await until(() => lone.member.metrics.rejectedRequests > 0 || clients.unread.usedBytes > 1e8);
  t.ok(clients.unread.usedBytes < UNREAD_BYTES_MAX, `${clients.unread.usedBytes} bytes`);
});

t.test('a connection yields after each response that is dropped', async (t) => {
  const { lone, connect, clients } = await start(t);
  await lone.write({ type: FrameType.Auth, body: { action: AuthAction.RoleAdd, role: 'large' } });
  await lone.write({ type: FrameType.Auth, body: grant('large', MEGABYTE) });
  const hogs = [1, 2].map(() => ({ isClosed: false, queuedBytes: 2 ** 30 }));
  for (const hog of hogs) clients.unread.track(hog);
  const [client] = await connect(1);
  const body = { question: AuthQueryKind.RoleGet, name: 'large' };
  client.socket.write(Buffer.concat(Array(50).fill(frameOf({ type: FrameType.AuthQuery, body }))));
  const { metrics } = lone.member;
  while (metrics.rejectedRequests === 0) await setImmediate();
  t.ok(metrics.rejectedRequests < 5, `${metrics.rejectedRequests} in one iteration`);
  t.strictSame(await outcomes(client, 50), Array(50).fill(ErrorCode.TooManyRequests));
});

t.test('small unread responses of many clients stay within the limit', async (t) => {
  const { lone, connect, clients } = await start(t);
  await lone.write({ type: FrameType.Put, body: putOf('medium', MEGABYTE.slice(0, 15_000)) });
  const body = rangeOf('medium', '', { serializable: true });
  const gets = Buffer.concat(Array(900).fill(frameOf({ type: FrameType.Range, body })));
  const readers = await connect(30);
  for (const { socket } of readers) socket.pause().write(gets);
  await until(() => !clients.unread.canReadAhead);
  const [light] = await connect(1);
  light.socket.write(SMALL_PUT);
  t.strictSame(await outcomes(light, 1), [0]);
  t.ok(clients.unread.usedBytes < 2 * clients.unread.bytesMax);
  for (const reader of readers.slice(0, 2)) {
    reader.socket.resume();
    t.strictSame(new Set(await outcomes(reader, 900)), new Set([0]));
  }
});
