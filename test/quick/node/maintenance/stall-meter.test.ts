/** What counts as waiting for the disk. */

import t from 'tap';
import { UNFLUSHED_BYTES_MAX } from '../../../../include/kvstore.ts';
import { LATENCY_WINDOW_MS, StallMeter } from '../../../../src/node/maintenance/stall-meter.ts';

function start() {
  const writes = { newestNumber: 0, confirmedNumber: 0 };
  const store = { unflushedBytes: 0, durable: 0 };
  const flushPacer = { isOverdue: false };
  const meter = new StallMeter({
    raft: { writes } as never,
    store: { unflushedBytes: () => store.unflushedBytes, durableApplied: () => store.durable },
    flushPacer,
    isDiskFull: () => false,
  });
  const pass = (durationMs: number, each = (): void => {}): void => {
    for (let ms = 0; ms < durationMs; ms += 100) {
      each();
      meter.sample(100);
    }
  };
  return { writes, store, flushPacer, meter, pass };
}

t.test('a busy WAL that makes progress is not a stall', async (t) => {
  const { writes, meter, pass } = start();
  writes.newestNumber = 1_000;
  pass(3_000, () => {
    writes.confirmedNumber += 1;
  });
  t.equal(meter.latencyMs, 0);
});

t.test('a slow write is remembered for a while after it ends', async (t) => {
  const { writes, meter, pass } = start();
  writes.newestNumber = 1;
  pass(2_100);
  t.equal(meter.waitMs, 2_000);
  writes.confirmedNumber = 1;
  pass(LATENCY_WINDOW_MS / 2);
  t.strictSame([meter.waitMs, meter.latencyMs], [0, 2_000]);
  pass(LATENCY_WINDOW_MS / 2);
  t.equal(meter.latencyMs, 0);
});

t.test('a flush is a stall only while it pauses applying', async (t) => {
  const { store, meter, pass } = start();
  store.unflushedBytes = UNFLUSHED_BYTES_MAX - 1;
  pass(5_000);
  t.equal(meter.waitMs, 0);
  store.unflushedBytes = UNFLUSHED_BYTES_MAX;
  pass(2_100);
  t.equal(meter.waitMs, 2_000);
});

t.test('an overdue flush that delays writes is a stall', async (t) => {
  const { flushPacer, meter, pass } = start();
  flushPacer.isOverdue = true;
  pass(2_100);
  t.equal(meter.waitMs, 2_000);
});
