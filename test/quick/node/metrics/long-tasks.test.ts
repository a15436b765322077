/** The progress of long tasks, from a member's counts to the log and `kvorum status`. */

import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { tasksOf } from '../../../../src/client/operations/task-progress.ts';
import { progressOf } from '../../../../src/kvstore/map/pass-progress.ts';
import { LongTasks } from '../../../../src/node/metrics/long-tasks.ts';

t.test('pairs count by the average size of their table', async (t) => {
  const sizes = [
    { pairCount: 10, sizeBytes: 100 },
    { pairCount: 0, sizeBytes: 0 },
    { pairCount: 4, sizeBytes: 4_000 },
  ];
  const done = [0, 5, 10, 11, 14, 99].map((count) => progressOf(sizes, count).doneBytes);
  t.strictSame(done, [0, 50, 100, 1_100, 4_100, 4_100]);
  t.equal(progressOf(sizes, 0).totalBytes, 4_100);
});

t.test('a task is shown after a second, and logged every ten', async (t) => {
  const tasks = new LongTasks();
  const lines = [];
  const log = { ...NO_LOG, info: (event, fields) => lines.push({ event, ...fields }) };
  const shown = () => tasksOf({ families: tasks.families(), atMs: 0 });
  let nowMs = 0;
  const run = (untilMs) => {
    for (; nowMs <= untilMs; nowMs += 500) tasks.tick(nowMs, log);
  };
  const end = tasks.begin('backup', () => ({ doneBytes: nowMs, totalBytes: 50_000 }));
  tasks.begin('hash-check', () => undefined);
  run(500);
  t.strictSame(shown(), []);
  run(20_000);
  const line = { event: 'task in progress', task: 'backup', totalBytes: 50_000 };
  t.strictSame(lines, [
    { ...line, doneBytes: 10_000 },
    { ...line, doneBytes: 20_000 },
  ]);
  tasks.begin('backup', () => ({ doneBytes: 1, totalBytes: 2 }));
  run(22_000);
  t.strictSame(shown(), [{ task: 'backup', doneBytes: 22_001, totalBytes: 50_002 }]);
  end();
  t.strictSame(shown(), [{ task: 'backup', doneBytes: 1, totalBytes: 2 }]);
});
