/**
 * The alarms of one member: it measures its store against its quota, and raises what is wrong with
 * it, damage that was found in its file above all. The leader puts an alarm into the log; any other
 * member tells the leader, again and again until the alarm is there. The alarms of a member that
 * was removed go with it. Disk alarms, and how corruption affects leadership, are in fitness.ts.
 */

import {
  ALARM_KIND_NAMES,
  type Alarm,
  AlarmAction,
  AlarmKind,
  type StoreDamage,
} from '../../../include/kvstore.ts';
import type { Log, LogFields } from '../../../include/log.ts';
import { DEADLINE_CHECK_MS, type LogIndex, NO_NODE, Role } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { Clock } from '../../clock.ts';
import { isMember } from '../../configuration.ts';
import type { Store } from '../../kvstore/store.ts';
import type { Transport } from '../peers/transport.ts';
import type * as core from '../raft/raft.ts';
import type { Proposer } from '../requests/proposer.ts';

/** Milliseconds until an alarm that is not there yet is raised again. */
const RAISE_AGAIN_MS = 1_000;

/** What a member lends its alarms. */
export type AlarmsOptions = {
  readonly raft: core.Raft;
  readonly store: Pick<
    Store,
    'alarms' | 'size' | 'damage' | 'isHalted' | 'applied' | 'durableApplied' | 'unflushedBytes'
  >;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly transport: Pick<Transport, 'report'>;
  /** Bytes in use above which the store is full. */
  readonly quotaBytes: number;
};

/** The alarms as one member deals with them. */
export class Alarms {
  readonly #options: AlarmsOptions;
  #measuredMs = Number.NEGATIVE_INFINITY;
  /** What was applied when the store was within its quota, with all of it in its file. */
  #withinIndex: LogIndex = -1;
  /** What was applied when it was first found above its quota; -1 while it is not. */
  #overIndex: LogIndex = -1;
  #raisedMs = Number.NEGATIVE_INFINITY;
  #damageRaisedMs = Number.NEGATIVE_INFINITY;
  /** The damage that the log tells of. */
  #toldDamage: StoreDamage | undefined;
  /** The alarms that it says are raised. */
  #logged: ReadonlyMap<string, Alarm> = new Map();

  constructor(options: AlarmsOptions) {
    this.#options = options;
  }

  /** Whether what this member holds is known to be wrong. */
  get isCorrupt(): boolean {
    const { raft } = this.#options;
    return this.#isWrong() || this.#isRaised({ nodeId: raft.id, kind: AlarmKind.Corrupt });
  }

  /** Those raised, and what this member knows of itself, whether the log says it yet or not. */
  get known(): readonly Alarm[] {
    const { raft, store } = this.#options;
    const own = { nodeId: raft.id, kind: AlarmKind.Corrupt };
    const raised = store.alarms();
    return !this.#isWrong() || this.#isRaised(own) ? raised : [...raised, own];
  }

  /** Now and then: measures the store, and raises and logs alarms. */
  tick(): void {
    const nowMs = this.#options.clock.nowMs();
    if (nowMs - this.#measuredMs < DEADLINE_CHECK_MS) return;
    this.#measuredMs = nowMs;
    this.#measure(nowMs);
    this.#logChanges();
    this.#tellDamage(nowMs);
    this.#disarmRemoved();
  }

  #measure(nowMs: number): void {
    const { store, raft, quotaBytes } = this.#options;
    const { index } = store.applied();
    const isSettled = store.durableApplied() === index && store.unflushedBytes() === 0;
    // A store at rest does not grow, and statistics of LMDB cost more than all else that is looked
    // at as often.
    if (isSettled && index === this.#withinIndex) return;
    if (store.size().dbSizeInUseBytes <= quotaBytes) {
      this.#withinIndex = isSettled ? index : -1;
      this.#overIndex = -1;
      return;
    }
    const alarm = { nodeId: raft.id, kind: AlarmKind.NoSpace };
    if (this.#isRaised(alarm)) {
      this.#overIndex = -1;
      return;
    }
    // What was removed is still in the file until it is flushed: a disarmed alarm waits for that.
    if (this.#overIndex < 0) this.#overIndex = index;
    if (store.durableApplied() < this.#overIndex) return;
    if (nowMs - this.#raisedMs < RAISE_AGAIN_MS) return;
    this.#raisedMs = nowMs;
    this.raise(alarm);
  }

  /** Alarms come and go by the log: here an operator is told. */
  #logChanges(): void {
    const { store, log } = this.#options;
    const raised = new Map(store.alarms().map((alarm) => [`${alarm.nodeId} ${alarm.kind}`, alarm]));
    for (const [name, alarm] of raised) {
      if (!this.#logged.has(name)) log.warn('alarm raised', fieldsOf(alarm));
    }
    for (const [name, alarm] of this.#logged) {
      if (!raised.has(name)) log.info('alarm disarmed', fieldsOf(alarm));
    }
    this.#logged = raised;
  }

  /** A leader disarms the alarms of who is no member any more: nobody else would. */
  #disarmRemoved(): void {
    const { store, raft, proposer } = this.#options;
    if (raft.role !== Role.Leader) return;
    for (const alarm of store.alarms()) {
      if (isMember(raft.configuration, alarm.nodeId)) continue;
      const body = { ...alarm, action: AlarmAction.Disarm };
      proposer.propose({ type: FrameType.AlarmSet, body });
    }
  }

  /** Tells the others of damage, until the alarm is there: a store that is halted never knows. */
  #tellDamage(nowMs: number): void {
    const { store, raft, log } = this.#options;
    const damage = store.damage();
    if (damage !== undefined && damage !== this.#toldDamage) {
      log.error('store damaged', { reason: damage.message, isHalted: store.isHalted() });
    }
    this.#toldDamage = damage;
    const alarm = { nodeId: raft.id, kind: AlarmKind.Corrupt };
    if (!this.#isWrong() || this.#isRaised(alarm)) return;
    if (nowMs - this.#damageRaisedMs < RAISE_AGAIN_MS) return;
    this.#damageRaisedMs = nowMs;
    this.raise(alarm);
  }

  /** Raises an alarm, unless it is there. */
  raise(alarm: Alarm): void {
    const { raft, proposer, transport } = this.#options;
    if (this.#isRaised(alarm)) return;
    const command = { type: FrameType.AlarmSet, body: { ...alarm, action: AlarmAction.Raise } };
    if (raft.role === Role.Leader) proposer.propose(command);
    else if (raft.leader !== NO_NODE) transport.report(raft.leader, command);
  }

  /** Whether this member knows by itself: of damage, or that its log differs. */
  #isWrong(): boolean {
    const { store, raft } = this.#options;
    return store.damage() !== undefined || raft.isContradicted;
  }

  #isRaised({ nodeId, kind }: Alarm): boolean {
    const { store } = this.#options;
    return store.alarms().some((alarm) => alarm.nodeId === nodeId && alarm.kind === kind);
  }
}

function fieldsOf({ nodeId, kind }: Alarm): LogFields {
  return { member: nodeId, alarm: ALARM_KIND_NAMES[kind] };
}
