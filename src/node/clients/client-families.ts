/** The metrics of rate limits and blocks. Only configured users and prefixes become labels. */

import type { MetricFamily } from '../../../include/metrics.ts';
import { counter, gauge } from '../../base/metrics.ts';
import { type LabelSources, limitLabel } from '../metrics/quota-families.ts';
import type { Clients } from './clients.ts';
import type { Limiter } from './limiter.ts';

/** Returns the metric families about a member's clients. */
export function clientFamilies(
  { limits, blocks, blockedCount }: Clients,
  member: LabelSources,
): MetricFamily[] {
  const labelsOf = (limiter: Limiter): (readonly [string, string])[] => [
    ['scope', limiter.limit.scope],
    ['target', limitLabel(member, limiter.limit.scope, limiter.limit.target)],
    ['mode', limiter.limit.isLogOnly ? 'log-only' : 'enforce'],
  ];
  const exceeded = limits.all.map((each) => ({
    labels: labelsOf(each),
    value: each.exceededCount,
  }));
  const watches = limits.all
    .filter(({ limit }) => limit.watchesMax > 0)
    .map((each) => ({ labels: labelsOf(each), value: each.watchCount }));
  return [
    counter(
      'kvorum_rate_limit_exceeded_total',
      'Times that a rate limit held a request back, or in log-only mode would have.',
      exceeded,
    ),
    gauge('kvorum_rate_limit_watches', 'Open watches that count towards a rate limit.', watches),
    gauge('kvorum_client_blocks', 'Blocked users and addresses.', blocks.count),
    counter(
      'kvorum_blocked_requests_total',
      'Requests rejected because their client is blocked.',
      blockedCount,
    ),
  ];
}
