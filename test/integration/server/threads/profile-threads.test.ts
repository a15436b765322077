/** CPU profiles of a member that is slow. */

import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { PROFILE_GRACE_MS } from '../../../../include/debug.ts';
import { createThreadProfiler } from '../../../../src/server/threads/profile-threads.ts';

t.test('a profiler that starts later than the grace period keeps its profiles', async (t) => {
  const profile = createThreadProfiler();
  const worker = new Worker('setInterval(() => {}, 1_000)', { eval: true });
  t.teardown(() => worker.terminate());
  await once(worker, 'online');
  const profiling = profile(10);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PROFILE_GRACE_MS + 100);
  const lengths = (await profiling).map(({ profile }) => Math.sign(profile.length));
  t.strictSame(lengths, [1, 1]);
});
