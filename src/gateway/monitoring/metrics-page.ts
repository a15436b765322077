/**
 * /metrics: the node's metrics, the sums over all gateway threads, and process metrics.
 *
 * If the node does not respond in time, the request fails, so that the scraper marks the member as
 * down. Partial metrics would make it look healthy.
 */

import { type EtcdRelease, METRICS_TIMEOUT_MS } from '../../../include/gateway.ts';
import { type MetricFamily, MetricKind, type MetricLabel } from '../../../include/metrics.ts';
import { FrameType } from '../../../include/rpc.ts';
import { threadMemorySamples } from '../../base/memory-use.ts';
import { counter, gauge } from '../../base/metrics.ts';
import type { CallMeters } from '../calls/call-meters.ts';
import { memberIdOf } from '../calls/member-id.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { ClientTraffic } from '../connections/client-traffic.ts';
import { type Exchange, respondText, respondWith } from '../http/exchange.ts';
import type { Siblings } from '../threads/siblings.ts';
import type { WatchStreams } from '../v3/watch.ts';
import { HealthCounts } from './health-counts.ts';
import { METRICS_TEXT_TYPE, metricsText } from './metrics-text.ts';
import { processFamilies } from './process-metrics.ts';
import { withPublicLabels } from './public-labels.ts';
import { mergeFamilies, sumFamilies } from './sum-metrics.ts';

/** The sources of the metrics. */
export type MetricsSources = {
  readonly node: NodeClient;
  readonly meters: CallMeters;
  readonly traffic: ClientTraffic;
  readonly healthCounts: HealthCounts;
  readonly siblings: Siblings;
  readonly streams: WatchStreams;
  /** The etcd release that the gateway reports. */
  readonly release: EtcdRelease;
};

/** Creates the /metrics handler. */
export function createMetricsPage(sources: MetricsSources): (exchange: Exchange) => void {
  const { node, siblings, healthCounts } = sources;
  const collectCounts = siblings.share('counts', () => countedFamilies(sources));
  const collectHealth = siblings.share('health', () => healthCounts.snapshot());
  const gather = async (): Promise<readonly MetricFamily[]> => {
    const [counts, health] = await Promise.all([collectCounts(), collectHealth()]);
    const all = new HealthCounts(node.clock);
    for (const facts of health) all.add(facts);
    return [...constantFamilies(sources), ...all.families(), ...sumFamilies(counts)];
  };
  return (exchange) => void handleMetrics(node, gather, exchange);
}

async function handleMetrics(
  node: NodeClient,
  gather: () => Promise<readonly MetricFamily[]>,
  exchange: Exchange,
): Promise<void> {
  const reply = await node
    .requestLocal({ type: FrameType.Metrics }, METRICS_TIMEOUT_MS)
    .catch(() => undefined);
  if (reply === undefined) {
    respondText(exchange, 503, `the node did not answer within ${METRICS_TIMEOUT_MS} ms\n`);
    return;
  }
  const own = reply.families.map((family) =>
    withMemberIds(withPublicLabels(family), node.clusterId),
  );
  const families = [...mergeFamilies(own, await gather()), ...processFamilies(node.clock)];
  const type = { 'content-type': METRICS_TEXT_TYPE };
  respondWith(exchange, 200, type, metricsText(families));
}

/** etcd's metric labels that identify a member. */
const MEMBER_LABELS: readonly string[] = ['To', 'From', 'Local', 'Remote', 'server_id'];

/** Replaces node IDs in labels with etcd member IDs, on which dashboards join peers' metrics. */
function withMemberIds(family: MetricFamily, clusterId: bigint): MetricFamily {
  const named = <S extends { readonly labels: readonly MetricLabel[] }>(sample: S): S => ({
    ...sample,
    labels: sample.labels.map(([name, value]) =>
      MEMBER_LABELS.includes(name)
        ? [name, memberIdOf(clusterId, Number(value)).toString(16)]
        : [name, value],
    ),
  });
  return family.kind === MetricKind.Histogram
    ? { ...family, samples: family.samples.map(named) }
    : { ...family, samples: family.samples.map(named) };
}

/** Returns the metrics that are the same in every thread. */
function constantFamilies({ node, release }: MetricsSources): MetricFamily[] {
  const { version, minor } = release;
  const one = (name: string, help: string, label: string, value: string): MetricFamily =>
    gauge(name, help, [{ labels: [[label, value]], value: 1 }]);
  return [
    one(
      'etcd_server_version',
      'The etcd version that this server reports.',
      'server_version',
      version,
    ),
    one(
      'etcd_cluster_version',
      'The etcd cluster version that this server reports.',
      'cluster_version',
      minor,
    ),
    one(
      'etcd_server_id',
      'The ID of this member, in hexadecimal.',
      'server_id',
      node.memberId.toString(16),
    ),
  ];
}

/** Returns this thread's metrics. */
function countedFamilies({ meters, traffic, streams }: MetricsSources): MetricFamily[] {
  const { receivedBytes, sentBytes } = traffic.total();
  return [
    counter(
      'etcd_network_client_grpc_received_bytes_total',
      'Bytes received from gateway clients.',
      receivedBytes,
    ),
    counter(
      'etcd_network_client_grpc_sent_bytes_total',
      'Bytes sent to gateway clients.',
      sentBytes,
    ),
    gauge('kvorum_gateway_connections', 'Open client connections.', traffic.connectionCount),
    counter(
      'kvorum_gateway_connections_refused_total',
      'Client connections refused because the connection limit was reached.',
      traffic.refusedCount,
    ),
    counter(
      'kvorum_gateway_unread_streams_ended_total',
      'Streams or connections ended to free the memory of responses that were not being read.',
      traffic.evictedCount,
    ),
    gauge('kvorum_gateway_calls', 'Unary calls in flight.', meters.counts.callCount),
    gauge(
      'kvorum_gateway_memory_bytes',
      'Heap and buffers of the gateway threads, by kind. The ballast uses no physical memory.',
      threadMemorySamples(),
    ),
    ...meters.families(),
    ...watchFamilies(streams),
  ];
}

/**
 * Returns what must be added to the node's watch metrics. The node sees neither the gateway's
 * streams nor its paused watches.
 */
function watchFamilies(streams: WatchStreams): MetricFamily[] {
  let pausedCount = 0;
  for (const stream of streams) pausedCount += stream.pausedCount();
  const paused = 'Watches that are paused because their client is not reading.';
  return [
    gauge('kvorum_gateway_watches_paused', paused, pausedCount),
    gauge('etcd_debugging_mvcc_watcher_total', paused, pausedCount),
    gauge('etcd_debugging_mvcc_slow_watcher_total', paused, pausedCount),
    gauge('etcd_debugging_mvcc_watch_stream_total', 'Open Watch streams.', streams.size),
  ];
}
