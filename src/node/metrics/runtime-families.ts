/** Runtime metrics of this thread: memory and garbage collection. */

import { constants, PerformanceObserver } from 'node:perf_hooks';
import { LOOP_SECONDS_BOUNDS, type MetricFamily } from '../../../include/metrics.ts';
import { gauge, Histogram, histogram } from '../../base/metrics.ts';

/** The kinds of garbage collection, with their label values. */
const KINDS: readonly (readonly [kind: number, name: string])[] = [
  [constants.NODE_PERFORMANCE_GC_MINOR, 'minor'],
  [constants.NODE_PERFORMANCE_GC_MAJOR, 'major'],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, 'incremental'],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, 'weak_callbacks'],
];

/** Returns the GC kind, which Node.js reports in a field that its type definitions omit. */
function kindOf(entry: object): number | undefined {
  if (!('detail' in entry)) return undefined;
  const { detail } = entry;
  if (typeof detail !== 'object' || detail === null || !('kind' in detail)) return undefined;
  return typeof detail.kind === 'number' ? detail.kind : undefined;
}

/** Collects the runtime metrics of a thread. */
export type RuntimeMeter = {
  /** Returns the metrics collected so far. */
  readonly families: () => readonly MetricFamily[];
  readonly stop: () => void;
};

/** Starts collecting the runtime metrics of this thread. */
export function measureRuntime(): RuntimeMeter {
  const pauses = new Map(KINDS.map(([kind]) => [kind, new Histogram(LOOP_SECONDS_BOUNDS)]));
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const kind = kindOf(entry);
      if (kind !== undefined) pauses.get(kind)?.observe(entry.duration / 1_000);
    }
  });
  observer.observe({ entryTypes: ['gc'] });
  const families = (): readonly MetricFamily[] => {
    const { rss: resident, ...own } = process.memoryUsage();
    const kinds: Readonly<Record<string, number>> = { ...own, resident };
    return [
      histogram(
        'kvorum_gc_duration_seconds',
        'Garbage collection pauses, by kind.',
        LOOP_SECONDS_BOUNDS,
        KINDS.map(([kind, name]) => pauses.get(kind)!.sample([['kind', name]])),
      ),
      gauge(
        'kvorum_memory_bytes',
        "Memory used by the node's thread, by kind; resident memory covers the whole process.",
        Object.entries(kinds).map(([kind, value]) => ({ labels: [['kind', kind]], value })),
      ),
    ];
  };
  return { families, stop: () => observer.disconnect() };
}
