/**
 * Keeps free text and addresses out of /metrics, which needs no login.
 *
 * A node reports texts in the labels of its `_info` metrics, for `kvorum status` and the web UI.
 * They name backup targets, proxies, paths and other machines. Only the labels below are public,
 * whether or not authentication is enabled, because a metrics URL may bypass TLS too.
 */

import { type MetricFamily, MetricKind } from '../../../include/metrics.ts';

const PUBLIC_LABELS: readonly string[] = ['kind', 'timeline', 'foreign_id', 'history'];

/** Returns a family without its private labels. Samples that differed only in those become one. */
export function withPublicLabels(family: MetricFamily): MetricFamily {
  if (family.kind === MetricKind.Histogram || !/^kvorum_.*_info$/.test(family.name)) return family;
  const samples = family.samples.map(({ labels, value }) => {
    const kept = labels.filter(([name]) => PUBLIC_LABELS.includes(name));
    return [JSON.stringify(kept), { labels: kept, value }] as const;
  });
  return { ...family, samples: [...new Map(samples).values()] };
}
