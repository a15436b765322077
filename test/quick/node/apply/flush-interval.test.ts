/** A trickle of writes is flushed rarely, unless something depends on the store's file. */

import t from 'tap';
import {
  AuthAction,
  FLUSH_BUDGET_BYTES_MIN,
  FLUSH_BUSY_MS,
  FLUSH_MS,
  FLUSH_TRICKLE_MS,
} from '../../../../include/kvstore.ts';
import { EntryType } from '../../../../include/node.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { FlushInterval } from '../../../../src/node/apply/flush-interval.ts';

const QUOTA_BYTES = 2 ** 30;

function start() {
  const state = { nowMs: 0, sizeBytes: 0, dbSizeInUseBytes: 0, isAmple: true };
  const store = {
    unflushedBytes: () => state.sizeBytes,
    size: () => state,
    isDowngrading: () => state.isDowngrading,
  };
  const options = { store, space: state, logKept: { entriesMax: 10 }, quotaBytes: QUOTA_BYTES };
  const interval = new FlushInterval(options, FLUSH_BUDGET_BYTES_MIN);
  const pause = (ms) => {
    state.nowMs += ms;
    return interval.dueMs(state.nowMs);
  };
  const apply = (command, length = 0) => {
    const type = command === undefined ? EntryType.Configuration : EntryType.Command;
    interval.entryApplied({ type, data: { length } }, command, state.nowMs);
  };
  const write = (entryBytes = 400, storedBytes = entryBytes) => {
    state.sizeBytes += storedBytes;
    apply({ type: FrameType.Put }, entryBytes);
    return pause(10);
  };
  return { state, interval, pause, write, apply };
}

t.test('a trickle waits until it pauses, also on a small disk', async (t) => {
  const { state, pause, write } = start();
  state.isAmple = false;
  t.strictSame([write(), pause(FLUSH_MS - 20)], [FLUSH_TRICKLE_MS, FLUSH_TRICKLE_MS]);
  t.equal(pause(10), FLUSH_MS);
});

t.test('many writes wait only while they keep arriving on an ample disk', async (t) => {
  const { state, pause, write } = start();
  t.equal(write(FLUSH_BUDGET_BYTES_MIN), FLUSH_BUSY_MS);
  t.equal(pause(50), FLUSH_BUSY_MS, 'a short pause');
  t.equal(pause(50), FLUSH_MS, 'the writes have stopped');
  t.equal(write(), FLUSH_BUSY_MS, 'the writes continue');
  state.isAmple = false;
  t.equal(write(), FLUSH_MS, 'little free space');
});

t.test('these end one trickle, and the next one waits again', async (t) => {
  for (const [name, act] of Object.entries({
    'large entries that write nothing': ({ write }) => write(FLUSH_BUDGET_BYTES_MIN, 0),
    'a compaction': ({ interval }) => interval.dataRemoved(0),
    'a change of members': ({ apply }) => apply(undefined),
    'a new cluster version': ({ apply }) => apply({ type: FrameType.ClusterVersion }),
    'auth enable': ({ apply }) =>
      apply({ type: FrameType.Auth, body: { action: AuthAction.Enable } }),
    'more entries than the log keeps': ({ write }) => Array.from({ length: 10 }, () => write()),
  })) {
    const started = start();
    act(started);
    t.equal(started.write(), FLUSH_MS, name);
    started.interval.flushBegan();
    started.apply({ type: FrameType.Auth, body: { action: AuthAction.TokenGrant } });
    t.equal(started.write(), FLUSH_TRICKLE_MS);
  }
});

t.test('no trickle waits near the quota, on a tight disk or during a downgrade', async (t) => {
  const nearlyFull = { dbSizeInUseBytes: QUOTA_BYTES - FLUSH_BUDGET_BYTES_MIN };
  for (const change of [nearlyFull, { isTight: true }, { isDowngrading: true }]) {
    const { state, write } = start();
    Object.assign(state, change);
    t.equal(write(), FLUSH_MS, JSON.stringify(change));
  }
});
