/** Backpressure on reads, and the limit on unread response bytes across connections. */

import t from 'tap';
import {
  OUTBOX_BYTES_MAX,
  OUTBOX_WAIT_MS_MAX,
  UNREAD_BYTES_MAX,
} from '../../../include/gateway.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { NOT_IN_BAG } from '../../../src/base/bag.ts';
import { Outbox, Outboxes, type Read } from '../../../src/gateway/calls/outbox.ts';
import { ManualClock } from '../../rpc/manual-clock.ts';

/** Opens a connection, and tracks its reads that were started and not cancelled. */
function open(all: Outboxes) {
  const state = { isCut: false, errors: [] as number[] };
  const outbox = new Outbox(all, () => {
    state.isCut = true;
  });
  const underWay: Read[] = [];
  const begun: Read[] = [];
  const add = (): Read => {
    const read: Read = {
      place: NOT_IN_BAG,
      begin: () => {
        begun.push(read);
        underWay.push(read);
        return () => void underWay.splice(underWay.indexOf(read), 1);
      },
      abort: () => {},
      fail: ({ code }) => void state.errors.push(code),
    };
    outbox.add(read);
    return read;
  };
  const answer = (bytes: number): void => {
    const read = underWay.shift()!;
    outbox.settled(read, () => outbox.setQueuedBytes(outbox.queuedBytes + bytes));
  };
  return { state, outbox, underWay, begun, add, answer };
}

const still = new ManualClock();

/** Adds a stream whose response waits for its own window. Returns a function to read it. */
function pauseStream(outbox: Outbox, bytes: number): () => void {
  const stream = { queuedBytes: bytes, evict: () => {} };
  outbox.changed(stream, bytes, bytes, 0);
  return () => {
    stream.queuedBytes = 0;
    outbox.changed(stream, -bytes, -bytes, 0);
  };
}

t.test('all reads start immediately while there is no backlog', async (t) => {
  const { underWay, add, answer } = open(new Outboxes(still));
  for (let count = 0; count < 1_000; count += 1) add();
  t.equal(underWay.length, 1_000);
  while (underWay.length > 0) answer(0);
});

t.test('a full backlog cancels in-flight reads and restarts them gradually', async (t) => {
  const { outbox, underWay, begun, add, answer } = open(new Outboxes(still));
  const reads = [add(), add(), add()];
  answer(OUTBOX_BYTES_MAX - 1);
  t.strictSame(underWay, reads.slice(1), 'one byte of space is left');
  answer(1);
  t.strictSame(underWay, []);
  const late = add();
  t.strictSame(underWay, []);
  outbox.setQueuedBytes(OUTBOX_BYTES_MAX - 1);
  t.strictSame(underWay, [reads[2]], 'it resumes with the next read');
  answer(0);
  t.strictSame(underWay, [late]);
  t.equal(begun.length, 5);
  answer(0);
  const more = Array.from({ length: 9 }, add);
  t.strictSame(underWay, more.slice(0, 3), 'one more read per consumed response');
});

t.test('a dropped read is cancelled or never starts', async (t) => {
  const { outbox, underWay, begun, add } = open(new Outboxes(still));
  const first = add();
  outbox.drop(first);
  t.strictSame(underWay, []);
  outbox.setQueuedBytes(OUTBOX_BYTES_MAX);
  const second = add();
  outbox.drop(second);
  outbox.setQueuedBytes(0);
  t.strictSame(begun, [first]);
});

t.test('no read starts on a closed connection', async (t) => {
  const { outbox, underWay, add } = open(new Outboxes(still));
  outbox.setQueuedBytes(OUTBOX_BYTES_MAX);
  add();
  outbox.close();
  add();
  t.strictSame(underWay, []);
});

t.test('over the total limit, the longest-stalled client is disconnected', async (t) => {
  const all = new Outboxes(still);
  const [reader, sleeper, other] = [open(all), open(all), open(all)];
  for (const { outbox } of [reader, sleeper]) outbox.setQueuedBytes(UNREAD_BYTES_MAX / 2);
  reader.outbox.setQueuedBytes(UNREAD_BYTES_MAX / 2 - 1);
  other.outbox.setQueuedBytes(3 * UNREAD_BYTES_MAX);
  t.notOk(sleeper.state.isCut, 'one maximum-size response is allowed on top');
  reader.outbox.setQueuedBytes(UNREAD_BYTES_MAX / 2 + 1);
  t.ok(sleeper.state.isCut);
  t.notOk(reader.state.isCut || other.state.isCut);
  t.equal(all.queuedBytes, 3 * UNREAD_BYTES_MAX + UNREAD_BYTES_MAX / 2 + 1);
  sleeper.outbox.setQueuedBytes(1_000);
  sleeper.outbox.close();
  t.equal(sleeper.outbox.queuedBytes, 0, 'a closed outbox is empty');
});

t.test('waiting reads fail once the connection has had room for none of them', async (t) => {
  const clock = new ManualClock();
  const { state, outbox, add, answer } = open(new Outboxes(clock));
  outbox.setQueuedBytes(OUTBOX_BYTES_MAX);
  for (let count = 0; count < 3; count += 1) add();
  clock.advance(OUTBOX_WAIT_MS_MAX * 0.9);
  outbox.setQueuedBytes(0);
  answer(OUTBOX_BYTES_MAX);
  clock.advance(OUTBOX_WAIT_MS_MAX * 0.9);
  t.strictSame(state.errors, [], 'a slow client is served');
  clock.advance(OUTBOX_WAIT_MS_MAX * 0.1);
  t.strictSame(state.errors, [ErrorCode.SlowReader, ErrorCode.SlowReader]);
  t.equal(clock.alarmCount, 0);
});

t.test('reads wait for as long as the client keeps reading', async (t) => {
  const clock = new ManualClock();
  const { state, outbox, underWay, add } = open(new Outboxes(clock));
  outbox.setQueuedBytes(OUTBOX_BYTES_MAX + 3);
  add();
  for (let count = 0; count < 4; count += 1) {
    clock.advance(OUTBOX_WAIT_MS_MAX / 2);
    outbox.setQueuedBytes(outbox.queuedBytes - 1);
  }
  t.strictSame([state.errors, underWay.length], [[], 1]);
});

t.test('while memory is short, paused responses delay only large ones', async (t) => {
  const clock = new ManualClock();
  const all = new Outboxes(clock);
  const { state, outbox, underWay, add } = open(all);
  const isSent = (bytes: number): boolean => {
    let isDelivered = false;
    const deliver = (): void => {
      isDelivered = true;
    };
    outbox.settled(underWay.shift()!, deliver, { kvs: [{ value: Buffer.alloc(bytes) }] });
    return isDelivered;
  };
  const isServed = (bytes: number): boolean => add() && isSent(bytes);
  pauseStream(outbox, UNREAD_BYTES_MAX);
  t.ok(isServed(OUTBOX_BYTES_MAX), 'the largest backlog does not count');
  const readOther = pauseStream(open(all).outbox, UNREAD_BYTES_MAX * 0.6);
  t.notOk(isServed(OUTBOX_BYTES_MAX));
  for (let count = 0; count < 4; count += 1) {
    t.ok(isServed(1_000));
    clock.advance(OUTBOX_WAIT_MS_MAX / 4);
  }
  t.strictSame(state.errors, [ErrorCode.SlowReader], 'small reads do not extend the time limit');
  t.notOk(isServed(OUTBOX_BYTES_MAX));
  readOther();
  clock.advance(OUTBOX_WAIT_MS_MAX / 4);
  t.ok(isSent(OUTBOX_BYTES_MAX), 'it is read again once another connection has freed memory');
});
