/** Replies that are encoded over several event-loop iterations. */

import t, { type Test } from 'tap';
import {
  type KeyValue,
  OpKind,
  type TxnOpResult,
  type V2Node,
} from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType, type RangeReply, type Reply } from '../../../../include/rpc.ts';
import { writeReply } from '../../../../src/rpc/codecs/reply.ts';
import { Connection } from '../../../../src/rpc/connections/connection.ts';
import { isLargeReply, LargeReply } from '../../../../src/rpc/connections/large-reply.ts';
import { CLIENT_LIMITS } from '../../../../src/rpc/connections/limits.ts';
import { createMemoryPair } from '../../../../src/rpc/connections/memory-pair.ts';
import { FlushQueue } from '../../../../src/rpc/frames/flush-queue.ts';
import { bytesOf, takeBytes } from '../../../../src/sim/faults/frames.ts';
import { framesOf, writeStatus } from '../../../support/rpc/frames.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

function open(t: Test, limits = CLIENT_LIMITS): Connection {
  const clock = new ManualClock();
  const [socket] = createMemoryPair();
  const connection = new Connection(socket, 'test:1', limits, clock, new FlushQueue(clock));
  t.teardown(() => connection.close());
  return connection;
}

function replyOf(count: number, valueBytes = 10): RangeReply {
  const value = Buffer.alloc(valueBytes, 'v');
  const kvs = Array.from({ length: count }, (_, number): KeyValue => {
    const key = Buffer.from(`key-${number}`);
    return { key, value, createRevision: number, modRevision: number, version: 1, lease: 7n };
  });
  return { clusterId: 1n, nodeId: 2, revision: 9, term: 3, kvs, more: true, count: count + 1 };
}

const asRange = (body: RangeReply): Reply => ({ type: FrameType.Range, body });

function begin(connection: Connection, body: RangeReply): LargeReply {
  return new LargeReply(connection, 5, asRange(body), () => connection.isClosed);
}

t.test('a reply encoded in steps equals the reply encoded at once', async (t) => {
  for (const count of [2_001, 4_000, 10_000]) {
    const { writer } = open(t);
    const connection = open(t);
    const body = replyOf(count);
    t.ok(isLargeReply(asRange(body)));
    const large = begin(connection, body);
    let steps = 1;
    while (!large.step()) steps += 1;
    t.equal(steps, Math.ceil(count / 2_000));
    writeReply(writer, 5, { type: FrameType.Range, body });
    t.ok(takeBytes(connection.writer).equals(takeBytes(writer)), `${count} pairs`);
  }
});

t.test('so does every other reply that grows with the store', async (t) => {
  const range = replyOf(2_500);
  const { kvs, revision } = range;
  const deletion = { ...range, deleted: 3, prevKvs: kvs };
  const results: TxnOpResult[] = [
    { kind: OpKind.Put, result: { revision, prevKv: kvs[0] } },
    { kind: OpKind.Range, result: range },
    { kind: OpKind.DeleteRange, result: deletion },
  ];
  const nested = { kind: OpKind.Txn, result: { revision, succeeded: false, results } } as const;
  const ids = kvs.map((_, slot) => BigInt(slot - 7));
  const keys = kvs.map(({ key }) => key);
  const nodeOf = (key: string, value?: Buffer, nodes?: V2Node[]): V2Node => {
    const numbers = { modifiedIndex: 2, createdIndex: 1, expirationMs: value && 5 };
    return { key, value, nodes, isDirectory: value === undefined, ...numbers };
  };
  const files = kvs.map(({ key, value }) => nodeOf(`/\u00e4/${key}`, value));
  const node = nodeOf('/', undefined, [nodeOf('/\u00e4', undefined, files), nodeOf('/b')]);
  const event = { action: 'get', timeMs: 4, node, prevNode: undefined, isRefresh: false } as const;
  const tree = { index: 6, logIndex: 8, refusal: undefined, events: [event] };
  const lease = { id: 1n, ttlSeconds: 2, grantedTtlSeconds: 3, keys };
  const replies: Reply[] = [
    asRange({ ...range, asMessages: true }),
    { type: FrameType.DeleteRange, body: deletion },
    { type: FrameType.Txn, body: { ...range, succeeded: true, results: [nested, results[0]!] } },
    { type: FrameType.LeaseList, body: { ...range, ids } },
    { type: FrameType.LeaseList, body: { ...range, ids, isPartial: true } },
    { type: FrameType.LeaseTimeToLive, body: { ...range, ...lease } },
    { type: FrameType.V2Read, body: { ...range, ...tree } },
  ];
  for (const reply of replies) {
    const [{ writer }, connection] = [open(t), open(t)];
    t.ok(isLargeReply(reply));
    const large = new LargeReply(connection, 5, reply, () => false);
    t.notOk(large.step());
    while (!large.step());
    writeReply(writer, 5, reply);
    t.ok(takeBytes(connection.writer).equals(takeBytes(writer)), `type ${reply.type}`);
  }
});

t.test('large values increase the number of steps', async (t) => {
  t.notOk(isLargeReply(asRange(replyOf(2_000))));
  t.notOk(isLargeReply(asRange(replyOf(1, 1_500_000))));
  const body = replyOf(9, 1_500_000);
  t.ok(isLargeReply(asRange(body)));
  const connection = open(t);
  const large = begin(connection, body);
  let steps = 1;
  while (!large.step()) steps += 1;
  t.equal(steps, 5);
});

t.test('frames written during encoding precede the reply, and later ones follow', async (t) => {
  const connection = open(t);
  const { writer } = connection;
  const large = begin(connection, replyOf(5_000));
  writeStatus(writer, 1);
  large.step();
  writeStatus(writer, 2);
  while (!large.step());
  writeStatus(writer, 3);
  const ids = framesOf(takeBytes(writer)).map(({ id }) => id);
  t.strictSame(ids, [1, 2, 5, 3]);
  t.equal(writer.responseCount, 1);
});

t.test('a reply is queued for sending only when it is complete', async (t) => {
  const connection = open(t);
  const large = begin(connection, replyOf(3_000));
  t.equal(connection.queuedBytes, 0);
  while (!large.step());
  const expected = bytesOf((writer) =>
    writeReply(writer, 5, { type: FrameType.Range, body: replyOf(3_000) }),
  );
  t.equal(connection.queuedBytes, expected.length);
});

t.test('a reply that exceeds the frame limit fails with ReplyTooLarge', async (t) => {
  const connection = open(t, { ...CLIENT_LIMITS, writeLengthMax: 100_000 });
  const large = begin(connection, replyOf(3_000));
  while (!large.step());
  const [frame, ...more] = framesOf(takeBytes(connection.writer));
  t.match(frame, { type: FrameType.Error, id: 5 });
  t.equal(frame?.body.readUInt16BE(0), ErrorCode.ReplyTooLarge);
  t.strictSame(more, []);
});

t.test('a cancelled reply stops encoding and returns Cancelled', async (t) => {
  const connection = open(t);
  let isGone = false;
  const large = new LargeReply(connection, 5, asRange(replyOf(5_000)), () => isGone);
  large.step();
  isGone = true;
  t.ok(large.step());
  const [frame, ...more] = framesOf(takeBytes(connection.writer));
  t.match(frame, { type: FrameType.Error, id: 5 });
  t.equal(frame?.body.readUInt16BE(0), ErrorCode.Cancelled);
  t.strictSame(more, []);
});

t.test('nothing is written to a connection that closed during encoding', async (t) => {
  const connection = open(t);
  const large = begin(connection, replyOf(5_000));
  large.step();
  connection.close();
  t.ok(large.step());
  t.equal(connection.queuedBytes, 0);
});
