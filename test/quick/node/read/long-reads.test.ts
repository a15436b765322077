/** Reads that take several event-loop iterations: none starves, and buffering is bounded. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { ErrorCode } from '../../../../include/rpc.ts';
import { LongReads } from '../../../../src/node/read/long-reads.ts';
import { NO_FLOW_CONTROL } from '../../../../src/node/respond/responder.ts';
import { addRead } from '../../../support/node/responders.ts';

/** Creates a read that needs `steps` steps, and counts those taken. */
function readOf(steps: number, stepBytes = 2 * 1024 * 1024) {
  let taken = 0;
  return {
    step: () => {
      taken += 1;
      return taken === steps ? { steps } : undefined;
    },
    heldBytes: () => taken * stepBytes,
    taken: () => taken,
  };
}

t.test('a read that completes at once returns its result synchronously', async (t) => {
  const longReads = new LongReads();
  const told: unknown[] = [];
  addRead(
    longReads,
    () => ({ answer: 1 }),
    (result) => told.push(result),
  );
  addRead(
    longReads,
    () => ErrorCode.Compacted,
    (result) => told.push(result),
  );
  t.strictSame(told, [{ answer: 1 }, ErrorCode.Compacted]);
  t.equal(longReads.count, 0);
  longReads.step();
});

t.test('a long read blocks no short one and gets every second step', async (t) => {
  const longReads = new LongReads();
  const ended: string[] = [];
  const long = readOf(1_000);
  addRead(
    longReads,
    () => long,
    () => ended.push('long'),
  );
  for (let count = 0; count < 5; count += 1) {
    const read = readOf(3);
    addRead(
      longReads,
      () => read,
      () => ended.push(`short ${count}`),
    );
  }
  for (let turn = 0; turn < 30; turn += 1) longReads.step();
  t.strictSame(
    ended,
    [0, 1, 2, 3, 4].map((count) => `short ${count}`),
  );
  t.equal(longReads.count, 1);
  t.equal(long.taken(), 15);
  while (longReads.count > 0) longReads.step();
  t.equal(long.taken(), 1_000);
});

t.test('buffering is bounded for all reads but the largest, however many start', async (t) => {
  for (const [count, steps] of [
    [10, 500],
    [300, 70],
  ] as const) {
    const longReads = new LongReads();
    const reads = Array.from({ length: count }, () => readOf(steps));
    const ended = new Set<number>();
    for (const [number, read] of reads.entries()) {
      // The first of its steps is the one that begins it.
      const begin = () => {
        read.step();
        return read;
      };
      longReads.addLong<object>(NO_FLOW_CONTROL, 1, begin, () => ended.add(number));
    }
    let most = 0;
    while (longReads.count > 0) {
      const left = reads.filter((_, number) => !ended.has(number));
      const [, ...young] = left.map((read) => read.taken()).sort((a, b) => b - a);
      most = Math.max(
        most,
        young.reduce((sum, steps) => sum + steps, 0),
      );
      longReads.step();
    }
    t.ok(most >= 63 && most <= 64, `${most} steps of ${count} reads`);
    t.equal(ended.size, count);
    t.ok(
      [...ended].every((number, place) => place - number <= 64),
      'only a read that has begun overtakes',
    );
  }
});

t.test('no list waits for the end of a read that buffers nothing', async (t) => {
  const longReads = new LongReads();
  const ended = [];
  for (const [name, read] of Object.entries({
    hash: readOf(10_000, 0),
    a: readOf(200),
    b: readOf(200),
  })) {
    longReads.addLong(
      NO_FLOW_CONTROL,
      1,
      () => read,
      () => ended.push(name),
    );
  }
  while (longReads.step());
  t.equal(ended.at(-1), 'hash');
});

/** Creates a client that can disconnect or apply backpressure. */
function createReader() {
  const state = { isGone: false, isFull: false };
  return { state, reader: { isGone: () => state.isGone, isFull: () => state.isFull } };
}

t.test('a cancelled read ends at the next step', async (t) => {
  const longReads = new LongReads();
  const { state, reader } = createReader();
  const left = readOf(1_000);
  const told: unknown[] = [];
  addRead(
    longReads,
    () => readOf(1_000),
    () => t.fail('the read ended early'),
  );
  longReads.add<object>(
    reader,
    2,
    () => left,
    (result) => told.push(result),
  );
  for (let turn = 0; turn < 10; turn += 1) longReads.step();
  state.isGone = true;
  const taken = left.taken();
  longReads.step();
  t.strictSame(told, [ErrorCode.Cancelled]);
  t.equal(left.taken(), taken, 'nothing more was read');
  t.equal(longReads.count, 1);
});

t.test('no read starts or continues for a backpressured client', async (t) => {
  const longReads = new LongReads();
  const { state, reader } = createReader();
  const long = readOf(4);
  const told: unknown[] = [];
  longReads.add<object>(
    reader,
    1,
    () => long,
    (result) => told.push(result),
  );
  t.ok(longReads.step());
  state.isFull = true;
  let hasBegun = false;
  const begin = () => {
    hasBegun = true;
    return { answer: 2 };
  };
  longReads.add<object>(reader, 2, begin, (result) => told.push(result));
  t.notOk(longReads.step(), 'no step is scheduled while all reads are blocked');
  t.notOk(hasBegun);
  const others: unknown[] = [];
  longReads.add<object>(
    NO_FLOW_CONTROL,
    3,
    () => readOf(2),
    (result) => others.push(result),
  );
  while (longReads.step());
  t.strictSame(others, [{ steps: 2 }], 'others are served');
  t.strictSame(told, []);
  state.isFull = false;
  while (longReads.step());
  t.strictSame(told.length, 2);
  t.ok(hasBegun);
});

t.test(
  'follow-up work takes the queue position of its read, so results do not pile up',
  async (t) => {
    const longReads = new LongReads();
    let held = 0;
    let most = 0;
    for (let id = 0; id < 300; id += 1) {
      longReads.add<object>(
        NO_FLOW_CONTROL,
        id,
        () => readOf(10),
        () => {
          held += 1;
          most = Math.max(most, held);
          let left = 10;
          longReads.addSteps(NO_FLOW_CONTROL, id, () => {
            left -= 1;
            if (left === 0) held -= 1;
            return left === 0;
          });
        },
      );
    }
    while (longReads.step());
    t.equal(held, 0);
    t.ok(most <= 8, `${most} results at once`);
  },
);

t.test(
  'a read takes no step while its pages are fetched, and can still be cancelled',
  async (t) => {
    let runnableCount = 0;
    const longReads = new LongReads(undefined, () => (runnableCount += 1));
    let fetch = Promise.withResolvers<void>();
    const read = { ...readOf(10), fetching: () => fetch.promise };
    let isGone = false;
    const results: unknown[] = [];
    const flow = { ...NO_FLOW_CONTROL, isGone: () => isGone };
    longReads.add(
      flow,
      1,
      () => read,
      (result) => results.push(result),
    );
    t.equal(longReads.step(), false);
    fetch.resolve();
    await fetch.promise;
    fetch = Promise.withResolvers();
    t.strictSame([runnableCount, longReads.step(), longReads.step()], [1, true, false]);
    isGone = true;
    longReads.step();
    t.strictSame([read.taken(), results], [1, [ErrorCode.Cancelled]]);
  },
);

t.test('reads that wait for the disk buffer no more than others do', async (t) => {
  const peakOf = async (fetching) => {
    const longReads = new LongReads(32 * 1024 * 1024);
    const running = new Set(Array.from({ length: 40 }, () => ({ ...readOf(15), fetching })));
    for (const read of running)
      longReads.addLong(
        NO_FLOW_CONTROL,
        1,
        () => read,
        () => running.delete(read),
      );
    let peakSteps = 0;
    while (running.size > 0) {
      if (!longReads.step()) await nextTurn();
      peakSteps = Math.max(
        peakSteps,
        [...running].reduce((sum, read) => sum + read.taken(), 0),
      );
    }
    return peakSteps;
  };
  t.ok((await peakOf(() => nextTurn())) <= 2 * 16);
  t.ok((await peakOf(() => undefined)) <= 2 * 16);
});
