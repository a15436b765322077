/**
 * Codec for the reply to METRICS. A sample's layout depends on its family's bounds, so the byte
 * table is not generated: docs/internals/protocol.md#reply-to-metrics.
 */

import {
  type HistogramSample,
  METRIC_BOUNDS_MAX,
  METRIC_FAMILIES_MAX,
  METRIC_LABELS_MAX,
  type MetricFamily,
  MetricKind,
  type MetricLabel,
} from '../../../include/metrics.ts';
import * as f from './fields.ts';

/** A list with a one-byte count. */
function few<Value>(name: string, countMax: number, element: f.Field<Value>) {
  return f.repeat(f.choice<number>(name, countMax), element);
}

const LABEL = f.convert(
  f.record({ name: f.text('label'), value: f.text('label value') }),
  ({ name, value }): MetricLabel => [name, value],
  ([name, value]) => ({ name, value }),
);
const LABELS = few('labels', METRIC_LABELS_MAX, LABEL);
const BOUNDS = few('bounds', METRIC_BOUNDS_MAX, f.f64('bound'));
const SAMPLES = f.list('samples', f.record({ labels: LABELS, value: f.f64('value') }));

const HEAD = f.record({
  kind: f.choice<MetricKind>('kind', MetricKind.Histogram),
  name: f.text('name'),
  help: f.text('help'),
});

/** A histogram has a bucket for each bound, and one for larger values. */
function histogramSamples(bounds: readonly number[]): f.Field<readonly HistogramSample[]> {
  const counts: f.Field<readonly number[]> = {
    put: (writer, values) => {
      for (const value of values) writer.u64(value);
    },
    read: (body) => Array.from({ length: bounds.length + 1 }, () => body.u64('bucket')),
    bytesMin: 0,
    rows: [],
  };
  return f.list('samples', f.record({ labels: LABELS, sum: f.f64('sum'), counts }));
}

const FAMILY: f.Field<MetricFamily> = {
  put: (writer, family) => {
    HEAD.put(writer, family);
    if (family.kind !== MetricKind.Histogram) return SAMPLES.put(writer, family.samples);
    BOUNDS.put(writer, family.bounds);
    histogramSamples(family.bounds).put(writer, family.samples);
  },
  read: (body) => {
    const { kind, name, help } = HEAD.read(body);
    if (kind !== MetricKind.Histogram) return { kind, name, help, samples: SAMPLES.read(body) };
    const bounds = BOUNDS.read(body);
    return { kind, name, help, bounds, samples: histogramSamples(bounds).read(body) };
  },
  bytesMin: HEAD.bytesMin + SAMPLES.bytesMin,
  rows: [],
};

const FAMILIES = f.list('families', FAMILY, '', f.atMost(METRIC_FAMILIES_MAX));

export const METRICS_REPLY = f.record({ families: { ...FAMILIES, rows: [] } });
