/**
 * Implements etcd's `hasleader` metadata (require leader). If the node has had no leader for a
 * while, such calls are rejected and such streams end, so that clients switch to another member.
 *
 *   has leader --poll finds none--> possible election --LEADERLESS_ELECTIONS_MAX--> leaderless
 *       ^------------------------- poll finds one -------------------------------'
 *
 * During a possible election, calls wait and streams continue, because an etcd client that receives
 * `no leader` abandons its watches permanently. Only the leaderless state rejects.
 */

import { statusOf } from '../../../include/gateway.ts';
import { ELECTION_MS, NO_NODE, type NodeId } from '../../../include/node.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Call } from './call.ts';

/** How long the result of a poll is cached. */
const FRESH_MS = 200;

/** Polling interval while there is no leader. */
const LEADERLESS_POLL_MS = 200;

/** Election timeouts without a leader after which calls are rejected, as in etcd. */
const LEADERLESS_ELECTIONS_MAX = 3;

/** Metadata key with which a client requires a leader. */
const HAS_LEADER = 'hasleader';

/** The part of the node client that LeaderMonitor uses. */
export type MonitoredNode = {
  readonly clock: Pick<Clock, 'nowMs' | 'after'>;
  readonly status: () => Promise<{ readonly leader: NodeId }>;
};

/** Tracks whether the node has a leader. */
export class LeaderMonitor {
  readonly #node: MonitoredNode;
  readonly #electionMs: number;
  /** When a poll first found no leader; undefined while there is one. */
  #leaderlessMs: number | undefined = undefined;
  #polledMs = Number.NEGATIVE_INFINITY;
  #isPolling = false;
  readonly #streams: Set<Call<never>> = new Set();
  /** Calls waiting for a leader, with their continuations. */
  readonly #waiting: Map<Call<never>, () => void> = new Map();
  #timer: Timer | undefined = undefined;
  #isClosed = false;

  /** @param electionMs the node's election timeout */
  constructor(node: MonitoredNode, electionMs: number = ELECTION_MS) {
    this.#node = node;
    this.#electionMs = electionMs;
  }

  /** Runs `proceed` for a single-request call. A `hasleader` call waits for a leader first. */
  admit(call: Call<never>, proceed: () => void): void {
    if (call.metadata(HAS_LEADER) !== 'true') {
      proceed();
      return;
    }
    const isFresh = this.#node.clock.nowMs() - this.#polledMs < FRESH_MS;
    if (isFresh && this.#leaderlessMs === undefined) proceed();
    else {
      this.#waiting.set(call, proceed);
      void this.#poll();
    }
  }

  /** Tracks a `hasleader` stream and ends it if the node is or becomes leaderless. */
  follow(call: Call<never>): void {
    if (call.metadata(HAS_LEADER) !== 'true') return;
    this.#streams.add(call);
    void this.#poll();
  }

  /** Stops polling. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #poll(): Promise<void> {
    if (this.#isPolling || this.#isClosed) return;
    this.#isPolling = true;
    this.#timer?.cancel();
    const hasLeader = await this.#node.status().then(
      ({ leader }) => leader !== NO_NODE,
      () => false,
    );
    this.#isPolling = false;
    const nowMs = this.#node.clock.nowMs();
    this.#polledMs = nowMs;
    if (hasLeader) this.#onLeader();
    else this.#onNoLeader(nowMs);
    this.#schedulePoll();
  }

  #onLeader(): void {
    this.#leaderlessMs = undefined;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const [call, proceed] of waiting) if (!call.isEnded) proceed();
  }

  #onNoLeader(nowMs: number): void {
    this.#leaderlessMs ??= nowMs;
    if (nowMs - this.#leaderlessMs < LEADERLESS_ELECTIONS_MAX * this.#electionMs) return;
    const rejected = [...this.#waiting.keys(), ...this.#streams];
    this.#waiting.clear();
    this.#streams.clear();
    for (const call of rejected) rejectCall(call);
  }

  /** Schedules a poll if streams are open, or if there is no leader, to time the outage. */
  #schedulePoll(): void {
    for (const call of this.#streams) if (call.isEnded) this.#streams.delete(call);
    const hasLeader = this.#leaderlessMs === undefined;
    if (this.#isClosed || (hasLeader && this.#streams.size === 0)) return;
    const delayMs = hasLeader ? this.#electionMs : LEADERLESS_POLL_MS;
    this.#timer = this.#node.clock.after(delayMs, () => void this.#poll());
  }
}

function rejectCall(call: Call<never>): void {
  if (call.isEnded) return;
  call.end(statusOf(ErrorCode.NoLeader, ''));
  call.onEnded?.();
}
