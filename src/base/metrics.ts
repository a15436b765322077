/**
 * Metric primitives: a preallocated, fixed-bucket histogram for the hot path (an observation costs
 * a few comparisons and two additions), and constructors for the metric families of a scrape.
 */

import {
  type HistogramSample,
  type MetricFamily,
  MetricKind,
  type MetricLabel,
  type MetricSample,
} from '../../include/metrics.ts';

/** Counts values by bucket. */
export class Histogram {
  readonly bounds: readonly number[];
  readonly #counts: Float64Array;
  #sum = 0;

  /** @param bounds the inclusive upper bound of each bucket except the last, ascending */
  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.#counts = new Float64Array(bounds.length + 1);
  }

  /** Counts a value `times` times. */
  observe(value: number, times = 1): void {
    const { bounds } = this;
    let slot = 0;
    while (slot < bounds.length && value > bounds[slot]!) slot += 1;
    this.#counts[slot]! += times;
    this.#sum += value * times;
  }

  /** The number of observed values. */
  get count(): number {
    let count = 0;
    for (const each of this.#counts) count += each;
    return count;
  }

  /** Returns a copy of the current counts as a HistogramSample. */
  sample(labels: readonly MetricLabel[] = []): HistogramSample {
    return { labels, counts: [...this.#counts], sum: this.#sum };
  }
}

/** A single unlabelled value, or a list of samples. */
type Value = number | boolean | readonly MetricSample[];

/** Creates a counter family. */
export function counter(name: string, help: string, value: Value): MetricFamily {
  return { kind: MetricKind.Counter, name, help, samples: samplesOf(value) };
}

/** Creates a gauge family. */
export function gauge(name: string, help: string, value: Value): MetricFamily {
  return { kind: MetricKind.Gauge, name, help, samples: samplesOf(value) };
}

/** Creates a family of histograms that share the same bounds. */
export function histogram(
  name: string,
  help: string,
  bounds: readonly number[],
  samples: readonly HistogramSample[],
): MetricFamily {
  return { kind: MetricKind.Histogram, name, help, bounds, samples };
}

function samplesOf(value: Value): readonly MetricSample[] {
  if (typeof value === 'object') return value;
  return [{ labels: [], value: Number(value) }];
}
