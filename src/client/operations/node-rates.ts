/** Computes rates and quantiles from two samples of a node's metrics, as Prometheus does. */

import {
  type HistogramSample,
  type MetricFamily,
  MetricKind,
  type MetricLabel,
} from '../../../include/metrics.ts';
import type { Explanation } from '../../../include/node.ts';
import { ROOM_METRICS } from '../../../include/room.ts';
import { explainRoom } from '../../model/room-warning.ts';

/** A node's metrics at one point in time. */
export type NodeSample = {
  readonly families: readonly MetricFamily[];
  /** Sample time on the client's clock. */
  readonly atMs: number;
};

/** A label that a sample must have. */
type LabelFilter = readonly [name: string, value: string];

/** Returns the value of a counter or gauge, or undefined if the node has no such metric. */
export function numberOf(sample: NodeSample, name: string): number | undefined {
  const family = familyOf(sample, name);
  if (family === undefined || family.kind === MetricKind.Histogram) return undefined;
  return family.samples[0]?.value;
}

/** Returns the smallest value among a gauge's series, or undefined if there is none. */
export function minimumOf(sample: NodeSample, name: string): number | undefined {
  const family = familyOf(sample, name);
  if (family === undefined || family.kind === MetricKind.Histogram) return undefined;
  const values = family.samples.map(({ value }) => value);
  return values.length === 0 ? undefined : Math.min(...values);
}

/** Returns the values of a label in a metric family. */
export function labelsOf(sample: NodeSample, name: string, label: string): readonly string[] {
  const samples: readonly { labels: readonly MetricLabel[] }[] =
    familyOf(sample, name)?.samples ?? [];
  return samples.flatMap(({ labels }) =>
    labels.filter(([each]) => each === label).map(([, value]) => value),
  );
}

/** Returns what the labels of a metric explain, if it has a sample. */
export function explanationOf(sample: NodeSample, name: string): Explanation | undefined {
  const [reason, remedy] = ['reason', 'remedy'].map((label) => labelsOf(sample, name, label)[0]);
  return reason === undefined || remedy === undefined ? undefined : { reason, remedy };
}

/** Returns the warning of a node whose store is nearly full. */
export function roomWarningOf(sample: NodeSample): Explanation | undefined {
  const historyBytes = numberOf(sample, ROOM_METRICS.historyBytes);
  if (historyBytes === undefined) return undefined;
  return explainRoom({
    historyBytes,
    usedBytes: numberOf(sample, ROOM_METRICS.usedBytes)!,
    quotaBytes: numberOf(sample, ROOM_METRICS.quotaBytes)!,
    limitBytes: numberOf(sample, ROOM_METRICS.limitBytes)!,
    leftSeconds: numberOf(sample, ROOM_METRICS.leftSeconds),
  });
}

/** Returns the number of observations that a histogram recorded between two samples. */
export function countOf(
  before: NodeSample,
  now: NodeSample,
  name: string,
  filter: LabelFilter,
): number {
  const counts = countsSince(histogramOf(before, name, filter), histogramOf(now, name, filter));
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Returns a metric's increase per second between two samples. */
export function rateOf(before: NodeSample, now: NodeSample, name: string): number | undefined {
  const [from, to] = [numberOf(before, name), numberOf(now, name)];
  if (from === undefined || to === undefined || to < from) return undefined;
  return ((to - from) * 1_000) / Math.max(1, now.atMs - before.atMs);
}

/**
 * Returns a quantile of a histogram's observations between two samples, or undefined if there were
 * none. Interpolates linearly within a bucket.
 *
 * @param quantile the quantile, 0 to 1
 */
export function quantileOf(
  before: NodeSample,
  now: NodeSample,
  name: string,
  quantile: number,
  filter?: LabelFilter,
): number | undefined {
  const family = familyOf(now, name);
  if (family?.kind !== MetricKind.Histogram) return undefined;
  const counts = countsSince(histogramOf(before, name, filter), histogramOf(now, name, filter));
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (total === 0) return undefined;
  let left = total * quantile;
  for (const [slot, count] of counts.entries()) {
    if (left > count) {
      left -= count;
      continue;
    }
    const from = slot === 0 ? 0 : family.bounds[slot - 1]!;
    const to = family.bounds[slot] ?? from;
    return from + (to - from) * (count === 0 ? 0 : left / count);
  }
  return family.bounds.at(-1);
}

function familyOf({ families }: NodeSample, name: string): MetricFamily | undefined {
  return families.find((family) => family.name === name);
}

function histogramOf(
  sample: NodeSample,
  name: string,
  filter: LabelFilter | undefined,
): HistogramSample | undefined {
  const family = familyOf(sample, name);
  if (family?.kind !== MetricKind.Histogram) return undefined;
  if (filter === undefined) return family.samples[0];
  return family.samples.find(({ labels }) =>
    labels.some(([label, value]) => label === filter[0] && value === filter[1]),
  );
}

/** Returns the increase of each bucket. If the node restarted in between, counts from zero. */
function countsSince(
  before: HistogramSample | undefined,
  now: HistogramSample | undefined,
): readonly number[] {
  if (now === undefined) return [];
  const isNew =
    before === undefined || before.counts.some((count, slot) => count > now.counts[slot]!);
  if (isNew) return now.counts;
  return now.counts.map((count, slot) => count - before.counts[slot]!);
}
