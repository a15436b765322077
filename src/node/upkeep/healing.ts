/**
 * Repairs members that have a Corrupt alarm. The leader streams its own state to the member, which
 * replaces its store with it. All members then compare hashes, and the alarm is disarmed if the
 * repaired member agrees with a majority of the others.
 *
 *   alarm --hash check--> trusted --snapshot--> delivered --hash check--> agrees: disarm
 *                            ^        |                        |
 *                            +--------+---- HEAL_AGAIN_MS -----+ still differs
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
  HEAL_AGAIN_MS,
  type LogIndex,
  type NodeId,
  ProgressState,
  Role,
} from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { Clock } from '../../clock.ts';
import type { Store } from '../../kvstore/store.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { Transport } from '../peers/transport.ts';
import type * as core from '../raft/raft.ts';
import type { Proposer } from '../requests/proposer.ts';
import { isAgreed } from './differing-members.ts';
import type { HashCheck } from './hash-check.ts';

/** The first protocol version in which a member accepts a snapshot that its log already covers. */
const HEALS_SINCE_VERSION = 3;

/** What Healing needs from its member. */
export type HealingOptions = {
  readonly raft: Pick<core.Raft, 'id' | 'role' | 'configuration' | 'progress'>;
  readonly store: Pick<Store, 'applied'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  readonly metrics: NodeMetrics;
  readonly transport: Pick<Transport, 'peers' | 'sendSnapshot' | 'versionOf'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly check: Pick<HashCheck, 'ask'>;
  /** Returns the raised alarms, including those known only to this member. */
  readonly alarms: () => readonly ReportedAlarm[];
};

/** The member that is being repaired. */
type Patient = {
  readonly id: NodeId;
  /** A hash check has confirmed the leader's state, so it may be sent. */
  isTrusted: boolean;
  isBeingSent: boolean;
  /** The index of the delivered snapshot. Undefined until one is delivered. */
  deliveredIndex: LogIndex | undefined;
  /** The member's hash still differed after the snapshot. */
  isOddStill: boolean;
};

/** Repairs corrupt peers while this member is the leader. */
export class Healing {
  readonly #options: HealingOptions;
  #patient: Patient | undefined;
  #lookedMs = Number.NEGATIVE_INFINITY;
  /** When the last repair snapshot to any member began. */
  #beganMs = Number.NEGATIVE_INFINITY;
  /** Whether the warning that a repair has to wait has been logged. */
  #isWaitTold = false;

  constructor(options: HealingOptions) {
    this.#options = options;
  }

  /** Periodically continues the current repair, or starts one. */
  tick(): void {
    const { raft, clock, check } = this.#options;
    if (raft.role !== Role.Leader) this.#patient = undefined;
    const nowMs = clock.nowMs();
    if (raft.role !== Role.Leader || nowMs - this.#lookedMs < DEADLINE_CHECK_MS) return;
    this.#lookedMs = nowMs;
    if (this.#patient?.isBeingSent === true) return;
    const corrupt = this.#corrupt();
    const patient = this.#choose(corrupt);
    this.#patient = patient;
    if (patient === undefined) return;
    const isTaken = patient.deliveredIndex !== undefined && !patient.isOddStill;
    if (!patient.isTrusted || isTaken) check.ask();
    else if (nowMs - this.#beganMs >= HEAL_AGAIN_MS) this.#begin(patient, nowMs, corrupt);
  }

  /** Restarts the repair on a reconnect: the member may have crashed before using its snapshot. */
  peerIsBack(): void {
    if (this.#patient?.isBeingSent === false) this.#patient = undefined;
  }

  /** Evaluates a check's hashes. The repair is done if a majority of the others agrees. */
  judge(index: LogIndex, reports: ReadonlyMap<NodeId, HashResult>, odd: readonly NodeId[]): void {
    const { raft, store, log, proposer, metrics } = this.#options;
    const { configuration } = store.applied();
    const patient = this.#patient;
    if (patient?.isTrusted === false) {
      patient.isTrusted = isAgreed(configuration, reports, raft.id, patient.id);
    }
    if (patient?.deliveredIndex === undefined || index <= patient.deliveredIndex) return;
    patient.isOddStill = odd.includes(patient.id);
    if (!isAgreed(configuration, reports, patient.id, patient.id)) return;
    const alarm = { nodeId: patient.id, kind: AlarmKind.Corrupt };
    const body = { ...alarm, action: AlarmAction.Disarm };
    if (!proposer.propose({ type: FrameType.AlarmSet, body })) return;
    log.info('corrupt member healed', { peer: patient.id });
    metrics.membersHealed += 1;
    this.#patient = undefined;
  }

  /** Returns the member under repair if it is still corrupt and online, or else the next one. */
  #choose(corrupt: ReadonlySet<NodeId>): Patient | undefined {
    const { raft } = this.#options;
    const patient = this.#patient;
    if (patient !== undefined && corrupt.has(patient.id) && this.#isOnline(patient.id)) {
      return patient;
    }
    if (corrupt.size === 0) this.#isWaitTold = false;
    // A corrupt leader must never send its state to others.
    if (corrupt.has(raft.id)) return undefined;
    const id = [...corrupt].sort((a, b) => a - b).find((each) => this.#mayTake(each));
    if (id === undefined) return undefined;
    return {
      id,
      isTrusted: false,
      isBeingSent: false,
      deliveredIndex: undefined,
      isOddStill: false,
    };
  }

  #begin(patient: Patient, nowMs: number, corrupt: ReadonlySet<NodeId>): void {
    const { log, transport } = this.#options;
    const { id } = patient;
    if (!this.#hasMajorityWithout(corrupt)) {
      if (!this.#isWaitTold) {
        log.warn('corrupt member waits', { peer: id, reason: 'no majority is sound without it' });
      }
      this.#isWaitTold = true;
      this.#patient = undefined;
      return;
    }
    this.#isWaitTold = false;
    this.#beganMs = nowMs;
    patient.isBeingSent = true;
    patient.deliveredIndex = undefined;
    patient.isOddStill = false;
    log.warn('healing a corrupt member', { peer: id });
    transport.sendSnapshot(id, (isDelivered, index) => {
      patient.isBeingSent = false;
      if (this.#patient !== patient) return;
      if (isDelivered) patient.deliveredIndex = index;
      const event = isDelivered ? 'corrupt member has a sound state' : 'corrupt member not healed';
      log[isDelivered ? 'info' : 'warn'](event, { peer: id, index });
    });
  }

  #corrupt(): ReadonlySet<NodeId> {
    const { alarms } = this.#options;
    const raised = alarms().filter(({ kind }) => kind === AlarmKind.Corrupt);
    return new Set(raised.map(({ nodeId }) => nodeId));
  }

  /** Returns whether a peer is online, supports repair and is not already receiving a snapshot. */
  #mayTake(id: NodeId): boolean {
    const { raft, transport } = this.#options;
    const progress = raft.progress.get(id);
    if (id === raft.id || progress === undefined || !this.#isOnline(id)) return false;
    if (progress.state === ProgressState.Snapshot) return false;
    return transport.versionOf(id) >= HEALS_SINCE_VERSION;
  }

  #isOnline(id: NodeId): boolean {
    return this.#options.transport.peers().some((peer) => peer.id === id && peer.isOnline);
  }

  /** Returns whether healthy online voters form a majority, in both halves if joint. */
  #hasMajorityWithout(corrupt: ReadonlySet<NodeId>): boolean {
    const { raft } = this.#options;
    const { voters, outgoing } = raft.configuration;
    return [voters, outgoing].every((ids) => {
      const sound = ids.filter((id) => !corrupt.has(id) && (id === raft.id || this.#isOnline(id)));
      return ids.length === 0 || 2 * sound.length > ids.length;
    });
  }
}
