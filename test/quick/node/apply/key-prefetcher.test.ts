/** Entries wait for their keys to be read from disk, and the event loop does not. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { EntryType } from '../../../../include/node.ts';
import { FrameType } from '../../../../include/rpc.ts';
import {
  KeyPrefetcher,
  PREFETCH_AHEAD_ENTRIES,
  PREFETCH_ENTRIES,
  PREFETCH_KEYS,
  PREFETCH_WAIT_MS,
  PREFETCHES_MAX,
} from '../../../../src/node/apply/key-prefetcher.ts';
import { encodeCommand } from '../../../../src/rpc/codecs/command.ts';
import {
  delOp,
  putOf,
  putOp,
  rangeOp,
  txnOf,
  txnOp,
} from '../../../support/kvstore/store-requests.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

const put = (key) => ({ type: FrameType.Put, body: putOf(key, 'v') });
const puts = (count) => Array.from({ length: count }, (_, at) => put(`k${at + 1}`));

/** Returns a prefetcher for a log of these commands, which starts at index 1. */
function createStage(commands) {
  const entries = commands.map((command, at) => {
    return { index: at + 1, term: 1, type: EntryType.Command, data: encodeCommand(command) };
  });
  const stage = { isCold: true, reads: [], pumpCount: 0, clock: new ManualClock() };
  const prefetcher = new KeyPrefetcher({
    store: {
      isReadingFromDisk: () => stage.isCold,
      prefetchKeys: (keys) =>
        new Promise((resolve) => {
          const finish = () => Promise.resolve(resolve()).then(() => nextTurn());
          stage.reads.push({ keys: keys.map(String), finish });
        }),
    },
    clock: stage.clock,
    entryAt: (index) => entries[index - 1],
    schedulePump: () => (stage.pumpCount += 1),
  });
  return Object.assign(stage, { prefetcher });
}

t.test('nothing is read or delayed while the store is in memory', async (t) => {
  const stage = createStage(puts(100));
  stage.isCold = false;
  stage.prefetcher.run(1);
  t.strictSame(stage.reads, []);
  t.notOk(stage.prefetcher.delays(1));
});

t.test('an entry waits for its own read and all earlier ones', async (t) => {
  const stage = createStage(puts(100));
  const { prefetcher, reads, clock } = stage;
  prefetcher.run(1);
  t.equal(reads.length, PREFETCHES_MAX);
  await reads[1].finish();
  t.ok(prefetcher.delays(1));
  await reads[0].finish();
  t.equal(stage.pumpCount, 2);
  t.notOk(prefetcher.delays(2 * PREFETCH_ENTRIES));
  t.ok(prefetcher.delays(2 * PREFETCH_ENTRIES + 1));
  t.equal(clock.alarmCount, 1, 'finished reads leave no timer');
  prefetcher.run(1);
  t.equal(reads[PREFETCHES_MAX].keys[0], `k${PREFETCHES_MAX * PREFETCH_ENTRIES + 1}`);
});

t.test('reading stays a bounded distance ahead of applying', async (t) => {
  const { prefetcher, reads } = createStage(puts(2 * PREFETCH_AHEAD_ENTRIES));
  prefetcher.run(1);
  for (const read of reads) {
    await read.finish();
    prefetcher.run(1);
  }
  t.equal(reads.flatMap(({ keys }) => keys).length, PREFETCH_AHEAD_ENTRIES);
});

t.test('a hung read stops delaying entries, and takes no further thread', async (t) => {
  const { prefetcher, reads, clock } = createStage(puts(100));
  prefetcher.run(1);
  clock.advance(PREFETCH_WAIT_MS);
  t.notOk(prefetcher.delays(100));
  prefetcher.run(1);
  t.equal(reads.length, PREFETCHES_MAX);
});

t.test('a large transaction has a read to itself', async (t) => {
  const ops = Array.from({ length: PREFETCH_KEYS / 2 }, (_, at) => putOp(`k${at}`));
  const txn = { type: FrameType.Txn, body: txnOf([], ops, ops) };
  const { prefetcher, reads } = createStage([txn, txn]);
  prefetcher.run(1);
  t.strictSame(
    reads.map(({ keys }) => keys.length),
    [PREFETCH_KEYS, PREFETCH_KEYS],
  );
});

t.test('the keys of both branches of a transaction are read', async (t) => {
  const nested = txnOp([], [delOp('c')]);
  const txn = txnOf([], [putOp('a'), nested], [rangeOp('b')]);
  const { prefetcher, reads } = createStage([{ type: FrameType.Txn, body: txn }, put('d')]);
  prefetcher.run(1);
  t.strictSame(reads[0].keys.sort(), ['a', 'b', 'c', 'd']);
});
