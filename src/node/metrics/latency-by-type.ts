/**
 * Latency histograms by request type. Rejected requests are also counted in a second histogram, so
 * that a successful request, the common case, costs a single observation.
 */

import type { HistogramSample, MetricLabel } from '../../../include/metrics.ts';
import type { FrameType } from '../../../include/rpc.ts';
import { Histogram } from '../../base/metrics.ts';

/** One slot per frame type, which is a byte. */
const TYPES_MAX = 256;

/** Latency histograms for a fixed set of types. Other types are ignored. */
export class LatencyByType {
  readonly #types: readonly FrameType[];
  readonly #all: readonly (Histogram | undefined)[];
  readonly #rejected: readonly (Histogram | undefined)[];

  constructor(bounds: readonly number[], types: readonly FrameType[]) {
    this.#types = types;
    this.#all = histograms(bounds, types);
    this.#rejected = histograms(bounds, types);
  }

  /** Records a request, successful or rejected, with a weight of `times`. */
  observe(type: FrameType, seconds: number, times = 1): void {
    this.#all[type]?.observe(seconds, times);
  }

  /** Marks a request that was already passed to `observe` as rejected. */
  rejected(type: FrameType, seconds: number, times = 1): void {
    this.#rejected[type]?.observe(seconds, times);
  }

  /** Returns the histogram of all requests of a type. */
  of(type: FrameType): Histogram | undefined {
    return this.#all[type];
  }

  /** Returns the samples by type and success, omitting empty ones. */
  samples(labelsOf: (type: FrameType) => readonly MetricLabel[]): HistogramSample[] {
    return this.#types.flatMap((type) => {
      const all = this.#all[type]!.sample(labelsOf(type));
      const rejected = this.#rejected[type]!.sample([...all.labels, ['success', 'false']]);
      const done = {
        labels: [...all.labels, ['success', 'true']] as const,
        counts: all.counts.map((count, slot) => count - rejected.counts[slot]!),
        sum: Math.max(0, all.sum - rejected.sum),
      };
      return [done, rejected].filter(({ counts }) => counts.some((count) => count > 0));
    });
  }
}

function histograms(
  bounds: readonly number[],
  types: readonly FrameType[],
): readonly (Histogram | undefined)[] {
  const slots: (Histogram | undefined)[] = Array.from({ length: TYPES_MAX }, () => undefined);
  for (const type of types) slots[type] = new Histogram(bounds);
  return slots;
}
