/**
 * `/v2/stats`: statistics on the member, its followers if it is the leader, and key operations.
 * etcd statistics that kvorum does not collect are omitted. `/metrics` has all of a node's metrics.
 */

import { type V2Action, V2Method, type V2WriteRequest } from '../../../include/kvstore.ts';
import { MetricKind } from '../../../include/metrics.ts';
import { NO_NODE, type NodeId, Role } from '../../../include/node.ts';
import { FrameType, type MetricsReply } from '../../../include/rpc.ts';
import { formatGoDuration } from '../../base/go-duration.ts';
import { showTime } from '../../base/go-json.ts';
import { memberIdOf } from '../calls/member-id.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { GATEWAY_CALLER } from '../calls/principal.ts';
import { KNOWN_MEMBERS, rosterOf } from '../v3/cluster.ts';
import { MessageError } from './messages.ts';

/** etcd's names for the operation counters, in etcd's order. */
const COUNTED = [
  ...(['gets', 'sets', 'delete', 'update', 'create'] as const),
  ...(['compareAndSwap', 'compareAndDelete'] as const),
] as const;
type Counted = (typeof COUNTED)[number];

/** One gateway thread's counts of v2 key operations. */
export type StoreCountsSnapshot = {
  readonly counts: ReadonlyMap<Counted, { readonly passed: number; readonly failed: number }>;
  /** Number of active watches. */
  readonly waitsCount: number;
};

/** Counts one thread's v2 key operations. */
export class StoreCounts {
  readonly #counts: Map<Counted, { passed: number; failed: number }> = new Map();
  waitsCount = 0;

  constructor() {
    for (const name of COUNTED) this.#counts.set(name, { passed: 0, failed: 0 });
  }

  /** Counts a completed request. */
  add(name: Counted, isPassed: boolean): void {
    const counts = this.#counts.get(name)!;
    if (isPassed) counts.passed += 1;
    else counts.failed += 1;
  }

  snapshot(): StoreCountsSnapshot {
    return { counts: this.#counts, waitsCount: this.waitsCount };
  }
}

/** Returns the sums over all threads as JSON. */
export function showCounts(all: readonly StoreCountsSnapshot[]): string {
  const sum = (find: (snapshot: StoreCountsSnapshot) => number | undefined): number =>
    all.reduce((total, snapshot) => total + (find(snapshot) ?? 0), 0);
  const fields = COUNTED.flatMap((name) => [
    `"${name}Success":${sum(({ counts }) => counts.get(name)?.passed)}`,
    `"${name}Fail":${sum(({ counts }) => counts.get(name)?.failed)}`,
  ]);
  return `{${fields.join(',')},"watchers":${sum(({ waitsCount }) => waitsCount)}}`;
}

/** Returns the counter for a write's intended action, under which etcd counts its failure. */
export function intentOf(write: V2WriteRequest): Counted {
  const compares = write.prevValue.length > 0 || write.prevIndex > 0;
  if (write.method === V2Method.Delete) return compares ? 'compareAndDelete' : 'delete';
  if (write.method === V2Method.Post || write.prevExist === false) return 'create';
  if (compares) return 'compareAndSwap';
  return write.prevExist === true ? 'update' : 'sets';
}

/** Returns the counter for a completed action. */
export function countedAs(action: V2Action): Counted {
  if (action === 'get') return 'gets';
  if (action === 'set') return 'sets';
  return action === 'expire' ? 'delete' : action;
}

/** Returns `/v2/stats/self` as JSON. @param startedMs the member's wall-clock start time */
export async function getSelfStats(node: NodeClient, startedMs: number): Promise<string> {
  const [status, report] = await Promise.all([
    node.requestLocal({ type: FrameType.Status }),
    node.requestLocal(KNOWN_MEMBERS),
  ]);
  const own = rosterOf(report).members.find(({ id }) => id === node.nodeId);
  const uptime = formatGoDuration(node.clock.wallMs() - startedMs);
  const startTime = showTime(startedMs);
  return JSON.stringify({
    name: own?.name ?? '',
    id: showId(node, node.nodeId),
    state: status.role === Role.Leader ? 'StateLeader' : 'StateFollower',
    startTime,
    leaderInfo: { leader: showId(node, status.leader), uptime, startTime },
  });
}

/** Returns the leader's follower statistics as JSON, with latencies in milliseconds. */
export async function getLeaderStats(node: NodeClient): Promise<string> {
  const [status, metrics] = await Promise.all([
    node.requestLocal({ type: FrameType.Status }),
    node.requestLocal({ type: FrameType.Metrics }, node.timeoutMs, GATEWAY_CALLER),
  ]);
  if (status.role !== Role.Leader) throw new MessageError(403, 'not current leader');
  const followers = status.peers.map(({ id, roundTripMicros }) => {
    const { averageMs, success } = roundTripsOf(metrics, id);
    const latency = { current: roundTripMicros / 1_000, average: averageMs };
    return [showId(node, id), { latency, counts: { fail: failuresOf(metrics, id), success } }];
  });
  const leader = showId(node, node.nodeId);
  return JSON.stringify({ leader, followers: Object.fromEntries(followers) });
}

function roundTripsOf({ families }: MetricsReply, id: NodeId) {
  const family = families.find(({ name }) => name === 'etcd_network_peer_round_trip_time_seconds');
  if (family?.kind !== MetricKind.Histogram) return { averageMs: 0, success: 0 };
  const sample = family.samples.find(({ labels }) => labels.some(([, to]) => to === String(id)));
  const success = (sample?.counts ?? []).reduce((sum, count) => sum + count, 0);
  return { averageMs: success === 0 ? 0 : ((sample?.sum ?? 0) / success) * 1_000, success };
}

function failuresOf({ families }: MetricsReply, id: NodeId): number {
  const family = families.find(({ name }) => name === 'etcd_network_peer_sent_failures_total');
  if (family === undefined || family.kind === MetricKind.Histogram) return 0;
  const sample = family.samples.find(({ labels }) => labels.some(([, to]) => to === String(id)));
  return sample?.value ?? 0;
}

function showId(node: NodeClient, id: NodeId): string {
  return id === NO_NODE ? '' : memberIdOf(node.clusterId, id).toString(16);
}
