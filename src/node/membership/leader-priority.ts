/**
 * Moves leadership to the ready voter of the highest priority. It only starts ordinary transfers
 * (Raft thesis 3.10), so it affects neither elections nor safety.
 *
 * Leadership does not flap, for three reasons:
 *
 * - It moves only to a strictly higher priority, and only to a voter that has been ready for a
 *   while. An unfit leader hands over by itself, and is not ready until it has recovered.
 * - That wait doubles whenever the voter fails to take over, or loses leadership to a lower
 *   priority. Every member counts those losses, because any of them may lead next.
 * - A leader that an operator has chosen is held for LEADER_HOLD_MS.
 *
 * Failures and holds are kept in memory only. Forgetting one costs at most an early transfer.
 */

import type { Log } from '../../../include/log.ts';
import {
  ChangeResult,
  NO_NODE,
  type NodeId,
  type RaftEvent,
  TICK_MS,
} from '../../../include/node.ts';
import {
  LEADER_HOLD_MS,
  PRIORITY_DOUBLINGS_MAX,
  PRIORITY_FORGET_ELECTIONS,
  PRIORITY_WAIT_ELECTIONS,
} from '../../../include/placement.ts';
import { FrameType, type LeaderHold, type MemberReport } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { Successors } from '../peers/successors.ts';
import type { Transport } from '../peers/transport.ts';
import * as core from '../raft/raft.ts';

/** What LeaderPriority needs from its member. */
export type LeaderPriorityOptions = {
  readonly raft: core.Raft;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  readonly metrics: Pick<NodeMetrics, 'priorityTransfers'>;
  readonly transport: Pick<Transport, 'report'>;
  readonly successors: Successors;
};

/** One member's part in following the leader priorities. */
export class LeaderPriority {
  readonly #options: LeaderPriorityOptions;
  readonly #electionMs: number;
  readonly #failures = new Map<NodeId, { readonly count: number; readonly atMs: number }>();
  #hold: (LeaderHold & { readonly untilMs: number }) | undefined;
  /** The priorities as last seen. A change ends a hold and all back-offs. */
  #priorities: string;
  #lastLeader: NodeId = NO_NODE;
  /** The target of the transfer that this member began, until its outcome is known. */
  #target: NodeId = NO_NODE;
  #isStopping = false;

  constructor(options: LeaderPriorityOptions) {
    this.#options = options;
    this.#electionMs = options.raft.settings.electionTicks * TICK_MS;
    this.#priorities = listPriorities(options.raft);
  }

  /** Returns for how many milliseconds a voter must be ready before it is made the leader. */
  waitMsOf(id: NodeId): number {
    return this.#firstWaitMs * 2 ** (this.#failures.get(id)?.count ?? 0);
  }

  /** Holds the leader that an operator has asked for, if this leader accepted the request. */
  holdLeader(target: NodeId): void {
    const { raft, successors } = this.#options;
    const isAccepted = raft.leader === raft.id && [raft.id, raft.transferTarget].includes(target);
    if (!isAccepted || !successors.hasPriorities) return;
    const report = { type: FrameType.LeaderHold, body: { target, term: raft.term } } as const;
    this.#target = NO_NODE;
    this.handleReport(raft.id, report);
    this.#broadcast(report);
  }

  /** Tells the peers from now on that this member is shutting down. */
  announceStop(): void {
    this.#isStopping = true;
    if (this.#options.successors.hasPriorities)
      this.#broadcast({ type: FrameType.Stopping, body: {} });
  }

  /** Handles a peer's report. */
  handleReport(from: NodeId, { type, body }: MemberReport): void {
    const { clock, successors } = this.#options;
    if (type === FrameType.Stopping) successors.markStopping(from, clock.nowMs());
    if (type === FrameType.LeaderHold && body.term >= (this.#hold?.term ?? 0)) {
      this.#followPriorities();
      this.#hold = { ...body, untilMs: clock.nowMs() + LEADER_HOLD_MS };
    }
  }

  /** Follows the leader, the outcome of transfers, and the priorities. */
  handleRaftEvent(event: RaftEvent): void {
    if (event.kind === 'configuration') this.#followPriorities();
    if (event.kind === 'leader' && event.leader !== NO_NODE) this.#followLeader(event.leader);
    if (event.kind === 'transfer-aborted' && event.target === this.#target) {
      this.#target = NO_NODE;
      this.#backOff(event.target, event.reason);
    }
  }

  /** On the leader, starts a transfer if one is due. A pump must follow. */
  tick(nowMs: number): void {
    const { raft, successors, log, metrics } = this.#options;
    successors.tick(nowMs);
    for (const [id, { atMs }] of this.#failures) {
      if (nowMs - atMs >= PRIORITY_FORGET_ELECTIONS * this.#electionMs) this.#failures.delete(id);
    }
    if (this.#hold !== undefined && nowMs >= this.#hold.untilMs) this.#hold = undefined;
    if (this.#isStopping) return this.announceStop();
    if (successors.readySinceMs.size === 0 || this.#hold?.target === raft.id) return;
    // The core may have aborted a transfer in this tick, and reports that only in the pump.
    if (this.#target !== NO_NODE) return;
    if (core.checkConfigurationChange(raft) !== ChangeResult.Accepted) return;
    const target = this.#chooseTarget(nowMs);
    if (target === undefined) return;
    log.info('transferring leadership by priority', {
      target,
      priority: successors.priorityOf(target),
    });
    metrics.priorityTransfers += 1;
    this.#target = target;
    core.transferLeader(raft, target);
  }

  get #firstWaitMs(): number {
    return PRIORITY_WAIT_ELECTIONS * this.#electionMs;
  }

  #chooseTarget(nowMs: number): NodeId | undefined {
    const { raft, successors } = this.#options;
    const dueMsOf = (id: NodeId): number => {
      const readyMs = successors.readySinceMs.get(id) ?? Number.POSITIVE_INFINITY;
      return Math.max(readyMs, this.#failures.get(id)?.atMs ?? readyMs) + this.waitMsOf(id);
    };
    const findAbove = (other: NodeId, byMs: number): NodeId | undefined =>
      successors.choose((id) => this.#outranks(id, other) && dueMsOf(id) <= byMs);
    const target = findAbove(raft.id, nowMs);
    if (target === undefined) return undefined;
    // Waiting a little for a better voter saves a second transfer.
    const better = findAbove(target, dueMsOf(target) + this.#firstWaitMs);
    return better === undefined ? target : undefined;
  }

  #followLeader(leader: NodeId): void {
    const { raft, transport } = this.#options;
    const [before, target, hold] = [this.#lastLeader, this.#target, this.#hold];
    this.#lastLeader = leader;
    this.#target = NO_NODE;
    if (hold?.target === leader) {
      // The first report may have been lost with a connection.
      if (before === raft.id && leader !== raft.id) {
        transport.report(leader, { type: FrameType.LeaderHold, body: hold });
      }
      return;
    }
    if (hold !== undefined && raft.term > hold.term) this.#hold = undefined;
    if (target !== NO_NODE && target !== leader) this.#backOff(target, 'it was not elected');
    if (before !== raft.id && raft.progress.has(before) && this.#outranks(before, leader)) {
      this.#backOff(before, 'it lost leadership');
    }
  }

  #followPriorities(): void {
    const priorities = listPriorities(this.#options.raft);
    if (priorities === this.#priorities) return;
    this.#priorities = priorities;
    this.#hold = undefined;
    this.#failures.clear();
  }

  #backOff(peer: NodeId, reason: string): void {
    const { clock, log } = this.#options;
    const count = Math.min((this.#failures.get(peer)?.count ?? 0) + 1, PRIORITY_DOUBLINGS_MAX);
    this.#failures.set(peer, { count, atMs: clock.nowMs() });
    log.info('backing off from a preferred leader', { peer, reason, waitMs: this.waitMsOf(peer) });
  }

  #outranks(id: NodeId, other: NodeId): boolean {
    const { successors } = this.#options;
    return successors.priorityOf(id) > successors.priorityOf(other);
  }

  #broadcast(report: MemberReport): void {
    const { raft, transport } = this.#options;
    for (const { id } of raft.others) transport.report(id, report);
  }
}

function listPriorities({ configuration: { roster } }: core.Raft): string {
  const set = roster?.members.filter(({ leaderPriority }) => leaderPriority !== undefined) ?? [];
  return set.map(({ id, leaderPriority }) => `${id}=${leaderPriority}`).join();
}
