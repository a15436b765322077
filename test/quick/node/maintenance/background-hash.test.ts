/** The hash of a check leaves time for requests, unless it might then never finish. */

import t from 'tap';
import { ErrorCode } from '../../../../include/rpc.ts';
import { BackgroundHash } from '../../../../src/node/maintenance/background-hash.ts';
import { NodeMetrics } from '../../../../src/node/metrics/node-metrics.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { until } from '../../../support/wait.ts';

const HASH = { revision: 9, compactRevision: 1, hash: 7 };

/** Hashes a store that needs four steps of 2 ms after the first. Pauses are only recorded. */
function createHash() {
  const clock = new ManualClock();
  const state = { compactRevision: 1, isOpen: true, isUrgent: false, result: HASH as unknown };
  const beginHash = () => {
    let left = 4;
    clock.advance(2);
    const step = () => {
      clock.advance(2);
      left -= 1;
      return left > 0 ? undefined : state.result;
    };
    return { step };
  };
  let pauses: number[] = [];
  const after = (pauseMs: number, next: () => void): void => {
    pauses.push(pauseMs);
    clock.soon(next);
  };
  const hash = new BackgroundHash({
    store: {
      beginHash: beginHash as never,
      isSweepHeld: () => false,
      compactRevision: () => state.compactRevision,
    },
    clock,
    metrics: new NodeMetrics(),
    throttle: { after },
    isOpen: () => state.isOpen,
    isUrgent: () => state.isUrgent,
  });
  const run = async (meanwhile = (): unknown => undefined) => {
    pauses = [];
    const ends: unknown[] = [];
    hash.begin((result, busyMs) => ends.push({ result, busyMs }));
    meanwhile();
    await until(() => !hash.isRunning);
    return { ends, pauses };
  };
  return { hash, state, run };
}

const DONE = [{ result: HASH, busyMs: 10 }];
const THROTTLED = { ends: DONE, pauses: [18, 18, 18, 18] };
const UNTHROTTLED = { ends: DONE, pauses: [] };

t.test('a hash pauses after each step, except during a repair', async (t) => {
  const { state, run } = createHash();
  t.strictSame(await run(), THROTTLED);
  state.isUrgent = true;
  t.strictSame(await run(), UNTHROTTLED);
});

t.test('a compaction ends the pauses, because the next one would end the hash', async (t) => {
  const { state, run } = createHash();
  t.strictSame(await run(() => (state.compactRevision += 1)), { ends: DONE, pauses: [18] });
  t.strictSame(await run(), THROTTLED);
});

t.test('a hash has no pauses if the previous one failed or was cancelled', async (t) => {
  const { hash, state, run } = createHash();
  state.result = ErrorCode.Compacted;
  t.strictSame((await run()).ends, [{ result: undefined, busyMs: 10 }]);
  state.result = HASH;
  t.strictSame(await run(), UNTHROTTLED);
  hash.begin(() => t.fail('a cancelled hash has no result'));
  t.strictSame(await run(), UNTHROTTLED);
  t.strictSame(await run(), THROTTLED);
});

t.test('a hash does not read a store that has been closed', async (t) => {
  const { state, run } = createHash();
  const { ends } = await run(() => (state.isOpen = false));
  t.strictSame(ends, [{ result: undefined, busyMs: 2 }]);
});
