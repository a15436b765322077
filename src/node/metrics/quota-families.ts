/** The metrics of prefix quotas. Only the prefixes that have a quota become labels. */

import type { QuotaStatus, RateLimit, Store } from '../../../include/kvstore.ts';
import type { Limits } from '../../../include/limits.ts';
import type { MetricFamily, MetricSample } from '../../../include/metrics.ts';
import { bytesToText } from '../../base/byte-text.ts';
import { counter, gauge } from '../../base/metrics.ts';
import { printable } from '../../base/printable.ts';
import { limitIdOf } from './limit-ids.ts';

/** What decides a member's labels. */
export type LabelSources = {
  readonly options: { readonly limits: Limits; readonly clusterId: bigint };
  readonly store: Pick<Store, 'auth'>;
};

/** Returns the label of a quota or rate limit: its name, or its id. Metrics need no login. */
export function limitLabel(
  { options: { limits, clusterId }, store: { auth } }: LabelSources,
  scope: RateLimit['scope'] | 'quota',
  target: Buffer,
): string {
  const isPublic = scope !== 'user' && !auth.status().isEnabled;
  const isNamed = limits.limitLabels === 'auto' ? isPublic : limits.limitLabels === 'name';
  if (!isNamed) return limitIdOf(auth, clusterId, scope, target);
  // Doubling backslashes keeps the labels of different targets distinct.
  return printable(bytesToText(target).replaceAll('\\', '\\\\'));
}

type Amounts = Readonly<Record<'keys' | 'bytes', number>>;

/** Returns the families, which have no samples if there is no quota. */
export function quotaFamilies(
  quotas: readonly QuotaStatus[],
  member: LabelSources,
): MetricFamily[] {
  const prefixes = quotas.map(({ prefix }) => limitLabel(member, 'quota', prefix));
  const byMode = (measure: (quota: QuotaStatus) => number): MetricSample[] =>
    quotas.map((quota, slot) => ({
      labels: [
        ['prefix', prefixes[slot]!],
        ['mode', quota.isLogOnly ? 'log-only' : 'enforce'],
      ],
      value: measure(quota),
    }));
  const byResource = (measure: (quota: QuotaStatus) => Amounts): MetricSample[] =>
    quotas.flatMap((quota, slot) =>
      Object.entries(measure(quota)).map(
        ([resource, value]): MetricSample => ({
          labels: [
            ['prefix', prefixes[slot]!],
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
