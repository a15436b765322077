/** Outcome and duration metrics of the snapshots sent to or received from peers. */

import { LONG_SECONDS_BOUNDS, type MetricFamily } from '../../../include/metrics.ts';
import type { NodeId } from '../../../include/node.ts';
import type { Clock } from '../../base/clock.ts';
import { counter, gauge, Histogram, histogram } from '../../base/metrics.ts';

/** The snapshot counters for one peer. */
type Snapshots = { delivered: number; failed: number; inFlight: number; readonly times: Histogram };

/** Records the outcome of a snapshot transfer. Further calls are ignored. */
export type SnapshotEnded = (isDelivered: boolean) => void;

/** The snapshot metrics of one direction. */
export class PeerSnapshots {
  readonly #byPeer: Map<NodeId, Snapshots> = new Map();

  /** Records the start of a transfer, and returns the function that records its end. */
  begin(peer: NodeId, clock: Pick<Clock, 'nowMs'>): SnapshotEnded {
    const counts = this.#of(peer);
    const beganMs = clock.nowMs();
    let isInFlight = true;
    counts.inFlight += 1;
    return (isDelivered) => {
      if (!isInFlight) return;
      isInFlight = false;
      counts.inFlight -= 1;
      if (!isDelivered) {
        counts.failed += 1;
        return;
      }
      counts.delivered += 1;
      counts.times.observe((clock.nowMs() - beganMs) / 1_000);
    };
  }

  /**
   * Returns the metric families.
   *
   * @param direction part of the metric names
   * @param label name of the label that holds the peer's id
   */
  families(direction: 'send' | 'receive', label: 'To' | 'From'): MetricFamily[] {
    const name = `etcd_network_snapshot_${direction}`;
    const all = [...this.#byPeer].map(([peer, counts]) => {
      return { labels: [[label, String(peer)]] as const, counts };
    });
    const each = (count: (counts: Snapshots) => number) =>
      all.map(({ labels, counts }) => ({ labels, value: count(counts) }));
    return [
      counter(
        `${name}_success`,
        'Snapshot transfers that succeeded.',
        each(({ delivered }) => delivered),
      ),
      counter(
        `${name}_failures`,
        'Snapshot transfers that failed.',
        each(({ failed }) => failed),
      ),
      gauge(
        `${name}_inflights_total`,
        'Snapshot transfers in progress.',
        each(({ inFlight }) => inFlight),
      ),
      histogram(
        `${name}_total_duration_seconds`,
        'Duration of successful snapshot transfers.',
        LONG_SECONDS_BOUNDS,
        all.map(({ labels, counts }) => counts.times.sample(labels)),
      ),
    ];
  }

  #of(peer: NodeId): Snapshots {
    const known = this.#byPeer.get(peer);
    if (known !== undefined) return known;
    const times = new Histogram(LONG_SECONDS_BOUNDS);
    const counts = { delivered: 0, failed: 0, inFlight: 0, times };
    this.#byPeer.set(peer, counts);
    return counts;
  }
}
