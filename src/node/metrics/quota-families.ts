/** The metrics of prefix quotas. Only the prefixes that have a quota become labels. */

import type { QuotaStatus } from '../../../include/kvstore.ts';
import type { MetricFamily, MetricSample } from '../../../include/metrics.ts';
import { bytesToText } from '../../base/byte-text.ts';
import { counter, gauge } from '../../base/metrics.ts';
import { printable } from '../../base/printable.ts';

type Amounts = Readonly<Record<'keys' | 'bytes', number>>;

/** Returns the families, which have no samples if there is no quota. */
export function quotaFamilies(quotas: readonly QuotaStatus[]): MetricFamily[] {
  const byMode = (measure: (quota: QuotaStatus) => number): MetricSample[] =>
    quotas.map((quota) => ({
      labels: [
        ['prefix', labelOf(quota)],
        ['mode', quota.isLogOnly ? 'log-only' : 'enforce'],
      ],
      value: measure(quota),
    }));
  const byResource = (measure: (quota: QuotaStatus) => Amounts): MetricSample[] =>
    quotas.flatMap((quota) =>
      Object.entries(measure(quota)).map(
        ([resource, value]): MetricSample => ({
          labels: [
            ['prefix', labelOf(quota)],
            ['resource', resource],
          ],
          value,
        }),
      ),
    );
  const isSet = ({ value }: MetricSample): boolean => value > 0;
  return [
    gauge(
      'kvorum_quota_used',
      'Keys or bytes under a prefix that has a quota.',
      byResource((quota) => ({ keys: quota.usedKeys, bytes: quota.usedBytes })),
    ),
    gauge(
      'kvorum_quota_soft_limit',
      'Keys or bytes above which a prefix quota warns.',
      byResource((quota) => ({ keys: quota.softKeys, bytes: quota.softBytes })).filter(isSet),
    ),
    gauge(
      'kvorum_quota_hard_limit',
      'Keys or bytes above which a prefix quota rejects writes.',
      byResource((quota) => ({ keys: quota.hardKeys, bytes: quota.hardBytes })).filter(isSet),
    ),
    gauge(
      'kvorum_quota_counting',
      'Whether a new prefix quota is still counting the existing keys.',
      byMode(({ isCounting }) => Number(isCounting)),
    ),
    counter(
      'kvorum_quota_exceeded_total',
      'Writes that exceeded the hard level of a prefix quota. Every member counts each write.',
      byMode(({ exceededCount }) => exceededCount),
    ),
  ];
}

/** Backslashes are doubled, so that no two prefixes get the same label. */
function labelOf({ prefix }: QuotaStatus): string {
  return printable(bytesToText(prefix).replaceAll('\\', '\\\\'));
}
