/**
 * The nodes of other histories that a member has refused lately. The log and a metric name them.
 * meeting.ts counts them. A member may stop serving if they answer at so many voters' addresses
 * that the rest are no majority, or if several dial it as one of their own. Counting keeps a single
 * forgotten machine from stopping a working cluster.
 *
 * A history is one cluster's sequence of committed entries. A bootstrap, a force or a restore
 * starts another, often with the same node ids and addresses (docs/internals/recovery.md).
 */

import type { Log } from '../../../include/log.ts';
import { MEMBERS_MAX } from '../../../include/members.ts';
import type { MetricFamily } from '../../../include/metrics.ts';
import type { Incarnation, NodeId } from '../../../include/node.ts';
import type { Clock } from '../../base/clock.ts';
import { gauge } from '../../base/metrics.ts';
import { formatIncarnation } from './own-incarnation.ts';

/** Milliseconds for which a node is remembered. One that runs is met again within three seconds. */
const KEPT_MS = 10_000;

/** Maximum nodes that are remembered, except that one with `occupiesMember` is always added. */
const NODES_MAX = 2 * MEMBERS_MAX;

const REMEDY =
  'it is a copy, a forgotten machine or a rival cluster: run kvorum diagnose with the members ' +
  'of both sides, to learn which one to stop, and keep its data directory';

/** A node of another history. */
export type ForeignNode = {
  /** The id that it claimed, or that of the member at whose address it answered. */
  readonly id: NodeId;
  /** The random number that identifies its history, or 0 if it has none. */
  readonly history: Incarnation;
  /** The address that this member dialled, or the host that dialled this member. */
  readonly address: string;
  /** This member dialled member `id`, this node answered instead, and clients have used it. */
  readonly occupiesMember: boolean;
  /**
   * It dialled this member, so its cluster expects a member of its own at this address. It also has
   * a working majority: a leader, and connections to most of its voters.
   */
  readonly claimsPlace: boolean;
};

/** The foreign nodes of one member. */
export class ForeignNodes {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #log: Log;
  readonly #met: Map<string, ForeignNode & { readonly atMs: number }> = new Map();

  constructor(clock: Pick<Clock, 'nowMs'>, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Returns the nodes that were met lately. */
  list(): ForeignNode[] {
    const nowMs = this.#clock.nowMs();
    for (const [key, { atMs }] of this.#met) if (nowMs - atMs > KEPT_MS) this.#met.delete(key);
    return [...this.#met.values()];
  }

  /** Returns the metric that names them. */
  family(): MetricFamily {
    return gauge(
      'kvorum_foreign_node_info',
      'A node of another history that this member has refused in the last 10 seconds.',
      this.list().map(({ id, address, history }) => ({
        labels: [
          ['foreign_id', id.toString(16)],
          ['address', address],
          ['history', formatIncarnation(history)],
        ],
        value: 1,
      })),
    );
  }

  /** Records a meeting, and logs the first one with a node. */
  add(node: ForeignNode): void {
    const { id, address, occupiesMember } = node;
    const key = `${id} ${address}`;
    // Nodes that dial in must not crowd out those at members' addresses, which decide whether this
    // member stops.
    const isFull = this.list().length >= NODES_MAX && !occupiesMember;
    if (!this.#met.has(key)) {
      if (isFull) return;
      const history = formatIncarnation(node.history);
      this.#log.warn('foreign node refused', { peer: id, address, history, remedy: REMEDY });
    }
    this.#met.set(key, { ...node, atMs: this.#clock.nowMs() });
  }

  /** Returns whether another history with writes answers at a member's address. */
  isOccupied(member: NodeId): boolean {
    return this.list().some(({ id, occupiesMember }) => occupiesMember && id === member);
  }

  /**
   * Returns whether several nodes of one history dial this member as one of their own. A single one
   * may be a forgotten machine.
   */
  isPlaceClaimed(history: Incarnation): boolean {
    const callers = this.list().filter((node) => node.claimsPlace && node.history === history);
    return new Set(callers.map(({ id }) => id)).size > 1;
  }

  /** Forgets what answered at a member's address, because the member itself answers there. */
  vacate(member: NodeId): void {
    for (const [key, { id, occupiesMember }] of this.#met) {
      if (occupiesMember && id === member) this.#met.delete(key);
    }
  }
}
