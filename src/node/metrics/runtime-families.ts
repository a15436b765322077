/** Runtime metrics of this thread: memory and garbage collection. */

import { constants, PerformanceObserver } from 'node:perf_hooks';
import { LOOP_SECONDS_BOUNDS, type MetricFamily } from '../../../include/metrics.ts';
import {
  anonymousBytes,
  collectionKindOf,
  residentBytes,
  threadMemorySamples,
} from '../../base/memory-use.ts';
import { gauge, Histogram, histogram } from '../../base/metrics.ts';

/** The kinds of garbage collection, with their label values. */
const KINDS: readonly (readonly [kind: number, name: string])[] = [
  [constants.NODE_PERFORMANCE_GC_MINOR, 'minor'],
  [constants.NODE_PERFORMANCE_GC_MAJOR, 'major'],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, 'incremental'],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, 'weak_callbacks'],
];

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
      pauses.get(collectionKindOf(entry))?.observe(entry.duration / 1_000);
    }
  });
  observer.observe({ entryTypes: ['gc'] });
  const families = (): readonly MetricFamily[] => {
    return [
      histogram(
        'kvorum_gc_duration_seconds',
        'Garbage collection pauses, by kind.',
        LOOP_SECONDS_BOUNDS,
        KINDS.map(([kind, name]) => pauses.get(kind)!.sample([['kind', name]])),
      ),
      gauge(
        'kvorum_memory_bytes',
        "Heap and buffers of the node's thread, by kind. The kinds resident and anonymous cover " +
          'the whole process. The ballast uses no physical memory.',
        [
          ...threadMemorySamples(),
          { labels: [['kind', 'resident']], value: residentBytes() },
          { labels: [['kind', 'anonymous']], value: anonymousBytes() },
        ],
      ),
    ];
  };
  return { families, stop: () => observer.disconnect() };
}
