/** Polls a cluster for each node's status and its activity since the previous poll. */

import type { Client } from '../../../include/client.ts';
import type { MemberActivity, RequestStats } from '../../../include/dashboard.ts';
import { ACTIVITY_METRICS } from '../../../include/metrics.ts';
import type { Clock } from '../../base/clock.ts';
import { ignoreRequestError } from '../../base/errors.ts';
import { type DiscoveredNode, discoverNodes } from './discovery.ts';
import {
  countOf,
  labelsOf,
  minimumOf,
  type NodeSample,
  numberOf,
  quantileOf,
  rateOf,
} from './node-rates.ts';

const REQUESTS = ACTIVITY_METRICS.requests;

/** A node and its recent activity. `work` is undefined if the node did not respond. */
export type MonitoredNode = DiscoveredNode & {
  readonly work: MemberActivity | undefined;
  readonly requests: Readonly<Record<string, RequestStats>>;
  /** The node's metrics; undefined if it did not respond. */
  readonly sample?: NodeSample;
};

/** Polls a cluster and keeps the previous metrics samples to compute rates. */
export class ClusterMonitor {
  readonly #client: Pick<Client, 'endpoints' | 'status' | 'metrics'>;
  readonly #clock: Pick<Clock, 'nowMs'>;
  #previousSamples: ReadonlyMap<string, NodeSample> = new Map();

  constructor(
    client: Pick<Client, 'endpoints' | 'status' | 'metrics'>,
    clock: Pick<Clock, 'nowMs'>,
  ) {
    this.#client = client;
    this.#clock = clock;
  }

  /** Polls all nodes. The first poll has no rates or latencies, which need two samples. */
  async poll(): Promise<MonitoredNode[]> {
    const nodes = await discoverNodes(this.#client);
    const now = new Map<string, NodeSample>();
    const sampling = nodes.map(async ({ endpoint, status }) => {
      const reply = status && (await this.#client.metrics({ endpoint }).catch(ignoreRequestError));
      if (reply) now.set(endpoint, { families: reply.families, atMs: this.#clock.nowMs() });
    });
    await Promise.all(sampling);
    const before = this.#previousSamples;
    this.#previousSamples = now;
    return nodes.map((node) => {
      const sample = now.get(node.endpoint);
      if (sample === undefined) return { ...node, work: undefined, requests: {} };
      const last = before.get(node.endpoint);
      const requests = requestsOf(last, sample);
      return { ...node, sample, work: activityOf(last, sample), requests };
    });
  }
}

/** Returns a node's activity between two samples, or only its gauges if `before` is undefined. */
export function activityOf(before: NodeSample | undefined, now: NodeSample): MemberActivity {
  const waiting =
    (numberOf(now, ACTIVITY_METRICS.pendingWrites) ?? 0) +
    (numberOf(now, ACTIVITY_METRICS.waitingReads) ?? 0);
  const present = {
    waiting,
    keyCount: numberOf(now, ACTIVITY_METRICS.keys),
    certificateEndSeconds: minimumOf(now, ACTIVITY_METRICS.certificateEnd),
  };
  if (before === undefined) return withoutUndefined(present);
  const quantile = (name: string, part: number, type?: string): number | undefined =>
    quantileOf(before, now, name, part, type === undefined ? undefined : ['type', type]);
  return withoutUndefined({
    ...present,
    appliedRate: rateOf(before, now, ACTIVITY_METRICS.applied),
    revisionRate: rateOf(before, now, ACTIVITY_METRICS.revision),
    readRate: rateOf(before, now, ACTIVITY_METRICS.ranges),
    refusedRate: rateOf(before, now, ACTIVITY_METRICS.refused),
    putP50: quantile(REQUESTS, 0.5, 'put'),
    putP99: quantile(REQUESTS, 0.99, 'put'),
    readP99: quantile(REQUESTS, 0.99, 'range'),
    syncP99: quantile(ACTIVITY_METRICS.syncs, 0.99),
    loopP99: quantile(ACTIVITY_METRICS.loopDelays, 0.99),
  });
}

/** Returns the rate and latency of each request type that occurred between two samples. */
export function requestsOf(
  before: NodeSample | undefined,
  now: NodeSample,
): Readonly<Record<string, RequestStats>> {
  const requests: Record<string, RequestStats> = {};
  if (before === undefined) return requests;
  const seconds = Math.max(0.001, (now.atMs - before.atMs) / 1_000);
  for (const type of labelsOf(now, REQUESTS, 'type')) {
    const label = ['type', type] as const;
    const count = countOf(before, now, REQUESTS, label);
    if (count === 0) continue;
    const quantile = (part: number): number => quantileOf(before, now, REQUESTS, part, label) ?? 0;
    requests[type] = { rate: count / seconds, p50: quantile(0.5), p99: quantile(0.99) };
  }
  return requests;
}

/** Drops undefined fields. */
function withoutUndefined(
  work: Readonly<Record<keyof MemberActivity, number | undefined>> | object,
): MemberActivity {
  return Object.fromEntries(Object.entries(work).filter(([, value]) => value !== undefined));
}
