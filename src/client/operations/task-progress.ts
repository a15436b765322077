/** Reads the progress of a node's long tasks from its metrics. */

import type { PassProgress } from '../../../include/kvstore.ts';
import { MetricKind, TASK_DONE_METRIC, TASK_TOTAL_METRIC } from '../../../include/metrics.ts';
import { labelsOf, type NodeSample } from './node-rates.ts';

/** A kind of task and its progress. A node of a later release may name an unknown kind. */
export type TaskProgress = PassProgress & { readonly task: string };

/** Returns the tasks in progress. */
export function tasksOf(sample: NodeSample): TaskProgress[] {
  const valueAt = (name: string, slot: number): number => {
    const family = sample.families.find((each) => each.name === name);
    return family?.kind === MetricKind.Gauge ? (family.samples[slot]?.value ?? 0) : 0;
  };
  return labelsOf(sample, TASK_DONE_METRIC, 'task').map((task, slot) => ({
    task,
    doneBytes: valueAt(TASK_DONE_METRIC, slot),
    totalBytes: valueAt(TASK_TOTAL_METRIC, slot),
  }));
}
