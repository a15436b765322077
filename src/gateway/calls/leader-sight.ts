/**
 * Implements etcd's `hasleader` metadata (require leader). If the node has had no leader for a
 * while, such calls are rejected and such streams end, so that clients switch to another member.
 *
 *   has leader --poll finds none--> possible election --PATIENCE_ELECTIONS--> leaderless
 *       ^------------------------- poll finds one -------------------------------'
 *
 * During a possible election, calls wait and streams continue, because an etcd client that receives
 * `no leader` abandons its watches permanently. Only the leaderless state rejects.
 */

import { statusOf } from '../../../include/gateway.ts';
import { ELECTION_MS, NO_NODE, type NodeId } from '../../../include/node.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../clock.ts';
import type { Call } from './call.ts';

/** How long the result of a poll is cached. */
const FRESH_MS = 200;

/** Polling interval while there is no leader. */
const SEARCH_MS = 200;

/** Election timeouts without a leader after which calls are rejected, as in etcd. */
const PATIENCE_ELECTIONS = 3;

/** Metadata key with which a client requires a leader. */
const HAS_LEADER = 'hasleader';

/** The part of the node client that LeaderSight uses. */
export type Sighted = {
  readonly clock: Pick<Clock, 'nowMs' | 'after'>;
  readonly status: () => Promise<{ readonly leader: NodeId }>;
};

/** Tracks whether the node has a leader. */
export class LeaderSight {
  readonly #node: Sighted;
  readonly #electionMs: number;
  /** When a poll first found no leader; undefined while there is one. */
  #leaderlessMs: number | undefined = undefined;
  #lookedMs = Number.NEGATIVE_INFINITY;
  #isLooking = false;
  readonly #streams: Set<Call<never>> = new Set();
  /** Calls waiting for a leader, with their continuations. */
  readonly #waiting: Map<Call<never>, () => void> = new Map();
  #timer: Timer | undefined = undefined;
  #isClosed = false;

  /** @param electionMs the node's election timeout */
  constructor(node: Sighted, electionMs: number = ELECTION_MS) {
    this.#node = node;
    this.#electionMs = electionMs;
  }

  /** Runs `proceed` for a single-request call. A `hasleader` call waits for a leader first. */
  admit(call: Call<never>, proceed: () => void): void {
    if (call.metadata(HAS_LEADER) !== 'true') {
      proceed();
      return;
    }
    const isFresh = this.#node.clock.nowMs() - this.#lookedMs < FRESH_MS;
    if (isFresh && this.#leaderlessMs === undefined) proceed();
    else {
      this.#waiting.set(call, proceed);
      void this.#look();
    }
  }

  /** Tracks a `hasleader` stream and ends it if the node is or becomes leaderless. */
  follow(call: Call<never>): void {
    if (call.metadata(HAS_LEADER) !== 'true') return;
    this.#streams.add(call);
    void this.#look();
  }

  /** Stops polling. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #look(): Promise<void> {
    if (this.#isLooking || this.#isClosed) return;
    this.#isLooking = true;
    this.#timer?.cancel();
    const isLed = await this.#node.status().then(
      ({ leader }) => leader !== NO_NODE,
      () => false,
    );
    this.#isLooking = false;
    const nowMs = this.#node.clock.nowMs();
    this.#lookedMs = nowMs;
    if (isLed) this.#proceed();
    else this.#search(nowMs);
    this.#lookLater();
  }

  #proceed(): void {
    this.#leaderlessMs = undefined;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const [call, proceed] of waiting) if (!call.isEnded) proceed();
  }

  #search(nowMs: number): void {
    this.#leaderlessMs ??= nowMs;
    if (nowMs - this.#leaderlessMs < PATIENCE_ELECTIONS * this.#electionMs) return;
    const refused = [...this.#waiting.keys(), ...this.#streams];
    this.#waiting.clear();
    this.#streams.clear();
    for (const call of refused) refuse(call);
  }

  /** Schedules a poll if streams are open, or if there is no leader, to time the outage. */
  #lookLater(): void {
    for (const call of this.#streams) if (call.isEnded) this.#streams.delete(call);
    const isLed = this.#leaderlessMs === undefined;
    if (this.#isClosed || (isLed && this.#streams.size === 0)) return;
    const delayMs = isLed ? this.#electionMs : SEARCH_MS;
    this.#timer = this.#node.clock.after(delayMs, () => void this.#look());
  }
}

function refuse(call: Call<never>): void {
  if (call.isEnded) return;
  call.end(statusOf(ErrorCode.NoLeader, ''));
  call.onEnded?.();
}
