/**
 * Repairs members that have a Corrupt alarm. The leader streams its own state to the member, which
 * replaces its store with it. All members then compare hashes, and the alarm is disarmed if the
 * repaired member agrees with a majority of the others.
 *
 *   alarm --hash check--> trusted --snapshot--> delivered --hash check--> agrees: disarm
 *                            ^        |                        |
 *                            +--------+---- REPAIR_RETRY_MS -----+ still differs
 *
 * The leader is trusted if a majority, not counting the corrupt member, has the leader's hash. This
 * keeps corruption from spreading.
 *
 * The member keeps its log, its vote and its membership throughout, so a repair costs the majority
 * nothing beyond what the alarm already did. Even so, only one member is repaired at a time, and
 * only while a majority of the voters is healthy and online without it. A single-member cluster is
 * never repaired, because it has no other copy.
 */

import {
  AlarmAction,
  AlarmKind,
  type HashResult,
  type ReportedAlarm,
} from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import {
  DEADLINE_CHECK_MS,
  type LogIndex,
  type NodeId,
  ProgressState,
  REPAIR_RETRY_MS,
  Role,
} from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import type { Store } from '../../kvstore/store.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { Transport } from '../peers/transport.ts';
import type { Proposer } from '../propose/proposer.ts';
import { isMajorityIn } from '../raft/quorum.ts';
import type * as core from '../raft/raft.ts';
import { hasMajorityHash } from './diverged-members.ts';
import type { HashCheck } from './hash-check.ts';

/** What Healing needs from its member. */
export type RepairOptions = {
  readonly raft: Pick<core.Raft, 'id' | 'role' | 'configuration' | 'progress'>;
  readonly store: Pick<Store, 'applied'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  readonly metrics: NodeMetrics;
  readonly transport: Pick<Transport, 'peers' | 'sendSnapshot'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly check: Pick<HashCheck, 'request'>;
  /** Returns the raised alarms, including those known only to this member. */
  readonly alarms: () => readonly ReportedAlarm[];
};

/** The member that is being repaired. */
type RepairTarget = {
  readonly id: NodeId;
  /** A hash check has confirmed the leader's state, so it may be sent. */
  isTrusted: boolean;
  isBeingSent: boolean;
  /** The index of the delivered snapshot. Undefined until one is delivered. */
  deliveredIndex: LogIndex | undefined;
  /** The member's hash still differed after the snapshot. */
  isStillDiverged: boolean;
};

/** Repairs corrupt peers while this member is the leader. */
export class Repair {
  readonly #options: RepairOptions;
  #target: RepairTarget | undefined;
  #checkedMs = Number.NEGATIVE_INFINITY;
  /** When the last repair snapshot to any member began. */
  #beganMs = Number.NEGATIVE_INFINITY;
  /** Whether the warning that a repair has to wait has been logged. */
  #isWaitLogged = false;

  constructor(options: RepairOptions) {
    this.#options = options;
  }

  /** Periodically continues the current repair, or starts one. */
  tick(): void {
    const { raft, clock, check } = this.#options;
    if (raft.role !== Role.Leader) this.#target = undefined;
    const nowMs = clock.nowMs();
    if (raft.role !== Role.Leader || nowMs - this.#checkedMs < DEADLINE_CHECK_MS) return;
    this.#checkedMs = nowMs;
    if (this.#target?.isBeingSent === true) return;
    const corrupt = this.#corrupt();
    const target = this.#choose(corrupt);
    this.#target = target;
    if (target === undefined) return;
    const awaitsCheck = target.deliveredIndex !== undefined && !target.isStillDiverged;
    if (!target.isTrusted || awaitsCheck) check.request();
    else if (nowMs - this.#beganMs >= REPAIR_RETRY_MS) this.#begin(target, nowMs, corrupt);
  }

  /** Restarts the repair on a reconnect: the member may have crashed before using its snapshot. */
  peerReconnected(): void {
    if (this.#target?.isBeingSent === false) this.#target = undefined;
  }

  /** Evaluates a check's hashes. The repair is done if a majority of the others agrees. */
  evaluateHashes(
    index: LogIndex,
    reports: ReadonlyMap<NodeId, HashResult>,
    diverged: readonly NodeId[],
  ): void {
    const { raft, store, log, proposer, metrics } = this.#options;
    const { configuration } = store.applied();
    const target = this.#target;
    if (target?.isTrusted === false) {
      target.isTrusted = hasMajorityHash(configuration, reports, raft.id, target.id);
    }
    if (target?.deliveredIndex === undefined || index <= target.deliveredIndex) return;
    target.isStillDiverged = diverged.includes(target.id);
    if (!hasMajorityHash(configuration, reports, target.id, target.id)) return;
    const alarm = { nodeId: target.id, kind: AlarmKind.Corrupt };
    const body = { ...alarm, action: AlarmAction.Disarm };
    if (!proposer.propose({ type: FrameType.AlarmSet, body })) return;
    log.info('corrupt member healed', { peer: target.id });
    metrics.membersRepaired += 1;
    this.#target = undefined;
  }

  /** Returns the member under repair if it is still corrupt and online, or else the next one. */
  #choose(corrupt: ReadonlySet<NodeId>): RepairTarget | undefined {
    const { raft } = this.#options;
    // A corrupt leader must never send its state to others, even if it was trusted before.
    if (corrupt.has(raft.id)) return undefined;
    const target = this.#target;
    if (target !== undefined && corrupt.has(target.id) && this.#isOnline(target.id)) {
      return target;
    }
    if (corrupt.size === 0) this.#isWaitLogged = false;
    const id = [...corrupt].sort((a, b) => a - b).find((each) => this.#canRepair(each));
    if (id === undefined) return undefined;
    return {
      id,
      isTrusted: false,
      isBeingSent: false,
      deliveredIndex: undefined,
      isStillDiverged: false,
    };
  }

  #begin(target: RepairTarget, nowMs: number, corrupt: ReadonlySet<NodeId>): void {
    const { raft, log, transport } = this.#options;
    const { id } = target;
    assert(
      target.isTrusted,
      "a store is replaced only after a majority confirmed the leader's",
      id,
    );
    assert(corrupt.has(id), 'only a corrupt store is replaced', id);
    assert(!corrupt.has(raft.id), 'a corrupt leader repairs nobody', raft.id);
    if (!this.#hasMajorityWithout(corrupt)) {
      if (!this.#isWaitLogged) {
        log.warn('corrupt member waits', {
          peer: id,
          reason: 'the healthy members do not form a majority',
        });
      }
      this.#isWaitLogged = true;
      this.#target = undefined;
      return;
    }
    this.#isWaitLogged = false;
    this.#beganMs = nowMs;
    target.isBeingSent = true;
    target.deliveredIndex = undefined;
    target.isStillDiverged = false;
    log.warn('healing a corrupt member', { peer: id });
    transport.sendSnapshot(id, (isDelivered, index) => {
      target.isBeingSent = false;
      if (this.#target !== target) return;
      if (isDelivered) target.deliveredIndex = index;
      const event = isDelivered ? 'corrupt member has a sound state' : 'corrupt member not healed';
      log[isDelivered ? 'info' : 'warn'](event, { peer: id, index });
    });
  }

  #corrupt(): ReadonlySet<NodeId> {
    const { alarms } = this.#options;
    const raised = alarms().filter(({ kind }) => kind === AlarmKind.Corrupt);
    return new Set(raised.map(({ nodeId }) => nodeId));
  }

  /** Returns whether a peer is online and is not already receiving a snapshot. */
  #canRepair(id: NodeId): boolean {
    const { raft } = this.#options;
    const progress = raft.progress.get(id);
    if (id === raft.id || progress === undefined || !this.#isOnline(id)) return false;
    return progress.state !== ProgressState.Snapshot;
  }

  #isOnline(id: NodeId): boolean {
    return this.#options.transport.peers().some((peer) => peer.id === id && peer.isOnline);
  }

  /** Returns whether healthy online voters form a majority, in both halves if joint. */
  #hasMajorityWithout(corrupt: ReadonlySet<NodeId>): boolean {
    const { raft } = this.#options;
    const isHealthy = (id: NodeId): boolean =>
      !corrupt.has(id) && (id === raft.id || this.#isOnline(id));
    return isMajorityIn(raft.configuration, isHealthy);
  }
}
