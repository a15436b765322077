/** Formats metric families in the Prometheus text format, version 0.0.4. */

import { type MetricFamily, MetricKind, type MetricLabel } from '../../../include/metrics.ts';
import { TextWriter } from '../../base/text-writer.ts';

/** The content type of the Prometheus text format. */
export const METRICS_TEXT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

const KIND_NAMES: Readonly<Record<MetricKind, string>> = {
  [MetricKind.Counter]: 'counter',
  [MetricKind.Gauge]: 'gauge',
  [MetricKind.Histogram]: 'histogram',
};

/** Formats metric families, sorted by name. A long text is returned as pieces of UTF-8. */
export function metricsText(families: readonly MetricFamily[]): string | readonly Buffer[] {
  const out = new TextWriter();
  const sorted = [...families].sort((a, b) => (a.name < b.name ? -1 : 1));
  for (const family of sorted) putFamily(out, family);
  return out.finish();
}

function putFamily(out: TextWriter, family: MetricFamily): void {
  const { name, help } = family;
  out.text(`# HELP ${name} ${help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n`);
  out.text(`# TYPE ${name} ${KIND_NAMES[family.kind]}\n`);
  if (family.kind !== MetricKind.Histogram) {
    for (const { labels, value } of family.samples) {
      out.text(`${name}${labelsText(labels)} ${value}\n`);
    }
    return;
  }
  const ends = [...family.bounds, '+Inf'].map((bound) => `le="${bound}"} `);
  for (const { labels, counts, sum } of family.samples) {
    const text = labelsText(labels);
    const start = `${name}_bucket${text === '' ? '{' : `${text.slice(0, -1)},`}`;
    let total = 0;
    let lines = '';
    for (let slot = 0; slot < counts.length; slot += 1) {
      total += counts[slot]!;
      lines += `${start}${ends[slot]}${total}\n`;
    }
    out.text(`${lines}${name}_sum${text} ${sum}\n${name}_count${text} ${total}\n`);
  }
}

function labelsText(labels: readonly MetricLabel[]): string {
  let text = '';
  for (const [name, value] of labels)
    text += `${text === '' ? '{' : ','}${name}="${escaped(value)}"`;
  return text === '' ? '' : `${text}}`;
}

function escaped(value: string): string {
  if (!/[\\"\n]/.test(value)) return value;
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}
