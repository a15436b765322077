/** The number of test files that run at once follows the load, within bounds. */

import { setImmediate as nextIteration } from 'node:timers/promises';
import t from 'tap';
import { nextLimit, runJobs } from '../../../support/runner/scheduler.ts';
import { areExclusive, inStartOrder } from '../../../support/runner/suites.ts';

const START = { cores: 2, idle: 0, nice: 0, total: 0 };

const cases = [
  ['rises while cores are idle', { limit: 3, idle: 30, nice: 0 }, 4],
  ['stays while cores are almost saturated', { limit: 3, idle: 10, nice: 0 }, 3],
  ['falls while cores are saturated', { limit: 3, idle: 1, nice: 0 }, 2],
  ['has a maximum', { limit: 5, idle: 100, nice: 0 }, 5],
  ['is at least the number of cores', { limit: 2, idle: 0, nice: 0 }, 2],
  ['rises while low-priority work gets half of the CPU', { limit: 3, idle: 0, nice: 50 }, 4],
  ['stays while low-priority work fills small gaps', { limit: 3, idle: 0, nice: 25 }, 3],
] as const;

for (const [name, { limit, ...percent }, expected] of cases) {
  t.equal(nextLimit(limit, START, { ...START, ...percent, total: 100 }), expected, `it ${name}`);
}

t.test('jobs start in order, and never exceed a fixed limit', async (t) => {
  const started: number[] = [];
  let running = 0;
  let runningMax = 0;
  const jobs = [0, 1, 2, 3, 4].map((number) => async () => {
    started.push(number);
    running += 1;
    runningMax = Math.max(runningMax, running);
    await nextIteration();
    running -= 1;
  });
  await runJobs(jobs, 2);
  t.strictSame([started, runningMax, running], [[0, 1, 2, 3, 4], 2, 0]);
});

t.test('a job that fails ends the run', (t) =>
  t.rejects(runJobs([() => Promise.reject(new Error('no such program'))]), /no such program/),
);

t.test('the longest files start first, then each suite in turn', async (t) => {
  const files = ['etcd/differential/auth/a', 'quick/base/a', 'upgrade/a', 'cluster/a'].map(
    (name) => `test/${name}.test.ts`,
  );
  t.strictSame(inStartOrder(files.toSorted()), files);
});

t.test('a browser never runs beside a file that changes the network', async (t) => {
  const [browser, bridged] = [
    'test/browser/ui/users.test.ts',
    'test/system/chaos/namespaces.test.ts',
  ];
  t.ok(areExclusive(browser, bridged) && areExclusive(bridged, browser));
  t.notOk(areExclusive(browser, 'test/browser/ui/lab/lab.test.ts'));
  t.notOk(areExclusive(bridged, 'test/system/chaos/interrupted.test.ts'));
});
