/** Sums the metric families of a gateway's threads, sample by sample. */

import { type MetricFamily, MetricKind, type MetricLabel } from '../../../include/metrics.ts';

/** The labels that identify a sample. */
type Labelled = { readonly labels: readonly MetricLabel[] };

/** Returns the sums. @param all each thread's families; the same ones in the same order */
export function sumFamilies(all: readonly (readonly MetricFamily[])[]): readonly MetricFamily[] {
  const [first = [], ...others] = all;
  return first.map((family, slot) =>
    others.reduce((sum, families) => addFamily(sum, families[slot]), family),
  );
}

/** Concatenates two lists. A family that is in both is summed, and keeps its first help text. */
export function mergeFamilies(
  first: readonly MetricFamily[],
  second: readonly MetricFamily[],
): readonly MetricFamily[] {
  const merged = new Map(first.map((family) => [family.name, family]));
  for (const family of second) {
    const known = merged.get(family.name);
    merged.set(family.name, known === undefined ? family : addFamily(known, family));
  }
  return [...merged.values()];
}

function addFamily(one: MetricFamily, other: MetricFamily | undefined): MetricFamily {
  if (other === undefined || other.name !== one.name) return one;
  if (one.kind === MetricKind.Histogram) {
    if (other.kind !== MetricKind.Histogram) return one;
    const samples = addSamples(one.samples, other.samples, (a, b) => ({
      labels: a.labels,
      counts: a.counts.map((count, bucket) => count + (b.counts[bucket] ?? 0)),
      sum: a.sum + b.sum,
    }));
    return { ...one, samples };
  }
  if (other.kind === MetricKind.Histogram) return one;
  const samples = addSamples(one.samples, other.samples, (a, b) => ({
    labels: a.labels,
    value: a.value + b.value,
  }));
  return { ...one, samples };
}

/** Sums samples by label set. A sample may exist in only one thread. */
function addSamples<Sample extends Labelled>(
  some: readonly Sample[],
  more: readonly Sample[],
  add: (a: Sample, b: Sample) => Sample,
): readonly Sample[] {
  const sums = new Map(some.map((sample) => [JSON.stringify(sample.labels), sample]));
  for (const sample of more) {
    const labels = JSON.stringify(sample.labels);
    const sum = sums.get(labels);
    sums.set(labels, sum === undefined ? sample : add(sum, sample));
  }
  return [...sums.values()];
}
