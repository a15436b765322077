/** How following a source ends. */

import t from 'tap';
import { UnavailableError } from '../../../src/base/retry.ts';
import { follow } from '../../../src/migration/runner.ts';
import { Task } from '../../../src/migration/task.ts';

t.test('one interrupt ends the wait for a cluster that has long been unavailable', async (t) => {
  const finish = new AbortController();
  let attemptCount = 0;
  const clock = { nowMs: () => attemptCount * 60_000 };
  const unavailable = async () => {
    attemptCount += 1;
    if (attemptCount === 2) finish.abort();
    throw new UnavailableError('connection refused');
  };
  const client = { copy: unavailable, status: async () => ({ isCopy: true }) };
  const task = new Task(clock, { onMessage: () => {} }, AbortSignal.timeout(10_000), false);
  const following = follow(task, { kvorum: { client }, isFromEtcd: true }, finish.signal);
  await t.rejects(following, /is unavailable: connection refused/);
  t.equal(attemptCount, 2);
});

t.test('an interrupt that came before the start ends that wait too', async (t) => {
  let attemptCount = 0;
  const clock = { nowMs: () => attemptCount * 60_000 };
  const unavailable = async () => {
    attemptCount += 1;
    if (attemptCount > 2) throw new Error('it kept waiting');
    throw new UnavailableError('connection refused');
  };
  const client = { copy: unavailable, status: async () => ({ isCopy: true }) };
  const task = new Task(clock, { onMessage: () => {} }, AbortSignal.timeout(10_000), false);
  const following = follow(task, { kvorum: { client }, isFromEtcd: true }, AbortSignal.abort());
  await t.rejects(following, /is unavailable: connection refused/);
});

t.test('after an interrupt, a long attempt that fails once is repeated', async (t) => {
  let attemptCount = 0;
  const clock = { nowMs: () => attemptCount * 60_000 };
  const task = new Task(clock, { onMessage: () => {} }, AbortSignal.timeout(10_000), false);
  task.hurry();
  const attempt = async () => {
    attemptCount += 1;
    if (attemptCount === 1) throw new UnavailableError('no leader');
    return attemptCount;
  };
  t.equal(await task.retry('the source', attempt), 2);
});
