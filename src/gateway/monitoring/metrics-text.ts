/** Formats metric families in the Prometheus text format, version 0.0.4. */

import { type MetricFamily, MetricKind, type MetricLabel } from '../../../include/metrics.ts';

/** The content type of the Prometheus text format. */
export const METRICS_TEXT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

const KIND_NAMES: Readonly<Record<MetricKind, string>> = {
  [MetricKind.Counter]: 'counter',
  [MetricKind.Gauge]: 'gauge',
  [MetricKind.Histogram]: 'histogram',
};

/** Formats metric families, sorted by name. */
export function metricsText(families: readonly MetricFamily[]): string {
  const sorted = [...families].sort((a, b) => (a.name < b.name ? -1 : 1));
  return sorted.map(familyText).join('');
}

function familyText(family: MetricFamily): string {
  const { name, help } = family;
  const lines = [
    `# HELP ${name} ${help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}`,
    `# TYPE ${name} ${KIND_NAMES[family.kind]}`,
  ];
  if (family.kind === MetricKind.Histogram) {
    const ends = [...family.bounds, '+Inf'].map((bound) => `le="${bound}"} `);
    for (const { labels, counts, sum } of family.samples) {
      const text = labelsText(labels);
      const start = `${name}_bucket${text === '' ? '{' : `${text.slice(0, -1)},`}`;
      let total = 0;
      for (let slot = 0; slot < counts.length; slot += 1) {
        total += counts[slot]!;
        lines.push(`${start}${ends[slot]}${total}`);
      }
      lines.push(`${name}_sum${text} ${sum}`, `${name}_count${text} ${total}`);
    }
  } else {
    for (const { labels, value } of family.samples) {
      lines.push(`${name}${labelsText(labels)} ${value}`);
    }
  }
  return `${lines.join('\n')}\n`;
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
