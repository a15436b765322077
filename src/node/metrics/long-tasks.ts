/** Reports the progress of a member's passes over its store, in the log and as metrics. */

import type { PassProgress } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import {
  type MetricFamily,
  TASK_DONE_METRIC,
  TASK_TOTAL_METRIC,
  type TaskKind,
} from '../../../include/metrics.ts';
import { gauge } from '../../base/metrics.ts';

/** Milliseconds for which a task must run before it appears in the metrics. */
const LONG_MS = 1_000;

/** Milliseconds between two log lines of a task. */
const LOG_MS = 10_000;

/** Returns a task's progress, or undefined while it is not running. */
type Measure = () => PassProgress | undefined;

type Run = { progress: PassProgress; readonly beganMs: number; loggedMs: number; isLong: boolean };

type Task = {
  readonly kind: TaskKind;
  readonly measure: Measure;
  /** As of the last tick; undefined if it was not running. */
  run?: Run | undefined;
};

/** The tasks in progress on one member. */
export class LongTasks {
  readonly #tasks = new Set<Task>();

  /** Adds a task, and returns the function that removes it. */
  begin(kind: TaskKind, measure: Measure): () => void {
    const task = { kind, measure };
    this.#tasks.add(task);
    return () => void this.#tasks.delete(task);
  }

  /** Returns whether a task of one of these kinds is in progress. */
  has(kinds: readonly TaskKind[]): boolean {
    return this.#tasks.values().some(({ kind }) => kinds.includes(kind));
  }

  /** Measures and logs the tasks. Call it regularly, and only while the store may be used. */
  tick(nowMs: number, log: Log): void {
    for (const task of this.#tasks) {
      const progress = task.measure();
      const run =
        progress && (task.run ?? { progress, beganMs: nowMs, loggedMs: nowMs, isLong: false });
      task.run = run;
      if (run === undefined) continue;
      Object.assign(run, { progress, isLong: nowMs - run.beganMs >= LONG_MS });
      if (nowMs - run.loggedMs < LOG_MS) continue;
      run.loggedMs = nowMs;
      log.info('task in progress', { task: task.kind, ...progress });
    }
  }

  /** Returns the metrics, in which tasks of the same kind are added up. */
  families(): MetricFamily[] {
    const sums = (field: keyof PassProgress) => {
      const byKind = new Map<TaskKind, number>();
      for (const { kind, run } of this.#tasks)
        if (run?.isLong === true) byKind.set(kind, (byKind.get(kind) ?? 0) + run.progress[field]);
      return [...byKind].map(([kind, value]) => ({ labels: [['task', kind]] as const, value }));
    };
    return [
      gauge(
        TASK_DONE_METRIC,
        'Bytes that the long tasks in progress have done.',
        sums('doneBytes'),
      ),
      gauge(TASK_TOTAL_METRIC, 'Estimated size of the long tasks in progress.', sums('totalBytes')),
    ];
  }
}
